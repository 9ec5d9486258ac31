"""Calls that take or return a process ID, a user or a time. These cases also pass outside the simulator."""

import ctypes
import errno
import fcntl
import os
import resource
import signal
import socket
import struct
import threading
import time
from functools import partial

from cases import case, equal, fails, fork, join, main

LIBC = ctypes.CDLL(None)
F_SETOWN_EX, F_GETOWN_EX, FIOSETOWN, FIOGETOWN = 15, 16, 0x8901, 0x8903
SO_TIMESTAMP, SO_TIMESTAMPNS = 29, 35
SYS_GET_ROBUST_LIST = 274
MISSING_ID = 2**31 - 2


def credentials(pid: int) -> bytes:
    return struct.pack("3i", pid, os.getuid(), os.getgid())


@case
def file_owners() -> None:
    fd = socket.socket().detach()
    equal(fcntl.fcntl(fd, fcntl.F_GETOWN), 0)
    fcntl.fcntl(fd, fcntl.F_SETOWN, os.getpid())
    equal(fcntl.fcntl(os.dup(fd), fcntl.F_GETOWN), os.getpid())
    equal(fcntl.ioctl(fd, FIOGETOWN, bytes(4)), struct.pack("i", os.getpid()))
    os.setpgid(0, 0)
    fcntl.ioctl(fd, FIOSETOWN, struct.pack("i", -os.getpid()))
    equal(fcntl.fcntl(fd, F_GETOWN_EX, bytes(8)), struct.pack("2i", 2, os.getpid()))
    fcntl.fcntl(fd, F_SETOWN_EX, struct.pack("2i", 0, threading.get_native_id()))
    equal(fcntl.fcntl(fd, fcntl.F_GETOWN), os.getpid())
    with fails(errno.ESRCH):
        fcntl.fcntl(fd, fcntl.F_SETOWN, MISSING_ID)


@case
def an_owner_gets_sigio() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
    sender, receiver = socket.socketpair()
    fcntl.fcntl(receiver, fcntl.F_SETOWN, os.getpid())
    for flags in 0, os.O_ASYNC, os.O_ASYNC:
        fcntl.fcntl(receiver, fcntl.F_SETFL, flags)
        sender.send(b"x")
        equal(signal.sigtimedwait([signal.SIGIO], 0.05) is not None, flags != 0)
        receiver.recv(1)


@case
def message_credentials() -> None:
    sender, receiver = socket.socketpair(type=socket.SOCK_DGRAM)
    receiver.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
    kind = socket.SOL_SOCKET, socket.SCM_CREDENTIALS
    child = fork(lambda: sender.send(b"x"))
    equal(join(child), 0)
    equal(receiver.recvmsg(9, 99)[:2], (b"x", [(*kind, credentials(child))]))
    rights = socket.SOL_SOCKET, socket.SCM_RIGHTS, struct.pack("i", 2)
    sender.sendmsg([b"y"], [(*kind, credentials(os.getpid())), rights])
    data, (first, second), *_ = receiver.recvmsg(9, 99)
    equal((data, first, second[:2]), (b"y", (*kind, credentials(os.getpid())), rights[:2]))


@case
def credentials_of_named_sockets() -> None:
    name = f"\0identities-{os.getpid()}"
    listener, receiver = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    listener.bind(name)
    listener.listen()
    receiver.bind(name + "-datagrams")
    receiver.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
    child = fork(
        lambda: socket.socket(socket.AF_UNIX).connect(name),
        lambda: socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"x", name + "-datagrams"),
    )
    equal(join(child), 0)
    equal(listener.accept()[0].getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12), credentials(child))
    equal(receiver.recvmsg(9, 99)[1][0][2], credentials(child))


@case
def timestamps() -> None:
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("127.0.0.1", 0))
    udp.connect(udp.getsockname())
    for sender, receiver in socket.socketpair(type=socket.SOCK_DGRAM), (udp, udp):
        for option, unit in (SO_TIMESTAMP, 1e-6), (SO_TIMESTAMPNS, 1e-9):
            receiver.setsockopt(socket.SOL_SOCKET, option, 1)
            # Linux starts to take the times of packets shortly after the request.
            time.sleep(0.1)
            before = time.time()
            sender.send(b"x")
            after = time.time()
            time.sleep(0.1)
            [(_, kind, data)] = receiver.recvmsg(9, 99)[1]
            seconds, fraction = struct.unpack("2q", data)
            assert kind == option and before - 0.01 < seconds + fraction * unit < after + 0.09
            receiver.setsockopt(socket.SOL_SOCKET, option, 0)


