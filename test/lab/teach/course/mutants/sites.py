"""Reads a Python program on stdin, and prints the locations to mutate as JSON. See mutants.ts."""

import ast
import json
import re
import sys
from typing import Iterator

SOURCE = sys.stdin.buffer.read()
LINES = SOURCE.splitlines(keepends=True)

# Statements that a mutant may delete. Definitions are essential, and the `if False` mutant already covers `if`.
DELETABLE = (ast.Expr, ast.Assign, ast.AugAssign, ast.Return, ast.Delete, ast.Continue, ast.Break)

Span = tuple[int, int]  # in bytes


def span(node: ast.AST) -> Span:
    start = len(b"".join(LINES[:node.lineno - 1])) + node.col_offset
    end = len(b"".join(LINES[:node.end_lineno - 1])) + node.end_col_offset
    return start, end


def operator(start: int, end: int) -> Span:
    """Finds the operator between two operands in the source, because the AST has no positions for operators."""
    return re.compile(rb"[^\s()]+( not| in)?").search(SOURCE, start, end).span()


def is_unordered(node: ast.AST) -> bool:
    return isinstance(node, ast.Constant) and isinstance(node.value, str)


def operands(node: ast.AST) -> list[ast.expr]:
    if isinstance(node, ast.Compare):
        return [node.left, *node.comparators]
    if isinstance(node, ast.BinOp):
        return [node.left, node.right]
    if isinstance(node, ast.AugAssign):
        return [node.target, node.value]
    return node.values if isinstance(node, ast.BoolOp) else []


def kinds(node: ast.AST, parent: ast.AST) -> Iterator[str]:
    if isinstance(node, DELETABLE):
        yield "statement"
    elif isinstance(parent, ast.BoolOp) and isinstance(node, ast.expr):
        yield "and-operand" if isinstance(parent.op, ast.And) else "or-operand"
    elif isinstance(node, (ast.Compare, ast.BoolOp)) or node is getattr(parent, "test", None):
        yield "condition"
    if isinstance(node, ast.Constant):
        yield {int: "number", str: "string"}.get(type(node.value), "word")
    elif isinstance(node, ast.Name):
        yield "word"


def sites(node: ast.AST, parent: ast.AST, path: list[str]) -> Iterator[tuple[str, list[str], Span]]:
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return  # a docstring
    if isinstance(node, (ast.ClassDef, ast.FunctionDef)):
        path = [*path, node.name]
    for kind in kinds(node, parent):
        yield kind, path, span(node)
    for left, right in zip(operands(node), operands(node)[1:]):
        is_identity = is_unordered(left) or is_unordered(right)
        yield "identity" if is_identity else "word", path, operator(span(left)[1], span(right)[0])
    if isinstance(node, ast.UnaryOp):
        yield "word", path, operator(span(node)[0], span(node.operand)[0])
    for child in ast.iter_child_nodes(node):
        yield from sites(child, node, path)


def position(offset: int) -> int:
    """Converts a byte offset to UTF-16 code units, which JavaScript uses to index strings."""
    return len(SOURCE[:offset].decode().encode("utf-16-le")) // 2


module = ast.parse(SOURCE)
# Do not mutate the code before the last import, which only locates the skeleton module.
imports = [at for at, it in enumerate(module.body) if isinstance(it, (ast.Import, ast.ImportFrom))]
print(json.dumps([
    {"kind": kind, "scope": ".".join(path) or "top", "start": position(start), "end": position(end)}
    for statement in module.body[imports[-1] + 1:]
    for kind, path, (start, end) in sites(statement, module, [])
]))
