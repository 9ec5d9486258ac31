//! A host's IPv4 stack: its sockets, their ports, and the packets that they exchange with other hosts.

use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::OwnedFd;

use anachron_sorted::{SortedMap, SortedSet};
use nix::errno::Errno;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags};
use nix::sys::stat::fstat;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

use super::addresses::{Family, IPV6_LOOPBACK};
use super::channel::Channel;
use super::control_messages::IpFields;
use super::socket::{Datagram, Socket, SocketState};
use super::tcp::{Bytes, Connection, Payload, Segment, Timeouts};

/// The latency of the loopback interface, without which two processes could exchange messages forever at one instant.
const LOOPBACK_LATENCY_NS: u64 = 20_000;

/// Linux's default range of ephemeral ports.
const EPHEMERAL_PORTS: std::ops::Range<u16> = 32_768..61_000;

const MAX_SEGMENT_BYTES: usize = 1 << 16;

/// On average, one write in this many is split in two, because TCP does not preserve the boundaries of writes.
const SPLIT_ODDS: u32 = 32;

/// A TCP segment or a UDP datagram.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Packet {
    pub(super) source: SocketAddrV4,
    pub(super) destination: SocketAddrV4,
    pub(super) body: Body,
}

impl Packet {
    /// Returns the address of the receiving host.
    pub fn destination(&self) -> Ipv4Addr {
        *self.destination.ip()
    }

    /// Returns the source and destination ports.
    pub fn ports(&self) -> [u16; 2] {
        [self.source.port(), self.destination.port()]
    }

