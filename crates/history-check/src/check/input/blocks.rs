//! Supplies the blocks of a large file to the reader, from a second thread if one is allowed.

use std::fs::File;
use std::path::Path;
use std::sync::mpsc::channel;
use std::thread;

use anachron_budget::memory::resident_memory;
use anachron_formats::{Block, Blocks, ReadOptions, Reading, SharedTrie, read_in_blocks};

use super::Input;

/// The size of a block. It stays in the processor's cache while it is parsed.
const BLOCK_BYTES: usize = 256 << 10;

/// The number of blocks by which the second thread may be ahead.
const BLOCKS_AHEAD: usize = 3;

/// The number of blocks from one measurement of the memory to the next.
const BLOCKS_PER_MEASUREMENT: usize = 2;

/// Reads a file without holding its text. Returns `None` if it must be read at once, or unless the process stays within
/// `max_bytes`.
pub(super) fn read(path: &Path, options: &ReadOptions, max_bytes: Option<usize>) -> Option<Reading> {
    if !Input::can_read_in_blocks(path) {
        return None;
    }
    let file = &File::open(path).ok()?;
    let trie = &SharedTrie::default();
    thread::scope(|scope| {
        // The blocks circulate between the threads. Either one stops when the other drops its ends of the channels.
        let (recycle, used) = channel();
        let (deliver, scanned) = channel();
        let read_ahead = move || {
            let mut blocks = Blocks::new(file, BLOCK_BYTES);
            std::iter::repeat_with(Block::default).take(BLOCKS_AHEAD).chain(used).try_for_each(|block| {
                let mut block = blocks.refill(block)?;
                block.scan(trie);
                deliver.send(block).ok()
            })
        };
        let has_thread =
            options.reads_ahead && thread::Builder::new().spawn_scoped(scope, read_ahead).is_ok();

        let mut blocks = Blocks::new(file, BLOCK_BYTES);
        let mut count = 0;
        let mut refill = |block| {
            count += 1;
            if count % BLOCKS_PER_MEASUREMENT == 1 && !max_bytes.is_none_or(is_within) {
                None
            } else if has_thread {
                recycle.send(block).ok()?;
                scanned.recv().ok()
            } else {
                blocks.refill(block)
            }
        };
        read_in_blocks(&mut refill, trie, options)
    })
}

fn is_within(max_bytes: usize) -> bool {
    resident_memory().is_some_and(|used| used <= max_bytes)
}
