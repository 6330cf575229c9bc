#!/usr/bin/env python3
"""Your Raft. Print with file=sys.stderr, because stdout is for messages."""

import sys

from wire import Wire, run


class Raft:
    def __init__(self, wire: Wire):
        self.wire = wire
        self.now = 0

    def on_message(self, message):
        """Called with each message: a dict with "src", "dest" and "body"."""
        body = message["body"]
        print(f"{self.wire.id} does not handle {body['type']} yet", file=sys.stderr)

    def on_tick(self, now):
        """Called every 10 ms, with the milliseconds since the node was created."""
        self.now = now


run(Raft)
