//! Handles the socket calls of a program on a host. No Internet socket is ever created, so no packet can leave the simulation.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::socket::{MsgFlags, recv};
use nix::sys::stat::fstat;

use super::HostState;
use super::network::SocketId;
use super::socket::{Socket, SocketState};
use crate::Supervisor;
use crate::linux::buffers::{self, message_flags};
use crate::linux::kernel::{FdSlot, Syscall};
use crate::linux::memory;
use crate::linux::syscalls::{CONTINUE, Decision, succeed};
use crate::linux::wait::{Condition, Deadline, WatchedFile, is_nonblocking, is_ready, socket_deadline};

/// The largest payload of a UDP datagram over IPv4.
const MAX_DATAGRAM_BYTES: u64 = 65_507;

/// The buffer size that `getsockopt` reports.
const BUFFER_BYTES: i32 = 1 << 17;

impl Supervisor {
    /// Handles `socket`.
    pub(super) fn create_socket(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let [family, kind, protocol] = [0, 1, 2].map(|index| call.args[index] as i32);
        let state = match (family, kind & 0xf, protocol) {
            (libc::AF_UNIX, ..) => return Ok(CONTINUE),
            (libc::AF_INET, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => SocketState::Unconnected,
            (libc::AF_INET, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => {
                SocketState::Datagram(VecDeque::new())
            }
            (libc::AF_INET, ..) => {
                return Err(host.unsupported("IP protocols other than TCP and UDP", Errno::EPROTONOSUPPORT));
            }
            (libc::AF_INET6, ..) => return Err(host.unsupported("IPv6", Errno::EAFNOSUPPORT)),
            (libc::AF_NETLINK, ..) => return Err(host.unsupported("netlink sockets", Errno::EAFNOSUPPORT)),
            _ => return Err(host.unsupported("other socket families", Errno::EAFNOSUPPORT)),
        };
        let (id, program_end) = host.network.open(state)?;
        host.network.sockets[id].owner = self.threads.process_of(call.thread)?.group;
        self.return_socket(call, &program_end, kind)
    }

    /// Installs a socket in the calling process, with the given `SOCK_*` flags, and makes the call return its file descriptor.
    fn return_socket(&self, call: &Syscall, program_end: &OwnedFd, flags: i32) -> Result<Decision, Errno> {
        if flags & libc::SOCK_NONBLOCK != 0 {
            fcntl(program_end, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        }
        let slot = if flags & libc::SOCK_CLOEXEC == 0 { FdSlot::Inherited } else { FdSlot::CloseOnExec };
        Ok(succeed(self.listener.add_fd(call, program_end.as_fd(), slot)?.into()))
    }

    /// Handles a call that sets up or describes the socket in its first argument.
    pub(super) fn control_socket(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        let file = self.duplicate_fd(thread, args[0])?;
        let Some(id) = host.network.find(fstat(&file)?.st_ino) else {
            return self.control_unix_socket(host, call, &file);
        };
        let network = &mut host.network;
        match number {
            libc::SYS_bind => network.bind(id, read_address(thread, args[1])?)?,
            libc::SYS_listen => {
                network.ensure_bound(id)?;
                network.check_port(id, network.sockets[id].local)?;
                match &mut network.sockets[id].state {
                    state @ SocketState::Unconnected => *state = SocketState::Listening(VecDeque::new()),
                    SocketState::Listening(_) => {}
                    SocketState::Stream { .. } => return Err(Errno::EINVAL),
                    SocketState::Datagram(_) => return Err(Errno::EOPNOTSUPP),
                }
            }
            libc::SYS_connect => return self.connect(host, call, id, file),
            libc::SYS_accept | libc::SYS_accept4 => return self.accept(host, call, id, file),
            libc::SYS_shutdown => {
                if let Some(connection) = network.sockets[id].connection().filter(|_| args[1] != 0) {
                    connection.shut_down(network.now);
                    network.flush(id);
                }
                return Ok(CONTINUE);
            }
            libc::SYS_getsockname => write_address(thread, args[1], args[2], network.sockets[id].local)?,
            libc::SYS_getpeername => {
                let socket = &mut network.sockets[id];
                let is_connected = socket.connection().is_none_or(|connection| connection.is_established());
                let remote = socket.remote.filter(|_| is_connected).ok_or(Errno::ENOTCONN)?;
                write_address(thread, args[1], args[2], remote)?;
            }
            _ => return socket_option(call, &mut network.sockets[id]),
        }
        Ok(succeed(0))
    }

    fn connect(
        &self,
        host: &mut HostState,
        call: &Syscall,
        id: SocketId,
        file: OwnedFd,
    ) -> Result<Decision, Errno> {
        let socket = &mut host.network.sockets[id];
        let in_progress = match &socket.state {
            SocketState::Datagram(_) if memory::read(call.thread, call.args[1])? == [0, 0] => {
                socket.remote = None;
                return Ok(succeed(0));
            }
            SocketState::Unconnected | SocketState::Datagram(_) => {
                host.network.connect(id, read_address(call.thread, call.args[1])?, &file)?;
                if host.network.sockets[id].is_udp() {
                    return Ok(succeed(0));
                }
                host.network.sockets[id].is_connecting = true;
                Errno::EINPROGRESS
            }
            SocketState::Stream { connection, .. } if socket.is_connecting => {
                if connection.is_established() {
                    socket.is_connecting = false;
                    return Ok(succeed(0));
                } else if connection.failure.is_some() {
                    return Err(socket.error.take().unwrap_or(Errno::ECONNABORTED));
                }
                Errno::EALREADY
            }
            SocketState::Stream { .. } | SocketState::Listening(_) => return Err(Errno::EISCONN),
        };
        self.wait_until_ready(call, file, PollFlags::POLLOUT).map_err(|_| in_progress)
    }

    fn accept(
        &self,
        host: &mut HostState,
        call: &Syscall,
        id: SocketId,
        file: OwnedFd,
    ) -> Result<Decision, Errno> {
        let SocketState::Listening(backlog) = &mut host.network.sockets[id].state else {
            return Err(Errno::EINVAL);
        };
        let token = take_token(&file);
        let Some(accepted) = backlog.pop_front() else {
            // EOF on the channel means that the program has shut the listener down.
            return if token == Ok(0) {
                Err(Errno::EINVAL)
            } else {
                self.wait_until_ready(call, file, PollFlags::POLLIN)
            };
        };
        if !backlog.is_empty() && !is_ready(&file, PollFlags::POLLIN) {
            host.network.sockets[id].add_token();
        }
        let socket = &mut host.network.sockets[accepted];
        let (program_end, remote) =
            socket.unaccepted_end.take().zip(socket.remote).ok_or(Errno::ECONNABORTED)?;
        write_address(call.thread, call.args[1], call.args[2], remote)?;
        let flags = if call.number == libc::SYS_accept4 { call.args[3] as i32 } else { 0 };
        self.return_socket(call, &program_end, flags)
    }

    /// Blocks until a socket or pipe is ready and then handles the call again. Fails with `EAGAIN` if the call must not
    /// block.
    pub(super) fn wait_until_ready(
        &self,
        call: &Syscall,
        file: OwnedFd,
        events: PollFlags,
    ) -> Result<Decision, Errno> {
        if message_flags(call) & libc::MSG_DONTWAIT != 0 || is_nonblocking(&file) {
            return Err(Errno::EAGAIN);
        }
        let option = if events == PollFlags::POLLIN { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
        let deadline = socket_deadline(&file, option, self.clock.now()).unwrap_or(Deadline::Never);
        Ok(Decision::Wait(Condition::Files(vec![WatchedFile { file, events }]), deadline))
    }

    /// Handles a write to a simulated socket.
    pub(super) fn send(
        &self,
        host: &mut HostState,
        call: &Syscall,
        id: SocketId,
        file: OwnedFd,
    ) -> Result<Decision, Errno> {
        let parts = buffers::locate(call)?;
        let length = buffers::capacity(&parts);
        let socket = &mut host.network.sockets[id];
        if socket.is_udp() {
            if length > MAX_DATAGRAM_BYTES {
                return Err(Errno::EMSGSIZE);
            }
            let destination = match buffers::peer_address(call)? {
                (0, _) => socket.remote.ok_or(Errno::EDESTADDRREQ)?,
                (address, _) => read_address(call.thread, address)?,
            };
            host.network.send_datagram(id, destination, &buffers::gather(call.thread, &parts, length)?)?;
            return Ok(succeed(length.cast_signed()));
        }
        let Some(connection) = socket.connection() else { return Err(Errno::EPIPE) };
        if connection.failure.is_some() || connection.has_sent_fin {
            return Err(socket.error.take().unwrap_or(Errno::EPIPE));
        }
        let room = connection.room();
        if room == 0 {
            socket.block(&file);
            return self.wait_until_ready(call, file, PollFlags::POLLOUT);
        }
        // A blocking call sends everything, even if that exceeds the window.
        let is_partial =
            length > room && (message_flags(call) & libc::MSG_DONTWAIT != 0 || is_nonblocking(&file));
        let bytes = buffers::gather(call.thread, &parts, if is_partial { room } else { length })?;
        if bytes.len() as u64 >= room {
            socket.block(&file);
        }
        host.network.send(id, &bytes);
        Ok(succeed(bytes.len() as i64))
    }

    /// Handles a read from a simulated socket. TCP data is already in the channel, so the kernel performs that read.
    pub(super) fn receive(
        &mut self,
        host: &mut HostState,
        call: &Syscall,
        id: SocketId,
        file: OwnedFd,
    ) -> Result<Decision, Errno> {
        let socket = &mut host.network.sockets[id];
        if matches!(socket.state, SocketState::Unconnected | SocketState::Listening(_)) {
            return Err(Errno::ENOTCONN);
        }
        let SocketState::Datagram(queue) = &mut socket.state else {
            let peek = || recv(file.as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_PEEK);
            return match socket.error.take_if(|_| peek() != Ok(1)) {
                Some(error) => Err(error),
                None => self.read_file(call, file),
            };
        };
        let Some((source, bytes)) = queue.front().cloned() else {
            return if take_token(&file) == Ok(0) {
                Ok(succeed(0))
            } else {
                self.wait_until_ready(call, file, PollFlags::POLLIN)
            };
        };
        if message_flags(call) & libc::MSG_PEEK == 0 {
            queue.pop_front();
            take_token(&file)?;
        }
        let copied = buffers::scatter(call, &bytes)?;
        let (address, length) = buffers::peer_address(call)?;
        write_address(call.thread, address, length, source)?;
        if call.number == libc::SYS_recvmsg {
            // The last fields of a `msghdr` are the length of the control data, and the flags.
            let flags = if copied < bytes.len() { libc::MSG_TRUNC } else { 0 };
            memory::write(call.thread, call.args[1] + 40, &[&[0; 8][..], &flags.to_ne_bytes()].concat())?;
        }
        Ok(succeed(if message_flags(call) & libc::MSG_TRUNC == 0 { copied } else { bytes.len() } as i64))
    }
}

/// Handles `getsockopt` and `setsockopt`. The kernel keeps the send and receive timeouts. Other options are stored here, and
/// only those for address reuse, lingering, keepalive and the user timeout have an effect.
fn socket_option(call: &Syscall, socket: &mut Socket) -> Result<Decision, Errno> {
    let Syscall { thread, number, args, .. } = *call;
    let key = (args[1] as i32, args[2] as i32);
    if matches!(key, (libc::SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) {
        return Ok(CONTINUE);
    }
    if number == libc::SYS_setsockopt {
        let mut value = vec![0; (args[4] as u32).min(256) as usize];
        memory::read_into(thread, args[3], &mut value)?;
        socket.options.insert(key, value);
        let timeouts = socket.timeouts();
        if let Some(connection) = socket.connection() {
            connection.timeouts = timeouts;
        }
        return Ok(succeed(0));
    }
    let (kind, protocol) = if socket.is_udp() {
        (libc::SOCK_DGRAM, libc::IPPROTO_UDP)
    } else {
        (libc::SOCK_STREAM, libc::IPPROTO_TCP)
    };
    let default = match key {
        (libc::SOL_SOCKET, libc::SO_ERROR) => socket.error.take().map_or(0, |error| error as i32),
        (libc::SOL_SOCKET, libc::SO_TYPE) => kind,
        (libc::SOL_SOCKET, libc::SO_DOMAIN) => libc::AF_INET,
        (libc::SOL_SOCKET, libc::SO_PROTOCOL) => protocol,
        (libc::SOL_SOCKET, libc::SO_ACCEPTCONN) => matches!(socket.state, SocketState::Listening(_)).into(),
        (libc::SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => BUFFER_BYTES,
        _ => 0,
    };
    // PostgreSQL and sshd reject a connection that has IP options.
    let default =
        if key == (libc::IPPROTO_IP, libc::IP_OPTIONS) { Vec::new() } else { default.to_ne_bytes().to_vec() };
    memory::write_sized(thread, args[3], args[4], socket.options.get(&key).unwrap_or(&default))?;
    Ok(succeed(0))
}

/// Reads one token from the program's end of a channel. Returns 0 if the socket has been shut down.
fn take_token(program_end: &OwnedFd) -> Result<usize, Errno> {
    recv(program_end.as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT)
}

/// Reads a `sockaddr_in`.
fn read_address(thread: u32, address: u64) -> Result<SocketAddrV4, Errno> {
    let [family, _, high, low, a, b, c, d] = memory::read(thread, address)?;
    if i32::from(family) != libc::AF_INET {
        return Err(Errno::EAFNOSUPPORT);
    }
    Ok(SocketAddrV4::new(Ipv4Addr::new(a, b, c, d), u16::from_be_bytes([high, low])))
}

/// Writes `value` as a `sockaddr_in` to `address`, and its size to the `socklen_t` that `length` points to.
fn write_address(thread: u32, address: u64, length: u64, value: SocketAddrV4) -> Result<(), Errno> {
    let bytes = [&[libc::AF_INET as u8, 0][..], &value.port().to_be_bytes(), &value.ip().octets(), &[0; 8]];
    memory::write_sized(thread, address, length, &bytes.concat())
}
