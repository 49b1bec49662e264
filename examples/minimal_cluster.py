"""The launcher and the window of the minimal system: start the nodes, poll them and draw them with Tk.

Each node is a process that runs minimal_node.py. A call to a node can block, so each node has a thread that polls it.
Only the main thread uses Tk, and it draws whatever those threads last stored. See docs/tutorials/minimal-node.md.
"""

import argparse
import json
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

from minimal_node import HOST, PORTS, connect

try:
    import tkinter as tk
except ImportError:
    sys.exit("This Python has no tkinter. Install it (Debian: apt install python3-tk; macOS: brew install python-tk).")

NODE_SCRIPT = Path(__file__).with_name("minimal_node.py")
POLL_INTERVAL_S = 0.1
REDRAW_INTERVAL_MS = 100
STALE_AFTER_S = 1.0
VISIBLE_ENTRIES = 16
CELL = 40  # The height of a row and the width of a log entry, in pixels. Row 0 holds the indexes, and row N node N.
NODE_WIDTH = 260
FONT = ("Helvetica", -14)  # A negative size is in pixels.
ROLE_COLORS = {"follower": "light blue", "candidate": "orange", "leader": "gold"}
LEGEND = "Click a node to kill or restart it. Each log entry shows its term, and is green once committed."


class ClusterWindow:
    def __init__(self, root: tk.Tk, ports: list[int], raft_file: str | None) -> None:
        self.ports = dict(enumerate(ports, start=1))
        self.node_options = ["--ports", *map(str, ports)]
        if raft_file:
            self.node_options += ["--raft", raft_file]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        # Each node's last reply and its time. A poller replaces a reply and never changes one, so no lock is needed.
        self.statuses: dict[int, dict[str, Any]] = {id: {"terms": [], "time": 0.0} for id in self.ports}
        self.message = "none yet."  # The outcome of the last submission.

        root.title("Minimal Raft cluster")
        root.resizable(False, False)
        width = NODE_WIDTH + VISIBLE_ENTRIES * CELL
        self.canvas = tk.Canvas(root, width=width, height=(len(ports) + 1) * CELL, background="white")
        self.canvas.bind("<Button-1>", self.on_click)
        self.canvas.pack()
        tk.Label(root, text=LEGEND, font=FONT).pack(anchor="w", padx=4, pady=4)
        tk.Button(root, text="Submit a job", font=FONT, command=self.on_submit).pack(side="left", padx=4, pady=4)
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

    def submit(self, leader: int) -> None:
        try:
            job_id = connect(self.ports[leader]).Execute(json.dumps(["submit", "a job from the window"]))
            self.message = f"n{leader} committed the job at index {job_id}."
        except Exception:
            self.message = f"n{leader} did not confirm the job in time, so its outcome was unknown."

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
            self.statuses[id] = {"terms": [], "time": 0.0}  # The new process has not replied yet.
            self.start(id)

    def on_submit(self) -> None:
        leaders = [id for id in self.ports if self.state(id) == "leader"]
        if not leaders:
            self.message = "not sent, because there was no leader."
            return
        self.message = f"waiting for n{leaders[0]} to commit the job."
        threading.Thread(target=self.submit, args=(leaders[0],), daemon=True).start()

    def draw(self) -> None:
        """Draw everything again. All rows show the same indexes, which end with the longest log."""
        self.canvas.after(REDRAW_INTERVAL_MS, self.draw)
        self.canvas.delete("all")
        self.message_label["text"] = f"Last submission: {self.message}"
        last_index = max(len(status["terms"]) - 1 for status in self.statuses.values())
        first_index = max(1, last_index - VISIBLE_ENTRIES + 1)
        self.draw_box(0, 0, NODE_WIDTH, "log index", fill="", outline="")
        for column in range(VISIBLE_ENTRIES):
            self.draw_box(0, NODE_WIDTH + column * CELL, CELL, str(first_index + column), fill="", outline="")
        for id in self.ports:
            self.draw_node(id, first_index)

    def draw_node(self, id: int, first_index: int) -> None:
        state = self.state(id)
        status = self.statuses[id]
        text = f"n{id}: {state}"
        if state in ROLE_COLORS:
            text += f", term {status['term']}"
        self.draw_box(id, 0, NODE_WIDTH, text, fill=ROLE_COLORS.get(state, "light gray"))
        for column, term in enumerate(status["terms"][first_index:]):
            color = "pale green" if first_index + column <= status["commit_index"] else "white"
            self.draw_box(id, NODE_WIDTH + column * CELL, CELL, str(term), fill=color)

    def draw_box(self, row: int, x: int, width: int, text: str, fill: str, outline: str = "black") -> None:
        y = row * CELL
        self.canvas.create_rectangle(x + 3, y + 3, x + width - 3, y + CELL - 3, fill=fill, outline=outline)
        self.canvas.create_text(x + width / 2, y + CELL / 2, text=text, font=FONT, fill="black")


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
