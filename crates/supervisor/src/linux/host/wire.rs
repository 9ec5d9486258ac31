//! Encodes simulated packets as IPv4 datagrams, for a packet capture.
//!
//! The simulated TCP numbers segments, so the encoder converts those numbers to byte offsets. Only the IP header has a
//! checksum, as in a capture on a machine that offloads the others.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;

use super::network::{Body, Packet};
use super::tcp::{Bytes, Payload, Segment};

const ICMP: u8 = 1;
const TCP: u8 = 6;
const UDP: u8 = 17;

const FIN: u8 = 0x01;
const SYN: u8 = 0x02;
const RST: u8 = 0x04;
const PSH: u8 = 0x08;
const ACK: u8 = 0x10;

/// The most data that one encoded segment carries. A simulated segment can exceed the size limit of IPv4.
const MAX_DATA_BYTES: usize = 1 << 15;

/// A TCP option that scales the window to the simulated 1 MiB, preceded by padding.
const WINDOW_SCALE: [u8; 4] = [1, 3, 3, 5];
const WINDOW: u16 = 1 << 15;

/// Converts the packets of a run to their wire format. It must see them in the order in which they were sent.
#[derive(Default)]
pub struct PacketEncoder {
    /// For the key of each receiving end, the byte offset at which each segment to it ends.
    ends: BTreeMap<u64, Vec<u32>>,
}

impl PacketEncoder {
    /// Returns the IPv4 datagrams that represent a packet. There is more than one only for a very large segment.
    pub fn encode(&mut self, packet: &Packet) -> Vec<Vec<u8>> {
        let (source, destination) = (packet.source, packet.destination);
        match &packet.body {
            Body::Tcp(key, segment) => {
                let segments = self.tcp(*key, segment, [source, destination]).into_iter();
                segments.map(|segment| ip([source, destination], TCP, &segment)).collect()
            }
            Body::Udp(_, Bytes(data)) => vec![udp([source, destination], data)],
            Body::PortUnreachable => {
                let mut message = [&[3, 3, 0, 0, 0, 0, 0, 0][..], &udp([destination, source], &[])].concat();
                let sum = checksum(&message);
                message[2..4].copy_from_slice(&sum);
                vec![ip([source, destination], ICMP, &message)]
            }
        }
    }

    /// Returns the sequence number that follows the first `count` segments to the end with `key`.
    fn sequence(&self, key: u64, count: u64) -> u32 {
        let ends = self.ends.get(&key).map_or(&[][..], Vec::as_slice);
        let offset = ends[..ends.len().min(count as usize)].last().copied().unwrap_or(0);
        // Distinct initial numbers let an analyser separate connections that reuse their ports.
        ((key >> 32) as u32 ^ key as u32).wrapping_add(offset)
    }

    fn tcp(&mut self, key: u64, segment: &Segment, ends: [SocketAddrV4; 2]) -> Vec<Vec<u8>> {
        let next = self.sequence(key, u64::MAX);
        let (sequence, acknowledged, flags, data) = match segment {
            Segment::Reset => (next, u64::MAX, RST | ACK, &[][..]),
            Segment::Keepalive => (next.wrapping_sub(1), u64::MAX, ACK, &[][..]),
            Segment::Regular { ack, payload: None, .. } => (next, *ack, ACK, &[][..]),
            Segment::Regular { ack, payload: Some((number, payload)), .. } => {
                let (flags, data, length) = match payload {
                    Payload::Syn => (if *ack == 0 { SYN } else { SYN | ACK }, &[][..], 1),
                    Payload::Data(Bytes(data)) => (PSH | ACK, &data[..], data.len() as u32),
                    Payload::Fin => (FIN | ACK, &[][..], 1),
                };
                let offsets = self.ends.entry(key).or_default();
                if offsets.len() as u64 <= *number {
                    offsets.push(offsets.last().copied().unwrap_or(0).wrapping_add(length));
                }
                (self.sequence(key, *number), *ack, flags, data)
            }
        };
        let acknowledgement = if flags & ACK == 0 { 0 } else { self.sequence(key ^ 1, acknowledged) };
        let options = if flags & SYN == 0 { &[][..] } else { &WINDOW_SCALE };
        let encode = |start: usize| {
            [
                &ports(ends)[..],
                &sequence.wrapping_add(start as u32).to_be_bytes(),
                &acknowledgement.to_be_bytes(),
                &[(5 + options.len() as u8 / 4) << 4, flags],
                &WINDOW.to_be_bytes(),
                &[0; 4],
                options,
                &data[start..data.len().min(start + MAX_DATA_BYTES)],
            ]
            .concat()
        };
        (0..data.len().max(1)).step_by(MAX_DATA_BYTES).map(encode).collect()
    }
}

fn ports(ends: [SocketAddrV4; 2]) -> Vec<u8> {
    ends.map(|end| end.port().to_be_bytes()).concat()
}

fn udp(ends: [SocketAddrV4; 2], data: &[u8]) -> Vec<u8> {
    let length = (8 + data.len() as u16).to_be_bytes();
    ip(ends, UDP, &[&ports(ends)[..], &length, &[0, 0], data].concat())
}

fn ip([source, destination]: [SocketAddrV4; 2], protocol: u8, payload: &[u8]) -> Vec<u8> {
    let length = (20 + payload.len() as u16).to_be_bytes();
    // Version 4, no options, "don't fragment" and a TTL of 64.
    let fields = [0x45, 0, length[0], length[1], 0, 0, 0x40, 0, 64, protocol];
    let addresses = [source.ip().octets(), destination.ip().octets()].concat();
    [&fields[..], &checksum(&[&fields[..], &addresses].concat()), &addresses, payload].concat()
}

/// Returns the Internet checksum (RFC 1071) of a short header with an even length.
fn checksum(header: &[u8]) -> [u8; 2] {
    let sum: u32 = header.chunks(2).map(|word| u32::from(u16::from_be_bytes([word[0], word[1]]))).sum();
    let folded = (sum & 0xffff) + (sum >> 16);
    (!((folded + (folded >> 16)) as u16)).to_be_bytes()
}
