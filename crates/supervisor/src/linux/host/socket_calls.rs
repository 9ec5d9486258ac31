//! Handles the calls that set up sockets. No Internet socket is ever created, so no packet can leave the simulation.

use std::collections::VecDeque;
use std::fs::File;
use std::os::fd::{AsFd as _, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::socket::{getsockopt, setsockopt, sockopt};
use nix::sys::stat::fstat;

use super::addresses::Family;
use super::channel::take_token;
use super::dispatch::{Context, Outcome};
use super::file_calls::status_flags;
use super::interfaces::NETLINK_PORT;
use super::network::SocketId;
use super::socket::SocketState;
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::kernel::FdSlot;
use crate::linux::proc::closes_on_exec;
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::succeed;
use crate::linux::wait::is_ready;

impl Context<'_> {
    /// Duplicates a file descriptor, and also returns its socket if that is simulated.
    pub(super) fn socket(&mut self, fd: Fd) -> Result<(File, Option<SocketId>), Errno> {
        let file = self.file(fd)?;
        let stat = fstat(&file)?;
        Ok((
            file,
            self.host.network.find(stat.st_ino).filter(|_| stat.st_mode & libc::S_IFMT == libc::S_IFSOCK),
        ))
    }

    pub(crate) fn create_socket(&mut self, family: i32, kind: i32, protocol: i32) -> Outcome {
        let family = match family {
            libc::AF_UNIX => return Ok(PassThrough),
            libc::AF_INET => Family::Ipv4,
            libc::AF_INET6 => Family::Ipv6,
            libc::AF_NETLINK if protocol == libc::NETLINK_ROUTE => Family::Netlink,
            libc::AF_NETLINK => {
                return Err(self
                    .host
                    .unsupported("netlink, except for listing interfaces", Errno::EPROTONOSUPPORT));
            }
            _ => return Err(self.host.unsupported("other socket families", Errno::EAFNOSUPPORT)),
        };
        let state = match (family, kind & 0xf, protocol) {
            (Family::Netlink, ..) | (_, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => {
                SocketState::Datagram(VecDeque::new())
            }
            (_, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => SocketState::Unconnected,
            _ => {
                return Err(self
                    .host
                    .unsupported("IP protocols other than TCP and UDP", Errno::EPROTONOSUPPORT));
            }
        };
        let (id, program_end) = self.host.network.open(family, state)?;
        self.host.network.sockets[id].owner = self.process()?.group;
        self.return_socket(&program_end, kind)
    }

    /// Like [`return_file`](Self::return_file), with `SOCK_*` flags.
    fn return_socket(&self, program_end: &OwnedFd, flags: i32) -> Outcome {
        fcntl(program_end, FcntlArg::F_SETFL(OFlag::from_bits_retain(flags & libc::SOCK_NONBLOCK)))?;
        self.return_file(program_end, flags & libc::SOCK_CLOEXEC != 0)
    }

    pub(crate) fn bind(&mut self, fd: Fd, address: Pointer, length: u32) -> Outcome {
        let (file, id) = self.socket(fd)?;
        let Some(id) = id else { return self.bind_unix(&file, address, length) };
        match &self.host.network.sockets[id] {
            socket if socket.family == Family::Netlink => {}
            socket if socket.local.port() != 0 => return Err(Errno::EINVAL),
            socket => self.host.network.bind(id, socket.family.read(address, length)?)?,
        }
        Ok(succeed(0))
    }

    pub(crate) fn listen(&mut self, fd: Fd) -> Outcome {
        let (file, Some(id)) = self.socket(fd)? else { return Ok(PassThrough) };
        let network = &mut self.host.network;
        match network.sockets[id].state {
            SocketState::Unconnected => {
                network.ensure_bound(id)?;
                network.check_port(id, network.sockets[id].local)?;
                network.sockets[id].state = SocketState::Listening(VecDeque::new());
                network.sockets[id].block(&file);
            }
            SocketState::Listening(_) => {}
            SocketState::Stream { .. } => return Err(Errno::EINVAL),
            SocketState::Datagram(_) => return Err(Errno::EOPNOTSUPP),
        }
        Ok(succeed(0))
    }

    pub(crate) fn connect(&mut self, fd: Fd, address: Pointer, length: u32) -> Outcome {
        let (file, id) = self.socket(fd)?;
        let Some(id) = id else { return self.connect_unix(&file, address, length) };
        let socket = &mut self.host.network.sockets[id];
        let in_progress = match &socket.state {
            SocketState::Datagram(_)
                if socket.family == Family::Netlink || address.read_bytes(2)? == [0, 0] =>
            {
                socket.remote = None;
                return Ok(succeed(0));
            }
            SocketState::Unconnected | SocketState::Datagram(_) => {
                let destination = socket.family.read(address, length)?;
                self.host.network.connect(id, destination, &file)?;
                if self.host.network.sockets[id].is_udp() {
                    return Ok(succeed(0));
                }
                self.host.network.sockets[id].is_connecting = true;
                Errno::EINPROGRESS
            }
            SocketState::Stream { connection, .. } if socket.is_connecting => {
                if connection.is_established() {
                    socket.is_connecting = false;
                    return Ok(succeed(0));
                } else if connection.failure.is_some() {
                    let error = socket.take_error(&file).unwrap_or(Errno::ECONNABORTED);
                    self.renew_socket(fd, id, &file)?;
                    return Err(error);
                }
                Errno::EALREADY
            }
            SocketState::Stream { .. } | SocketState::Listening(_) => return Err(Errno::EISCONN),
        };
        self.wait_until_ready(file, PollFlags::POLLOUT).map_err(|_| in_progress)
    }

    /// Replaces a socket that has failed to connect, and so has lost its channel, with one that can try again.
    fn renew_socket(&mut self, fd: Fd, old: SocketId, file: &File) -> Result<(), Errno> {
        let flags = status_flags(file)?;
        // A non-blocking socket is probably registered with `epoll`, which would not find the replacement.
        if flags.contains(OFlag::O_NONBLOCK) {
            return Ok(());
        }
        let (_, program_end) = self.host.network.open_like(old, SocketState::Unconnected)?;
        copy_timeouts(file, &program_end)?;
        let slot = if closes_on_exec(self.call.thread, fd.0) {
            FdSlot::ReplaceUntilExec(fd.0)
        } else {
            FdSlot::Replace(fd.0)
        };
        self.program.listener.add_fd(&self.call, program_end.as_fd(), slot).map(drop)
    }

    pub(crate) fn accept(&mut self, fd: Fd, address: Pointer, length: Pointer, flags: i32) -> Outcome {
        let (file, id) = self.socket(fd)?;
        let Some(id) = id else {
            let is_listening = getsockopt(&file, sockopt::AcceptConn)?;
            return if is_listening {
                self.program.read_file(&self.call, file.into())
            } else {
                Ok(PassThrough)
            };
        };
        let next = match &self.host.network.sockets[id].state {
            SocketState::Listening(backlog) => backlog.front().copied(),
            SocketState::Datagram(_) => return Err(Errno::EOPNOTSUPP),
            _ => return Err(Errno::EINVAL),
        };
        let Some(next) = next else { return self.wait_to_read(file) };
        let socket = &self.host.network.sockets[next];
        let (program_end, remote) =
            socket.unaccepted_end.as_ref().zip(socket.remote).ok_or(Errno::ECONNABORTED)?;
        address.write_sized(length, &socket.family.encode(remote))?;
        copy_timeouts(&file, program_end)?;
        // The connection stays queued if the process is out of file descriptors.
        let decision = self.return_socket(program_end, flags)?;
        self.host.network.sockets[next].unaccepted_end = None;
        take_token(&file);
        let listener = &mut self.host.network.sockets[id];
        if let SocketState::Listening(backlog) = &mut listener.state {
            backlog.pop_front();
            if !backlog.is_empty() && !is_ready(&file, PollFlags::POLLIN) {
                listener.add_token();
            }
        }
        Ok(decision)
    }

    /// Handles `shutdown`. The kernel also shuts down the channel, which wakes the threads that wait for it.
    pub(crate) fn shut_down(&mut self, fd: Fd, how: i32) -> Outcome {
        let (file, Some(id)) = self.socket(fd)? else { return Ok(PassThrough) };
        if !(libc::SHUT_RD..=libc::SHUT_RDWR).contains(&how) {
            return Err(Errno::EINVAL);
        }
        let (network, reads, writes) = (&mut self.host.network, how != libc::SHUT_WR, how != libc::SHUT_RD);
        let socket = &mut network.sockets[id];
        match &mut socket.state {
            SocketState::Unconnected => return Err(Errno::ENOTCONN),
            SocketState::Stream { connection, .. } if connection.has_ended() => return Err(Errno::ENOTCONN),
            SocketState::Listening(_) if reads => {
                network.close(id, false);
                network.sockets[id].state = SocketState::Unconnected;
            }
            SocketState::Listening(_) => return Ok(succeed(0)),
            SocketState::Stream { connection, .. } => {
                socket.is_read_shut |= reads;
                if writes {
                    connection.shut_down(network.now);
                }
                network.flush(id);
            }
            SocketState::Datagram(_) => {
                socket.is_read_shut |= reads;
                socket.is_write_shut |= writes;
                // Linux reports an error for an unconnected socket, but still wakes its readers.
                if reads && !is_ready(&file, PollFlags::POLLIN) {
                    socket.add_token();
                }
                return socket.remote.map(|_| succeed(0)).ok_or(Errno::ENOTCONN);
            }
        }
        Ok(PassThrough)
    }

    /// Handles `getsockname`.
    pub(crate) fn local_name(&mut self, fd: Fd, address: Pointer, length: Pointer) -> Outcome {
        let (file, id) = self.socket(fd)?;
        let Some(id) = id else {
            return self.unix_name(&file, nix::sys::socket::getsockname, address, length);
        };
        let socket = &self.host.network.sockets[id];
        let mut local = socket.local;
        if socket.family == Family::Netlink {
            local.set_port(NETLINK_PORT);
        }
        address.write_sized(length, &socket.family.encode(local)).map(|()| succeed(0))
    }

    /// Handles `getpeername`.
    pub(crate) fn peer_name(&mut self, fd: Fd, address: Pointer, length: Pointer) -> Outcome {
        let (file, id) = self.socket(fd)?;
        let Some(id) = id else {
            return self.unix_name(&file, nix::sys::socket::getpeername, address, length);
        };
        let socket = &mut self.host.network.sockets[id];
        let is_connected = socket
            .connection()
            .is_none_or(|connection| connection.is_established() && !connection.has_ended());
        let remote = socket.remote.filter(|_| is_connected).ok_or(Errno::ENOTCONN)?;
        address.write_sized(length, &socket.family.encode(remote)).map(|()| succeed(0))
    }
}

fn copy_timeouts(from: &File, to: &OwnedFd) -> Result<(), Errno> {
    setsockopt(to, sockopt::ReceiveTimeout, &getsockopt(from, sockopt::ReceiveTimeout)?)?;
    setsockopt(to, sockopt::SendTimeout, &getsockopt(from, sockopt::SendTimeout)?)
}
