"""What a disk holds after a fault that starts at 1 s.

A case runs at every boot: it writes before the fault and checks after it. Each case needs its own host, because a sync
can make other changes durable. The setup has created `old`, which holds `OLD`.
"""

import ctypes
import errno
import mmap
import os
import resource
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path
from random import Random

from cases import case, equal, fails, fork, main, now, sleep_until

PAGE, SIZE = 4_096, 16_384
OLD, NEW = bytes(SIZE), b"n" * SIZE


def is_first_boot() -> bool:
    return now() < 1


def await_crash() -> None:
    time.sleep(30)
    raise AssertionError("the host did not crash")


def sync(path: str) -> None:
    os.fsync(os.open(path, os.O_RDONLY))


def contents() -> dict[str, bytes]:
    return {str(path): path.read_bytes() for path in Path().rglob("*") if path.is_file()}


def mapping() -> mmap.mmap:
    return mmap.mmap(os.open("old", os.O_RDWR), SIZE)


def change_without_syncing() -> None:
    os.pwrite(os.open("old", os.O_WRONLY), b"overwritten", 100)
    os.write(os.open("old", os.O_WRONLY | os.O_APPEND), b"appended")
    os.truncate("old", 5)
    mapped = os.open("old", os.O_RDWR)
    mmap.mmap(mapped, 5)[:] = b"12345"
    os.mkdir("directory")
    os.rename("old", "directory/moved")
    os.rename("directory", "renamed")
    Path("old").write_bytes(b"second")
    Path("temporary").write_bytes(b"third")
    os.rename("temporary", "old")
    os.link("old", "alias")
    os.unlink("old")
    await_crash()


@case
def unsynced_changes_are_lost() -> None:
    if is_first_boot():
        change_without_syncing()
    equal((os.listdir(), contents()), (["old"], {"old": OLD}))


@case
def unsynced_changes_are_lost_later() -> None:
    """A second crash follows at 1.5 s."""
    if 1 <= now() < 1.5:
        await_crash()
    unsynced_changes_are_lost()


@case
def unsynced_changes_survive() -> None:
    if is_first_boot():
        change_without_syncing()
    equal(contents(), {"renamed/moved": b"12345", "alias": b"third"})


@case
def synced_changes_survive() -> None:
    if is_first_boot():
        for name in "temporary", "doomed":
            Path(name).write_bytes(NEW)
            sync(name)
        os.rename("temporary", "old")
        os.unlink("doomed")
        os.write(os.open("dsync", os.O_CREAT | os.O_WRONLY | os.O_DSYNC), b"durable")
        sync(".")
        log = os.open("old", os.O_WRONLY | os.O_APPEND)
        os.write(log, b" synced")
        os.fdatasync(log)
        os.write(log, b" lost")
        os.unlink("dsync")
        await_crash()
    equal(contents(), {"old": NEW + b" synced", "dsync": b"durable"})


@case
def rename_without_fsync_leaves_an_empty_file() -> None:
    if is_first_boot():
        Path("temporary").write_bytes(NEW)
        os.rename("temporary", "new")
        sync(".")
        await_crash()
    equal(contents(), {"old": OLD, "new": b""})


@case
def msync_keeps_mapped_writes() -> None:
    if is_first_boot():
        memory = mapping()
        memory[:] = NEW
        memory.flush()
        memory[:4] = b"lost"
        await_crash()
    equal(contents(), {"old": NEW})


@case
def dsync_write_to_a_mapped_file() -> None:
    if is_first_boot():
        with mapping():
            os.write(os.open("old", os.O_WRONLY | os.O_DSYNC), NEW)
            await_crash()
    equal(contents(), {"old": NEW})


@case
def msync_through_a_replaced_name() -> None:
    if is_first_boot():
        memory = mapping()
        os.link("old", "new")
        os.unlink("old")
        sync(".")
        memory[:] = NEW
        memory.flush()
        await_crash()
    equal(contents(), {"new": NEW})


@case
def unsynced_create_through_a_symbolic_link() -> None:
    if is_first_boot():
        os.mkdir("wal")
        os.symlink(os.path.abspath("wal"), "link")
        sync(".")
        Path("link/segment").write_bytes(NEW)
        await_crash()
    equal(os.listdir("wal"), [])


