//! Converts between a program's `sockaddr` structures and the network's addresses.
//!
//! The network carries only IPv4. An IPv6 socket reaches it through IPv4-mapped addresses, as on a Linux machine whose only
//! IPv6 address is `::1`.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddrV4};

use nix::errno::Errno;

use crate::linux::arguments::Pointer;

pub(super) const UNBOUND: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

/// The address that stands for `::1`. It is the loopback network's broadcast address, to which IPv4 cannot connect.
pub(super) const IPV6_LOOPBACK: Ipv4Addr = Ipv4Addr::new(127, 255, 255, 255);

/// The address that stands for every unreachable IPv6 address.
const UNREACHABLE: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 6);

#[derive(Clone, Copy, PartialEq, Eq)]
#[repr(i32)]
pub(super) enum Family {
    Ipv4 = libc::AF_INET,
    Ipv6 = libc::AF_INET6,
    Netlink = libc::AF_NETLINK,
}

impl Family {
    /// Reads a `sockaddr_in` or `sockaddr_in6`.
    pub(super) fn read(self, address: Pointer, length: u32) -> Result<SocketAddrV4, Errno> {
        let needed = if self == Self::Ipv6 { 24 } else { 16 };
        if length < needed {
            return Err(Errno::EINVAL);
        }
        let bytes = address.read_bytes(needed as usize)?;
        let ip = match bytes[8..].first_chunk::<16>().map(|octets| Ipv6Addr::from(*octets)) {
            _ if i32::from(bytes[0]) != self as i32 => return Err(Errno::EAFNOSUPPORT),
            None => Ipv4Addr::new(bytes[4], bytes[5], bytes[6], bytes[7]),
            Some(ip) if ip.is_unspecified() => Ipv4Addr::UNSPECIFIED,
            Some(ip) if ip.is_loopback() => IPV6_LOOPBACK,
            Some(ip) => ip.to_ipv4_mapped().unwrap_or(UNREACHABLE),
        };
        Ok(SocketAddrV4::new(ip, u16::from_be_bytes([bytes[2], bytes[3]])))
    }

    /// Returns the `sockaddr` for an address. For netlink, the port is the socket's ID.
    pub(super) fn encode(self, address: SocketAddrV4) -> Vec<u8> {
        let (family, port) = ([self as u8, 0], address.port().to_be_bytes());
        match self {
            Self::Ipv4 => [&family[..], &port, &address.ip().octets(), &[0; 8]].concat(),
            Self::Ipv6 => {
                let ip = match *address.ip() {
                    ip if ip.is_unspecified() => Ipv6Addr::UNSPECIFIED,
                    ip if ip == IPV6_LOOPBACK => Ipv6Addr::LOCALHOST,
                    ip => ip.to_ipv6_mapped(),
                };
                [&family[..], &port, &[0; 4], &ip.octets(), &[0; 4]].concat()
            }
            Self::Netlink => [&family[..], &[0; 2], &address.port().to_ne_bytes(), &[0; 6]].concat(),
        }
    }
}
