"""Finds the binary operators of Rust code that rustfmt has formatted, and the extent of their operands.

In `if a.len() < b && c {`, the operands of `<` are `a.len()` and `b`, and those of `&&` are `a.len() < b` and `c`.
An operator is left out if an operand binds a variable, or is a block or a struct literal.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

TOKEN = re.compile(
    r"""//.*|"(?:\\[\s\S]|[^"\\])*"|'(?:\\.|[^'\\])'|\w+|::|[=-]>|&&|\|\||<<|>>|\.\.=|[-+*/%^&|<>=!]=|\S"""
)

COMPARISONS = {"<", "<=", ">", ">=", "==", "!="}
OPENERS = {"(", "[", "{"}
CLOSERS = {")", "]", "}"}

# The tokens that end any operand. A single bar ends the parameters of a closure.
BOUNDARIES = {
    ",",
    ";",
    ":",
    "|",
    "=>",
    "{",
    "}",
    "=",
    "+=",
    "-=",
    "|=",
    "&=",
    "if",
    "while",
    "match",
    "return",
}


@dataclass(frozen=True)
class Operator:
    """A binary operator. The positions are offsets in the source."""

    symbol: str
    position: int
    left_start: int
    right_end: int


def tokenize(source: str) -> list[re.Match[str]]:
    """Return the tokens other than comments."""
    return [token for token in TOKEN.finditer(source) if not token[0].startswith("//")]


def nesting(word: str) -> int:
    """Return the change in the depth of brackets."""
    return (word in OPENERS) - (word in CLOSERS)


def find_boundary(words: list[str], index: int, step: int, boundaries: set[str]) -> int:
    """Return the first token before or after `index` that is not part of the same operand."""
    depth = 0
    while True:
        index += step
        if depth == 0 and words[index] in boundaries:
            return index
        depth += step * nesting(words[index])
        if depth < 0:
            return index


def is_condition(words: list[str], index: int) -> bool:
    """Return whether a token is in the condition of an `if` or a `while`, where a brace starts the body."""
    return words[find_boundary(words, index, -1, BOUNDARIES - {"="})] in ("if", "while")


def has_binding(words: list[str], index: int) -> bool:
    """Return whether a token is in a condition that has a `let`."""
    start = find_boundary(words, index, -1, {"if", "while", ";", "{", "}", ",", "=>"})
    end = find_boundary(words, index, 1, {";", "{", "=>", ","})
    return words[start] in ("if", "while") and "let" in words[start:end]


def operators_of(source: str) -> Iterator[Operator]:
    """Yield the comparisons, conjunctions and disjunctions."""
    tokens = tokenize(source)
    words = [token[0] for token in tokens]
    for index, token in enumerate(tokens):
        symbol = token[0]
        # The brackets of generics and a reference to a reference have no space on one side.
        is_binary = source[token.start() - 1].isspace() and source[token.end()].isspace()
        if not is_binary or symbol not in COMPARISONS | {"&&", "||"}:
            continue

        # `&&` binds more tightly than `||`, and both associate to the left.
        weaker = {"&&": {"||"}, "||": set()}.get(symbol, {"&&", "||"})
        before = find_boundary(words, index, -1, BOUNDARIES | weaker)
        after = find_boundary(words, index, 1, BOUNDARIES | weaker | {symbol})
        # A `||` without a left operand starts a closure.
        while words[before + 1] in ("move", "||") and before + 1 < index:
            before += 1

        is_empty = before + 1 == index or index + 1 == after
        has_block = words[before + 1] == "." or (words[after] == "{" and not is_condition(words, index))
        if is_empty or has_block or (symbol not in COMPARISONS and has_binding(words, index)):
            continue
        yield Operator(symbol, token.start(), tokens[before + 1].start(), tokens[after - 1].end())


def calls_of(source: str, callee: re.Pattern[str]) -> list[range]:
    """Return the offsets that each call covers. The pattern must end with the call's opening parenthesis."""
    tokens = tokenize(source)
    words = [token[0] for token in tokens]
    indices = {token.end(): index for index, token in enumerate(tokens)}
    calls = [call for call in callee.finditer(source) if call.end() in indices]
    return [
        range(call.start(), tokens[find_boundary(words, indices[call.end()], 1, set())].end())
        for call in calls
    ]
