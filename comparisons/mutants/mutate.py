#!/usr/bin/env python3
"""Puts mechanical mutants of eight strategies into a copy of the repository.

Usage, from the repository root: mutate.py COPY

A mutant skips a one-line statement, makes the condition of an `if` false, or replaces one operator: it exchanges
`<` and `<=`, `>` and `>=`, `==` and `!=`, `min` and `max`, or `&&` and `||`. One build of the copy holds them all,
and the variable MUTANT selects one by its number.
"""

import re
import sys
import zlib
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from operators import COMPARISONS, calls_of, operators_of

SOURCES = Path("crates/replication/src")
STRATEGIES = [
    "single_leader",
    "leaderless",
    "multi_leader",
    "raft",
    "multi_paxos",
    "viewstamped",
    "chain",
    "total_order",
]

# These files and lines configure or describe a protocol, select an injected bug, or serve another strategy.
OTHER_FILES = re.compile(r"audit|config|consensus_log|footprint|in_sync|messages|testing|waits|\w+_bugs")
OTHER_FUNCTIONS = re.compile(r"\w*claim\w*|fmt|quorums|reasons|show|state|summary|upholds|waits|waits?_of\w*")
OTHER_LINES = re.compile(
    r"cx\.(note|fact|reasons|version_fact|sometimes|report_violation)|audit_step|config\.check\("
    r"|^if (self\.has_(extra_)?bug|\S*(weakenings|bugs)\.contains)"
)
OTHER_CALLS = re.compile(r"(cx\.(note|fact|reasons|version_fact\w*|sometimes|report_violation)|assert\w*!)\(")

# A declaration, a jump or a macro cannot be skipped.
STATEMENT = re.compile(r"(?!(let|return|break|continue|const|type|use|pub|fn)\b|\w+!)[\w(*].*;")
GUARD = re.compile(r"(\} else )?if (?P<condition>.*) \{")
FUNCTION = re.compile(r"(?P<const>const )?fn (?P<name>\w+)")
EXTREMUM = re.compile(r"\.(?P<name>min|max)\((?P<no_argument>\))?")

PAIRS = [("<", "<="), (">", ">="), ("==", "!="), ("min", "max"), ("&&", "||")]
REPLACEMENTS = dict(PAIRS) | {second: first for first, second in PAIRS}

REACHED = "the mutant was reached"
SWITCH = f"""
fn is_mutant(number: u32) -> bool {{
    static SELECTED: std::sync::LazyLock<Option<u32>> =
        std::sync::LazyLock::new(|| std::env::var("MUTANT").ok()?.parse().ok());
    static REPORT: std::sync::Once = std::sync::Once::new();
    if *SELECTED != Some(number) {{
        return false;
    }}
    REPORT.call_once(|| eprintln!("{REACHED}"));
    true
}}
"""
OPERATOR_SWITCHES = """
macro_rules! compare {
    ($number:literal, $old:tt, $new:tt, $left:expr, $right:expr) => {
        match (&$left, &$right) {
            (left, right) => if crate::is_mutant($number) { *left $new *right } else { *left $old *right },
        }
    };
}

macro_rules! connect {
    ($number:literal, $is_and:literal, $left:expr, $right:expr) => {{
        let left: bool = $left;
        if left == ($is_and != crate::is_mutant($number)) { $right } else { left }
    }};
}

use {compare, connect};

trait Extrema: Sized {
    fn extremum_with<const NUMBER: u32, const IS_MIN: bool>(self, other: Self) -> Self where Self: Ord {
        if IS_MIN != is_mutant(NUMBER) { self.min(other) } else { self.max(other) }
    }

    fn extremum<const NUMBER: u32, const IS_MIN: bool>(self) -> Option<Self::Item> where Self: Iterator<Item: Ord> {
        if IS_MIN != is_mutant(NUMBER) { self.min() } else { self.max() }
    }
}

impl<T> Extrema for T {}
"""
IMPORT = "\n#[allow(unused_imports)]\nuse crate::Extrema as _;\n"


@dataclass(frozen=True)
class Line:
    """A line of a protocol's code."""

    path: Path
    function: str
    code: str
    # The offset of the code in its file.
    start: int
    # The number of equal lines that precede it in its function.
    repetition: int
    starts_statement: bool

    @property
    def end(self) -> int:
        """The offset after the code."""
        return self.start + len(self.code)


@dataclass(frozen=True)
class Switch:
    """The edits that let a mutant be selected. `NUMBER` in a text stands for the mutant's number."""

    # The code that the two texts enclose.
    span: range
    before: str = ""
    after: str = ""
    # The operator, and the text that takes its place.
    operator: range = range(0)
    replacement: str = ""


@dataclass(frozen=True)
class Mutant:
    """A change to one line."""

    line: Line
    switch: Switch
    # The operator that it replaces, such as `< to <= at 12`. It is empty if the mutant disables the line.
    change: str = ""

    @property
    def strategy(self) -> str:
        """The directory of its strategy."""
        return self.line.path.relative_to(SOURCES).parts[0]

    @property
    def place(self) -> str:
        """The file and the function."""
        return f"{self.line.path.relative_to(SOURCES).as_posix()} {self.line.function}"

    @property
    def number(self) -> int:
        """A hash that stays the same when other lines change."""
        return zlib.crc32(f"{self.place} {self.line.code} {self.line.repetition}{self.change}".encode())


