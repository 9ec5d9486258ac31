"""Changes to files that a host's root already has. `random_changes` also passes outside the simulator."""

import errno
import os
import stat
import sys
import time
from collections.abc import Callable
from pathlib import Path
from random import Random

from cases import case, equal, main

NAMES = ["a", "b", "d", "d/a", "d/b", "d/e", "d/e/a", "link", "link/a", "new", "new/a"]


def describe_tree(tree: Path) -> list[tuple[str, str, object]]:
    def contents(path: Path) -> object:
        return os.readlink(path) if path.is_symlink() else path.is_dir() or path.read_bytes()

    os.chdir(tree)
    names = (os.path.join(top, name) for top, below, files in os.walk(".") for name in below + files)
    return [(name, stat.filemode(os.lstat(name).st_mode), contents(Path(name))) for name in sorted(names)]


def write(name: str, flags: int) -> None:
    fd = os.open(name, os.O_WRONLY | flags, 0o644)
    os.write(fd, name.encode())
    os.close(fd)


def change_open_file(name: str) -> None:
    fd = os.open(name, os.O_RDONLY)
    os.fchmod(fd, 0o750)
    os.close(fd)


def set_time(name: str) -> float:
    os.utime(name, (5, 5))
    return os.stat(name).st_mtime


def change_randomly(random: Random, keeps_directories: bool = False) -> None:
    name, other = random.choices(NAMES, k=2)
    changes: list[Callable[[], object]] = [
        lambda: write(name, random.choice([0, os.O_APPEND, os.O_TRUNC, os.O_CREAT, os.O_CREAT | os.O_EXCL])),
        lambda: os.truncate(name, 2),
        lambda: os.unlink(name),
        lambda: None if keeps_directories else os.rmdir(name),
        lambda: os.mkdir(name),
        lambda: os.symlink("d", name),
        lambda: os.link(name, other, follow_symlinks=False),
        # As in a container, a directory of the source cannot be renamed.
        lambda: None if os.path.isdir(name) else os.rename(name, other),
        lambda: os.chmod(name, 0o700),
        lambda: change_open_file(name),
        lambda: set_time(name),
    ]
    index = random.randrange(len(changes))
    try:
        result = changes[index]()
    except OSError as error:
        result = errno.errorcode[error.errno or 0]
    print("result:", index, name, other, result, file=sys.stderr)


@case
def random_changes() -> None:
    """Change each tree below the working directory. A host prints the trees after a reboot."""
    os.umask(0o022)
    trees = sorted(Path().resolve().iterdir())
    if not os.path.exists(".done"):
        for tree in trees:
            os.chdir(tree)
            random = Random(tree.name)
            for _ in range(40):
                change_randomly(random)
        Path("../.done").touch()
        if "DATA" in os.environ:
            os.sync()
            time.sleep(30)
    for tree in filter(Path.is_dir, trees):
        print("result:", describe_tree(tree), file=sys.stderr)


@case
def unsynced_changes_to_the_source_are_lost() -> None:
    """Sync some random changes to each tree, and lose others."""
    trees = sorted(filter(Path.is_dir, Path().resolve().iterdir()))
    record = Path(os.environ["DATA"], "synced")

    def change_all(salt: str) -> None:
        for tree in trees:
            os.chdir(tree)
            random = Random(tree.name + salt)
            for _ in range(20):
                change_randomly(random, keeps_directories=salt == "lost")

    def describe_all() -> list[str]:
        # A power loss does not revert permissions.
        return [str([(name, data) for name, _, data in describe_tree(tree)]) for tree in trees]

    if not record.exists():
        change_all("synced")
        record.write_text("\n".join(describe_all()))
        os.sync()
        change_all("lost")
        assert describe_all() != record.read_text().splitlines()
        time.sleep(30)
    for actual, expected in zip(describe_all(), record.read_text().splitlines(), strict=True):
        equal(actual, expected)


if __name__ == "__main__":
    main()
