//! One random stream per purpose and entity.
//!
//! With a single stream, removing one dropped message from a scenario would shift every later latency and
//! change the entire run. With separate streams, and a fixed block of a link's stream for each message, the
//! other samples stay the same.

use anachron_node::Random;
use anachron_vocabulary::{ClientId, NodeId, VirtualTime};

/// The purpose of a stream, stored in the top byte of its ID. The value 5 is reserved for fault plans, which
/// are generated before the run.
#[derive(Clone, Copy)]
enum Purpose {
    Link = 1,
    Disk = 2,
    Node = 3,
    Client = 4,
    Crash = 6,
    Clock = 7,
    Schedule = 8,
    Processing = 9,
    SlowMessages = 10,
    Ambush = 11,
}

/// A factory for the random streams of one seed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Streams {
    seed: u64,
}

impl Streams {
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed }
    }

    fn stream(self, purpose: Purpose, entity: usize, substream: u64) -> Random {
        assert!(entity < 1 << 24 && substream < 1 << 32, "too many entities for a stream ID");
        Random::new(self.seed, (purpose as u64) << 56 | (entity as u64) << 32 | substream)
    }

    /// Returns the stream of the directed link between two endpoint indices.
    pub(crate) fn link(self, from: usize, to: usize) -> Random {
        self.stream(Purpose::Link, from, to as u64)
    }

    /// Returns the stream for a node's sync latencies. Each sync uses one [`Block`].
    pub(crate) fn syncs(self, node: NodeId) -> Random {
        self.stream(Purpose::Disk, node.index(), 0)
    }

    /// Returns the stream for a node's write latencies. Each sample uses two words.
    pub(crate) fn writes(self, node: NodeId) -> Random {
        self.stream(Purpose::Disk, node.index(), 1)
    }

    /// Returns the stream for one incarnation of a node, so that randomness used before a crash does not
    /// affect the values after it.
    pub(crate) fn node(self, node: NodeId, incarnation: u32) -> Random {
        self.stream(Purpose::Node, node.index(), u64::from(incarnation))
    }

    /// Returns the stream for the initial monotonic clock reading of one incarnation of a node.
    pub(crate) fn clock(self, node: NodeId, incarnation: u32) -> Random {
        self.stream(Purpose::Clock, node.index(), u64::from(incarnation))
    }

    /// Returns the stream that generates a client's operations.
    pub(crate) fn workload(self, client: ClientId) -> Random {
        self.stream(Purpose::Client, client.index(), 0)
    }

    /// Returns the stream for a client's node selection and backoff.
    pub(crate) fn client(self, client: ClientId) -> Random {
        self.stream(Purpose::Client, client.index(), 1)
    }

    /// Returns the stream for the arrival times of a client process.
    pub(crate) fn arrivals(self, process: usize) -> Random {
        self.stream(Purpose::Client, process, 2)
    }

    /// Returns the stream for a node's service times.
    pub(crate) fn service(self, node: NodeId) -> Random {
        self.stream(Purpose::Processing, node.index(), 1)
    }

    /// Returns the stream for the processing time of an input that a node handles at `time`.
    pub(crate) fn processing(self, node: NodeId, time: VirtualTime) -> Random {
        let mut random = self.stream(Purpose::Processing, node.index(), 0);
        random.seek_block(time.0);
        random
    }

    /// Returns the stream for the delay that one scheduled fault adds to a message sent on a link at `time`.
    pub(crate) fn slow_messages(self, fault: usize, from: NodeId, to: NodeId, time: VirtualTime) -> Random {
        let mut random = self.stream(Purpose::SlowMessages, fault, u64::from(from.0) << 16 | u64::from(to.0));
        random.seek_block(time.0);
        random
    }

    /// Returns the stream for the choices of an ambush.
    pub(crate) fn ambush(self) -> Random {
        self.stream(Purpose::Ambush, 0, 0)
    }

    /// Returns the stream for the start and end times of one scheduled fault.
    pub(crate) fn schedule(self, fault: usize) -> Random {
        self.stream(Purpose::Schedule, fault, 0)
    }

    /// Returns the stream that decides which records a crash or corruption at `time` affects. It is keyed by
    /// time rather than by crash count, so that removing one crash does not affect another.
    pub(crate) fn crash(self, node: NodeId, time: VirtualTime) -> Random {
        let mut random = self.stream(Purpose::Crash, node.index(), 0);
        random.seek_block(time.0);
        random
    }
}

