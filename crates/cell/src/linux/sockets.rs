//! The Internet sockets of a standalone program, which can neither send nor receive.
//!
//! Runtimes create and bind sockets to find the host's addresses or to offer a debugging port. That is
//! harmless, so the program gets a real socket, but the kernel never gives it a peer:
//!
//! | Call | Effect |
//! |---|---|
//! | `bind`, or `connect` on a UDP socket | Succeeds, but only sets the address that `getsockname` reports |
//! | `listen` | Succeeds. Incoming packets are discarded |
//! | `connect` on a TCP socket, or sending to an address | Fails. This is a policy violation unless it is a DNS query |

use std::collections::BTreeMap;
use std::os::fd::AsFd as _;

use nix::errno::Errno;
use nix::sys::stat::fstat;

use crate::linux::kernel::{Syscall, drop_incoming_packets, socket_option};
use crate::linux::memory;
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::{Decision, succeed};
use crate::{PolicyViolation, Supervisor};

const DNS_PORT: u16 = 53;
const FIRST_EPHEMERAL_PORT: u16 = 49_152;

/// The local addresses of a program's sockets.
#[derive(Default)]
pub(crate) struct Sockets {
    /// A `sockaddr_in` or `sockaddr_in6` for each inode.
    addresses: BTreeMap<u64, Vec<u8>>,
    ports_assigned: u16,
}

impl Sockets {
    /// Records a socket's address unless it has one, and assigns a port if the address has none.
    fn bind(&mut self, inode: u64, mut address: Vec<u8>) {
        if address[2..4] == [0, 0] {
            address[2..4].copy_from_slice(&(FIRST_EPHEMERAL_PORT | self.ports_assigned).to_be_bytes());
            self.ports_assigned = self.ports_assigned.wrapping_add(1);
        }
        self.addresses.entry(inode).or_insert(address);
    }
}

impl Supervisor {
    /// Handles one of the [socket calls](crate::linux::filter::SOCKET_CALLS).
    pub(crate) fn socket_call(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        match number {
            libc::SYS_socket => return check_socket_type(args),
            libc::SYS_sendto if args[4] == 0 => return Ok(PassThrough),
            libc::SYS_setsockopt if !joins_group(args[1] as i32, args[2] as i32) => return Ok(PassThrough),
            _ => {}
        }
        let socket = self.duplicate_fd(thread, args[0])?;
        let family = socket_option(socket.as_fd(), libc::SO_DOMAIN)?[0] as i32;
        if !matches!(family, libc::AF_INET | libc::AF_INET6) {
            return Ok(PassThrough);
        }
        let inode = fstat(&socket)?.st_ino;
        let is_datagram = socket_option(socket.as_fd(), libc::SO_TYPE)?[0] as i32 == libc::SOCK_DGRAM;
        let mut address = loopback_address(family);
        match number {
            libc::SYS_setsockopt => {}
            libc::SYS_bind if (args[2] as u32 as usize) < address.len() => return Err(Errno::EINVAL),
            libc::SYS_bind => {
                memory::read_into(thread, args[1], &mut address)?;
                self.sockets.bind(inode, address);
            }
            libc::SYS_connect if is_datagram => self.sockets.bind(inode, address),
            libc::SYS_listen => {
                drop_incoming_packets(socket.as_fd())?;
                self.sockets.bind(inode, address);
                return Ok(PassThrough);
            }
            libc::SYS_getsockname => {
                let Some(address) = self.sockets.addresses.get(&inode) else { return Ok(PassThrough) };
                memory::write_sized(thread, args[1], args[2], address)?;
            }
            libc::SYS_connect => return Err(self.deny(thread, args[1])),
            libc::SYS_sendto => return Err(self.deny(thread, args[4])),
            // The destination is the first field of a `msghdr`.
            _ => return Err(self.deny(thread, memory::read_u64(thread, args[1])?)),
        }
        Ok(succeed(0))
    }

    /// Returns the error for an attempt to reach the `sockaddr` at `destination`. Records a policy violation
    /// unless the address is unreadable or has the DNS port.
    fn deny(&mut self, thread: u32, destination: u64) -> Errno {
        match memory::read(thread, destination) {
            Err(_) => Errno::EDESTADDRREQ,
            // Libraries look up the host's own name, and cope with failure.
            Ok([_, _, high, low]) if u16::from_be_bytes([high, low]) == DNS_PORT => Errno::ENETUNREACH,
            Ok(_) => {
                self.violations.insert(PolicyViolation::Socket);
                Errno::EACCES
            }
        }
    }
}

/// Allows only Unix, netlink, TCP and UDP sockets. Other kinds could send packets in ways that are not intercepted.
fn check_socket_type([family, kind, protocol, ..]: [u64; 6]) -> Result<Decision, Errno> {
    match (family as i32, kind as i32 & 0xf, protocol as i32) {
        (libc::AF_UNIX | libc::AF_NETLINK, ..)
        | (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP)
        | (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Ok(PassThrough),
        (libc::AF_INET | libc::AF_INET6, ..) => Err(Errno::EPROTONOSUPPORT),
        _ => Err(Errno::EAFNOSUPPORT),
    }
}

/// Returns whether a socket option joins a multicast or anycast group, which the kernel would announce.
fn joins_group(level: i32, option: i32) -> bool {
    matches!(
        (level, option),
        (libc::IPPROTO_IP, libc::IP_ADD_MEMBERSHIP | libc::IP_ADD_SOURCE_MEMBERSHIP)
            | (libc::IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_JOIN_ANYCAST)
            | (libc::IPPROTO_IP | libc::IPPROTO_IPV6, libc::MCAST_JOIN_GROUP | libc::MCAST_JOIN_SOURCE_GROUP)
    )
}

/// Returns the `sockaddr` of the loopback interface, without a port.
fn loopback_address(family: i32) -> Vec<u8> {
    let header = [family as u8, 0, 0, 0];
    if family == libc::AF_INET {
        [&header[..], &std::net::Ipv4Addr::LOCALHOST.octets(), &[0; 8]].concat()
    } else {
        [&header[..], &[0; 4], &std::net::Ipv6Addr::LOCALHOST.octets(), &[0; 4]].concat()
    }
}
