//! Finds the template that fits a record.
//!
//! The result depends only on the trie and the text, so another thread can compute it before the reader gets there.

use std::ops::BitOr;
use std::sync::{Arc, Mutex, PoisonError};

use super::class::padded;
use super::{Capture, Class, Hole, Slots};

/// The index of an edge that does not exist.
const NO_EDGE: usize = usize::MAX;

/// The most bytes of a literal text on one edge. They are compared at once.
const EDGE_BYTES: usize = size_of::<Words>();

type Words = [u64; 4];

/// What follows the literal text of an edge.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sequel {
    MoreText,
    Hole(Class, usize),
    End,
}

#[derive(Clone)]
struct Edge {
    /// The literal text, and the mask that selects its bytes.
    literal: Words,
    mask: Words,
    length: usize,
    sequel: Sequel,
    /// The first edge to try after this one, or the index of the plan at the end of a record.
    next: usize,
    /// The edge to try if this one does not fit.
    alternative: usize,
}

impl Edge {
    /// Returns what follows the literal text, if `bytes` start with it.
    #[inline]
    fn strip_literal<'a>(&self, bytes: &'a [u8]) -> Option<&'a [u8]> {
        let head = head(bytes);
        let differences = (0..head.len()).map(|word| (head[word] & self.mask[word]) ^ self.literal[word]);
        if differences.fold(0, BitOr::bitor) == 0 { bytes.get(self.length..) } else { None }
    }
}

/// A record that fits a template.
#[derive(Clone, Default)]
pub(super) struct Match {
    /// The end of the previous record, and of this one.
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) plan: usize,
    pub(super) slots: Slots,
}

/// Templates that share their common beginnings. A record starts at the first edge.
#[derive(Clone, Default)]
pub(super) struct Trie {
    edges: Vec<Edge>,
}

/// Returns the first [`EDGE_BYTES`] bytes, padded with zeros.
#[inline]
fn head(bytes: &[u8]) -> Words {
    let bytes: &[u8; EDGE_BYTES] = match bytes.first_chunk() {
        Some(chunk) => chunk,
        None => &padded(bytes),
    };
    std::array::from_fn(|index| u64::from_le_bytes(bytes.as_chunks().0[index]))
}

impl Trie {
    pub(super) fn len(&self) -> usize {
        self.edges.len()
    }

    /// Adds the template of the record that extends from `start` to the end of `text`. Returns the index of its plan,
    /// which is `plan` if the template is new.
    pub(super) fn insert(&mut self, text: &[u8], start: usize, holes: &[Hole], plan: usize) -> usize {
        let size = self.len();
        let mut edge = 0;
        let mut at = start;
        let parts = holes.iter().map(|hole| (hole.at..hole.end, Sequel::Hole(hole.class, hole.slot)));
        for (gap, sequel) in parts.chain([(text.len()..text.len(), Sequel::End)]) {
            // A hole never follows a full edge, because an edge with the same text and no hole would hide it.
            while gap.start - at >= EDGE_BYTES {
                edge = self.follow(edge, &text[at..at + EDGE_BYTES], Sequel::MoreText);
                at += EDGE_BYTES;
            }
            edge = self.follow(edge, &text[at..gap.start], sequel);
            at = gap.end;
        }
        let Some(last) = self.edges[size..].last_mut() else { return edge };
        last.next = plan;
        plan
    }

    /// Returns where an edge leads, after adding it unless it is `first` or one of its alternatives.
    fn follow(&mut self, first: usize, bytes: &[u8], sequel: Sequel) -> usize {
        let literal = head(bytes);
        let length = bytes.len();
        let new = self.len();
        let mut index = first;
        while let Some(edge) = self.edges.get_mut(index) {
            if edge.literal == literal && edge.length == length && edge.sequel == sequel {
                return edge.next;
            }
            if edge.alternative == NO_EDGE {
                edge.alternative = new;
            }
            index = edge.alternative;
        }

        let mask = head(&[u8::MAX; EDGE_BYTES][..length]);
        self.edges.push(Edge { literal, mask, length, sequel, next: new + 1, alternative: NO_EDGE });
        new + 1
    }

    /// Returns whether the record after offset `start` fits a template, and describes it in `found`.
    pub(super) fn recognize(&self, text: &[u8], start: usize, found: &mut Match) -> bool {
        let text = &text[start..text.len().min(start + usize::from(u16::MAX))];
        #[allow(clippy::cast_possible_truncation)] // the text is short enough
        let short = |offset: usize| offset as u16;

        let mut at = 0;
        let mut index = 0;
        while let (Some(edge), Some(rest)) = (self.edges.get(index), text.get(at..)) {
            let Some(after) = edge.strip_literal(rest) else {
                index = edge.alternative;
                continue;
            };
            let literal_end = at + edge.length;
            match edge.sequel {
                Sequel::MoreText => at = literal_end,
                Sequel::Hole(class, slot) => {
                    let Some((length, number)) = class.read(after) else {
                        index = edge.alternative;
                        continue;
                    };
                    at = literal_end + length;
                    found.slots[slot] = Capture { at: short(literal_end), end: short(at), number, class };
                }
                Sequel::End => {
                    found.start = start;
                    found.end = start + literal_end;
                    found.plan = edge.next;
                    return true;
                }
            }
            index = edge.next;
        }
        false
    }
}

/// The templates that a reader has learned, for the thread that reads ahead of it.
#[derive(Default)]
pub struct SharedTrie(Mutex<Arc<Trie>>);

impl SharedTrie {
    pub(super) fn publish(&self, trie: &Arc<Trie>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Arc::clone(trie);
    }
}

/// Records of a block that fit the templates of `trie`, in order.
#[derive(Default)]
pub struct Matches {
    trie: Arc<Trie>,
    found: Vec<Match>,
}

impl Matches {
    /// Forgets the matches.
    #[inline]
    pub fn clear(&mut self) {
        self.found.clear();
    }

    /// Finds the records of a block, given that they end where its lines do. The reader never asks for a wrong guess.
    #[inline]
    pub fn find(&mut self, text: &str, shared: &SharedTrie) {
        self.trie = Arc::clone(&shared.0.lock().unwrap_or_else(PoisonError::into_inner));
        let mut found = Match::default();
        let mut at = 0;
        while let Some(distance) = text[at..].find('\n') {
            // Depending on the syntax, a record ends before or after its line break.
            let line_end = at + distance;
            at = line_end + 1;
            for mut start in [text[..line_end].trim_end_matches('\r').len(), at] {
                while self.trie.recognize(text.as_bytes(), start, &mut found) {
                    self.found.push(found.clone());
                    start = found.end;
                }
                if start > at {
                    at = start;
                    break;
                }
            }
        }
    }

    /// Returns the records from offset `start` on, if they were found with `trie`.
    pub(super) fn starting_at(&self, start: usize, trie: &Arc<Trie>) -> &[Match] {
        if !Arc::ptr_eq(&self.trie, trie) {
            return &[];
        }
        &self.found[self.found.partition_point(|found| found.start < start)..]
    }
}
