"""Input and output of a node, as docs/learn/course/wire.md describes them. Contains no Raft logic."""

import json
import os
import queue
import random
import threading
import time


class Wire:
    """Your node's interface to the network, the disk and randomness."""

    def __init__(self, init):
        # The name of this node, such as "n1", and the names of the others.
        self.id = init["node_id"]
        self.peers = [name for name in init["node_ids"] if name != self.id]
        # The state saved before the last restart; {} at first.
        self.saved = init.get("saved", {})
        self._has_disk = init.get("virtual_time", False)
        self._random = random.Random(init.get("seed"))
        # A late answer to a request from before a restart must not match a new request.
        self._last_id = self._random.randrange(1000) * 1_000_000

    def random(self):
        """A number from 0 up to 1. Under the grader, each run gets the same numbers."""
        return self._random.random()

    def send(self, dest, body):
        """Sends a request, and returns the msg_id that it was given."""
        self._last_id += 1
        self._emit(dest, {**body, "msg_id": self._last_id})
        return self._last_id

    def reply(self, request, body):
        """Sends the answer to a request. `request` is the whole message."""
        if "msg_id" in request["body"]:
            body = {**body, "in_reply_to": request["body"]["msg_id"]}
        self._emit(request["src"], body)

    def save(self, state):
        """Persists the fields of this dict atomically. Other saved fields are unchanged."""
        if self._has_disk:
            self._emit("disk", {"type": "save", "state": state})

    def _emit(self, dest, body):
        print(json.dumps({"src": self.id, "dest": dest, "body": body}) + "\n", end="", flush=True)


def run(create):
    """Runs the node that create(wire) returns, until stdin ends. Only one call runs at a time."""
    wire = node = None
    start = None  # the wall-clock start time, or None if ticks arrive as messages
    last_tick = 0
    for line in _lines():
        if start is not None:
            now = int((time.monotonic() - start) * 100) * 10
            if now > last_tick:
                last_tick = now
                node.on_tick(now)
        if line is None:
            continue
        message = json.loads(line)
        body = message["body"]
        if body["type"] == "init":
            wire = Wire(body)
            wire.reply(message, {"type": "init_ok"})
            node = create(wire)
            if not body.get("virtual_time"):
                start = time.monotonic()
        elif node is None:
            pass  # A message before init is dropped, as a network may do.
        elif body["type"] == "sync":
            wire.reply(message, {"type": "sync_ok"})
        elif body["type"] == "tick":
            node.on_tick(body["now"])
        else:
            node.on_message(message)


def _lines():
    """Yields each line of stdin, and None after 10 ms without input."""
    # Windows cannot read a pipe with a timeout, so a thread reads it.
    chunks = queue.Queue()
    threading.Thread(target=_read, args=(chunks,), daemon=True).start()
    rest = b""
    while True:
        try:
            chunk = chunks.get(timeout=0.01)
        except queue.Empty:
            yield None
            continue
        if not chunk:
            return
        *lines, rest = (rest + chunk).split(b"\n")
        yield from lines


def _read(chunks):
    """Puts the bytes of stdin into the queue, and b"" at their end."""
    try:
        for chunk in iter(lambda: os.read(0, 65536), b""):
            chunks.put(chunk)
    finally:
        chunks.put(b"")
