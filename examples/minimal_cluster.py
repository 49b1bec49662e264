"""The launcher and the window of the minimal system: start the nodes, poll them and draw them with Tk.

Each node is a process that runs minimal_node.py. A call to a node can block, so each node has a thread that polls it.
Only the main thread uses Tk, and it draws whatever those threads last stored. See docs/tutorials/minimal-node.md.
"""

import argparse
import json
import math
import signal
import socket
import subprocess
import sys
import textwrap
import threading
import time
from contextlib import suppress
from itertools import cycle
from pathlib import Path
from typing import Any

from minimal_node import HOST, PORTS, Lease, connect

try:
    import tkinter as tk
except ImportError:
    sys.exit("This Python has no tkinter. Install its Tk package, or use a Python that includes Tk.")

NODE_SCRIPT = Path(__file__).with_name("minimal_node.py")
POLL_INTERVAL_S = 0.1
REDRAW_INTERVAL_MS = 100
STALE_AFTER_S = 1.0
VISIBLE_ENTRIES = 9
CELL = 64  # The height of a row, in pixels. Row 0 holds the titles, and row N node N.
NODE_WIDTH = 140
ENTRY_WIDTH = 80
QUEUE_X = NODE_WIDTH + VISIBLE_ENTRIES * ENTRY_WIDTH
QUEUE_WIDTH = 240
FONT = ("Courier", -14)  # A negative size is in pixels.
CHARACTER_WIDTH = 9
ROLE_COLORS = {"follower": "light blue", "candidate": "orange", "leader": "gold"}
LEGEND = "Click a node to kill or restart it. Each log entry is green once that node knows it to be committed."
JOB_TEXTS = ["wash", "cook", "shop", "mend"]
NO_STATUS = {"terms": [], "commands": "[]", "time": 0.0}


