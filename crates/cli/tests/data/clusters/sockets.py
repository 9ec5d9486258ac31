"""The behaviour of sockets on one host. These cases also pass outside the simulator."""

import ctypes
import errno
import fcntl
import os
import select
import signal
import struct
import termios
import time
from functools import partial
from socket import (
    AF_INET,
    AF_INET6,
    AF_UNIX,
    IP_RECVTOS,
    IP_TOS,
    IP_TTL,
    IPPROTO_IP,
    IPPROTO_TCP,
    MSG_CTRUNC,
    MSG_DONTWAIT,
    MSG_PEEK,
    MSG_TRUNC,
    MSG_WAITALL,
    SHUT_RDWR,
    SHUT_WR,
    SO_ERROR,
    SO_LINGER,
    SO_RCVBUF,
    SO_RCVLOWAT,
    SO_RCVTIMEO,
    SO_SNDBUF,
    SOCK_DGRAM,
    SOCK_STREAM,
    SOL_SOCKET,
    TCP_INFO,
    TCP_KEEPIDLE,
    create_connection,
    create_server,
    has_dualstack_ipv6,
    if_nameindex,
    if_nametoindex,
    recv_fds,
    send_fds,
    socket,
    socketpair,
)

from cases import case, equal, fails, fork, join, main

LOOPBACK = ("127.0.0.1", 0)

# More than the buffers of both ends hold.
LARGE = bytes(range(251)) * 48_000


def connected() -> tuple[socket, socket]:
    with create_server(LOOPBACK) as listener:
        client = socket()
        client.connect(listener.getsockname())
        return client, listener.accept()[0]


def bound(kind: int = SOCK_STREAM) -> socket:
    result = socket(AF_INET, kind)
    result.bind(LOOPBACK)
    return result


def read_all(connection: socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(1 << 20), b""))


def poll(file: socket, events: int) -> int:
    poller = select.poll()
    poller.register(file, events)
    return sum(ready for _, ready in poller.poll(200))


def settle() -> None:
    time.sleep(0.05)


@case
def addresses() -> None:
    client, server = connected()
    equal(client.getsockname(), server.getpeername())
    equal(client.getpeername(), server.getsockname())
    with fails(errno.ENOTCONN):
        socket().getpeername()
    with fails(errno.EISCONN):
        client.connect(client.getpeername())
    with create_server(LOOPBACK) as listener, fails(errno.EADDRINUSE):
        socket().bind(listener.getsockname())


@case
def half_close() -> None:
    client, server = connected()
    client.sendall(b"request")
    client.shutdown(SHUT_WR)
    equal(read_all(server), b"request")
    server.sendall(b"response")
    server.close()
    settle()
    equal(read_all(client), b"response")
    with fails(errno.EPIPE):
        client.send(b"late")


@case
def half_close_sets_pollrdhup() -> None:
    client, server = connected()
    client.shutdown(SHUT_WR)
    equal(poll(server, select.POLLRDHUP), select.POLLRDHUP)


@case
def refused() -> None:
    closed = bound()
    with fails(errno.ECONNREFUSED):
        socket().connect(closed.getsockname())
    client = socket()
    client.setblocking(False)
    equal(client.connect_ex(closed.getsockname()), errno.EINPROGRESS)
    assert poll(client, select.POLLOUT) & select.POLLOUT
    equal([client.getsockopt(SOL_SOCKET, SO_ERROR) for _ in range(2)], [errno.ECONNREFUSED, 0])


@case
def refusal_sets_pollerr() -> None:
    closed, client = bound(), socket()
    client.setblocking(False)
    client.connect_ex(closed.getsockname())
    equal(poll(client, select.POLLOUT), select.POLLOUT | select.POLLERR | select.POLLHUP)


@case
def closing_with_unread_data_resets() -> None:
    client, server = connected()
    client.sendall(b"unread")
    settle()
    server.close()
    with fails(errno.ECONNRESET):
        client.recv(1)
    with fails(errno.EPIPE):
        client.send(b"late")


@case
def closing_a_listener_resets_its_backlog() -> None:
    listener, client = create_server(LOOPBACK), socket()
    client.connect(listener.getsockname())
    settle()
    listener.close()
    with fails(errno.ECONNRESET):
        client.recv(1)


@case
def zero_linger_resets() -> None:
    client, server = connected()
    server.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack("ii", 1, 0))
    server.close()
    with fails(errno.ECONNRESET):
        client.recv(1)


@case
def the_last_copy_closes_the_connection() -> None:
    client, server = connected()
    child = fork(lambda: time.sleep(0.1), lambda: server.sendall(b"child"))
    server.close()
    equal(read_all(client), b"child")
    equal(join(child), 0)


@case
def receive_flags() -> None:
    client, server = connected()
    with fails(errno.EAGAIN):
        server.recv(1, MSG_DONTWAIT)
    client.sendmsg([b"ab", b"", b"cd"])
    settle()
    equal(server.recv(9, MSG_PEEK), b"abcd")
    equal(fcntl.ioctl(server, termios.FIONREAD, bytes(4)), struct.pack("i", 4))
    server.setsockopt(SOL_SOCKET, SO_RCVTIMEO, struct.pack("ll", 0, 100_000))
    equal(server.recv(9), b"abcd")
    with fails(errno.EAGAIN):
        server.recv(1)


