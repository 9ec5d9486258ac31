"""Writes every mutant of a solution to a directory, and prints the file and the name of each.

    python3 mutate.py raft_solution.py 'term|vote' DIRECTORY

A mutant differs from the solution in one place. These changes apply everywhere:

- A call of `self.persist` is removed, or one field of the saved state.
- `self.majority` becomes one less, or 2, which is right for three nodes.
- `self.live[1:]`, the list of backups, loses its first or its last element.

These apply to expressions that match the pattern:

- One operand of a condition becomes always true, or always false.
- A comparison changes its boundary: `<` and `<=` are exchanged, and `==` and `!=` become one-sided.
- `min` and `max` are exchanged.
"""

import ast
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

OPERATORS: dict[type[ast.cmpop], list[str]] = {
    ast.Lt: ["<="],
    ast.LtE: ["<"],
    ast.Gt: [">="],
    ast.GtE: [">"],
    ast.Eq: ["<=", ">="],
    ast.NotEq: ["<", ">"],
}


def is_operand(node: ast.expr, parent: ast.AST) -> bool:
    """Returns whether `node` is a part of a condition that contains no `and`, `or` or `not`."""
    if isinstance(node, ast.BoolOp | ast.UnaryOp):
        return False
    is_negated = isinstance(parent, ast.UnaryOp) and isinstance(parent.op, ast.Not)
    is_test = getattr(parent, "test", None) is node
    return isinstance(node, ast.Compare) or isinstance(parent, ast.BoolOp) or is_negated or is_test


def replacements(node: ast.expr, parent: ast.AST, pattern: str) -> Iterator[str]:
    """Yields the source of each expression that replaces `node` in a mutant."""
    text = ast.unparse(node)
    if text == "self.persist()":
        yield "None"
    elif text == "self.majority":
        yield from ("self.majority - 1", "2")
    elif text == "self.live[1:]":
        yield from ("self.live[2:]", "self.live[1:-1]")
    elif isinstance(node, ast.Dict) and ast.unparse(parent).startswith("self.save("):
        for index in range(len(node.keys)):
            keys, values = node.keys.copy(), node.values.copy()
            del keys[index], values[index]
            yield ast.unparse(ast.Dict(keys, values))
    if not re.search(pattern, text):
        return
    if is_operand(node, parent):
        # A call may have side effects.
        is_call = isinstance(node, ast.Call)
        yield from (f"{text} or True", f"{text} and False") if is_call else ("True", "False")
    if isinstance(node, ast.Compare):
        for operator in OPERATORS.get(type(node.ops[0]), []):
            yield f"{ast.unparse(node.left)} {operator} {ast.unparse(node.comparators[0])}"
    if isinstance(node, ast.Call) and text.startswith(("min(", "max(")):
        yield ("max" if text.startswith("min") else "min") + text[3:]


def mutants(source: str, pattern: str) -> Iterator[tuple[str, str]]:
    """Yields the name and the source of each mutant."""
    lines = source.splitlines(keepends=True)
    names: Counter[str] = Counter()
    for function in ast.walk(ast.parse(source)):
        if not isinstance(function, ast.FunctionDef):
            continue
        pairs = [(child, parent) for parent in ast.walk(function) for child in ast.iter_child_nodes(parent)]
        expressions = [(node, parent) for node, parent in pairs if isinstance(node, ast.expr)]
        for node, parent in sorted(expressions, key=lambda pair: (pair[0].lineno, pair[0].col_offset)):
            assert node.end_lineno is not None
            before = "".join(lines[: node.lineno - 1]) + lines[node.lineno - 1][: node.col_offset]
            after = lines[node.end_lineno - 1][node.end_col_offset :] + "".join(lines[node.end_lineno :])
            for replacement in replacements(node, parent, pattern):
                name = f"{function.name}: {ast.unparse(node)} => {replacement}"
                names[name] += 1
                suffix = f" ({names[name]})" if names[name] > 1 else ""
                yield name + suffix, f"{before}({replacement}){after}"


def main() -> None:
    solution, pattern, directory = sys.argv[1:]
    for number, (name, source) in enumerate(mutants(Path(solution).read_text(), pattern)):
        file = Path(directory) / f"mutant_{number}.py"
        file.write_text(source)
        print(f"{file}\t{name}")


if __name__ == "__main__":
    main()
