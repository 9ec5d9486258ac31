#!/usr/bin/env python3
"""Puts mechanical mutants of four strategies into a copy of the repository.

Usage, from the repository root: mutate.py COPY

A mutant either skips a one-line statement, or makes the condition of an `if` false. One build of the copy
holds them all, and the variable MUTANT selects one by its number.
"""

import re
import sys
import zlib
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

SOURCES = Path("crates/replication/src")
STRATEGIES = ["single_leader", "leaderless", "multi_leader", "raft"]

# These files and lines configure or describe a protocol, select an injected bug, or serve another strategy.
OTHER_FILES = re.compile(r"audit|config|consensus_log|footprint|messages|testing|\w+_bugs")
OTHER_FUNCTIONS = re.compile(r"claim\w*|fmt|show|state|upholds")
OTHER_LINES = re.compile(
    r"cx\.(note|fact|version_fact|sometimes|report_violation)|audit_step|config\.check\("
    r"|^if (self\.has_(extra_)?bug|\S*(weakenings|bugs)\.contains)"
)

# A declaration, a jump or a macro cannot be skipped.
STATEMENT = re.compile(r"(?!(let|return|break|continue|const|type|use|pub|fn)\b|\w+!)[\w(*].*;")
GUARD = re.compile(r"(?P<keyword>(\} else )?if) (?P<condition>.*) \{")
FUNCTION = re.compile(r"(?P<const>const )?fn (?P<name>\w+)")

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


@dataclass(frozen=True)
class Mutant:
    """A line that can be disabled."""

    path: Path
    line_index: int
    function: str
    code: str
    # The number of equal lines that precede it in its function.
    repetition: int

    @property
    def place(self) -> str:
        """The file and the function."""
        return f"{self.path.relative_to(SOURCES).as_posix()} {self.function}"

    @property
    def number(self) -> int:
        """A hash that stays the same when other lines change."""
        return zlib.crc32(f"{self.place} {self.code} {self.repetition}".encode())

    def switched_code(self) -> str:
        """Return the line with its switch."""
        is_intact = f"!crate::is_mutant({self.number})"
        guard = GUARD.fullmatch(self.code)
        if guard is None:
            return f"if {is_intact} {{ {self.code} }}"

        # Rust allows no parentheses around a `let`, and no `||` beside one.
        condition = guard["condition"] if "let " in guard["condition"] else f"({guard['condition']})"
        return f"{guard['keyword']} {condition} && {is_intact} {{"


def mutants_of(path: Path) -> Iterator[Mutant]:
    """Yield the mutants of a file that rustfmt has formatted."""
    source = path.read_text().split("#[cfg(test)]\nmod tests")[0]
    seen: Counter[tuple[str, str]] = Counter()
    function = None
    starts_statement = True

    for index, line in enumerate(source.splitlines()):
        code = line.strip()
        if not code or code.startswith("//"):
            continue
        if header := FUNCTION.search(code):
            is_excluded = header["const"] or OTHER_FUNCTIONS.fullmatch(header["name"])
            function = None if is_excluded else header["name"]

        is_mutable = GUARD.fullmatch(code) or (starts_statement and STATEMENT.fullmatch(code))
        if function and is_mutable and not OTHER_LINES.search(code):
            yield Mutant(path, index, function, code, seen[function, code])
            seen[function, code] += 1
        starts_statement = code.endswith((";", "{", "}"))


def all_mutants() -> list[Mutant]:
    """Return the mutants in the order of their numbers, so that any slice is a random sample."""
    paths = [path for strategy in STRATEGIES for path in (SOURCES / strategy).glob("*.rs")]
    protocol_paths = [path for path in paths if not OTHER_FILES.fullmatch(path.stem)]
    mutants = [mutant for path in protocol_paths for mutant in mutants_of(path)]
    return sorted(mutants, key=lambda mutant: mutant.number)


def main() -> None:
    """Write the mutated files to the copy."""
    if len(sys.argv) != 2 or Path(sys.argv[1]).samefile("."):
        sys.exit(__doc__)
    copy = Path(sys.argv[1])

    mutants = all_mutants()
    files = {mutant.path: mutant.path.read_text().splitlines() for mutant in mutants}
    for mutant in mutants:
        files[mutant.path][mutant.line_index] = mutant.switched_code()
    for path, lines in files.items():
        (copy / path).write_text("\n".join(lines) + "\n")

    root = SOURCES / "lib.rs"
    (copy / root).write_text(root.read_text() + SWITCH)
    print(f"Wrote {len(mutants)} mutants")


if __name__ == "__main__":
    main()
