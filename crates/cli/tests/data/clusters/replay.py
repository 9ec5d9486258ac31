"""Logs values that must depend only on the seed, and not on the real time or on the caller's settings."""

import ctypes
import fcntl
import os
import resource
import signal
import time

from cases import case, fork, main


def log(*values: object) -> None:
    print("result:", *values, flush=True)


@case
def inherited_state() -> None:
    log(os.umask(0), [resource.getrlimit(limit) for limit in range(16)], signal.getsignal(signal.SIGHUP))
    log(ctypes.c_void_p.in_dll(ctypes.CDLL(None), "__libc_stack_end"), os.environ["PATH"].count(":"))


@case
def files_without_a_place_on_the_disk() -> None:
    for fd in os.pipe()[0], os.memfd_create("memory"), os.open("/dev/shm/segment", os.O_CREAT):
        log(os.fstat(fd), os.fstat(fd).st_mtime_ns, os.readlink(f"/proc/self/fd/{fd}"))
    log(os.listdir("/proc"))


@case
def contended_locks() -> None:
    def contend() -> None:
        for lock in [fcntl.flock, fcntl.lockf] * 5:
            with open("lock", "w") as file:
                lock(file, fcntl.LOCK_EX)
                log(os.getpid())
                time.sleep(0.001)

    for child in [fork(contend) for _ in range(4)]:
        os.waitpid(child, 0)


@case
def cpp_random_device() -> None:
    library, device = ctypes.CDLL("libstdc++.so.6"), ctypes.create_string_buffer(8_192)
    # The start of a `std::string`.
    token = (ctypes.c_char_p * 4)(b"default", 7)
    library._ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE(device, token)
    log(library._ZNSt13random_device9_M_getvalEv(device))


main()
