//! The control messages of UDP sockets, which set and report fields of the IP header and the time of arrival. See `ip(7)`, `ipv6(7)` and `cmsg(3)`.

use std::net::SocketAddrV4;

use libc::{IPPROTO_IP, IPPROTO_IPV6, SOL_SOCKET};
use nix::errno::Errno;

use super::addresses::{Family, IPV6_LOOPBACK};
use super::dispatch::Context;
use super::socket::{Datagram, Socket};
use super::socket_options::OptionKey;
use crate::Clocks;

/// The size of a `cmsghdr`, which holds a length, a level and a type.
const HEADER_BYTES: usize = 16;

/// The default of `net.core.optmem_max`.
const MAX_CONTROL_BYTES: u64 = 20_480;

/// The offset of `msg_control` in a `msghdr`. It is followed by `msg_controllen` and `msg_flags`.
pub(super) const CONTROL_OFFSET: u64 = 32;

/// The fields of an IP header that the sender chooses. Hosts share a link, so no router changes them.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct IpFields {
    hop_limit: u8,
    traffic_class: u8,
}

/// The level and type of a control message, and its data.
pub(super) type ControlMessage = (OptionKey, Vec<u8>);

/// The `SOL_SOCKET` options that ask for timestamps, which are also the types of their messages, and their units in nanoseconds.
/// The last two have 64-bit times on every architecture.
const TIMESTAMPS: [(i32, u64); 4] =
    [(libc::SO_TIMESTAMP, 1_000), (libc::SO_TIMESTAMPNS, 1), (63, 1_000), (64, 1)];

pub(super) fn timestamp_unit(key: OptionKey) -> Option<u64> {
    TIMESTAMPS.into_iter().find_map(|(option, unit)| (key == (SOL_SOCKET, option)).then_some(unit))
}

/// Returns a `timeval` or `timespec`.
pub(super) fn encode_time(nanoseconds: u64, unit: u64) -> Vec<u8> {
    [nanoseconds / 1_000_000_000, nanoseconds % 1_000_000_000 / unit].map(u64::to_ne_bytes).concat()
}

/// Returns a `cmsghdr`, its data and its padding.
pub(super) fn encode_message(((level, kind), data): &ControlMessage) -> Vec<u8> {
    let length = HEADER_BYTES + data.len();
    let mut bytes = [&length.to_ne_bytes()[..], &level.to_ne_bytes(), &kind.to_ne_bytes(), data].concat();
    bytes.resize(length.next_multiple_of(8), 0);
    bytes
}

pub(super) fn parse_messages(mut rest: &[u8]) -> Result<Vec<ControlMessage>, Errno> {
    let mut messages = Vec::new();
    while let Some(header) = rest.first_chunk::<HEADER_BYTES>() {
        let header = u128::from_ne_bytes(*header);
        let (length, key) = (header as usize, ((header >> 64) as i32, (header >> 96) as i32));
        messages.push((key, rest.get(HEADER_BYTES..length).ok_or(Errno::EINVAL)?.to_vec()));
        rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
    }
    Ok(messages)
}

impl Socket {
    /// Returns the control messages that the socket's options request for a datagram, in Linux's order.
    pub(super) fn control_messages(&self, datagram: &Datagram, now: Clocks) -> Vec<ControlMessage> {
        let (destination, IpFields { hop_limit, traffic_class }) = (datagram.destination, datagram.fields);
        let interface = if destination.ip().is_loopback() { 1_u32 } else { 2 }.to_ne_bytes();
        let (address, integer) = (destination.ip().octets(), |value| u32::from(value).to_ne_bytes().to_vec());
        let ipv6_info = [&Family::Ipv6.encode(destination)[8..24], &interface].concat();
        let arrival = now.wall.saturating_sub(now.monotonic.saturating_sub(datagram.arrival));
        let mut all = Vec::from(
            TIMESTAMPS.map(|(option, unit)| (SOL_SOCKET, option, option, encode_time(arrival, unit))),
        );
        all.push((IPPROTO_IPV6, libc::IPV6_RECVPKTINFO, libc::IPV6_PKTINFO, ipv6_info));
        if *destination.ip() == IPV6_LOOPBACK {
            all.push((IPPROTO_IPV6, libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, integer(hop_limit)));
            all.push((IPPROTO_IPV6, libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, integer(traffic_class)));
        } else {
            all.push((
                IPPROTO_IP,
                libc::IP_PKTINFO,
                libc::IP_PKTINFO,
                [interface, address, address].concat(),
            ));
            all.push((IPPROTO_IP, libc::IP_RECVTTL, libc::IP_TTL, integer(hop_limit)));
            all.push((IPPROTO_IP, libc::IP_RECVTOS, libc::IP_TOS, vec![traffic_class]));
        }
        let requested = all.into_iter().filter(|(level, option, ..)| self.option((*level, *option)) != 0);
        requested.map(|(level, _, kind, data)| ((level, kind), data)).collect()
    }