@case
def lock_holders() -> None:
    fd, parent = os.open("locked", os.O_CREAT | os.O_RDWR), os.getpid()

    def holder(command: int) -> object:
        wanted = struct.pack("2h2qi4x", fcntl.F_WRLCK, 0, 0, 0, 0)
        return struct.unpack("2h2qi4x", fcntl.fcntl(fd, command, wanted))[4]

    fcntl.lockf(fd, fcntl.LOCK_SH)
    equal((holder(fcntl.F_GETLK), holder(fcntl.F_OFD_GETLK)), (0, parent))
    equal(join(fork(lambda: equal(holder(fcntl.F_GETLK), parent))), 0)


@case
def calls_accept_process_ids() -> None:
    child, output = fork(lambda: time.sleep(30)), ctypes.c_long()
    equal(LIBC.clock_getcpuclockid(child, ctypes.byref(output)), 0)
    assert time.clock_gettime(ctypes.c_int(output.value).value) < 1
    equal(LIBC.syscall(SYS_GET_ROBUST_LIST, os.getpid(), ctypes.byref(output), ctypes.byref(output)), 0)
    equal((os.sched_getscheduler(child), os.sched_getparam(child).sched_priority), (os.SCHED_OTHER, 0))
    os.kill(child, signal.SIGKILL)


@case
def the_auxiliary_vector_names_the_user() -> None:
    equal([LIBC.getauxval(key) for key in range(11, 15)], [os.getuid()] * 2 + [os.getgid()] * 2)


@case
def sigpipe_names_its_process() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGPIPE])
    for reader, writer in os.pipe(), [end.detach() for end in socket.socketpair()]:
        os.close(reader)
        with fails(errno.EPIPE):
            os.write(writer, b"x")
        info = signal.sigwaitinfo([signal.SIGPIPE])
        equal((info.si_pid, info.si_uid), (os.getpid(), os.getuid()))
    with fails(errno.ENOTCONN):
        socket.socket(socket.AF_UNIX).send(b"x")


@case
def links_name_the_process() -> None:
    pid, fd = os.getpid(), os.open("/proc/self/maps", os.O_RDONLY)
    equal((os.readlink("/proc/self"), os.readlink("/proc/thread-self")), (str(pid), f"{pid}/task/{pid}"))
    equal(os.path.realpath("/proc/self/exe"), os.readlink("/proc/self/exe"))
    equal(os.readlink(f"/proc/self/fd/{fd}").split("/")[2], str(pid))
    assert os.path.islink("/proc/self") and os.path.isdir("/proc/self")
    resolved = ctypes.create_string_buffer(4_096)
    assert LIBC.realpath(os.getcwdb(), resolved)
    equal(resolved.value, os.getcwdb())


@case
def signalfd_reports_pending_signals() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGUSR2])
    child = fork(*(partial(os.kill, os.getpid(), number) for number in (signal.SIGUSR1, signal.SIGUSR2)))
    equal(join(child), 0)
    time.sleep(0.05)
    fd = -1
    for number in signal.SIGUSR2, signal.SIGUSR1:
        fd = LIBC.signalfd(fd, struct.pack("Q120x", 1 << (number - 1)), os.O_NONBLOCK)
        equal(struct.unpack_from("5i", os.read(fd, 256)), (number, 0, 0, child, os.getuid()))
        with fails(errno.EAGAIN):
            os.read(fd, 256)
    equal(signal.sigpending(), set())


@case
def the_file_size_limit_applies_to_resizing() -> None:
    fd = os.open("limited", os.O_CREAT | os.O_RDWR)
    os.ftruncate(fd, 3_000)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGXFSZ])
    resource.setrlimit(resource.RLIMIT_FSIZE, (1_000, 1_000))
    os.ftruncate(fd, 2_000)
    for resize in (
        partial(os.ftruncate, fd),
        partial(os.truncate, "limited"),
        partial(os.posix_fallocate, fd, 0),
    ):
        with fails(errno.EFBIG):
            resize(2_001)
        assert signal.sigtimedwait([signal.SIGXFSZ], 0)
    equal(os.fstat(fd).st_size, 2_000)


main()