def lines_of(path: Path, source: str) -> Iterator[Line]:
    """Yield the lines that may be mutated."""
    seen: Counter[tuple[str, str]] = Counter()
    function = None
    starts_statement = True

    for line in re.finditer(r"\S.*", source):
        code = line[0]
        if code.startswith("//"):
            continue
        if header := FUNCTION.search(code):
            is_excluded = header["const"] or OTHER_FUNCTIONS.fullmatch(header["name"])
            function = None if is_excluded else header["name"]

        if function and not OTHER_LINES.search(code):
            yield Line(path, function, code, line.start(), seen[function, code], starts_statement)
            seen[function, code] += 1
        starts_statement = code.endswith((";", "{", "}"))


def disabling_switch(line: Line) -> Switch | None:
    """Return the switch that skips a statement or makes a condition false, if the line has either."""
    is_intact = "!crate::is_mutant(NUMBER)"
    if guard := GUARD.fullmatch(line.code):
        span = range(line.start + guard.start("condition"), line.start + guard.end("condition"))
        # A pattern may move out of a variable, which the code after a false condition still needs.
        if re.fullmatch(r"let .* = \w+", guard["condition"]):
            return Switch(span, f"{is_intact} && ")
        # Rust allows no parentheses around a `let`, and no `||` beside one.
        if "let " in guard["condition"]:
            return Switch(span, "", f" && {is_intact}")
        return Switch(span, "(", f") && {is_intact}")

    if line.starts_statement and STATEMENT.fullmatch(line.code):
        return Switch(range(line.start, line.end), f"if {is_intact} {{ ", " }")
    return None


def operator_switches(source: str) -> Iterator[tuple[str, Switch]]:
    """Yield each operator that can be replaced, with its switch."""
    for operator in operators_of(source):
        symbol = operator.symbol
        if symbol in COMPARISONS:
            before = f"crate::compare!(NUMBER, {symbol}, {REPLACEMENTS[symbol]}, "
        else:
            before = f"crate::connect!(NUMBER, {str(symbol == '&&').lower()}, "
        position = range(operator.position, operator.position + len(symbol))
        yield symbol, Switch(range(operator.left_start, operator.right_end), before, ")", position, ",")

    for call in EXTREMUM.finditer(source):
        method = "extremum" if call["no_argument"] else "extremum_with"
        name = range(*call.span("name"))
        is_min = str(call["name"] == "min").lower()
        yield call["name"], Switch(name, operator=name, replacement=f"{method}::<NUMBER, {is_min}>")


def mutants_of(path: Path) -> Iterator[Mutant]:
    """Yield the mutants of a file that rustfmt has formatted."""
    source = path.read_text().split("#[cfg(test)]\nmod tests")[0]
    other_calls = calls_of(source, OTHER_CALLS)
    operators = [
        (symbol, switch)
        for symbol, switch in operator_switches(source)
        if not any(switch.operator.start in call for call in other_calls)
    ]

    for line in lines_of(path, source):
        if disabling := disabling_switch(line):
            yield Mutant(line, disabling)
        for symbol, switch in operators:
            if line.start <= switch.operator.start < line.end:
                column = switch.operator.start - line.start
                yield Mutant(line, switch, f"{symbol} to {REPLACEMENTS[symbol]} at {column}")


def all_mutants() -> list[Mutant]:
    """Return the mutants in the order of their numbers."""
    paths = [path for strategy in STRATEGIES for path in (SOURCES / strategy).rglob("*.rs")]
    protocol_paths = [
        path for path in paths if not any(map(OTHER_FILES.fullmatch, path.with_suffix("").parts))
    ]
    mutants = [mutant for path in protocol_paths for mutant in mutants_of(path)]
    return sorted(mutants, key=lambda mutant: mutant.number)


def switched_source(source: str, mutants: list[Mutant]) -> str:
    """Return a file with the switches of its mutants."""
    # Spans nest, and an outer one must open first and close last. A condition encloses an operator with the same span.
    outer_first = sorted(mutants, key=lambda mutant: (-len(mutant.switch.span), mutant.change))
    pieces = list(source)
    for mutant in reversed(outer_first):
        switch = mutant.switch
        number = str(mutant.number)
        for offset in switch.operator:
            pieces[offset] = ""
        if switch.operator:
            pieces[switch.operator.start] = switch.replacement.replace("NUMBER", number)
        pieces[switch.span.start] = switch.before.replace("NUMBER", number) + pieces[switch.span.start]
        pieces[switch.span.stop - 1] += switch.after.replace("NUMBER", number)
    return "".join(pieces) + IMPORT


def main() -> None:
    """Write the mutated files to the copy."""
    if len(sys.argv) != 2 or Path(sys.argv[1]).samefile("."):
        sys.exit(__doc__)
    copy = Path(sys.argv[1])

    mutants = all_mutants()
    if len({mutant.number for mutant in mutants}) < len(mutants):
        sys.exit("error: two mutants have the same number")
    for path in {mutant.line.path for mutant in mutants}:
        own = [mutant for mutant in mutants if mutant.line.path == path]
        (copy / path).write_text(switched_source(path.read_text(), own))

    root = SOURCES / "lib.rs"
    (copy / root).write_text(root.read_text() + SWITCH + OPERATOR_SWITCHES)
    print(f"Wrote {len(mutants)} mutants")


if __name__ == "__main__":
    main()
