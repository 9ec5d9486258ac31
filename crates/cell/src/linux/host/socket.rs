//! A simulated TCP or UDP socket, and how its state appears to the program.

use std::collections::{BTreeMap, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::OwnedFd;
use std::sync::Arc;

use nix::errno::Errno;

use super::channel::Channel;
use super::network::SocketId;
use super::tcp::{Connection, Timeouts};

/// The role of a socket, and the state that belongs to that role.
///
/// To make a listener or a UDP socket readable, one byte, called a *token*, is written to its channel for each queued
/// connection or datagram, unless the channel is full.
pub(super) enum SocketState {
    Unconnected,
    /// The connections that wait to be accepted.
    Listening(VecDeque<SocketId>),
    Stream {
        key: u64,
        connection: Box<Connection>,
    },
    /// The datagrams that wait to be read, with their senders.
    Datagram(VecDeque<(SocketAddrV4, Arc<[u8]>)>),
}

pub(super) struct Socket {
    pub(super) state: SocketState,
    pub(super) local: SocketAddrV4,
    pub(super) remote: Option<SocketAddrV4>,
    /// `None` once the program has closed the socket or its connection has failed.
    pub(super) channel: Option<Channel>,
    /// The program's end of the channel, until `accept` returns it.
    pub(super) unaccepted_end: Option<OwnedFd>,
    /// The socket options that the program has set, by level and name.
    pub(super) options: BTreeMap<(i32, i32), Vec<u8>>,
    /// The error that the next call reports.
    pub(super) error: Option<Errno>,
    /// Whether `connect` has yet to report the result of the handshake.
    pub(super) is_connecting: bool,
    /// The process group that created the socket.
    pub(super) owner: u32,
    has_ended_stream: bool,
}

impl Socket {
    pub(super) fn new(state: SocketState, channel: Channel) -> Self {
        Self {
            state,
            local: SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0),
            remote: None,
            channel: Some(channel),
            unaccepted_end: None,
            options: BTreeMap::new(),
            error: None,
            is_connecting: false,
            owner: 0,
            has_ended_stream: false,
        }
    }

    pub(super) fn is_udp(&self) -> bool {
        matches!(self.state, SocketState::Datagram(_))
    }

    /// Returns whether the socket's address overlaps with `address`.
    pub(super) fn has_address(&self, address: SocketAddrV4) -> bool {
        let (own, other) = (self.local.ip(), address.ip());
        self.local.port() == address.port()
            && (own.is_unspecified() || other.is_unspecified() || own == other)
    }

    /// Returns whether a boolean `SOL_SOCKET` option is set.
    pub(super) fn has_option(&self, name: i32) -> bool {
        self.options.get(&(libc::SOL_SOCKET, name)).is_some_and(|value| value.iter().any(|byte| *byte != 0))
    }

    pub(super) fn connection(&mut self) -> Option<&mut Connection> {
        match &mut self.state {
            SocketState::Stream { connection, .. } => Some(connection),
            _ => None,
        }
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        match &self.state {
            SocketState::Stream { connection, .. } => connection.deadline(),
            _ => None,
        }
    }

    /// Returns whether received data did not fit into the channel.
    pub(super) fn has_undelivered_data(&self) -> bool {
        matches!(&self.state, SocketState::Stream { connection, .. } if !connection.inbox.is_empty())
    }

    /// Makes the socket unwritable until its connection is established and has room in its send window.
    pub(super) fn block(&mut self, program_end: &OwnedFd) {
        if let Some(channel) = &mut self.channel {
            channel.block(program_end);
        }
    }

    /// Writes a token to the channel of a listener or a UDP socket. Returns false if the channel is full or
    /// closed.
    pub(super) fn add_token(&mut self) -> bool {
        self.channel.as_mut().is_some_and(|channel| channel.write(&[0]) == 1)
    }

    /// Queues a connection on a listener. Returns false if the socket is not a listener.
    pub(super) fn add_to_backlog(&mut self, id: SocketId) -> bool {
        let SocketState::Listening(backlog) = &mut self.state else { return false };
        backlog.push_back(id);
        // If the channel is full, the listener is readable already.
        self.add_token();
        true
    }

    /// Makes the channel reflect the connection. Returns whether the program can observe a change.
    pub(super) fn update_channel(&mut self) -> bool {
        let (SocketState::Stream { connection, .. }, Some(channel)) = (&mut self.state, &mut self.channel)
        else {
            return false;
        };
        let mut has_changed = false;
        while !connection.inbox.is_empty()
            && let count @ 1.. = channel.write(connection.inbox.as_slices().0)
        {
            connection.consume(count);
            has_changed = true;
        }
        if let Some(error) = connection.failure {
            // The program reads the data that has arrived before it sees the error.
            if !connection.inbox.is_empty() {
                return has_changed | channel.unblock();
            }
            // After the peer's `FIN`, reads return the end of the stream and writes fail with `EPIPE`.
            self.error = Some(error).filter(|_| !connection.has_received_fin);
            if !connection.is_established() {
                self.unaccepted_end = None;
                channel.fail_on_close();
            }
            self.channel = None;
            return true;
        }
        if connection.has_received_fin && connection.inbox.is_empty() && !self.has_ended_stream {
            channel.end_stream();
            (self.has_ended_stream, has_changed) = (true, true);
        }
        has_changed | (connection.room() > 0 && channel.unblock())
    }

    /// Returns the timeouts that the socket's options specify.
    pub(super) fn timeouts(&self) -> Timeouts {
        const SECOND: u64 = 1_000_000_000;
        let option = |level, name| {
            let value = u32::from_ne_bytes(*self.options.get(&(level, name))?.first_chunk()?);
            (value > 0).then_some(u64::from(value))
        };
        let tcp = |name, default| option(libc::IPPROTO_TCP, name).unwrap_or(default);
        let probe_time = tcp(libc::TCP_KEEPINTVL, 75).saturating_mul(tcp(libc::TCP_KEEPCNT, 9));
        Timeouts {
            user: option(libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT).map(|millis| millis * 1_000_000),
            keepalive: option(libc::SOL_SOCKET, libc::SO_KEEPALIVE)
                .map(|_| (tcp(libc::TCP_KEEPIDLE, 7_200) * SECOND, probe_time.saturating_mul(SECOND))),
        }
    }
}