    /// Returns the header fields of a datagram to `destination`. Control messages override the socket's options.
    pub(super) fn ip_fields(
        &self,
        destination: SocketAddrV4,
        messages: &[ControlMessage],
    ) -> Result<IpFields, Errno> {
        let is_ipv6 = self.family == Family::Ipv6
            && (*destination.ip() == IPV6_LOOPBACK || destination.ip().is_unspecified());
        let field = |key: OptionKey, option: i32| {
            let value = match messages.iter().rfind(|(kind, _)| *kind == key).map(|(_, data)| &data[..]) {
                Some(&[byte]) if key == (IPPROTO_IP, libc::IP_TOS) => byte.into(),
                Some(data) => i32::from_ne_bytes(data.try_into().map_err(|_| Errno::EINVAL)?),
                None => -1,
            };
            if value == -1 {
                Ok(self.option((key.0, option)) as u8)
            } else {
                u8::try_from(value).map_err(|_| Errno::EINVAL)
            }
        };
        Ok(if is_ipv6 {
            IpFields {
                hop_limit: field((IPPROTO_IPV6, libc::IPV6_HOPLIMIT), libc::IPV6_UNICAST_HOPS)?,
                traffic_class: field((IPPROTO_IPV6, libc::IPV6_TCLASS), libc::IPV6_TCLASS)?,
            }
        } else {
            IpFields {
                hop_limit: field((IPPROTO_IP, libc::IP_TTL), libc::IP_TTL)?,
                traffic_class: field((IPPROTO_IP, libc::IP_TOS), libc::IP_TOS)?,
            }
        })
    }
}

impl Context<'_> {
    /// Returns the control messages that the call sends.
    pub(super) fn read_control_messages(&self) -> Result<Vec<ControlMessage>, Errno> {
        if self.call.number != libc::SYS_sendmsg {
            return Ok(Vec::new());
        }
        let [address, length] = self.pointer(self.call.args[1]).offset(CONTROL_OFFSET).read_words()?;
        if length > MAX_CONTROL_BYTES {
            return Err(Errno::ENOBUFS);
        }
        parse_messages(&self.pointer(address).read_bytes(length as usize)?)
    }

    /// Makes a `recvmsg` report `flags` and as much of `messages` as fits. Does nothing for other calls.
    pub(super) fn write_control_messages(
        &self,
        messages: &[ControlMessage],
        mut flags: i32,
    ) -> Result<(), Errno> {
        if self.call.number != libc::SYS_recvmsg {
            return Ok(());
        }
        let (control, mut bytes) = (self.pointer(self.call.args[1]).offset(CONTROL_OFFSET), Vec::new());
        if !messages.is_empty() {
            let [address, capacity] = control.read_words()?;
            let capacity = if address == 0 { 0 } else { capacity as usize };
            for (key, data) in messages {
                let length = (HEADER_BYTES + data.len()).min(capacity - bytes.len());
                if length < HEADER_BYTES + data.len() {
                    flags |= libc::MSG_CTRUNC;
                }
                if let Some(kept) = length.checked_sub(HEADER_BYTES) {
                    bytes.extend(encode_message(&(*key, data[..kept].to_vec())));
                    bytes.truncate(capacity);
                }
            }
            self.pointer(address).write(&bytes)?;
        }
        control.offset(8).write(&[&bytes.len().to_ne_bytes()[..], &flags.to_ne_bytes()].concat())
    }
}
