//! Sends and receives data on simulated sockets.

use std::fs::File;
use std::os::fd::AsRawFd as _;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::socket::{MsgFlags, recv};

use super::addresses::{Family, UNBOUND};
use super::channel::take_token;
use super::control_messages::{ControlMessage, IpFields};
use super::dispatch::{Context, Outcome};
use super::file_calls::status_flags;
use super::network::SocketId;
use super::socket::{Datagram, SocketState};
use super::transfer_calls::Source;
use crate::linux::arguments::Pointer;
use crate::linux::buffers::{self, message_flags};
use crate::linux::kernel::DIRECT_READ_FLAG;
use crate::linux::memory;
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::succeed;
use crate::linux::wait::{Condition, WatchedFile};

/// The largest payload of a UDP datagram over IPv4.
const MAX_DATAGRAM_BYTES: u64 = 65_507;

impl Context<'_> {
    pub(super) fn send(&mut self, id: SocketId, file: File, source: &Source) -> Outcome {
        if message_flags(&self.call) & libc::MSG_OOB != 0 {
            return Err(self.host.unsupported("urgent data", Errno::EOPNOTSUPP));
        }
        self.host.count_send(id);
        let limit = self.send_limit(&file, source.len());
        let socket = &mut self.host.network.sockets[id];
        if socket.is_udp() {
            return self.send_datagram(id, &file, source);
        }
        let Some(room) = socket
            .connection()
            .filter(|it| it.failure.is_none() && !it.has_sent_fin)
            .map(|it| it.room().min(limit))
        else {
            if let Some(count) = self.partial_count() {
                return Ok(count);
            }
            let error = self.host.network.sockets[id].take_error(&file);
            return self.fail_write(error.unwrap_or(Errno::EPIPE));
        };
        let bytes = source.peek(room)?;
        if bytes.len() as u64 == room {
            socket.block(&file);
        }
        let may_split = !self.host.process_faults.keeps_sends_whole;
        let is_split = self.host.network.send(id, &bytes, may_split);
        self.host.process_faults.split_sends += u64::from(is_split);
        self.continue_write(file, source, bytes.len() as u64)
    }

    fn send_datagram(&mut self, id: SocketId, file: &File, source: &Source) -> Outcome {
        if source.len() > MAX_DATAGRAM_BYTES {
            return Err(Errno::EMSGSIZE);
        }
        let (bytes, socket) = (source.peek(u64::MAX)?, &self.host.network.sockets[id]);
        if socket.family == Family::Netlink {
            let reply = self.host.answer_netlink(&bytes)?;
            self.host.network.sockets[id].add_datagram(Datagram {
                source: UNBOUND,
                destination: UNBOUND,
                fields: IpFields::default(),
                bytes: reply.into(),
                arrival: self.program.clock.now().monotonic,
            });
        } else {
            let destination = match buffers::peer_address(&self.call)? {
                (0, _) | (_, 0) => socket.remote.ok_or(Errno::EDESTADDRREQ)?,
                (address, length) => socket.family.read(self.pointer(address), length as u32)?,
            };
            let fields = socket.ip_fields(destination, &self.read_control_messages()?)?;
            let socket = &mut self.host.network.sockets[id];
            if let Some(error) = socket.take_error(file).or(socket.is_write_shut.then_some(Errno::EPIPE)) {
                return Err(error);
            }
            self.host.network.send_datagram(id, destination, fields, &bytes)?;
        }
        source.consume(source.len())?;
        Ok(succeed(bytes.len() as i64))
    }

    pub(super) fn receive(&mut self, id: SocketId, file: File) -> Outcome {
        match self.host.network.sockets[id].state {
            _ if message_flags(&self.call) & libc::MSG_ERRQUEUE != 0 => Err(Errno::EAGAIN),
            SocketState::Unconnected | SocketState::Listening(_) => Err(Errno::ENOTCONN),
            SocketState::Stream { .. } if message_flags(&self.call) & libc::MSG_OOB != 0 => {
                Err(Errno::EINVAL)
            }
            SocketState::Stream { .. } => self.receive_stream(id, file),
            SocketState::Datagram(_) => self.receive_datagram(id, file),
        }
    }

    fn receive_stream(&mut self, id: SocketId, file: File) -> Outcome {
        if self.process()?.patches.is_go {
            fcntl(
                &file,
                FcntlArg::F_SETFL(status_flags(&file)? | OFlag::from_bits_retain(DIRECT_READ_FLAG)),
            )?;
        }
        let (flags, parts) = (message_flags(&self.call), self.remaining_buffers()?);
        let (wanted, peeks) = (buffers::capacity(&parts) as usize, flags & libc::MSG_PEEK != 0);
        let bytes = self.take_received(id, &file, wanted, peeks);
        if flags & libc::MSG_TRUNC == 0 {
            buffers::scatter(self.call.thread, &parts, &bytes)?;
        }
        self.thread().transferred += bytes.len() as u64;
        let socket = &mut self.host.network.sockets[id];
        let has_ended = socket.is_read_shut
            || socket.connection().is_some_and(|it| it.has_received_fin || it.failure.is_some());
        let needs_more =
            bytes.len() < wanted && (bytes.is_empty() || flags & libc::MSG_WAITALL != 0 && !peeks);
        if !bytes.is_empty() || !needs_more || has_ended {
            self.describe_message(&[], &[], 0)?;
        }
        if needs_more && !has_ended {
            return self.wait_to_read(file);
        } else if let Some(count) = self.partial_count() {
            return Ok(count);
        }
        let socket = &mut self.host.network.sockets[id];
        // `EPIPE` means that the stream had ended before the reset.
        let reports_error = needs_more && socket.error != Some(Errno::EPIPE);
        reports_error.then(|| socket.take_error(&file)).flatten().map_or(Ok(succeed(0)), Err)
    }

    /// Returns up to `wanted` bytes from a socket's channel, followed by those that have not reached the channel.
    fn take_received(&mut self, id: SocketId, file: &File, wanted: usize, peeks: bool) -> Vec<u8> {
        let mut bytes = vec![0; wanted.min(rustix::io::ioctl_fionread(file).unwrap_or(0) as usize)];
        if !bytes.is_empty() {
            let flags = MsgFlags::MSG_DONTWAIT | if peeks { MsgFlags::MSG_PEEK } else { MsgFlags::empty() };
            let count = recv(file.as_raw_fd(), &mut bytes, flags).unwrap_or(0);
            bytes.truncate(count);
        }
        let is_held = self.host.network.sockets[id].awaits_low_water_mark(wanted) && self.may_block(file);
        if let Some(connection) = self.host.network.sockets[id].connection().filter(|_| !is_held)
            && let count @ 1.. = connection.inbox.len().min(wanted - bytes.len())
        {
            bytes.extend(connection.inbox.range(..count));
            if !peeks {
                connection.consume(count);
            }
        }
        self.host.network.flush(id);
        bytes
    }

    fn receive_datagram(&mut self, id: SocketId, file: File) -> Outcome {
        let (socket, flags) = (&mut self.host.network.sockets[id], message_flags(&self.call));
        if let Some(error) = socket.take_error(&file) {
            return Err(error);
        }
        let SocketState::Datagram(queue) = &mut socket.state else { return Err(Errno::ENOTCONN) };
        let Some(datagram) = queue.front().cloned() else {
            return if socket.is_read_shut && self.may_block(&file) {
                Ok(succeed(0))
            } else {
                self.wait_to_read(file)
            };
        };
        if flags & libc::MSG_PEEK == 0 {
            queue.pop_front();
            if !socket.is_read_shut {
                take_token(&file);
            }
        }
        let (sender, messages, bytes) = (
            socket.family.encode(datagram.source),
            socket.control_messages(&datagram, self.program.clock.now()),
            &datagram.bytes,
        );
        let copied = buffers::scatter(self.call.thread, &buffers::locate(&self.call)?, bytes)?;
        self.describe_message(&sender, &messages, if copied < bytes.len() { libc::MSG_TRUNC } else { 0 })?;
        Ok(succeed(if flags & libc::MSG_TRUNC == 0 { copied } else { bytes.len() } as i64))
    }

    /// Stores the sender, control messages and flags of a received message, if the call asks for them.
    fn describe_message(&self, sender: &[u8], messages: &[ControlMessage], flags: i32) -> Result<(), Errno> {
        let (address, length) = buffers::peer_address(&self.call)?;
        memory::write_sized(self.call.thread, address, length, sender)?;
        self.write_control_messages(messages, flags)
    }

    /// Like [`wait_until_ready`](Self::wait_until_ready), but lets time pass if a program keeps trying without blocking.
    pub(super) fn wait_to_read(&mut self, file: File) -> Outcome {
        if self.thread().transferred > 0 || self.may_block(&file) {
            return self.wait_until_ready(file, PollFlags::POLLIN);
        }
        let watched = WatchedFile { file: file.into(), events: PollFlags::POLLIN };
        Ok(self.program.handle_empty_read(Condition::Files(vec![watched])))
    }

    /// Handles `FIONREAD` and `SIOCOUTQ`.
    pub(super) fn count_queued_bytes(
        &self,
        id: SocketId,
        file: &File,
        request: u32,
        output: Pointer,
    ) -> Outcome {
        const INCOMING: u32 = libc::FIONREAD as u32;
        const OUTGOING: u32 = libc::TIOCOUTQ as u32;
        let count = match (request, &self.host.network.sockets[id].state) {
            (INCOMING | OUTGOING, SocketState::Listening(_)) => return Err(Errno::EINVAL),
            (INCOMING, SocketState::Datagram(queue)) => {
                queue.front().map_or(0, |datagram| datagram.bytes.len() as u64)
            }
            (INCOMING, SocketState::Stream { connection, .. }) => {
                rustix::io::ioctl_fionread(file).unwrap_or(0) + connection.inbox.len() as u64
            }
            (OUTGOING, SocketState::Stream { connection, .. }) => connection.queued_bytes(),
            (INCOMING | OUTGOING, _) => 0,
            _ => return Ok(PassThrough),
        };
        output.write(&(count as u32).to_ne_bytes()).map(|()| succeed(0))
    }
}