@case
def wait_for_all() -> None:
    client, server = connected()
    fork(lambda: client.sendall(b"ab"), settle, lambda: client.sendall(b"cd"))
    equal(server.recv(4, MSG_WAITALL), b"abcd")


@case
def edge_triggered_transfer() -> None:
    client, server = connected()
    poller, sent, received = select.epoll(), 0, bytearray()
    for end, events in (client, select.EPOLLOUT), (server, select.EPOLLIN):
        end.setblocking(False)
        poller.register(end, events | select.EPOLLET)
    while len(received) < len(LARGE):
        for fd, _ in poller.poll():
            try:
                while fd == server.fileno():
                    received += server.recv(1 << 20)
                while sent < len(LARGE):
                    sent += client.send(memoryview(LARGE)[sent:])
            except BlockingIOError:
                pass
    assert received == LARGE


@case
def long_backlog() -> None:
    listener = create_server(LOOPBACK, backlog=1_000)
    clients = [socket() for _ in range(300)]
    for client in clients:
        client.connect(listener.getsockname())
    listener.settimeout(1)
    for _ in clients:
        listener.accept()[0].close()


@case
def a_bound_port_is_in_use() -> None:
    first = bound()
    with fails(errno.EADDRINUSE):
        socket().bind(first.getsockname())


@case
def reuse_port() -> None:
    with create_server(LOOPBACK, reuse_port=True) as first:
        create_server(first.getsockname(), reuse_port=True).close()


@case
def unconnected_reads_fail() -> None:
    with fails(errno.ENOTCONN):
        socket().recv(1)
    with fails(errno.ENOTCONN):
        create_server(LOOPBACK).recv(1)


@case
def shutdown_wakes_blocked_calls() -> None:
    listener, (client, _server) = create_server(LOOPBACK), connected()
    fork(settle, lambda: listener.shutdown(SHUT_RDWR), settle, lambda: client.shutdown(SHUT_RDWR))
    with fails(errno.EINVAL):
        listener.accept()
    equal(client.recv(1), b"")


@case
def signals_interrupt_blocked_calls() -> None:
    def interrupt(*_: object) -> None:
        raise OSError(errno.EINTR, "")

    signal.signal(signal.SIGUSR1, interrupt)
    listener, (client, _server) = create_server(LOOPBACK), connected()
    for call in listener.accept, lambda: client.recv(1):
        fork(settle, lambda: os.kill(os.getppid(), signal.SIGUSR1))
        with fails(errno.EINTR):
            call()


@case
def datagrams() -> None:
    sender, receiver = bound(SOCK_DGRAM), bound(SOCK_DGRAM)
    for message in b"first", b"", b"truncated", b"last":
        sender.sendto(message, receiver.getsockname())
    equal(receiver.recv(9, MSG_PEEK), b"first")
    equal(receiver.recvfrom(9), (b"first", sender.getsockname()))
    equal(receiver.recv(9), b"")
    equal(receiver.recvmsg(5), (b"trunc", [], MSG_TRUNC, sender.getsockname()))
    equal(os.read(receiver.fileno(), 9), b"last")
    equal(poll(receiver, select.POLLIN), 0)
    with fails(errno.EMSGSIZE):
        sender.sendto(bytes(65_508), receiver.getsockname())
    with fails(errno.EDESTADDRREQ):
        sender.send(b"")


@case
def control_messages() -> None:
    ip_pktinfo, ip_recvttl = 8, 12
    sender, receiver = bound(SOCK_DGRAM), bound(SOCK_DGRAM)
    for option in ip_pktinfo, ip_recvttl, IP_RECVTOS:
        receiver.setsockopt(IPPROTO_IP, option, 1)
    sender.setsockopt(IPPROTO_IP, IP_TOS, 8)
    hops = (IPPROTO_IP, IP_TTL, struct.pack("i", 7))
    info = (IPPROTO_IP, ip_pktinfo, struct.pack("i", 1) + bytes([127, 0, 0, 1] * 2))
    for capacity, messages, flags in [
        (999, [info, hops, (IPPROTO_IP, IP_TOS, b"\x08")], 0),
        (56, [info, hops], MSG_CTRUNC),
        (50, [info, (IPPROTO_IP, IP_TTL, hops[2][:2])], MSG_CTRUNC),
        (15, [], MSG_CTRUNC),
    ]:
        sender.sendmsg([b"x"], [hops], 0, receiver.getsockname())
        equal(receiver.recvmsg(9, capacity)[1:3], (messages, flags))
    with fails(errno.EINVAL):
        sender.sendmsg([b"x"], [(IPPROTO_IP, IP_TTL, struct.pack("i", 256))], 0, receiver.getsockname())