@case
def synced_file_in_a_renamed_directory() -> None:
    if is_first_boot():
        os.mkdir("temporary")
        Path("temporary/file").write_bytes(NEW)
        os.rename("temporary", "final")
        for path in "final/file", "final", ".":
            sync(path)
        await_crash()
    equal(contents(), {"old": OLD, "final/file": NEW})


def change_randomly(random: Random) -> None:
    for _ in range(100):
        first, second = ("/".join(random.choices("ab", k=random.randint(1, 2))) for _ in range(2))
        offset, data = random.randrange(9_000), random.randbytes(random.randrange(9_000))
        # Many of these calls fail, and a power loss must not undo those.
        with suppress(OSError):
            match random.randrange(9):
                case 0:
                    Path(first).write_bytes(data)
                case 1:
                    os.pwrite(os.open(first, os.O_WRONLY | os.O_CREAT), data, offset)
                case 2:
                    os.write(os.open(first, os.O_WRONLY | os.O_APPEND), data)
                case 3:
                    os.truncate(first, offset)
                case 4:
                    os.rename(first, second)
                case 5:
                    os.link(first, second)
                case 6:
                    os.unlink(first)
                case 7:
                    os.mkdir(first)
                case 8:
                    os.rmdir(first)


@case
def random_changes_return_to_the_last_sync() -> None:
    def describe() -> str:
        return repr([(path, path.is_dir() or path.read_bytes()) for path in sorted(Path().rglob("[ab]"))])

    if is_first_boot():
        random = Random(os.environ["HOST"])
        change_randomly(random)
        Path("expected").write_text(describe())
        for path in Path(), *Path().rglob("*"):
            sync(str(path))
        change_randomly(random)
        await_crash()
    equal(describe(), Path("expected").read_text())


@case
def torn_write() -> None:
    if is_first_boot():
        os.pwrite(os.open("old", os.O_WRONLY), NEW, 0)
        await_crash()
    data = contents()["old"]
    kept = data.count(b"n")
    equal((data, kept % 512), (NEW[:kept] + OLD[kept:], 0))
    if 0 < kept < SIZE:
        print("torn", file=sys.stderr, flush=True)


@case
def torn_append_to_a_mapped_file() -> None:
    if is_first_boot():
        with mapping():
            os.pwrite(os.open("old", os.O_WRONLY), NEW, SIZE)
            await_crash()
    data = contents()["old"]
    assert (OLD + NEW).startswith(data), f"{data[SIZE:].count(0)} appended bytes are zero"


@case
def full_disk() -> None:
    fd = os.open("old", os.O_WRONLY)
    sleep_until(1.5)
    for call in (
        lambda: os.pwrite(fd, NEW, SIZE),
        lambda: os.posix_fallocate(fd, SIZE, SIZE),
        lambda: os.mkdir("directory"),
    ):
        with fails(errno.ENOSPC):
            call()
    equal((os.statvfs(".").f_bavail, os.pwrite(fd, NEW, 0)), (0, SIZE))
    sleep_until(2.5)
    os.pwrite(fd, NEW, SIZE)
    equal(contents(), {"old": NEW + NEW})


@case
def failing_write() -> None:
    fd = os.open("old", os.O_WRONLY)
    sleep_until(1.5)
    os.write(fd, NEW)
    with fails(errno.EIO):
        os.fsync(fd)
    with fails(errno.EIO):
        os.write(os.open("old", os.O_WRONLY | os.O_SYNC), NEW)
    sleep_until(2.5)
    os.fsync(fd)


@case
def slow_disk() -> None:
    """Each sync takes another 0.2 s."""
    sleep_until(1.2)
    sync("old")
    os.write(os.open("old", os.O_WRONLY | os.O_DSYNC), NEW)
    equal(round(now(), 1), 1.6)


@case
def reserved_space_outlasts_a_full_disk() -> None:
    fd, keep_size = os.open("old", os.O_WRONLY | os.O_APPEND), 1
    equal(ctypes.CDLL(None).fallocate(fd, keep_size, ctypes.c_long(SIZE), ctypes.c_long(SIZE)), 0)
    sleep_until(1.5)
    equal(os.write(fd, NEW), SIZE)
    with fails(errno.ENOSPC):
        os.write(fd, NEW)


