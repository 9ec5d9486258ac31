//! Handles `getsockopt` and `setsockopt`.
//!
//! The kernel keeps the send and receive timeouts. Other options are stored in the socket. Those for address reuse, buffer
//! sizes, the low-water mark, lingering, keepalive, the user timeout, `IPV6_V6ONLY` and
//! [control messages](super::control_messages) have an effect.

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use nix::errno::Errno;

use super::addresses::Family;
use super::control_messages::timestamp_unit;
use super::dispatch::{Context, Outcome};
use super::socket::{Socket, SocketState};
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::kernel::socket_option;
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::succeed;

/// The level and name of an option.
pub(super) type OptionKey = (i32, i32);

/// The default of `net.core.rmem_max` and `net.core.wmem_max`.
const MAX_BUFFER_BYTES: u32 = 212_992;

/// The options that would give a Unix socket's real ID or its peer's: the security labels, `SO_COOKIE`, `SO_NETNS_COOKIE`,
/// `SO_PASSPIDFD` and `SO_PEERPIDFD`. Not every kernel has them.
const REVEALING_OPTIONS: [i32; 6] = [libc::SO_PEERSEC, libc::SO_PASSSEC, 57, 71, 76, 77];

impl Socket {
    /// Returns the value of an integer option, if the program has set it.
    pub(super) fn explicit_option(&self, key: OptionKey) -> Option<u32> {
        Some(u32::from_ne_bytes(*self.options.get(&key)?.first_chunk()?))
    }

