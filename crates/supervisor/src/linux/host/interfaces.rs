//! Describes a host's two network interfaces. See `rtnetlink(7)` and `netdevice(7)`.

use std::net::{Ipv4Addr, SocketAddrV4};

use nix::errno::Errno;

use super::HostState;
use super::addresses::Family;
use super::dispatch::{Context, Outcome};
use crate::linux::arguments::Pointer;
use crate::linux::syscalls::succeed;

/// The ID of every netlink socket. Each talks only to the kernel, so the IDs need not differ.
pub(super) const NETLINK_PORT: u16 = 1;

const PREFIX_LENGTH: u8 = 8;
const NETMASK: Ipv4Addr = Ipv4Addr::new(255, 0, 0, 0);

struct Interface {
    index: u32,
    name: &'static [u8],
    hardware: u16,
    hardware_address: [u8; 6],
    flags: i32,
    mtu: u32,
    address: Ipv4Addr,
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(4 + value.len() as u16).to_ne_bytes(), &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

fn socket_address(address: Ipv4Addr) -> Vec<u8> {
    Family::Ipv4.encode(SocketAddrV4::new(address, 0))
}

impl Interface {
    /// Returns an `ifinfomsg` and its attributes.
    fn link_message(&self) -> Vec<u8> {
        [
            &[0, 0][..],
            &self.hardware.to_ne_bytes(),
            &self.index.to_ne_bytes(),
            &self.flags.to_ne_bytes(),
            &[0; 4],
            &attribute(libc::IFLA_IFNAME, self.name),
            &attribute(libc::IFLA_MTU, &self.mtu.to_ne_bytes()),
            &attribute(libc::IFLA_TXQLEN, &1_000_u32.to_ne_bytes()),
            &attribute(libc::IFLA_ADDRESS, &self.hardware_address),
        ]
        .concat()
    }

    /// Returns an `ifaddrmsg` and its attributes.
    fn address_message(&self) -> Vec<u8> {
        let scope = if self.address.is_loopback() { libc::RT_SCOPE_HOST } else { libc::RT_SCOPE_UNIVERSE };
        [
            &[libc::AF_INET as u8, PREFIX_LENGTH, libc::IFA_F_PERMANENT as u8, scope][..],
            &self.index.to_ne_bytes(),
            &attribute(libc::IFA_ADDRESS, &self.address.octets()),
            &attribute(libc::IFA_LOCAL, &self.address.octets()),
            &attribute(libc::IFA_LABEL, self.name),
        ]
        .concat()
    }

    /// Returns an `ifreq`.
    fn request(&self, value: &[u8]) -> [u8; 40] {
        let mut bytes = [0; 40];
        bytes[..self.name.len()].copy_from_slice(self.name);
        bytes[16..][..value.len()].copy_from_slice(value);
        bytes
    }
}

impl HostState {
    fn interfaces(&self) -> [Interface; 2] {
        let (up, [a, b, c, d]) =
            (libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP, self.address.octets());
        [
            Interface {
                index: 1,
                name: b"lo\0",
                hardware: libc::ARPHRD_LOOPBACK,
                hardware_address: [0; 6],
                flags: up | libc::IFF_LOOPBACK,
                mtu: 65_536,
                address: Ipv4Addr::LOCALHOST,
            },
            Interface {
                index: 2,
                name: b"eth0\0",
                hardware: libc::ARPHRD_ETHER,
                hardware_address: [2, 0, a, b, c, d],
                flags: up | libc::IFF_BROADCAST,
                mtu: 1_500,
                address: self.address,
            },
        ]
    }

    /// Returns the kernel's reply to a `NETLINK_ROUTE` request.
    pub(super) fn answer_netlink(&mut self, request: &[u8]) -> Result<Vec<u8>, Errno> {
        let header: &[u8; 16] = request.first_chunk().ok_or(Errno::EINVAL)?;
        let [kind, flags] = [4, 6].map(|offset| u16::from_ne_bytes([header[offset], header[offset + 1]]));
        let message = |kind: u16, flags: i32, body: &[u8]| {
            let (length, port) = (16 + body.len() as u32, u32::from(NETLINK_PORT));
            [
                &length.to_ne_bytes()[..],
                &kind.to_ne_bytes(),
                &(flags as u16).to_ne_bytes(),
                &header[8..12],
                &port.to_ne_bytes(),
                body,
            ]
            .concat()
        };
        let dump = |kind, body: fn(&Interface) -> Vec<u8>| {
            self.interfaces().map(|interface| message(kind, libc::NLM_F_MULTI, &body(&interface))).concat()
        };
        let messages = match (kind, i32::from(flags) & libc::NLM_F_DUMP != 0) {
            (libc::RTM_GETLINK, true) => dump(libc::RTM_NEWLINK, Interface::link_message),
            (libc::RTM_GETADDR, true) if request.get(16) != Some(&(libc::AF_INET6 as u8)) => {
                dump(libc::RTM_NEWADDR, Interface::address_message)
            }
            // A host has no default route.
            (libc::RTM_GETADDR | libc::RTM_GETROUTE, true) => Vec::new(),
            _ => {
                let error =
                    self.unsupported("netlink, except for listing interfaces", Errno::EOPNOTSUPP) as i32;
                return Ok(message(
                    libc::NLMSG_ERROR as u16,
                    0,
                    &[&(-error).to_ne_bytes()[..], header].concat(),
                ));
            }
        };
        Ok([messages, message(libc::NLMSG_DONE as u16, libc::NLM_F_MULTI, &[0; 4])].concat())
    }
}

impl Context<'_> {
    /// Handles an `ioctl` for network devices.
    pub(super) fn describe_interface(&mut self, request: u32, argument: Pointer) -> Outcome {
        let (request, interfaces) = (u64::from(request), self.host.interfaces());
        if request == libc::SIOCGIFCONF {
            let [capacity, output] = argument.read_words()?;
            let mut list =
                interfaces.map(|interface| interface.request(&socket_address(interface.address))).concat();
            if output != 0 {
                list.truncate(capacity as u32 as usize / 40 * 40);
                self.pointer(output).write(&list)?;
            }
            return argument.write(&(list.len() as u32).to_ne_bytes()).map(|()| succeed(0));
        }
        let describe: fn(&Interface) -> Vec<u8> = match request {
            libc::SIOCGIFNAME | libc::SIOCGIFINDEX => |it| it.index.to_ne_bytes().into(),
            libc::SIOCGIFFLAGS => |it| (it.flags as u16).to_ne_bytes().into(),
            libc::SIOCGIFMTU => |it| it.mtu.to_ne_bytes().into(),
            libc::SIOCGIFADDR => |it| socket_address(it.address),
            libc::SIOCGIFNETMASK => |_| socket_address(NETMASK),
            libc::SIOCGIFBRDADDR => |it| socket_address(it.address | !NETMASK),
            libc::SIOCGIFHWADDR => |it| [&it.hardware.to_ne_bytes()[..], &it.hardware_address].concat(),
            _ => return Err(self.host.unsupported("device-specific `ioctl` requests", Errno::ENOTTY)),
        };
        let given = argument.read_bytes(20)?;
        let is_selected = |it: &&Interface| {
            if request == libc::SIOCGIFNAME {
                given[16..] == it.index.to_ne_bytes()
            } else {
                given.starts_with(it.name)
            }
        };
        let interface = interfaces.iter().find(is_selected).ok_or(Errno::ENODEV)?;
        argument.write(&interface.request(&describe(interface))[..32])?;
        Ok(succeed(0))
    }
}
