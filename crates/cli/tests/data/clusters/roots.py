"""Changes to files that a host's root already has. `random_changes` also passes outside the simulator."""

import errno
import os
import stat
import sys
import time
from collections.abc import Callable
from pathlib import Path
from random import Random

from cases import case, equal, main, now

NAMES = ["a", "b", "d", "d/a", "d/b", "d/e", "d/e/a", "link", "link/a", "new", "new/a"]


def describe_tree() -> list[tuple[str, str, object]]:
    def contents(path: Path) -> object:
        return os.readlink(path) if path.is_symlink() else path.is_dir() or path.read_bytes()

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


def change_randomly(random: Random) -> None:
    name, other = random.choices(NAMES, k=2)
    changes: list[Callable[[], object]] = [
        lambda: write(name, random.choice([0, os.O_APPEND, os.O_TRUNC, os.O_CREAT, os.O_CREAT | os.O_EXCL])),
        lambda: os.truncate(name, 2),
        lambda: os.unlink(name),
        lambda: os.rmdir(name),
        lambda: os.mkdir(name),
        lambda: os.symlink("d", name),
        lambda: os.link(name, other, follow_symlinks=False),
        # As in a container, a directory of the source cannot be renamed.
        lambda: os.path.isdir(name) or os.rename(name, other),
        lambda: os.chmod(name, 0o700),
        lambda: change_open_file(name),
        lambda: os.utime(name, (5, 5)) or os.stat(name).st_mtime,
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
        os.chdir(tree)
        print("result:", describe_tree(), file=sys.stderr)


@case
def unsynced_changes_to_the_source_are_lost() -> None:
    if now() < 1:
        write("a", os.O_APPEND)
        write("d/a", os.O_TRUNC)
        write("new", os.O_CREAT)
        os.rename("new", "b")
        os.mkdir("d/e/directory")
        time.sleep(30)
    equal([Path(name).read_text() for name in ("a", "b", "d/a")], ["original"] * 3)
    equal((os.path.exists("new"), os.listdir("d/e")), (False, ["a"]))


if __name__ == "__main__":
    main()
