//! The control messages of UDP sockets, which set and report fields of the IP header. See `ip(7)`, `ipv6(7)` and `cmsg(3)`.

use std::net::SocketAddrV4;

use libc::{IPPROTO_IP, IPPROTO_IPV6};
use nix::errno::Errno;

use super::addresses::{Family, IPV6_LOOPBACK};
use super::dispatch::Context;
use super::socket::{Datagram, Socket};
use super::socket_options::OptionKey;

/// The size of a `cmsghdr`, which holds a length, a level and a type.
const HEADER_BYTES: usize = 16;

/// The default of `net.core.optmem_max`.
const MAX_CONTROL_BYTES: u64 = 20_480;

/// The offset of `msg_control` in a `msghdr`. It is followed by `msg_controllen` and `msg_flags`.
const CONTROL_OFFSET: u64 = 32;

/// The fields of an IP header that the sender chooses. Hosts share a link, so no router changes them.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct IpFields {
    hop_limit: u8,
    traffic_class: u8,
}

/// The level and type of a control message, and its data.
pub(super) type ControlMessage = (OptionKey, Vec<u8>);

impl Socket {
    /// Returns the control messages that the socket's options request for a datagram, in Linux's order.
    pub(super) fn control_messages(&self, datagram: &Datagram) -> Vec<ControlMessage> {
        let (destination, IpFields { hop_limit, traffic_class }) = (datagram.destination, datagram.fields);
        let interface = if destination.ip().is_loopback() { 1_u32 } else { 2 }.to_ne_bytes();
        let (address, integer) = (destination.ip().octets(), |value| u32::from(value).to_ne_bytes().to_vec());
        let ipv6_info = [&Family::Ipv6.encode(destination)[8..24], &interface].concat();
        let mut all = vec![(IPPROTO_IPV6, libc::IPV6_RECVPKTINFO, libc::IPV6_PKTINFO, ipv6_info)];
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
        let bytes = self.pointer(address).read_bytes(length as usize)?;
        let (mut rest, mut messages) = (&bytes[..], Vec::new());
        while let Some(header) = rest.first_chunk::<HEADER_BYTES>() {
            let header = u128::from_ne_bytes(*header);
            let (length, key) = (header as usize, ((header >> 64) as i32, (header >> 96) as i32));
            messages.push((key, rest.get(HEADER_BYTES..length).ok_or(Errno::EINVAL)?.to_vec()));
            rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(messages)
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
            for ((level, kind), data) in messages {
                let length = (HEADER_BYTES + data.len()).min(capacity - bytes.len());
                if length < HEADER_BYTES + data.len() {
                    flags |= libc::MSG_CTRUNC;
                }
                if let Some(kept) = length.checked_sub(HEADER_BYTES) {
                    bytes.extend(
                        [&length.to_ne_bytes()[..], &level.to_ne_bytes(), &kind.to_ne_bytes(), &data[..kept]]
                            .concat(),
                    );
                    bytes.resize(bytes.len().next_multiple_of(8).min(capacity), 0);
                }
            }
            self.pointer(address).write(&bytes)?;
        }
        control.offset(8).write(&[&bytes.len().to_ne_bytes()[..], &flags.to_ne_bytes()].concat())
    }
}
