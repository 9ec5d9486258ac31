"""The behaviour of processes, signals and pipes. These cases also pass outside the simulator."""

import errno
import fcntl
import mmap
import os
import resource
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from cases import case, equal, fails, fork, join, main


def sleeper() -> int:
    return fork(lambda: time.sleep(30))


@case
def polling_lets_others_run() -> None:
    child = fork(lambda: time.sleep(0.001), lambda: os.mkdir("ready"))
    while not os.access("ready", os.F_OK):
        pass
    equal(join(child), 0)


@case
def affinity() -> None:
    os.sched_setaffinity(0, os.sched_getaffinity(0))
    with fails(errno.EINVAL):
        os.sched_setaffinity(0, [])
    with fails(errno.ESRCH):
        os.sched_getaffinity(-1)


@case
def process_ids() -> None:
    reader, writer = os.pipe()
    child = fork(lambda: os.write(writer, f"{os.getpid()} {os.getppid()}".encode()))
    equal(os.read(reader, 99).decode(), f"{child} {os.getpid()}")
    equal(os.wait(), (child, 0))
    with fails(errno.ECHILD):
        os.wait()
    equal(threading.get_native_id(), os.getpid())
    with subprocess.Popen(["/bin/sh", "-c", "echo $$ $PPID; exit 7"], stdout=subprocess.PIPE) as shell:
        equal(shell.communicate()[0].decode(), f"{shell.pid} {os.getpid()}\n")
    equal(shell.returncode, 7)


@case
def spawn() -> None:
    equal(join(os.posix_spawn("/bin/sh", ["sh", "-c", "exit 3"], {})), 3)
    with fails(errno.ENOENT):
        subprocess.run(["./missing"], check=False)


@case
def wait_options() -> None:
    child = sleeper()
    equal(os.waitpid(child, os.WNOHANG), (0, 0))
    os.kill(child, signal.SIGTERM)
    result = os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
    equal(result and (result.si_pid, result.si_code, result.si_status), (child, os.CLD_KILLED, 15))
    equal(join(child), -signal.SIGTERM)


@case
def sigchld() -> None:
    reaped = []
    signal.signal(signal.SIGCHLD, lambda *_: reaped.append(os.wait()[0]))
    child = fork(lambda: time.sleep(0.1))
    signal.pause()
    equal(reaped, [child])
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    fork(lambda: time.sleep(0.1))
    with fails(errno.ECHILD):
        os.wait()


@case
def blocked_signals() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    join(fork(lambda: os.kill(os.getppid(), signal.SIGUSR1)))
    time.sleep(0.05)
    equal(signal.sigpending(), {signal.SIGUSR1})
    equal(signal.sigwait([signal.SIGUSR1]), signal.SIGUSR1)
    equal(signal.sigtimedwait([signal.SIGUSR1], 0.05), None)


@case
def process_groups() -> None:
    first, second, other = sleeper(), sleeper(), sleeper()
    os.setpgid(first, first)
    os.setpgid(second, first)
    os.killpg(first, signal.SIGKILL)
    equal({os.waitpid(-first, 0)[0] for _ in range(2)}, {first, second})
    equal((os.waitpid(other, os.WNOHANG), os.getpgid(other)), ((0, 0), os.getpgrp()))
    os.kill(other, signal.SIGKILL)


@case
def stop_and_continue() -> None:
    child = fork(lambda: time.sleep(0.1))
    os.kill(child, signal.SIGSTOP)
    time.sleep(0.3)
    equal(os.waitpid(child, os.WNOHANG), (0, 0))
    os.kill(child, signal.SIGCONT)
    equal(join(child), 0)


@case
def orphans_get_another_parent() -> None:
    reader, writer = os.pipe()
    parent = fork(lambda: fork(lambda: time.sleep(0.1), lambda: os.write(writer, b"%d" % os.getppid())))
    equal(join(parent), 0)
    assert int(os.read(reader, 99)) != parent


@case
def a_blocking_pipe_write_is_complete() -> None:
    reader, writer = os.pipe()
    child = fork(lambda: equal(os.write(writer, bytes(200_000)), 200_000))
    os.close(writer)
    while os.read(reader, 1 << 16):
        pass
    equal(join(child), 0)


@case
def named_pipe() -> None:
    os.mkfifo("fifo")
    fork(lambda: time.sleep(0.1), lambda: os.write(os.open("fifo", os.O_WRONLY), b"hello"))
    equal(os.read(os.open("fifo", os.O_RDONLY), 9), b"hello")


@case
def shared_memory() -> None:
    memory = mmap.mmap(-1, 4_096)
    equal(join(fork(lambda: memory.write(b"child"))), 0)
    equal(memory[:5], b"child")


@case
def locks_wait_for_their_holder() -> None:
    def hold(lock: Callable[[int, int], object]) -> None:
        lock(os.open("lock", os.O_RDWR), fcntl.LOCK_EX)
        time.sleep(0.3)

    for lock in fcntl.flock, fcntl.lockf:
        with open("lock", "w") as file:
            child = fork(partial(hold, lock))
            time.sleep(0.1)
            with fails(errno.EAGAIN):
                lock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            lock(file, fcntl.LOCK_EX)
            equal(join(child), 0)


@case
def proc_describes_a_child() -> None:
    child = sleeper()
    assert str(child) in os.listdir("/proc")
    fields = Path(f"/proc/{child}/stat").read_text().split()
    equal((fields[0], fields[3]), (str(child), str(os.getpid())))
    equal((os.readlink(f"/proc/{child}/cwd"), os.listdir(f"/proc/{child}/task")), (os.getcwd(), [str(child)]))
    resource.prlimit(child, resource.RLIMIT_NOFILE, (50, 60))
    equal(resource.prlimit(child, resource.RLIMIT_NOFILE), (50, 60))
    os.kill(child, signal.SIGSTOP)
    assert os.WIFSTOPPED(os.waitpid(child, os.WUNTRACED)[1])
    os.kill(child, signal.SIGKILL)
    join(child)
    assert not os.path.exists(f"/proc/{child}")


@case
def sleeping_takes_no_cpu_time() -> None:
    start = time.process_time()
    time.sleep(0.2)
    assert time.process_time() - start < 0.1


main()
