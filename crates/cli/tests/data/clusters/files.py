"""The behaviour of files without faults. These cases also pass outside the simulator."""

import ctypes
import errno
import os
import time
from pathlib import Path

from cases import case, equal, fails, main


@case
def copy_a_range() -> None:
    source, target = (os.open(name, os.O_CREAT | os.O_RDWR) for name in ("source", "target"))
    os.pwrite(source, b"0123456789", 0)
    equal(os.copy_file_range(source, target, 3), 3)
    equal(os.copy_file_range(source, target, 99, 8, 4), 2)
    equal(os.copy_file_range(source, target, 99, 10), 0)
    equal([os.lseek(fd, 0, os.SEEK_CUR) for fd in (source, target)], [3, 3])
    equal(os.pread(target, 99, 0), b"012\x0089")
    with fails(errno.EINVAL):
        os.copy_file_range(source, source, 5, 0, 4)


@case
def listing() -> None:
    names = {f"{index:0200}" for index in range(200)}
    os.mkdir("many")
    for name in names:
        os.mknod(f"many/{name}")
    equal(set(os.listdir("many")), names)
    with fails(errno.ENOTEMPTY):
        os.rmdir("many")


@case
def identity() -> None:
    Path("first").write_text("1")
    before = os.stat("first")
    time.sleep(0.05)
    os.rename("first", "second")
    Path("second").write_text("22")
    after = os.stat(os.path.realpath("second"))
    equal((after.st_ino, after.st_size), (before.st_ino, 2))
    assert before.st_mtime < after.st_mtime <= time.time()


@case
def link_counts() -> None:
    fd = os.open("original", os.O_CREAT | os.O_RDWR)
    os.link("original", "alias")
    equal(os.fstat(fd).st_nlink, 2)
    os.unlink("original")
    equal(os.fstat(fd).st_nlink, 1)
    os.unlink("alias")
    equal(os.fstat(fd).st_nlink, 0)


@case
def absolute_symbolic_link() -> None:
    os.mkdir("target")
    os.symlink(os.path.abspath("target"), "link")
    Path("link/file").write_text("1")
    equal(os.stat("link/file"), os.stat("target/file"))


@case
def parent_of_a_symbolic_link() -> None:
    os.makedirs("outer/inner")
    os.symlink("outer/inner", "shortcut")
    equal(os.stat("shortcut/..").st_ino, os.stat("outer").st_ino)


@case
def links_in_proc() -> None:
    equal(os.readlink("/proc/self/cwd"), os.getcwd())
    equal(os.readlink(f"/proc/self/fd/{os.open('opened', os.O_CREAT)}"), os.path.abspath("opened"))


@case
def a_path_opens_one_component_at_a_time() -> None:
    Path("table").write_text("rows")
    directory = os.open("/", os.O_PATH)
    for name in Path.cwd().resolve().parts[1:]:
        expected = os.stat(name, dir_fd=directory, follow_symlinks=False)
        directory = os.open(name, os.O_PATH | os.O_NOFOLLOW | os.O_DIRECTORY, dir_fd=directory)
        assert os.path.samestat(os.fstat(directory), expected), name
    equal(os.read(os.open("table", os.O_RDONLY, dir_fd=directory), 9), b"rows")


@case
def the_directory_survives_closing_every_file() -> None:
    fd, library = os.open("kept", os.O_CREAT), ctypes.CDLL(None)
    getattr(library, "closefrom", lambda first: os.closerange(first, 2_000))(3)
    with fails(errno.EBADF):
        os.fstat(fd)
    Path("kept").absolute().read_bytes()


@case
def a_new_file_can_be_executed() -> None:
    Path("script").write_text("#!/bin/sh\nexit 3\n")
    os.chmod("script", 0o700)
    equal(os.spawnl(os.P_WAIT, "./script", "script"), 3)


main()
