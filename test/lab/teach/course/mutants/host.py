"""Runs all nodes of a Python solution in one process, because starting Python takes longer than a test case.

Each line of stdin is a list: the name of a method of Host, and its arguments. The result is one line
of stdout. The only argument of the program is the path of the solution.
"""

import ast
import json
import sys
from pathlib import Path
from typing import Any, Callable, Optional, Union

SOLUTION = sys.argv[1]
MAX_ROUNDS = 10_000  # limit on `while` loop iterations per message

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(SOLUTION).parent / "skeletons" / "python"))

import wire

# A node's number and its input messages, serialized as JSON so that the node cannot mutate the recorded input.
Delivery = tuple[int, str]
# The node's output lines for each input message, or an error message if the node crashed.
Output = Union[list[list[str]], str]
Tape = list[tuple[list[Delivery], list[Output]]]


class Wire(wire.Wire):
    lines: list[str] = []  # the node's output for the current input message

    def _emit(self, dest: str, body: dict) -> None:
        Wire.lines.append(json.dumps({"src": self.id, "dest": dest, "body": body}))


class Host:
    def __init__(self) -> None:
        self.create: Optional[Callable[[Wire], Any]] = None
        self.nodes: dict[int, Any] = {}
        self.rounds = 0
        self.tape: Tape = []  # the inputs and outputs recorded during the current stage
        self.passes: dict[int, list[Tape]] = {}  # recordings of passing runs, by stage number

    def load(self, source: str) -> None:
        self.create = None
        self.nodes.clear()
        tree = ast.parse(source)
        for loop in ast.walk(tree):
            if isinstance(loop, ast.While):
                loop.body[:0] = ast.parse("count_round()").body
        wire.run = lambda create: setattr(self, "create", create)
        code = compile(tree, SOLUTION, "exec")
        try:
            exec(code, {"__file__": SOLUTION, "count_round": self.count_round})
        except Exception:
            pass  # Each node crashes at `init`, because there is no `create`.

    def count_round(self) -> None:
        self.rounds += 1
        if self.rounds > MAX_ROUNDS:
            raise RuntimeError("endless loop")

    def repeats_a_pass(self, stage: int) -> bool:
        """Returns whether the program reproduces the output of a recorded passing run of this stage."""
        self.tape = []
        return any(
            all(self.outputs(deliveries) == outputs for deliveries, outputs in tape)
            for tape in self.passes.get(stage, [])
        )

    def keep_pass(self, stage: int) -> None:
        """Stores a passing run. Keeps the original solution's and the latest, as adjacent mutants often match."""
        passes = self.passes.setdefault(stage, [])
        passes.append(self.tape)
        del passes[1:-2]

    def deliver(self, deliveries: list[Delivery]) -> list[Output]:
        outputs = self.outputs(deliveries)
        self.tape.append((deliveries, outputs))
        return outputs

    def outputs(self, deliveries: list[Delivery]) -> list[Output]:
        outputs: list[Output] = []
        for node, text in deliveries:
            try:
                outputs.append([self.handle(node, message) for message in json.loads(text)])
            except Exception as error:
                outputs.append(repr(error))
        return outputs

    def handle(self, node: int, message: dict) -> list[str]:
        """Dispatches one input message to a node, as the skeleton's `run` function would."""
        body = message["body"]
        self.rounds = 0
        Wire.lines = []
        if body["type"] == "init":
            its_wire = Wire(body)
            its_wire.reply(message, {"type": "init_ok"})
            self.nodes[node] = self.create(its_wire)
        elif body["type"] == "tick":
            self.nodes[node].on_tick(body["now"])
        else:
            self.nodes[node].on_message(message)
        return Wire.lines


host = Host()
for line in sys.stdin:
    method, *arguments = json.loads(line)
    sys.stdout.write(json.dumps(getattr(host, method)(*arguments)) + "\n")
    sys.stdout.flush()