/// The random words for one message or one sync.
pub(crate) type Block = [u64; 4];

/// The number of blocks generated at a time.
const BLOCKS_PER_GROUP: usize = 8;

/// A random stream that is consumed in blocks of four words. The k-th use gets the k-th block, even if
/// earlier uses skipped theirs. Blocks are generated lazily.
#[derive(Default)]
pub(crate) struct BlockStream {
    next: u64,
    buffer: Option<Box<BlockBuffer>>,
}

/// The most recently generated group of blocks.
struct BlockBuffer {
    random: Random,
    /// The index of the buffered group.
    group: u64,
    /// The generator's raw bytes, converted to integers only when used.
    blocks: [[[u8; 8]; 4]; BLOCKS_PER_GROUP],
}

impl BlockStream {
    /// Skips a block and returns its index.
    #[inline]
    pub(crate) fn skip(&mut self) -> u64 {
        self.next += 1;
        self.next - 1
    }

    /// Takes the next block if it is already buffered.
    #[inline]
    pub(crate) fn take_buffered(&mut self) -> Option<Block> {
        let buffer =
            self.buffer.as_ref().filter(|buffer| self.next / BLOCKS_PER_GROUP as u64 == buffer.group)?;
        let block = buffer.block(self.next);
        self.next += 1;
        Some(block)
    }

    /// Takes the next block. `stream` is called to create the generator on first use.
    #[inline]
    pub(crate) fn take(&mut self, stream: impl FnOnce() -> Random) -> Block {
        self.take_buffered().unwrap_or_else(|| self.refill_and_take(stream))
    }

    /// Slow path of [`take`](Self::take), kept out of line.
    #[inline(never)]
    fn refill_and_take(&mut self, stream: impl FnOnce() -> Random) -> Block {
        let index = self.skip();
        match &mut self.buffer {
            Some(buffer) => buffer.fill(index / BLOCKS_PER_GROUP as u64),
            buffer => *buffer = Some(Box::new(BlockBuffer::containing(stream(), index))),
        }
        self.buffer.as_ref().expect("the buffer was just filled").block(index)
    }
}

impl BlockBuffer {
    fn containing(random: Random, index: u64) -> Self {
        let mut buffer = Self { random, group: u64::MAX, blocks: Default::default() };
        buffer.fill(index / BLOCKS_PER_GROUP as u64);
        buffer
    }

    fn fill(&mut self, group: u64) {
        if group != self.group.wrapping_add(1) {
            // A group has 32 words, which is four of the generator's own eight-word blocks.
            self.random.seek_block(group * 4);
        }
        self.random.fill(self.blocks.as_flattened_mut().as_flattened_mut());
        self.group = group;
    }

    #[inline]
    fn block(&self, index: u64) -> Block {
        self.blocks[usize::try_from(index % BLOCKS_PER_GROUP as u64)
            .expect("an offset within a group fits in usize")]
        .map(u64::from_le_bytes)
    }
}

/// Returns the block of `stream` at `index`.
pub(crate) fn block(stream: Random, index: u64) -> Block {
    BlockBuffer::containing(stream, index).block(index)
}

/// Derives the random bits for the `n`-th of several samples, such as delays, that share the same `bits`.
///
/// The mapping is a bijection (the SplitMix64 finalizer) that mixes well enough for the samples to be
/// practically independent. For `n` = 0, it returns `bits` unchanged.
pub(crate) fn derive_bits(bits: [u64; 2], n: usize) -> [u64; 2] {
    if n == 0 {
        return bits;
    }
    let offset = (n as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    bits.map(|word| {
        let mut mixed = word.wrapping_add(offset);
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    })
}
