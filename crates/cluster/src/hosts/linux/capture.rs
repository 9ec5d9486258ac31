//! Writes the packets between hosts in the pcap format, with the times of the simulated wall clock.

use anachron_supervisor::{Packet, PacketEncoder};
use anachron_vocabulary::VirtualTime;

/// The magic number of a file with timestamps in nanoseconds, version 2.4, two unused fields, the largest packet, and the link
/// type for raw IP.
const HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 65_535, 101];

pub(super) struct Capture {
    /// The wall-clock time at the start of the run.
    epoch: u64,
    encoder: PacketEncoder,
    bytes: Vec<u8>,
}

impl Capture {
    pub(super) fn new(epoch: u64) -> Self {
        Self { epoch, encoder: PacketEncoder::default(), bytes: HEADER.map(u32::to_le_bytes).concat() }
    }

    pub(super) fn add(&mut self, sent: VirtualTime, packet: &Packet) {
        let time = self.epoch + sent.0;
        for datagram in self.encoder.encode(packet) {
            let length = datagram.len() as u64;
            for field in [time / 1_000_000_000, time % 1_000_000_000, length, length] {
                self.bytes.extend(&field.to_le_bytes()[..4]);
            }
            self.bytes.extend(datagram);
        }
    }

    pub(super) fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }
}