    /// Returns the number of bytes of data.
    pub fn payload_len(&self) -> usize {
        match &self.body {
            Body::Udp(_, Bytes(data))
            | Body::Tcp(_, Segment::Regular { payload: Some((_, Payload::Data(Bytes(data)))), .. }) => {
                data.len()
            }
            Body::Tcp(..) | Body::PortUnreachable => 0,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Body {
    /// A segment, and the key of the end that receives it. Keys are random, so that a host that has rebooted recognizes none
    /// of its old connections. The keys of a connection's two ends differ only in their lowest bit.
    Tcp(u64, Segment),
    Udp(IpFields, Bytes),
    /// The ICMP reply to a datagram for a closed port.
    PortUnreachable,
}

/// The index of a socket.
pub(super) type SocketId = usize;

/// The network state of a host from boot to power loss.
pub(super) struct Network {
    address: Ipv4Addr,
    peers: SortedSet<Ipv4Addr>,
    /// The host's monotonic clock.
    pub(super) now: u64,
    pub(super) sockets: Vec<Socket>,
    by_inode: BTreeMap<u64, SocketId>,
    by_key: BTreeMap<u64, SocketId>,
    /// The sockets that are open, or that still have segments to retransmit.
    active: SortedSet<SocketId>,
    /// Reports the channels whose other end has been shut down or closed.
    hangups: Epoll,
    pub(super) outbox: Vec<Packet>,
    loopback: VecDeque<(u64, Packet)>,
    /// Whether a socket has changed in a way that the program can observe.
    pub(super) has_events: bool,
    next_port: u16,
    random: ChaCha8Rng,
}

impl Network {
    pub(super) fn new(address: Ipv4Addr, peers: SortedSet<Ipv4Addr>, seed: u64) -> Result<Self, Errno> {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        Ok(Self {
            address,
            peers,
            now: 0,
            sockets: Vec::new(),
            by_inode: BTreeMap::new(),
            by_key: BTreeMap::new(),
            active: SortedSet::new(),
            hangups: Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?,
            outbox: Vec::new(),
            loopback: VecDeque::new(),
            has_events: false,
            next_port: EPHEMERAL_PORTS.start + (random.next_u32() % 20_000) as u16,
            random,
        })
    }

    /// Creates a socket, and returns it with the program's end of its channel.
    pub(super) fn open(&mut self, family: Family, state: SocketState) -> Result<(SocketId, OwnedFd), Errno> {
        let (channel, program_end) = Channel::new().map_err(|_| Errno::EMFILE)?;
        let id = self.sockets.len();
        self.hangups
            .add(&channel, EpollEvent::new(EpollFlags::EPOLLRDHUP | EpollFlags::EPOLLET, id as u64))?;
        self.by_inode.insert(fstat(&program_end)?.st_ino, id);
        self.active.insert(id);
        self.sockets.push(Socket::new(family, state, channel));
        Ok((id, program_end))
    }

    /// Like [`open`](Self::open), for a socket that inherits the family, options and owner of `original`.
    pub(super) fn open_like(
        &mut self,
        original: SocketId,
        state: SocketState,
    ) -> Result<(SocketId, OwnedFd), Errno> {
        let (id, program_end) = self.open(self.sockets[original].family, state)?;
        (self.sockets[id].options, self.sockets[id].owner) =
            (self.sockets[original].options.clone(), self.sockets[original].owner);
        self.sockets[id].apply_options();
        Ok((id, program_end))
    }

    /// Finds a socket by the inode of the program's end of its channel.
    pub(super) fn find(&self, inode: u64) -> Option<SocketId> {
        self.by_inode.get(&inode).copied()
    }

    pub(super) fn open_sockets(&self) -> impl Iterator<Item = &Socket> {
        self.active.iter().map(|&id| &self.sockets[id]).filter(|socket| socket.channel.is_some())
    }

    pub(super) fn is_local(&self, address: Ipv4Addr) -> bool {
        address.is_loopback() || address.is_unspecified() || address == self.address
    }

    /// Returns the listener or UDP socket that receives packets from `source` for `address`. The most specific one wins, and
    /// the source port chooses among equals, which share the port with `SO_REUSEPORT`.
    fn receiver(&self, source: SocketAddrV4, address: SocketAddrV4, is_udp: bool) -> Option<SocketId> {
        let candidates = self.active.iter().copied().filter(|&id| {
            let socket = &self.sockets[id];
            let has_kind = match socket.state {
                SocketState::Listening(_) => !is_udp,
                SocketState::Datagram(_) => is_udp,
                SocketState::Unconnected | SocketState::Stream { .. } => false,
            };
            has_kind
                && socket.local.port() == address.port()
                && socket.covers(*socket.local.ip(), *address.ip())
                && socket.remote.is_none_or(|remote| remote == source)
                && socket.channel.is_some()
        });
        candidates.max_by_key(|&id| {
            let socket = &self.sockets[id];
            (
                socket.remote.is_some(),
                !socket.local.ip().is_unspecified(),
                super::listing::hash_name(id as u64, &source.port().to_ne_bytes()),
            )
        })
    }

    pub(super) fn bind(&mut self, id: SocketId, mut address: SocketAddrV4) -> Result<(), Errno> {
        if !self.is_local(*address.ip()) {
            return Err(Errno::EADDRNOTAVAIL);
        }
        // The previous owner of the port may have closed it since the last check.
        self.update();
        if address.port() == 0 {
            let used: SortedSet<u16> = self.open_sockets().map(|socket| socket.local.port()).collect();
            let mut ports = (self.next_port..EPHEMERAL_PORTS.end).chain(EPHEMERAL_PORTS);
            address.set_port(ports.find(|port| !used.contains(port)).ok_or(Errno::EADDRINUSE)?);
            self.next_port = address.port() + 1;
        } else {
            self.check_port(id, address)?;
        }
        self.sockets[id].local = address;
        Ok(())
    }

    /// Fails with `EADDRINUSE` if another socket of the same protocol is bound to `address`, unless the options of both
    /// sockets allow sharing.
    pub(super) fn check_port(&self, id: SocketId, address: SocketAddrV4) -> Result<(), Errno> {
        let socket = &self.sockets[id];
        let conflicts = |other: &Socket| {
            let both_have = |option| socket.has_option(option) && other.has_option(option);
            let is_listening = matches!(other.state, SocketState::Listening(_));
            let is_shared = both_have(libc::SO_REUSEPORT) || both_have(libc::SO_REUSEADDR) && !is_listening;
            let is_occupied = match &other.state {
                SocketState::Stream { connection, .. } => connection.occupies_port(self.now),
                _ => other.channel.is_some(),
            };
            let (own_ip, other_ip) = (*address.ip(), *other.local.ip());
            let overlaps = [own_ip, other_ip, IPV6_LOOPBACK]
                .into_iter()
                .any(|ip| socket.covers(own_ip, ip) && other.covers(other_ip, ip));
            !std::ptr::eq(socket, other)
                && other.is_udp() == socket.is_udp()
                && is_occupied
                && overlaps
                && !is_shared
        };
        let mut same_port = self.sockets.iter().filter(|other| other.local.port() == address.port());
        if same_port.any(conflicts) { Err(Errno::EADDRINUSE) } else { Ok(()) }
    }

    /// Assigns an ephemeral port to a socket that has no port.
    pub(super) fn ensure_bound(&mut self, id: SocketId) -> Result<(), Errno> {
        let local = self.sockets[id].local;
        if local.port() == 0 { self.bind(id, local) } else { Ok(()) }
    }

    /// Returns the source and destination addresses for a socket's packets to `destination`. Binds the socket if necessary.
    fn route(&mut self, id: SocketId, mut destination: SocketAddrV4) -> Result<[SocketAddrV4; 2], Errno> {
        if destination.ip().is_unspecified() {
            destination.set_ip(if self.sockets[id].family == Family::Ipv6 {
                IPV6_LOOPBACK
            } else {
                Ipv4Addr::LOCALHOST
            });
        }
        if !destination.ip().is_loopback() && !self.peers.contains(destination.ip()) {
            return Err(Errno::ENETUNREACH);
        }
        self.ensure_bound(id)?;
        let source = match (*self.sockets[id].local.ip(), *destination.ip()) {
            (own, to) if own.is_loopback() && !self.is_local(to) => return Err(Errno::EINVAL),
            (own, _) if !own.is_unspecified() => own,
            (_, to) if to == IPV6_LOOPBACK => to,
            (_, to) if to.is_loopback() => Ipv4Addr::LOCALHOST,
            _ => self.address,
        };
        Ok([SocketAddrV4::new(source, self.sockets[id].local.port()), destination])
    }

    /// Starts a TCP handshake, or sets the peer of a UDP socket.
    pub(super) fn connect(
        &mut self,
        id: SocketId,
        to: SocketAddrV4,
        program_end: &File,
    ) -> Result<(), Errno> {
        let [local, remote] = self.route(id, to)?;
        let socket = &mut self.sockets[id];
        (socket.local, socket.remote) = (local, Some(remote));
        if !socket.is_udp() {
            let key = self.random.next_u64() & !1;
            let connection = Box::new(Connection::new(self.now, Timeouts::default()));
            socket.state = SocketState::Stream { key, connection };
            socket.apply_options();
            socket.block(program_end);
            self.by_key.insert(key, id);
            self.flush(id);
        }
        Ok(())
    }

    /// Sends bytes on an established connection. Returns whether it has split them at random.
    pub(super) fn send(&mut self, id: SocketId, bytes: &[u8], may_split: bool) -> bool {
        let is_split = may_split && bytes.len() > 1 && self.random.next_u32().is_multiple_of(SPLIT_ODDS);
        let split = if is_split { self.random.next_u32() as usize % bytes.len() } else { 0 };
        if let Some(connection) = self.sockets[id].connection() {
            let (head, tail) = bytes.split_at(split);
            for chunk in head.chunks(MAX_SEGMENT_BYTES).chain(tail.chunks(MAX_SEGMENT_BYTES)) {
                connection.send(chunk, self.now);
            }
        }
        self.flush(id);
        split > 0
    }

    pub(super) fn send_datagram(
        &mut self,
        id: SocketId,
        to: SocketAddrV4,
        fields: IpFields,
        bytes: &[u8],
    ) -> Result<(), Errno> {
        let [source, destination] = self.route(id, to)?;
        self.transmit(Packet { source, destination, body: Body::Udp(fields, Bytes(bytes.into())) });
        Ok(())
    }

    fn transmit(&mut self, packet: Packet) {
        if self.is_local(packet.destination()) {
            self.loopback.push_back((self.now + LOOPBACK_LATENCY_NS, packet));
        } else {
            self.outbox.push(packet);
        }
    }

    pub(super) fn receive(&mut self, Packet { source, destination, body }: Packet) {
        match body {
            Body::Udp(fields, Bytes(bytes)) => match self.receiver(source, destination, true) {
                Some(id) => {
                    self.has_events |= self.sockets[id].add_datagram(Datagram {
                        source,
                        destination,
                        fields,
                        bytes,
                        arrival: self.now,
                    });
                }
                None => self.transmit(Packet {
                    source: destination,
                    destination: source,
                    body: Body::PortUnreachable,
                }),
            },
            Body::PortUnreachable => {
                if let Some(socket) = self.receiver(source, destination, true).map(|id| &mut self.sockets[id])
                    && socket.remote.is_some()
                    && socket.error.replace(Errno::ECONNREFUSED).is_none()
                {
                    self.has_events |= socket.add_token();
                }
            }
            Body::Tcp(key, segment) => {
                if let Some(&id) = self.by_key.get(&key) {
                    self.receive_segment(id, segment);
                } else if segment != Segment::Reset
                    && !(segment.is_connection_request() && self.accept(key, source, destination).is_some())
                {
                    let body = Body::Tcp(key ^ 1, Segment::Reset);
                    self.transmit(Packet { source: destination, destination: source, body });
                }
            }
        }
    }

    /// Accepts a connection request. Returns `None` if nothing listens on the port or a socket cannot be created.
    fn accept(&mut self, key: u64, remote: SocketAddrV4, local: SocketAddrV4) -> Option<()> {
        let listener = self.receiver(remote, local, false)?;
        let connection = Box::new(Connection::accept(self.now, Timeouts::default()));
        let (id, program_end) = self.open_like(listener, SocketState::Stream { key, connection }).ok()?;
        let socket = &mut self.sockets[id];
        (socket.local, socket.remote) = (local, Some(remote));
        socket.unaccepted_end = Some(program_end);
        self.by_key.insert(key, id);
        self.flush(id);
        Some(())
    }

    fn receive_segment(&mut self, id: SocketId, segment: Segment) {
        let socket = &mut self.sockets[id];
        let Some(connection) = socket.connection() else { return };
        let was_established = connection.is_established();
        connection.receive(segment, self.now);
        if !was_established
            && connection.is_established()
            && socket.unaccepted_end.is_some()
            && let Some(remote) = socket.remote
        {
            let local = socket.local;
            match self.receiver(remote, local, false).map(|listener| &mut self.sockets[listener]) {
                Some(listener) => self.has_events |= listener.add_to_backlog(id),
                None => self.sockets[id].connection().into_iter().for_each(Connection::reset),
            }
        }
        self.flush(id);
    }

    /// Updates a socket's channel to reflect the state of its connection, and transmits the connection's queued segments.
    pub(super) fn flush(&mut self, id: SocketId) {
        let socket = &mut self.sockets[id];
        self.has_events |= socket.update_channel();
        let (source, remote, is_closed) = (socket.local, socket.remote, socket.channel.is_none());
        let (SocketState::Stream { key, connection }, Some(destination)) = (&mut socket.state, remote) else {
            return;
        };
        if is_closed && connection.deadline().is_none() {
            self.active.remove(&id);
        }
        let peer_key = *key ^ 1;
        for segment in std::mem::take(&mut connection.outbox) {
            self.transmit(Packet { source, destination, body: Body::Tcp(peer_key, segment) });
        }
    }

    /// Handles the sockets that the program has closed, and delivers pending data to those that it has read from.
    pub(super) fn update(&mut self) {
        // Sorted, because the kernel's order depends on how a dying process releases its files.
        let mut closed = SortedMap::new();
        let mut events = [EpollEvent::empty(); 32];
        loop {
            let count = self.hangups.wait(&mut events, 0_u8).unwrap_or(0);
            closed.extend(events[..count].iter().map(|event| (event.data() as SocketId, event.events())));
            if count < events.len() {
                break;
            }
        }
        for (id, events) in closed {
            if events.contains(EpollFlags::EPOLLHUP) {
                self.close(id, events.contains(EpollFlags::EPOLLERR));
            }
        }
        let is_backed_up = |id: &SocketId| self.sockets[*id].has_undelivered_data();
        for id in self.active.iter().copied().filter(is_backed_up).collect::<Vec<_>>() {
            self.flush(id);
        }
    }

    pub(super) fn close(&mut self, id: SocketId, has_unread_data: bool) {
        let socket = &mut self.sockets[id];
        let channel = socket.channel.take();
        let linger = socket.options.get(&(libc::SOL_SOCKET, libc::SO_LINGER));
        let aborts = has_unread_data
            || linger.is_some_and(|linger| matches!(linger[..], [1..=255, _, _, _, 0, 0, 0, 0]));
        match &mut socket.state {
            SocketState::Stream { connection, .. } => {
                // A channel also hangs up if it is shut down in both directions, after which the program may still read.
                let may_be_open = connection.has_sent_fin
                    && (connection.has_received_fin || socket.is_read_shut)
                    && !has_unread_data;
                connection.close(
                    !may_be_open && !connection.has_ended() && (aborts || !connection.inbox.is_empty()),
                    self.now,
                );
                socket.channel = channel.filter(|_| may_be_open);
                return self.flush(id);
            }
            SocketState::Listening(backlog) => {
                for waiting in std::mem::take(backlog) {
                    self.sockets[waiting].unaccepted_end = None;
                    self.close(waiting, true);
                }
            }
            SocketState::Datagram(queue) => queue.clear(),
            SocketState::Unconnected => {}
        }
        self.active.remove(&id);
    }

    /// Returns the time at which [`fire_timers`](Self::fire_timers) must next be called.
    pub(super) fn deadline(&self) -> Option<u64> {
        let timers = self.active.iter().filter_map(|&id| self.sockets[id].deadline());
        timers.chain(self.loopback.front().map(|(time, _)| *time)).min()
    }

    pub(super) fn fire_timers(&mut self) {
        let now = self.now;
        while let Some((_, packet)) = self.loopback.pop_front_if(|(time, _)| *time <= now) {
            self.receive(packet);
        }
        let is_due = |id: &SocketId| self.sockets[*id].deadline().is_some_and(|deadline| deadline <= now);
        for id in self.active.iter().copied().filter(is_due).collect::<Vec<_>>() {
            if let Some(connection) = self.sockets[id].connection() {
                connection.on_timer(now);
            }
            self.flush(id);
        }
    }
}
