"""Makes seeded random sequences of file and socket calls, and logs the result of each call.

The test compares the log of a simulated host with that of the real kernel.
"""

import errno
import fcntl
import os
import select
import socket
import stat
import sys
import termios
import time
import zlib
from collections.abc import Callable
from random import Random

from cases import case, main

SEEDS = range(int(os.environ.get("SEEDS", "12")))

Calls = dict[str, Callable[[], object]]


def make_call(random: Random, label: str, calls: Calls) -> None:
    name = random.choice(list(calls))
    try:
        result = calls[name]()
    except OSError as error:
        result = errno.errorcode[error.errno or 0]
    if isinstance(result, bytes):
        result = len(result), zlib.crc32(result)
    os.write(sys.stderr.fileno(), f"result: {name} {label}: {result}\n".encode())


def describe(info: os.stat_result) -> object:
    return "directory" if stat.S_ISDIR(info.st_mode) else (oct(info.st_mode), info.st_size, info.st_nlink)


def file_call(random: Random, fds: list[int]) -> None:
    path, other = random.choices(["a", "b", "c", "d", "d/a", "d/../b", "a/", "c/a"], k=2)
    slot, offset, size = random.randrange(len(fds)), random.randrange(9_000), random.randrange(1, 9_000)
    fd, source, data = fds[slot], random.choice(fds), random.randbytes(size)
    flags = random.choice([os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_RDWR])
    flags |= sum(random.sample([0, 0, 0, os.O_TRUNC, os.O_APPEND, os.O_EXCL, os.O_NOFOLLOW, os.O_DSYNC], 2))

    def reopen(extra: int) -> None:
        new = os.open(path, flags | extra, 0o666)
        # Positions in a directory depend on the file system.
        if stat.S_ISREG(os.fstat(new).st_mode):
            os.dup2(new, fd)
        os.close(new)

    def set_times() -> object:
        os.utime(path, ns=(offset, size))
        return os.stat(path).st_mtime_ns

    calls: Calls = {
        "open": lambda: reopen(0),
        "create": lambda: reopen(os.O_CREAT),
        "write": lambda: os.write(fd, data),
        "writev": lambda: os.writev(fd, [data[:9], b"", data[9:]]),
        "pwrite": lambda: os.pwrite(fd, data, offset),
        "read": lambda: os.read(fd, size),
        "pread": lambda: os.pread(fd, 1 << 16, 0),
        "seek": lambda: os.lseek(fd, offset - size, os.SEEK_CUR),
        "sendfile": lambda: os.path.sameopenfile(fd, source) or os.sendfile(fd, source, offset or None, size),
        "ftruncate": lambda: os.ftruncate(fd, offset),
        "truncate": lambda: os.truncate(path, offset),
        "fallocate": lambda: os.posix_fallocate(fd, offset, size),
        "fsync": lambda: os.fsync(fd),
        "fstat": lambda: describe(os.fstat(fd)),
        "stat": lambda: describe(os.stat(path)),
        "lstat": lambda: describe(os.lstat(path)),
        "access": lambda: os.access(path, os.X_OK),
        "utime": set_times,
        "chmod": lambda: os.chmod(path, 0o700 | size & 0o77),
        "rename": lambda: os.rename(path, other),
        "link": lambda: os.link(path, other),
        "symlink": lambda: os.symlink(other[0], path),
        "readlink": lambda: os.readlink(path),
        "unlink": lambda: os.unlink(path),
        "mkdir": lambda: os.mkdir(path),
        "rmdir": lambda: os.rmdir(path),
        "list": lambda: sorted(os.listdir(path)),
    }
    make_call(random, f"{slot} {path} {other} {flags:o}", calls)


@case
def files() -> None:
    os.umask(0o027)
    for seed in SEEDS:
        os.makedirs(f"{seed}/d")
        os.chdir(str(seed))
        random, fds = Random(seed), [os.open(name, os.O_CREAT | os.O_RDWR, 0o666) for name in "aab"]
        for _ in range(150):
            file_call(random, fds)
        os.chdir("..")


def socket_call(random: Random, ends: list[socket.socket]) -> None:
    slot, size = random.randrange(len(ends)), random.randrange(1, 300)
    end, data, how = ends[slot], random.randbytes(size), random.randrange(4)

    def settle(result: object) -> object:
        time.sleep(0.01)
        return result

    def shut_down() -> None:
        end.shutdown(how)
        settle(None)

    def close() -> None:
        if len(ends) > 1:
            ends.pop(slot).close()
            settle(None)

    calls: Calls = {
        "send": lambda: settle(end.send(data)),
        "sendmsg": lambda: settle(end.sendmsg([data[:9], data[9:]])),
        "recv": lambda: end.recv(size),
        "read": lambda: os.read(end.fileno(), 9_999),
        "peek": lambda: end.recv(size, socket.MSG_PEEK),
        "unread": lambda: int.from_bytes(fcntl.ioctl(end, termios.FIONREAD, bytes(4)), "little"),
        "select": lambda: [len(ready) for ready in select.select([end], [end], [], 0)],
        "error": lambda: end.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR),
        "peer": lambda: end.getpeername()[0],
        "accept": end.accept,
        f"shutdown({how})": shut_down,
        "close": close,
    }
    make_call(random, f"{end.type.name} {slot}", calls)


@case
def sockets() -> None:
    for seed in range(3 * len(SEEDS)):
        if seed % 3:
            with socket.create_server(("127.0.0.1", 0)) as listener:
                ends = [socket.create_connection(listener.getsockname()), listener.accept()[0]]
        else:
            ends = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(2)]
            ends[0].bind(("127.0.0.1", 0))
            ends[1].connect(ends[0].getsockname())
            ends[0].connect(ends[1].getsockname())
        for end in ends:
            end.setblocking(False)
        random = Random(seed)
        print(f"result: seed {seed}", file=sys.stderr, flush=True)
        for _ in range(20):
            socket_call(random, ends)


main()