class ClusterWindow:
    def __init__(self, root: tk.Tk, ports: list[int], raft_file: str | None) -> None:
        self.ports = dict(enumerate(ports, start=1))
        self.node_options = ["--ports", *map(str, ports)]
        if raft_file:
            self.node_options += ["--raft", raft_file]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        # Each node's last reply and its time. A poller replaces a reply and never changes one, so no lock is needed.
        self.statuses: dict[int, dict[str, Any]] = dict.fromkeys(self.ports, NO_STATUS)
        self.message = "none yet."  # The outcome of the last command.
        self.job_texts = cycle(JOB_TEXTS)
        self.claims: dict[str, str] = {}  # The window also acts as the workers. This is the job ID for each token.

        root.title("Minimal Raft cluster")
        root.resizable(False, False)
        self.canvas = tk.Canvas(root, width=QUEUE_X + QUEUE_WIDTH, height=(len(ports) + 1) * CELL, background="white")
        self.canvas.bind("<Button-1>", self.on_click)
        self.canvas.pack()
        tk.Label(root, text=LEGEND, font=FONT).pack(anchor="w", padx=4, pady=4)
        for verb, on_press in {"Submit": self.on_submit, "Take": self.on_take, "Finish": self.on_finish}.items():
            tk.Button(root, text=f"{verb} a job", font=FONT, command=on_press).pack(side="left", padx=4, pady=4)
        self.message_label = tk.Label(root, font=FONT, width=1, anchor="w")  # A long text must not widen the window.
        self.message_label.pack(side="left", fill="x", expand=True)

    # The launcher

    def run(self) -> None:
        """Run the cluster until the window is closed, and leave no process behind."""
        try:
            for id in self.ports:
                self.start(id)
                threading.Thread(target=self.poll, args=(id,), daemon=True).start()
            self.draw()
            self.canvas.mainloop()
        finally:
            for id in self.processes:
                self.kill(id)

    def start(self, id: int) -> None:
        self.processes[id] = subprocess.Popen([sys.executable, NODE_SCRIPT, str(id), *self.node_options])

    def kill(self, id: int) -> None:
        self.processes[id].kill()  # Like a crash, this gives the node no chance to clean up.
        self.processes[id].wait()

    def is_running(self, id: int) -> bool:
        return self.processes[id].poll() is None

    # The calls to the nodes, which never run in the main thread

    def poll(self, id: int) -> None:
        while True:
            with suppress(Exception):  # Refused, timed out or cut short: the last reply stays, and becomes stale.
                self.statuses[id] = connect(self.ports[id]).Status() | {"time": time.monotonic()}
            time.sleep(POLL_INTERVAL_S)

    def execute(self, leader: int, words: list[str]) -> None:
        try:
            result = json.loads(connect(self.ports[leader]).Execute(json.dumps(words)))
        except Exception:
            self.message = f"n{leader} did not confirm {words[0]}, so its outcome was unknown."
            return
        if words[0] == "claim" and result:
            self.claims[str(result["token"])] = result["id"]
        elif words[0] == "finish":
            self.claims.pop(words[2], None)
        self.message = f"n{leader} committed {words[0]}, and returned {result!r:.44}."

    # The window

    def state(self, id: int) -> str:
        """Return the node's role, or the reason why it is unknown."""
        if not self.is_running(id):
            return "down"
        if time.monotonic() - self.statuses[id]["time"] > STALE_AFTER_S:
            return "not responding"
        return str(self.statuses[id]["role"])

    def on_click(self, event: "tk.Event[tk.Canvas]") -> None:
        id = event.y // CELL
        if id not in self.ports or event.x > NODE_WIDTH:
            return
        if self.is_running(id):
            self.kill(id)
        else:
            self.statuses[id] = NO_STATUS  # The new process has not replied yet.
            self.start(id)

    def on_submit(self) -> None:
        self.send(["submit", next(self.job_texts)])

    def on_take(self) -> None:
        self.send(["claim"])

    def on_finish(self) -> None:
        if claims := list(self.claims.items()):
            token, job_id = claims[0]  # The oldest claim, even if its lease has expired.
            self.send(["finish", job_id, token])
        else:
            self.message = "not sent. Take a job before you finish it."

    def send(self, words: list[str]) -> None:
        leaders = [id for id in self.ports if self.state(id) == "leader"]
        if not leaders:
            self.message = "not sent, because there was no leader."
            return
        self.message = f"waiting for n{leaders[0]} to commit {words[0]}."
        threading.Thread(target=self.execute, args=(leaders[0], words), daemon=True).start()

    def draw(self) -> None:
        """Draw everything again. All rows show the same indexes, which end with the longest log."""
        self.canvas.after(REDRAW_INTERVAL_MS, self.draw)
        self.canvas.delete("all")
        self.message_label["text"] = f"Last command: {self.message}"
        last_index = max(len(status["terms"]) - 1 for status in self.statuses.values())
        first_index = max(1, last_index - VISIBLE_ENTRIES + 1)
        self.draw_box(0, 0, NODE_WIDTH, "log index", fill="", outline="")
        for column in range(VISIBLE_ENTRIES):
            x = NODE_WIDTH + column * ENTRY_WIDTH
            self.draw_box(0, x, ENTRY_WIDTH, str(first_index + column), fill="", outline="")
        self.draw_box(0, QUEUE_X, QUEUE_WIDTH, "this node's job queue\n(ID:text, next job first)", fill="", outline="")
        for id in self.ports:
            self.draw_node(id, first_index)

    def draw_node(self, id: int, first_index: int) -> None:
        state = self.state(id)
        status = self.statuses[id]
        text = f"n{id}\n{state}"
        queue = "lost with its memory" if state == "down" else "unknown"
        if state in ROLE_COLORS:
            text += f"\nterm {status['term']}"
            jobs = json.loads(status["jobs"]).items()
            notes = {job_id: describe_lease(Lease(*fields)) for job_id, fields in json.loads(status["leases"]).items()}
            labels = (fit(f"{job_id}:{job}", QUEUE_WIDTH) + notes.get(job_id, "") for job_id, job in jobs)
            queue = ", ".join(labels) or "empty"
        self.draw_box(id, 0, NODE_WIDTH, text, fill=ROLE_COLORS.get(state, "light gray"))
        self.draw_box(id, QUEUE_X, QUEUE_WIDTH, fit(queue, QUEUE_WIDTH, lines=3), fill="light yellow")
        commands = json.loads(status["commands"])
        for column, term in enumerate(status["terms"][first_index : first_index + VISIBLE_ENTRIES]):
            index = first_index + column
            color = "pale green" if index <= status["commit_index"] else "white"
            text = f"term {term}\n{describe(commands[index])}"
            self.draw_box(id, NODE_WIDTH + column * ENTRY_WIDTH, ENTRY_WIDTH, text, fill=color)

    def draw_box(self, row: int, x: int, width: int, text: str, fill: str, outline: str = "black") -> None:
        y = row * CELL
        self.canvas.create_rectangle(x + 3, y + 3, x + width - 3, y + CELL - 3, fill=fill, outline=outline)
        self.canvas.create_text(x + width / 2, y + CELL / 2, text=text, font=FONT, fill="black", justify="center")


