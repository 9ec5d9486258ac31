"""What a server sees under the faults that act between system calls. Each fault starts at 1 s.

A case runs at every boot: it acts at 1.2 s, and checks the result after its restart.
"""

import errno
import os
import socket
import threading
import time
from pathlib import Path

from cases import case, equal, fails, main, now, sleep_until

PAGE = 4_096


def is_first_boot() -> bool:
    if now() > 1:
        return False
    sleep_until(1.2)
    return True


def files() -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in Path().iterdir()}


@case
def kill_before_a_write() -> None:
    if is_first_boot():
        Path("old").write_bytes(b"new")
    equal(files(), {"old": b""})


@case
def power_loss_during_the_second_sync() -> None:
    if is_first_boot():
        fd = os.open("old", os.O_WRONLY)
        for data in b"one", b"two", b"six":
            os.pwrite(fd, data, 0)
            os.fsync(fd)
    equal(files(), {"old": b"one"})


@case
def kill_after_a_rename() -> None:
    if is_first_boot():
        os.rename("old", "first")
        os.rename("first", "second")
    equal(files(), {"first": b"old"})


@case
def kill_after_a_send_with_unsynced_data() -> None:
    if is_first_boot():
        udp, fd = socket.socket(type=socket.SOCK_DGRAM), os.open("old", os.O_WRONLY)
        os.write(fd, b"a")
        os.fsync(fd)
        for data in b"b", b"c", b"d":
            udp.sendto(b"reply", ("client", 9))
            os.write(fd, data)
    equal(files(), {"old": b"abd"})


@case
def a_crash_without_its_call_does_nothing() -> None:
    equal(is_first_boot(), True)
    sleep_until(3)
    Path("old").write_bytes(b"new")


@case
def a_full_disk_accepts_the_rest_of_a_page() -> None:
    sleep_until(1.2)
    fd = os.open("old", os.O_WRONLY | os.O_APPEND)
    equal(os.write(fd, bytes(2 * PAGE)), PAGE - len(b"old"))
    with fails(errno.ENOSPC):
        os.write(fd, b"x")


@case
def a_failed_sync_leaves_pages_clean() -> None:
    """Syncs fail from 1 s to 1.5 s, and the power fails at 2 s."""
    if is_first_boot():
        fd = os.open("old", os.O_RDWR)
        os.write(fd, b"n" * 3 * PAGE)
        with fails(errno.EIO):
            os.fsync(fd)
        sleep_until(1.7)
        os.pwrite(fd, b"n", PAGE)
        os.fsync(fd)
        equal(files(), {"old": b"n" * 3 * PAGE})
        time.sleep(30)
    equal(files(), {"old": b"old".ljust(PAGE, b"\0") + b"n" * PAGE + bytes(PAGE)})


@case
def a_failed_sync_spares_another_writer() -> None:
    if is_first_boot():
        writer = os.open("old", os.O_WRONLY)
        os.write(writer, b"new")
        with fails(errno.EIO):
            os.fsync(os.open("old", os.O_RDONLY))
        sleep_until(1.7)
        # Linux would report the error again. A success must mean that the data is durable.
        os.fsync(writer)
        time.sleep(30)
    equal(files(), {"old": b"new"})


@case
def append() -> None:
    if is_first_boot():
        os.write(os.open("old", os.O_WRONLY | os.O_APPEND), b"n" * PAGE)
        time.sleep(30)
    print("result:", "zeros" if b"\0" in files()["old"] else "prefix", flush=True)


@case
def race() -> None:
    """One thread rewrites a file while another reads it. Neither blocks in between."""
    sleep_until(1.2)

    def rewrite() -> None:
        for _ in range(30):
            Path("old").write_bytes(b"old")
            time.sleep(0.001)

    writer, seen = threading.Thread(target=rewrite), set()
    writer.start()
    while writer.is_alive():
        time.sleep(0.0007)
        seen.add(files()["old"])
    print("result:", sorted(seen), flush=True)


@case
def sends() -> None:
    sleep_until(1.2)
    listener = socket.create_server(("127.0.0.1", 0))
    sender = socket.create_connection(listener.getsockname())
    receiver, _ = listener.accept()
    sender.setblocking(False)
    data, counts = bytes(range(250)) * 20, []
    for _ in range(12):
        counts.append(sender.send(data))
        equal(receiver.recv(counts[-1], socket.MSG_WAITALL), data[: counts[-1]])
    print("result:", "short" if min(counts) < len(data) else "whole", flush=True)


main()