@case
def permissions_do_not_affect_durability() -> None:
    if is_first_boot():
        fd = os.open("locked", os.O_CREAT | os.O_WRONLY, 0)
        os.write(fd, b"synced")
        os.fsync(fd)
        os.write(fd, b" lost")
        os.unlink("old")
        os.chmod(".", 0o500)
        await_crash()
    with fails(errno.EACCES):
        os.open("locked", os.O_RDONLY)
    for path in ".", "locked":
        os.chmod(path, 0o700)
    equal(contents(), {"old": OLD, "locked": b"synced"})


@case
def failed_calls_change_nothing() -> None:
    if is_first_boot():
        fd = os.open("old", os.O_WRONLY)
        resource.setrlimit(resource.RLIMIT_NOFILE, (fd, fd))
        for _ in range(30):
            equal(ctypes.CDLL(None).write(fd, None, 2 * SIZE), -1)
            with fails(errno.EMFILE):
                os.open("old", os.O_WRONLY | os.O_TRUNC)
        await_crash()
    equal(contents(), {"old": OLD})


@case
def syncs_survive_signals() -> None:
    if is_first_boot():
        fd = os.open("old", os.O_WRONLY)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        fork()
        for data in b"first", NEW:
            os.pwrite(fd, data, 0)
            equal(ctypes.CDLL(None).fsync(fd), 0)
        await_crash()
    equal(contents(), {"old": NEW})


@case
def a_mapping_can_become_writable() -> None:
    if is_first_boot():
        library = ctypes.CDLL(None)
        library.mmap.restype = ctypes.POINTER(ctypes.c_char)
        memory = library.mmap(None, SIZE, mmap.PROT_READ, mmap.MAP_SHARED, os.open("old", os.O_RDWR), None)
        library.mprotect(memory, SIZE, mmap.PROT_READ | mmap.PROT_WRITE)
        ctypes.memmove(memory, NEW, SIZE)
        await_crash()
    equal(contents(), {"old": OLD})


@case
def changes_through_an_outside_link_are_lost() -> None:
    if is_first_boot():
        link = Path(os.environ["OUTSIDE"], "link")
        link.symlink_to(Path.cwd())
        for name in "old", "new":
            (link / name).write_bytes(b"lost")
        await_crash()
    equal(contents(), {"old": OLD})


def change_and_sync_ranges(name: str, random: Random) -> bytes:
    """Change a file, and return what a model of the page cache says is on the disk."""
    fd, synchronous = (os.open(name, os.O_CREAT | os.O_RDWR | flag) for flag in (0, os.O_DSYNC))
    os.fsync(fd)
    disk, resizes = bytearray(), list[int]()

    def flush(start: int, end: int) -> None:
        for length in resizes:
            disk[:] = disk[:length].ljust(length, b"\0")
        resizes.clear()
        start -= start % PAGE
        pages = os.pread(fd, end - start + -end % PAGE, start)
        disk[:] = disk[:start].ljust(start, b"\0") + pages + disk[start + len(pages) :]

    for _ in range(12):
        offset, data, size = (
            random.randrange(30_000),
            random.randbytes(random.randint(1, 6_000)),
            os.fstat(fd).st_size,
        )
        match random.randrange(6):
            case 0 | 1:
                os.pwrite(fd, data, offset)
            case 2:
                flush(offset, offset + os.pwrite(synchronous, data, offset))
            case 3:
                os.ftruncate(fd, offset)
                resizes.append(offset)
            case 4 if offset + len(data) <= size:
                mmap.mmap(fd, size)[offset : offset + len(data)] = data
            case 5 if offset < size:
                mmap.mmap(fd, 1, offset=offset - offset % PAGE).flush()
                flush(offset, offset + 1)
    return bytes(disk)


@case
def range_syncs_cover_exactly_their_pages() -> None:
    names = [str(seed) for seed in range(100)]
    if is_first_boot():
        for name in names:
            Path(f"{name}.expected").write_bytes(change_and_sync_ranges(name, Random(name)))
            sync(f"{name}.expected")
        await_crash()
    files = contents()
    equal([name for name in names if files[name] != files[f"{name}.expected"]], [])


main()