def describe(command: Any) -> str:
    """Return an entry's command on one line, and its arguments on a second."""
    try:
        name, *arguments = map(str, json.loads(command))
    except (TypeError, ValueError):  # A solution of the lab may append a no-op of its own, such as None.
        return "no-op"
    match json.loads(command):
        case ["claim", float(now_s), _]:
            arguments = [time.strftime("%H:%M:%S", time.localtime(now_s))]
    return f"{fit(name, ENTRY_WIDTH)}\n{fit(' '.join(arguments), ENTRY_WIDTH)}"


def describe_lease(lease: Lease) -> str:
    remaining_s = math.ceil(lease.until_s - time.time())
    return f" (token {lease.token}, {remaining_s} s)" if remaining_s > 0 else f" (token {lease.token}, expired)"


def fit(text: str, width: int, lines: int = 1) -> str:
    """Wrap a text into a box that is `width` pixels wide, and cut off the rest."""
    columns = width // CHARACTER_WIDTH
    printable = "".join(each if each.isprintable() else "?" for each in text[: columns * (lines + 1)])
    rows = textwrap.wrap(printable, columns)
    if len(rows) > lines:
        rows[lines - 1] = rows[lines - 1][: columns - 1] + "…"
    return "\n".join(rows[:lines])


def main() -> None:
    parser = argparse.ArgumentParser(description="Run a minimal Raft cluster and show it in a window.")
    parser.add_argument("--ports", type=int, nargs="+", default=PORTS, help="one port for each node")
    parser.add_argument("--raft", help="a solution of the lab (default: glassraft/lab/reference.py)")
    args = parser.parse_args()
    if len(set(args.ports)) < len(args.ports):
        parser.error("each node needs its own port")
    if args.raft and not Path(args.raft).is_file():
        sys.exit(f"{args.raft} is not a file. Pass the path of your solution of the lab to --raft.")
    for port in args.ports:
        try:  # Otherwise the window could show a node of another cluster.
            socket.create_server((HOST, port)).close()
        except (OSError, OverflowError) as error:
            sys.exit(f"Cannot use port {port}. Stop the program that uses it, or choose other --ports. {error}")
    try:
        root = tk.Tk()
    except tk.TclError as error:
        sys.exit(f"Cannot open a window: {error}. Without a display, start each node with minimal_node.py.")
    for number in (signal.SIGINT, signal.SIGTERM):  # Tk catches a KeyboardInterrupt in a callback, but not SystemExit.
        signal.signal(number, lambda *_: sys.exit())
    ClusterWindow(root, args.ports, args.raft).run()


if __name__ == "__main__":
    main()
