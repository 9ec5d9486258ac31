//! A simulated TCP or UDP socket, and how its state appears to the program.

use std::collections::VecDeque;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::OwnedFd;
use std::sync::Arc;

use anachron_sorted::SortedMap;
use nix::errno::Errno;
use nix::sys::socket::{getsockopt, sockopt};

use super::addresses::{Family, IPV6_LOOPBACK, UNBOUND};
use super::channel::{Channel, take_token};
use super::control_messages::IpFields;
use super::network::SocketId;
use super::tcp::{Connection, Keepalive, Timeouts};

/// The number of datagrams that a socket queues before it drops them.
const MAX_QUEUED_DATAGRAMS: usize = 200;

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
    /// The datagrams that wait to be read.
    Datagram(VecDeque<Datagram>),
}

#[derive(Clone)]
pub(super) struct Datagram {
    pub(super) source: SocketAddrV4,
    pub(super) destination: SocketAddrV4,
    pub(super) fields: IpFields,
    pub(super) bytes: Arc<[u8]>,
    /// The monotonic time at which it arrived.
    pub(super) arrival: u64,
}

#[allow(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(super) struct Socket {
    pub(super) family: Family,
    pub(super) state: SocketState,
    pub(super) local: SocketAddrV4,
    pub(super) remote: Option<SocketAddrV4>,
    /// `None` once the program has closed the socket or its connection has failed.
    pub(super) channel: Option<Channel>,
    /// The program's end of the channel, until `accept` returns it.
    pub(super) unaccepted_end: Option<OwnedFd>,
    /// The socket options that the program has set, by level and name.
    pub(super) options: SortedMap<(i32, i32), Vec<u8>>,
    /// The error that the next call reports.
    pub(super) error: Option<Errno>,
    /// Whether `connect` has yet to report the result of the handshake.
    pub(super) is_connecting: bool,
    /// The process group that created the socket.
    pub(super) owner: u32,
    pub(super) is_read_shut: bool,
    /// Whether a UDP socket has been shut down for writing.
    pub(super) is_write_shut: bool,
    has_ended_stream: bool,
}

impl Socket {
    pub(super) fn new(family: Family, state: SocketState, channel: Channel) -> Self {
        Self {
            family,
            state,
            local: UNBOUND,
            remote: None,
            channel: Some(channel),
            unaccepted_end: None,
            options: SortedMap::new(),
            error: None,
            is_connecting: false,
            owner: 0,
            is_read_shut: false,
            is_write_shut: false,
            has_ended_stream: false,
        }
    }

    pub(super) fn is_udp(&self) -> bool {
        matches!(self.state, SocketState::Datagram(_))
    }

    /// Returns whether the socket, if bound to `own`, receives packets for `destination`.
    pub(super) fn covers(&self, own: Ipv4Addr, destination: Ipv4Addr) -> bool {
        if !own.is_unspecified() {
            own == destination
        } else if destination == IPV6_LOOPBACK {
            self.family == Family::Ipv6
        } else {
            self.option((libc::IPPROTO_IPV6, libc::IPV6_V6ONLY)) == 0
        }
    }

    /// Returns the state as Linux numbers it.
    pub(super) fn tcp_state(&self) -> u8 {
        match &self.state {
            SocketState::Stream { connection, .. } => connection.state(),
            SocketState::Listening(_) => 10,
            SocketState::Unconnected | SocketState::Datagram(_) => 7,
        }
    }

    /// Returns and clears the pending error.
    pub(super) fn take_error(&mut self, program_end: &File) -> Option<Errno> {
        let error = self.error.take()?;
        if self.is_udp() {
            take_token(program_end);
        } else {
            // Clear the channel's `POLLERR`.
            let _ = getsockopt(program_end, sockopt::SocketError);
        }
        Some(error)
    }

    /// Returns whether too little data has arrived to wake a reader that wants this many bytes.
    pub(super) fn awaits_low_water_mark(&self, wanted: usize) -> bool {
        let SocketState::Stream { connection, .. } = &self.state else { return false };
        !connection.inbox.is_empty()
            && connection.inbox.len()
                < wanted.min(self.option((libc::SOL_SOCKET, libc::SO_RCVLOWAT)) as usize)
            && !(connection.has_received_fin || connection.failure.is_some() || self.is_read_shut)
    }

    /// Queues a datagram. Returns false if it is dropped.
    pub(super) fn add_datagram(&mut self, datagram: Datagram) -> bool {
        match &mut self.state {
            SocketState::Datagram(queue) if queue.len() < MAX_QUEUED_DATAGRAMS => {
                queue.push_back(datagram);
            }
            _ => return false,
        }
        self.add_token()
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
    pub(super) fn block(&mut self, program_end: &File) {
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
        let is_held = self.is_read_shut || self.awaits_low_water_mark(usize::MAX);
        let (SocketState::Stream { connection, .. }, Some(channel)) = (&mut self.state, &mut self.channel)
        else {
            return false;
        };
        let mut has_changed = false;
        while !is_held
            && !connection.inbox.is_empty()
            && let count @ 1.. = channel.write(connection.inbox.as_slices().0)
        {
            connection.consume(count);
            has_changed = true;
        }
        if let Some(error) = connection.failure {
            // After the peer's `FIN`, reads return the end of the stream and writes fail with `EPIPE`.
            self.error = Some(if connection.has_received_fin { Errno::EPIPE } else { error });
            if !connection.is_established() {
                self.unaccepted_end = None;
            }
            channel.fail_on_close();
            self.channel = None;
            return true;
        }
        if connection.has_received_fin && connection.inbox.is_empty() && !self.has_ended_stream {
            channel.end_stream();
            (self.has_ended_stream, has_changed) = (true, true);
        }
        if connection.is_closed && connection.has_ended() {
            self.channel = None;
            return has_changed;
        }
        has_changed | ((connection.room() > 0 || connection.has_sent_fin) && channel.unblock())
    }

    /// Passes the socket's options on to its connection and its channel.
    pub(super) fn apply_options(&mut self) {
        const SECOND: u64 = 1_000_000_000;
        let tcp = |name| u64::from(self.option((libc::IPPROTO_TCP, name)));
        let timeouts = Timeouts {
            user: Some(tcp(libc::TCP_USER_TIMEOUT) * 1_000_000).filter(|timeout| *timeout > 0),
            keepalive: self.has_option(libc::SO_KEEPALIVE).then(|| Keepalive {
                idle: tcp(libc::TCP_KEEPIDLE) * SECOND,
                interval: tcp(libc::TCP_KEEPINTVL) * SECOND,
                count: tcp(libc::TCP_KEEPCNT),
            }),
        };
        let [send, receive] =
            [libc::SO_SNDBUF, libc::SO_RCVBUF].map(|name| self.explicit_option((libc::SOL_SOCKET, name)));
        let Some(connection) = self.connection() else { return };
        (connection.timeouts, connection.send_buffer) = (timeouts, send.map(u64::from));
        if let (Some(channel), Some(bytes)) = (&self.channel, receive) {
            channel.set_receive_buffer(bytes as usize);
        }
    }
}
