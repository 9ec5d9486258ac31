//! The Internet sockets of a node program, which can neither send nor receive.
//!
//! Runtimes create and bind sockets to find the host's addresses or to offer a debugging port. That is
//! harmless, so the program gets a real socket, but the kernel never gives it a peer:
//!
//! | Call | Effect |
//! |---|---|
//! | `bind`, or `connect` on a UDP socket | Succeeds, but only sets the address that `getsockname` reports |
//! | `listen` | Succeeds, but no connection reaches the socket |
//! | `connect` on a TCP socket, or sending to an address | Fails. This is a policy violation unless it is a DNS query |
//!
//! A send on a connected UDP socket only returns an error. Joining a multicast group or selecting an interface
//! (`SO_BINDTODEVICE`, `SO_BINDTOIFINDEX`) succeeds but has no effect.

use std::fs::File;
use std::os::fd::AsFd as _;

use anachron_sorted::SortedMap;
use nix::errno::Errno;
use nix::sys::stat::fstat;

use crate::PolicyViolation;
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::kernel::{drop_incoming_packets, socket_option};
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::{Caller, Outcome, succeed};

const DNS_PORT: u16 = 53;
const FIRST_EPHEMERAL_PORT: u16 = 49_152;

/// The local addresses of a program's sockets.
#[derive(Default)]
pub(crate) struct Sockets {
    /// A `sockaddr_in` or `sockaddr_in6` for each inode.
    addresses: SortedMap<u64, Vec<u8>>,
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

impl Caller<'_> {
    /// Returns a socket, its inode and the loopback address of its family, if it is an Internet socket.
    fn internet_socket(&mut self, fd: Fd) -> Result<Option<(File, u64, Vec<u8>)>, Errno> {
        let socket = self.file(fd)?;
        let (family, inode) =
            (socket_option(socket.as_fd(), libc::SO_DOMAIN)?[0] as i32, fstat(&socket)?.st_ino);
        Ok(matches!(family, libc::AF_INET | libc::AF_INET6)
            .then(|| (socket, inode, loopback_address(family))))
    }

    pub(crate) fn bind(&mut self, fd: Fd, address: Pointer, length: u32) -> Outcome {
        let Some((_, inode, loopback)) = self.internet_socket(fd)? else { return Ok(PassThrough) };
        if (length as usize) < loopback.len() {
            return Err(Errno::EINVAL);
        }
        self.program.sockets.bind(inode, address.read_bytes(loopback.len())?);
        Ok(succeed(0))
    }

    pub(crate) fn listen(&mut self, fd: Fd) -> Outcome {
        if let Some((socket, inode, loopback)) = self.internet_socket(fd)? {
            drop_incoming_packets(socket.as_fd())?;
            self.program.sockets.bind(inode, loopback);
        }
        Ok(PassThrough)
    }

    pub(crate) fn connect(&mut self, fd: Fd, destination: Pointer) -> Outcome {
        let Some((socket, inode, loopback)) = self.internet_socket(fd)? else { return Ok(PassThrough) };
        if socket_option(socket.as_fd(), libc::SO_TYPE)?[0] as i32 != libc::SOCK_DGRAM {
            return self.send_to(fd, destination);
        }
        self.program.sockets.bind(inode, loopback);
        Ok(succeed(0))
    }

    /// Handles `getsockname`.
    pub(crate) fn local_name(&mut self, fd: Fd, output: Pointer, length: Pointer) -> Outcome {
        match self.internet_socket(fd)?.and_then(|(_, inode, _)| self.program.sockets.addresses.get(&inode)) {
            Some(address) => output.write_sized(length, address).map(|()| succeed(0)),
            None => Ok(PassThrough),
        }
    }

    pub(crate) fn ignore_option(&mut self, fd: Fd) -> Outcome {
        Ok(self.internet_socket(fd)?.map_or(PassThrough, |_| succeed(0)))
    }

    /// Like [`send_to`](Self::send_to), for a `msghdr`, whose first field is the destination.
    pub(crate) fn send_message(&mut self, fd: Fd, message: Pointer) -> Outcome {
        let [destination] = message.read_words()?;
        self.send_to(fd, self.pointer(destination))
    }

    /// Denies an attempt to reach an Internet address. Records a policy violation unless the address is unreadable or has the
    /// DNS port.
    pub(crate) fn send_to(&mut self, fd: Fd, destination: Pointer) -> Outcome {
        match (self.internet_socket(fd)?, destination.read_bytes(4)) {
            (None, _) => Ok(PassThrough),
            (_, Err(_)) => Err(Errno::EDESTADDRREQ),
            // Libraries look up the host's own name, and cope with failure.
            (_, Ok(bytes)) if bytes[2..] == DNS_PORT.to_be_bytes() => Err(Errno::ENETUNREACH),
            (_, Ok(_)) => {
                self.program.violations.insert(PolicyViolation::Socket);
                Err(Errno::EACCES)
            }
        }
    }
}

/// Allows only Unix, netlink, TCP and UDP sockets. Other kinds could send packets in ways that are not intercepted.
pub(crate) fn check_socket_type(family: i32, kind: i32, protocol: i32) -> Outcome {
    match (family, kind & 0xf, protocol) {
        (libc::AF_UNIX | libc::AF_NETLINK, ..)
        | (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP)
        | (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Ok(PassThrough),
        (libc::AF_INET | libc::AF_INET6, ..) => Err(Errno::EPROTONOSUPPORT),
        _ => Err(Errno::EAFNOSUPPORT),
    }
}

/// Returns whether a socket option must not reach the kernel: it joins a multicast or anycast group, which the kernel would
/// announce, or selects an interface, which would make [`drop_incoming_packets`] fail.
pub(crate) fn is_ignored_option(level: i32, option: i32) -> bool {
    matches!(
        (level, option),
        (libc::IPPROTO_IP, libc::IP_ADD_MEMBERSHIP | libc::IP_ADD_SOURCE_MEMBERSHIP)
            | (libc::IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_JOIN_ANYCAST)
            | (libc::IPPROTO_IP | libc::IPPROTO_IPV6, libc::MCAST_JOIN_GROUP | libc::MCAST_JOIN_SOURCE_GROUP)
            | (libc::SOL_SOCKET, libc::SO_BINDTODEVICE | libc::SO_BINDTOIFINDEX)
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

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn no_connection_reaches_a_listener_that_drops_packets() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        TcpStream::connect(address).unwrap();
        drop_incoming_packets(listener.as_fd()).unwrap();
        assert_eq!(TcpStream::connect(address).unwrap_err().kind(), ErrorKind::ConnectionRefused);
    }
}