@case
def unix_streams() -> None:
    for name in "stream.sock", f"\0stream-{os.getpid()}":
        listener, client = socket(AF_UNIX), socket(AF_UNIX)
        listener.bind(name)
        listener.listen()
        client.connect(name)
        server = listener.accept()[0]
        child = fork(partial(client.sendall, LARGE[: 1 << 20]))
        client.close()
        assert read_all(server) == LARGE[: 1 << 20]
        equal(join(child), 0)


@case
def pass_a_connection() -> None:
    (left, right), (client, server) = socketpair(), connected()
    send_fds(left, [b"x"], [server.fileno()])
    server.close()
    settle()
    with socket(fileno=recv_fds(right, 1, 1)[1][0]) as passed:
        passed.sendall(b"passed")
    equal(read_all(client), b"passed")


@case
def options() -> None:
    client, server = connected()
    equal(client.getsockopt(IPPROTO_TCP, TCP_INFO, 1), b"\1")
    with fails(errno.EINVAL):
        client.setsockopt(IPPROTO_TCP, TCP_KEEPIDLE, 0)
    with fails(errno.ENOPROTOOPT):
        client.getsockopt(SOL_SOCKET, 5_000)
    server.setsockopt(SOL_SOCKET, SO_RCVLOWAT, 4)
    for expected in 0, select.POLLIN:
        client.send(b"abc")
        equal(poll(server, select.POLLIN), expected)


@case
def small_buffers_cause_short_sends() -> None:
    listener = create_server(LOOPBACK)
    listener.setsockopt(SOL_SOCKET, SO_RCVBUF, 8_192)
    listener.setsockopt(SOL_SOCKET, SO_RCVTIMEO, struct.pack("ll", 0, 100_000))
    client = create_connection(listener.getsockname())
    client.setsockopt(SOL_SOCKET, SO_SNDBUF, 8_192)
    assert 0 < (sent := client.send(LARGE, MSG_DONTWAIT)) < 100_000
    # The connection inherits the timeout.
    assert 0 < len(listener.accept()[0].recv(sent + 1, MSG_WAITALL)) <= sent


@case
def a_closed_connection_keeps_its_port() -> None:
    client, server = connected()
    address = server.getsockname()
    server.close()
    equal(client.recv(1), b"")
    client.close()
    with fails(errno.EADDRINUSE):
        socket().bind(address)
    create_server(address).close()


@case
def connect_can_be_retried() -> None:
    listener, client = bound(), socket()
    equal(client.connect_ex(listener.getsockname()), errno.ECONNREFUSED)
    listener.listen()
    equal(client.connect_ex(listener.getsockname()), 0)
    equal(poll(listener, select.POLLIN | select.POLLOUT), select.POLLIN)


@case
def sigpipe() -> None:
    client, _server = connected()
    client.shutdown(SHUT_WR)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    equal(join(fork(lambda: client.send(b"x"))), -signal.SIGPIPE)


@case
def send_a_file() -> None:
    client, server = connected()
    fd = os.open("snapshot", os.O_CREAT | os.O_RDWR)
    size = os.write(fd, LARGE[: 2 << 20])
    child = fork(lambda: equal(os.sendfile(client.fileno(), fd, 5, size), size - 5))
    client.close()
    assert read_all(server) == LARGE[5:size]
    equal(join(child), 0)


@case
def dual_stack() -> None:
    # The real machine may have no IPv6.
    if "CLUSTER_DIR" in os.environ or has_dualstack_ipv6():
        listener = create_server(("::", 0), family=AF_INET6, dualstack_ipv6=True)
        client = create_connection(("127.0.0.1", listener.getsockname()[1]))
        equal(listener.accept()[1][:2], ("::ffff:127.0.0.1", client.getsockname()[1]))
        reserved = bound()
        with create_server(("::", reserved.getsockname()[1]), family=AF_INET6), fails(errno.ECONNREFUSED):
            create_connection(reserved.getsockname())


@case
def interfaces() -> None:
    assert (if_nametoindex("lo"), "lo") in if_nameindex()
    entry, found = ctypes.c_void_p(), set()
    equal(ctypes.CDLL(None).getifaddrs(ctypes.byref(entry)), 0)
    while entry.value:
        entry.value, _, _, address = struct.unpack("4P", ctypes.string_at(entry, 32))
        if address and ctypes.string_at(address, 1)[0] == AF_INET:
            found.add(".".join(map(str, ctypes.string_at(address + 4, 4))))
    assert {"127.0.0.1", os.environ.get("IP", "127.0.0.1")} <= found, found


@case
def a_socket_outside_the_disk_has_a_file() -> None:
    path, receiver = os.environ["OUTSIDE"] + "/server.sock", socket(AF_UNIX, SOCK_DGRAM)
    receiver.bind(path)
    os.chmod(path, 0o700)
    equal((receiver.getsockname(), os.stat(path).st_mode), (path, 0o140700))
    socket(AF_UNIX, SOCK_DGRAM).sendto(b"x", path)
    equal(receiver.recv(9), b"x")
    with fails(errno.EADDRINUSE):
        socket(AF_UNIX).bind(path)
    os.unlink(path)
    socket(AF_UNIX).bind(path)


main()
