//! Shares the allocations of EDN values that repeat.
//!
//! A history of transactions repeats keywords, steps such as `[:r 8 nil]`, and lists that were read before. A
//! direct-mapped cache from source text to value lets the reader skip most of them. The list that a step read is
//! cached by its register instead. A collision only evicts an entry, so the cache affects speed and memory but
//! never the result.

use crate::names::hash;
use anachron_vocabulary::Value;

use super::{Bracket, Edn};
use crate::error::ParseResult;

/// Scratch space and a cache for reading many values from one text. The default pool caches nothing.
#[derive(Default, Debug)]
pub struct Pool<'a> {
    /// The elements of the lists that are being read.
    pub(super) stack: Vec<Value>,
    /// The cache. Its length is zero or a power of two.
    slots: Vec<Slot<'a>>,
}

#[derive(Clone, Default, Debug)]
struct Slot<'a> {
    source: &'a [u8],
    /// The nesting level at which the value was read. The entry is not reused at a deeper level, where the
    /// value might exceed the nesting limit.
    depth: usize,
    value: Value,
}

impl<'a> Pool<'a> {
    /// Creates a pool whose size suits a text.
    #[inline]
    pub fn for_text(text: &str) -> Self {
        let slots = (text.len() / 64).next_power_of_two().min(1 << 10);
        Self { stack: Vec::new(), slots: vec![Slot::default(); slots] }
    }

    #[allow(clippy::cast_possible_truncation)] // any bits of the hash will do
    fn index(&self, source: &[u8]) -> Option<usize> {
        Some(hash(source) as usize & self.slots.len().checked_sub(1)?)
    }

    pub(super) fn keyword(&mut self, keyword: &'a str) -> Value {
        let source = keyword.as_bytes();
        let Some(index) = self.index(source) else { return Value::Literal(keyword.into()) };
        if self.slots[index].source != source {
            self.slots[index] = Slot { source, depth: 0, value: Value::Literal(keyword.into()) };
        }
        self.slots[index].value.clone()
    }

    /// Reads the vector at the reader's position, from the cache or else with `parse`. Only innermost vectors
    /// are cached.
    pub(super) fn vector(
        &mut self,
        edn: &mut Edn<'a>,
        depth: usize,
        parse: impl FnOnce(&mut Edn<'a>, &mut Self) -> ParseResult<Value>,
    ) -> ParseResult<Value> {
        let (start, rest) = (edn.at, &edn.text.as_bytes()[edn.at..]);
        let bracket = rest[1..].iter().position(|&byte| byte == b'[' || byte == b']');
        let source = bracket.map(|length| &rest[..length + 2]).filter(|source| source.ends_with(b"]"));
        let Some((source, index)) = source.and_then(|source| Some((source, self.index(source)?))) else {
            return parse(edn, self);
        };
        let slot = &self.slots[index];
        if slot.source == source && slot.depth >= depth {
            edn.at += source.len();
            return Ok(slot.value.clone());
        }
        let value = parse(edn, self)?;
        // Cache the value only if it ends at the `]` found above, which may be inside a string or a comment.
        if edn.at - start == source.len() {
            self.slots[index] = Slot { source, depth, value: value.clone() };
        }
        Ok(value)
    }

    /// Reads the vector at the reader's position, which is the value of `register`. It usually repeats or extends the
    /// register's previous value, whose elements are then reused. `depth` must be below the nesting limit.
    pub(super) fn list_in(&mut self, register: i64, edn: &mut Edn<'a>, depth: usize) -> ParseResult<Value> {
        let (open, first) = (edn.at, self.stack.len());
        let Some(index) = self.index(&register.to_le_bytes()) else { return edn.pooled_value(self, depth) };
        let (slot, rest) = (&self.slots[index], &edn.text.as_bytes()[open..]);
        edn.at += 1;
        if let (Value::List(elements), [start @ .., b']']) = (&slot.value, slot.source)
            && slot.depth >= depth
        {
            match rest.strip_prefix(start) {
                Some([b']', ..]) => {
                    edn.at = open + slot.source.len();
                    return Ok(slot.value.clone());
                }
                Some([b' ', ..]) => {
                    edn.at = open + start.len() + 1;
                    self.stack.extend_from_slice(elements);
                }
                _ => {}
            }
        }
        let value = edn.rest_of_list(self, Bracket::Vector, open, first, depth + 1)?;
        self.slots[index] = Slot { source: &rest[..edn.at - open], depth, value: value.clone() };
        Ok(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::canonical::NESTING_LIMIT;

    #[test]
    fn cache_does_not_change_results() {
        let forms = [
            ":a",
            "[:a]",
            "[1 2]",
            "[1 2 3]",
            "[[1 2] 3]",
            r#"["]" 1]"#,
            r#"["]" 2]"#,
            "[1 ;]\n2]",
            "[1 ;]\n3]",
            r"[\] 1]",
            "[(1)]",
            "[1 2)",
        ];
        for size in [0, 1 << 20] {
            let mut pool = Pool::for_text(&" ".repeat(size));
            for (first, second) in forms.iter().flat_map(|&first| forms.map(|second| (first, second))) {
                for (text, depth) in [(first, 0), (second, 0), (second, NESTING_LIMIT - 1)] {
                    let read = |pool: &mut Pool<'static>| {
                        let mut edn = Edn::new(text, 0);
                        (edn.pooled_value(pool, depth).ok(), edn.at)
                    };
                    assert_eq!(read(&mut pool), read(&mut Pool::default()), "{text} after {first}");
                }
            }
        }
    }
}
