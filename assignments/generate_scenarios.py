"""Writes the scenarios that are too long to write by hand. Students do not need this file.

    python3 assignments/generate_scenarios.py [DIRECTORY]

Every schedule stays within its handout's assumptions, so it cannot fail a correct solution. The timing follows the design
that the handout suggests, and decides only how likely a wrong solution is to be caught.
"""

import sys
from pathlib import Path

from generators import abd, primary_backup, raft

if __name__ == "__main__":
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent
    for assignment, module in {"abd": abd, "primary-backup": primary_backup, "raft": raft}.items():
        directory = root / assignment / "scenarios"
        directory.mkdir(parents=True, exist_ok=True)
        for name, schedule in module.scenarios().items():
            (directory / f"{name}.json").write_text(schedule.render(), newline="\n")
