"""A stand-in for Docker's published ports. Each argument is HOST:PORT:TARGET_HOST:TARGET_PORT.

Like Docker's proxy, it accepts a connection before it knows whether the target is up.
"""

import socket
import sys
import threading
from contextlib import suppress


def copy(source: socket.socket, destination: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(65_536):
            destination.sendall(data)
    with suppress(OSError):
        destination.shutdown(socket.SHUT_RDWR)


def forward(client: socket.socket, target: tuple[str, int]) -> None:
    with client, suppress(OSError), socket.create_connection(target) as server:
        requests = threading.Thread(target=copy, args=(client, server))
        requests.start()
        copy(server, client)
        requests.join()


def serve(listener: socket.socket, target: tuple[str, int]) -> None:
    while True:
        client, _ = listener.accept()
        threading.Thread(target=forward, args=(client, target)).start()


def main() -> None:
    for mapping in sys.argv[1:]:
        host, port, target_host, target_port = mapping.split(":")
        listener = socket.create_server((host, int(port)))
        threading.Thread(target=serve, args=(listener, (target_host, int(target_port)))).start()
    print("forwarding", flush=True)
    threading.Event().wait()


if __name__ == "__main__":
    main()