    /// Returns the value of an integer option.
    pub(super) fn option(&self, key: OptionKey) -> u32 {
        let default = match key {
            (SOL_SOCKET, libc::SO_TYPE) => {
                if self.is_udp() {
                    libc::SOCK_DGRAM
                } else {
                    libc::SOCK_STREAM
                }
            }
            (SOL_SOCKET, libc::SO_PROTOCOL) if self.family != Family::Netlink => {
                if self.is_udp() {
                    libc::IPPROTO_UDP
                } else {
                    IPPROTO_TCP
                }
            }
            (SOL_SOCKET, libc::SO_DOMAIN) => self.family as i32,
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => matches!(self.state, SocketState::Listening(_)).into(),
            (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => 1 << 17,
            (SOL_SOCKET, libc::SO_RCVLOWAT | libc::SO_SNDLOWAT) | (IPPROTO_TCP, libc::TCP_QUICKACK) => 1,
            (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => 64,
            (IPPROTO_IP, libc::IP_MTU) => 1_500,
            (IPPROTO_TCP, libc::TCP_MAXSEG) => {
                if self.remote.is_some() {
                    1_448
                } else {
                    536
                }
            }
            (IPPROTO_TCP, libc::TCP_KEEPIDLE) => 7_200,
            (IPPROTO_TCP, libc::TCP_KEEPINTVL) => 75,
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => 9,
            (IPPROTO_TCP, libc::TCP_SYNCNT) => 6,
            _ => 0,
        };
        self.explicit_option(key).unwrap_or(default.cast_unsigned())
    }

    /// Fails unless the number of an option is in the range that Linux 6.1 has for this kind of socket.
    fn check_option(&self, key: OptionKey) -> Result<(), Errno> {
        let exists = match key {
            (SOL_SOCKET, 1..=75) | (IPPROTO_IP, 1..=50) => true,
            (IPPROTO_TCP, 1..=37) => !self.is_udp(),
            (IPPROTO_IPV6, 1..=78) => self.family == Family::Ipv6,
            (libc::SOL_NETLINK, 1..=12) => self.family == Family::Netlink,
            _ => false,
        };
        exists.then_some(()).ok_or(Errno::ENOPROTOOPT)
    }
}

impl Context<'_> {
    pub(crate) fn get_option(&mut self, fd: Fd, key: OptionKey, output: Pointer, length: Pointer) -> Outcome {
        let (file, id) = self.socket(fd)?;
        let mut value = match (key, id.map(|id| &mut self.host.network.sockets[id])) {
            ((SOL_SOCKET, libc::SO_PEERCRED), None) => {
                self.credentials(socket_option(std::os::fd::AsFd::as_fd(&file), libc::SO_PEERCRED)?[0] as u32)
            }
            ((SOL_SOCKET, libc::SO_PEERGROUPS), None) => Vec::new(),
            ((SOL_SOCKET, option), None) if REVEALING_OPTIONS.contains(&option) => {
                return Err(Errno::ENOPROTOOPT);
            }
            (_, None) | ((SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO), _) => return Ok(PassThrough),
            (_, Some(socket)) => match socket.check_option(key).map(|()| key)? {
                _ if let Some(value) = socket.options.get(&key) => value.clone(),
                (SOL_SOCKET, libc::SO_ERROR) => {
                    socket.take_error(&file).map_or(0, |error| error as i32).to_ne_bytes().into()
                }
                (SOL_SOCKET, libc::SO_LINGER) => vec![0; 8],
                // PostgreSQL and sshd reject a connection that has IP options.
                (IPPROTO_IP, libc::IP_OPTIONS) | (SOL_SOCKET, libc::SO_BINDTODEVICE) => Vec::new(),
                (IPPROTO_TCP, libc::TCP_CONGESTION) => format!("{:\0<16}", "cubic").into(),
                (IPPROTO_TCP, libc::TCP_INFO) => {
                    // The state, the retransmission timeout and the segment sizes. The statistics are zero.
                    let (mut info, size) = ([0; 58], socket.option((IPPROTO_TCP, libc::TCP_MAXSEG)));
                    info[..6].copy_from_slice(&[socket.tcp_state().into(), 0, 200_000, 0, size, size]);
                    info.map(u32::to_ne_bytes).concat()
                }
                _ => socket.option(key).to_ne_bytes().into(),
            },
        };
        value.truncate(length.read_u32()? as usize);
        output.write_sized(length, &value).map(|()| succeed(0))
    }

    pub(crate) fn set_option(&mut self, fd: Fd, key: OptionKey, input: Pointer, length: u32) -> Outcome {
        let (_, id) = self.socket(fd)?;
        if matches!(key, (SOL_SOCKET, libc::SO_TIMESTAMPING | 65)) {
            return Err(self.host.unsupported("`SO_TIMESTAMPING`", Errno::ENOPROTOOPT));
        }
        let Some(id) = id else {
            if key == (SOL_SOCKET, libc::SO_PASSCRED) || timestamp_unit(key).is_some() {
                self.program.guest.unix_send_times.get_or_insert_default();
            }
            return if REVEALING_OPTIONS.contains(&key.1) {
                Err(Errno::ENOPROTOOPT)
            } else {
                Ok(PassThrough)
            };
        };
        let socket = &mut self.host.network.sockets[id];
        socket.check_option(key)?;
        let bytes = input.read_bytes(length.min(256) as usize)?;
        let integer = bytes.first_chunk().map(|bytes| u32::from_ne_bytes(*bytes)).ok_or(Errno::EINVAL);
        let adjusted = match key {
            (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => return Ok(PassThrough),
            (
                SOL_SOCKET,
                libc::SO_TYPE
                | libc::SO_PROTOCOL
                | libc::SO_DOMAIN
                | libc::SO_ERROR
                | libc::SO_ACCEPTCONN
                | libc::SO_SNDLOWAT,
            )
            | (IPPROTO_TCP, libc::TCP_INFO) => return Err(Errno::ENOPROTOOPT),
            (SOL_SOCKET, libc::SO_ZEROCOPY) | (IPPROTO_TCP, libc::TCP_ULP) => {
                return Err(self.host.unsupported("zero-copy sends and kernel TLS", Errno::ENOPROTOOPT));
            }
            (SOL_SOCKET, libc::SO_SNDBUF) => Some(2 * integer?.clamp(2_304, MAX_BUFFER_BYTES)),
            (SOL_SOCKET, libc::SO_RCVBUF) => Some(2 * integer?.clamp(1_152, MAX_BUFFER_BYTES)),
            (SOL_SOCKET, libc::SO_RCVLOWAT) => Some(integer?.clamp(1, MAX_BUFFER_BYTES)),
            (
                SOL_SOCKET,
                libc::SO_REUSEADDR | libc::SO_REUSEPORT | libc::SO_KEEPALIVE | libc::SO_BROADCAST,
            )
            | (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK)
            | (IPPROTO_IPV6, libc::IPV6_V6ONLY) => Some(integer?.min(1)),
            // -1 restores the default.
            (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS)
                if integer == Ok(u32::MAX) =>
            {
                Some(64)
            }
            (IPPROTO_IPV6, libc::IPV6_TCLASS) if integer == Ok(u32::MAX) => Some(0),
            (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) if !(1..=32_767).contains(&integer?) => {
                return Err(Errno::EINVAL);
            }
            (IPPROTO_TCP, libc::TCP_KEEPCNT) if !(1..=127).contains(&integer?) => return Err(Errno::EINVAL),
            _ => None,
        };
        socket.options.insert(key, adjusted.map_or(bytes, |value| value.to_ne_bytes().into()));
        socket.apply_options();
        self.host.network.flush(id);
        Ok(succeed(0))
    }
}
