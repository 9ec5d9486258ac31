//! The machine for keys with appends, and for lists encoded as strings. Each string is stored as a parent
//! string and a suffix.
//!
//! ```text
//! append "a", append "b", append "c"      texts  0 = "a", 1 = 0 + "b", 2 = 1 + "c"
//! ```
//!
//! Storing every string in full would take quadratic memory for n appends. Each node instead holds a link to
//! its parent, a suffix and a rolling hash, so an append costs time proportional to its suffix. Equal strings
//! get the same ID however they were built: candidates are found by hash and then compared in full. A
//! successful comparison takes linear time and happens once per transition.

use std::rc::Rc;
use std::sync::Arc;

use anachron_vocabulary::{Operation, Reply, Value};

use super::{ILLEGAL, Machine};
use crate::memory::{Memory, bytes};
use crate::table::{IndexTable, PairMap, PrefixHashes, hash_of, mix, roll};

/// The length from which a string reuses the hashes of the previous one.
const LONG_TEXT: usize = 512;

/// The effect of an operation on a key, given its reply. Values are state IDs.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum TextClass {
    /// A read of this value, or a successful compare-and-set whose expected and new values are equal.
    Read(u32),
    /// A failed compare-and-set that expected this value.
    FailedSwap(u32),
    /// A successful compare-and-set from the first value to a different second one.
    Swap(u32, u32),
    /// A blind write of this value.
    Write(u32),
    /// An append of this suffix.
    Append(Arc<str>),
}

/// A state: either a string or a value of another type.
#[derive(Debug)]
enum Node {
    Other(Value),
    /// `parent` is [`ILLEGAL`] if `suffix` is the entire string.
    Text {
        parent: u32,
        suffix: Arc<str>,
        length: usize,
        hash: u64,
    },
}

/// The machine for a key with appends, or for a list that is encoded as a string.
#[derive(Debug)]
pub(crate) struct TextMachine {
    initial: u32,
    classes: Vec<TextClass>,
    nodes: Vec<Node>,
    table: IndexTable,
    transitions: PairMap,
    /// Caches `is_prefix`: maps a pair of states to 1 if the first is a prefix of the second, or else to 0.
    prefix_cache: PairMap,
    prefix_hashes: PrefixHashes,
    text_bytes: usize,
    /// Whether the initial value or a written value cannot be appended to.
    has_unappendable_value: bool,
    /// Whether there are compare-and-sets. They disable the hints that assume only reads, writes and appends.
    has_cas: bool,
    memory: Rc<Memory>,
}

impl TextMachine {
    pub(crate) fn new(initial: &Value) -> Self {
        let mut machine = Self {
            initial: 0,
            classes: Vec::new(),
            nodes: Vec::new(),
            table: IndexTable::default(),
            transitions: PairMap::default(),
            prefix_cache: PairMap::default(),
            prefix_hashes: PrefixHashes::default(),
            text_bytes: 0,
            has_unappendable_value: false,
            has_cas: false,
            memory: Memory::new(usize::MAX),
        };
        machine.initial = machine.intern(initial);
        machine.has_unappendable_value = machine.is_unappendable(machine.initial);
        machine
    }

    /// Adds a class and returns its ID. The caller must not add the same class twice.
    pub(crate) fn add_class(&mut self, class: TextClass) -> u32 {
        let id = u32::try_from(self.classes.len()).expect("fewer than 2^32 classes");
        if let TextClass::Write(value) | TextClass::Swap(_, value) = class {
            self.has_unappendable_value |= self.is_unappendable(value);
        }
        self.has_cas |= matches!(class, TextClass::FailedSwap(_) | TextClass::Swap(..));
        self.classes.push(class);
        id
    }

    /// Returns the class of an operation on a key, or `None` if its outcome is unknown and it cannot change the state.
    pub(crate) fn classify(&mut self, operation: &Operation, reply: Option<&Reply>) -> Option<TextClass> {
        Some(match (operation, reply) {
            (Operation::Read, Some(Reply::Value(value))) => TextClass::Read(self.intern(value)),
            (Operation::Read, None) => return None,
            (Operation::Write(value), _) => TextClass::Write(self.intern(value)),
            (Operation::Append(Value::Text(suffix)), _) => TextClass::Append(Arc::clone(suffix)),
            (Operation::Delete, _) => TextClass::Write(self.intern(&Value::Null)),
            (Operation::CompareAndSet { expected, .. }, Some(Reply::Answer(false))) => {
                TextClass::FailedSwap(self.intern(expected))
            }
            (Operation::CompareAndSet { expected, new }, _) => {
                match (self.intern(expected), self.intern(new)) {
                    (expected, new) if expected == new && reply.is_none() => return None,
                    (expected, new) if expected == new => TextClass::Read(new),
                    (expected, new) => TextClass::Swap(expected, new),
                }
            }
            _ => unreachable!("the operation was validated"),
        })
    }

    /// Returns the classes, indexed by ID.
    pub(crate) fn classes(&self) -> &[TextClass] {
        &self.classes
    }

    /// Returns the string of a state, or `None` if the state is not a string that is stored in one piece.
    /// Strings that operations read or write are always stored in one piece.
    pub(crate) fn text_of(&self, state: u32) -> Option<&str> {
        match &self.nodes[state as usize] {
            Node::Text { parent: ILLEGAL, suffix, .. } => Some(suffix),
            _ => None,
        }
    }

    pub(crate) fn is_null(&self, state: u32) -> bool {
        matches!(&self.nodes[state as usize], Node::Other(Value::Null))
    }

    /// Returns whether the key can hold a value that cannot be appended to.
    pub(crate) fn has_unappendable_value(&self) -> bool {
        self.has_unappendable_value
    }

    fn is_unappendable(&self, state: u32) -> bool {
        matches!(&self.nodes[state as usize], Node::Other(value) if *value != Value::Null)
    }

    /// Interns a value and returns its state ID.
    pub(crate) fn intern(&mut self, value: &Value) -> u32 {
        if let Value::Text(text) = value {
            return self.intern_text(ILLEGAL, text);
        }
        let next = self.next_id();
        let (state, existed) = self.table.find_or_insert(
            hash_of(value),
            next,
            |state| matches!(&self.nodes[state as usize], Node::Other(other) if other == value),
        );
        if !existed {
            self.nodes.push(Node::Other(value.clone()));
        }
        state
    }

    /// Returns the value of a state.
    pub(crate) fn value(&self, state: u32) -> Value {
        match &self.nodes[state as usize] {
            Node::Other(value) => value.clone(),
            Node::Text { parent: ILLEGAL, suffix, .. } => Value::Text(suffix.clone()),
            Node::Text { .. } => {
                let mut pieces = Vec::new();
                let mut node = state;
                while let Some((parent, suffix, ..)) = self.text_node(node) {
                    pieces.push(&**suffix);
                    node = parent;
                    if node == ILLEGAL {
                        break;
                    }
                }
                pieces.reverse();
                Value::Text(pieces.concat().into())
            }
        }
    }

    fn next_id(&self) -> u32 {
        u32::try_from(self.nodes.len()).ok().filter(|&next| next < ILLEGAL).expect("fewer than 2^32 states")
    }

    /// Returns the parent, suffix, length and hash of a string state.
    fn text_node(&self, state: u32) -> Option<(u32, &Arc<str>, usize, u64)> {
        match &self.nodes[state as usize] {
            Node::Other(_) => None,
            Node::Text { parent, suffix, length, hash } => Some((*parent, suffix, *length, *hash)),
        }
    }

    /// Interns the string `parent` + `suffix`. `parent` is a string state, or [`ILLEGAL`] for none.
    fn intern_text(&mut self, parent: u32, suffix: &Arc<str>) -> u32 {
        let (mut length, mut hash) = (suffix.len(), 0);
        if parent != ILLEGAL {
            let (_, _, parent_length, parent_hash) =
                self.text_node(parent).expect("the parent of a string is a string");
            length += parent_length;
            hash = parent_hash;
        }
        let hash = if parent == ILLEGAL && length >= LONG_TEXT {
            self.prefix_hashes.of(suffix)[length]
        } else {
            suffix.bytes().fold(hash, roll)
        };
        let next = self.next_id();
        let nodes = &self.nodes;
        let (state, existed) = self.table.find_or_insert(mix(hash, length as u64), next, |state| {
            let Node::Text { parent: other_parent, suffix: other, length: other_length, hash: other_hash } =
                &nodes[state as usize]
            else {
                return false;
            };
            (*other_length, *other_hash) == (length, hash)
                && same_text(nodes, (parent, suffix), (*other_parent, other))
        });
        if !existed {
            self.text_bytes += suffix.len();
            self.nodes.push(Node::Text { parent, suffix: suffix.clone(), length, hash });
        }
        state
    }

    /// Returns whether `state` is a prefix of `text`. Null counts as the empty string, as it does for
    /// appends. Conservatively returns `true` if `text` is not stored in one piece.
    fn is_prefix(&mut self, state: u32, text: u32) -> bool {
        // Walk up to the nearest ancestor with a cached result, then fill in the cache on the way back.
        let mut path = Vec::new();
        let mut node = state;
        let mut matches = loop {
            if node == ILLEGAL {
                break true;
            }
            if let Some(cached) = self.prefix_cache.get(node, text) {
                break cached == 1;
            }
            path.push(node);
            match self.text_node(node) {
                Some((parent, ..)) => node = parent,
                None => break matches!(&self.nodes[node as usize], Node::Other(Value::Null)),
            }
        };
        let full_text = match self.text_node(text) {
            // Values that the history reads or writes are stored in one piece.
            Some((ILLEGAL, suffix, ..)) => suffix.clone(),
            _ => return true,
        };
        for &node in path.iter().rev() {
            if let Some((_, suffix, length, _)) = self.text_node(node) {
                matches = matches
                    && length <= full_text.len()
                    && full_text.as_bytes()[length - suffix.len()..length] == *suffix.as_bytes();
            }
            if self.prefix_cache.reserve_one(&self.memory) {
                self.prefix_cache.insert(node, text, u32::from(matches));
            }
        }
        matches
    }
}

/// Returns whether two strings of the same length are equal, comparing from back to front. Each is given as a
/// parent and a suffix.
fn same_text(nodes: &[Node], first: (u32, &Arc<str>), second: (u32, &Arc<str>)) -> bool {
    let (mut left_node, mut right_node) = (first, second);
    let (mut left, mut right) = (left_node.1.as_bytes(), right_node.1.as_bytes());
    loop {
        // With the same parent and equally long remainders, only the remainders can differ.
        if left_node.0 == right_node.0 && left.len() == right.len() {
            return left == right;
        }
        let common = left.len().min(right.len());
        let (left_head, left_tail) = left.split_at(left.len() - common);
        let (right_head, right_tail) = right.split_at(right.len() - common);
        if left_tail != right_tail {
            return false;
        }
        (left, right) = (left_head, right_head);
        for (current, rest) in [(&mut left_node, &mut left), (&mut right_node, &mut right)] {
            while rest.is_empty() && current.0 != ILLEGAL {
                let Node::Text { parent, suffix, .. } = &nodes[current.0 as usize] else {
                    unreachable!("the parent of a string is a string");
                };
                *current = (*parent, suffix);
                *rest = suffix.as_bytes();
            }
        }
        if left.is_empty() || right.is_empty() {
            return left.is_empty() && right.is_empty();
        }
    }
}

impl Machine for TextMachine {
    fn initial(&self) -> u32 {
        self.initial
    }

    fn step(&mut self, state: u32, class: u32) -> u32 {
        match &self.classes[class as usize] {
            TextClass::Read(value) if *value == state => state,
            TextClass::FailedSwap(value) if *value != state => state,
            TextClass::Swap(expected, new) if *expected == state => *new,
            TextClass::Read(_) | TextClass::FailedSwap(_) | TextClass::Swap(..) => ILLEGAL,
            TextClass::Write(value) => *value,
            TextClass::Append(suffix) => {
                if let Some(after) = self.transitions.get(state, class) {
                    return after;
                }
                let reserved = self.memory.reserve(&mut self.nodes, 1)
                    && self.table.reserve_one(&self.memory)
                    && self.transitions.reserve_one(&self.memory);
                if !reserved {
                    return ILLEGAL;
                }
                let suffix = suffix.clone();
                let after = match &self.nodes[state as usize] {
                    Node::Other(Value::Null) => self.intern_text(ILLEGAL, &suffix),
                    Node::Other(_) => ILLEGAL,
                    Node::Text { .. } => self.intern_text(state, &suffix),
                };
                self.transitions.insert(state, class, after);
                after
            }
        }
    }

    fn is_observer(&self, class: u32) -> bool {
        matches!(self.classes[class as usize], TextClass::Read(_) | TextClass::FailedSwap(_))
    }

    fn required_state(&self, class: u32) -> Option<u32> {
        match self.classes[class as usize] {
            TextClass::Read(value) | TextClass::Swap(value, _) => Some(value),
            _ => None,
        }
    }

    fn resulting_state(&self, class: u32) -> Option<u32> {
        match self.classes[class as usize] {
            TextClass::Write(value) | TextClass::Swap(_, value) => Some(value),
            _ => None,
        }
    }

    fn is_unreachable(&mut self, state: u32, class: u32) -> bool {
        let TextClass::Read(value) = self.classes[class as usize] else { return false };
        if state == value {
            return false;
        }
        // Appends produce only strings, and never shorten them.
        self.text_node(value).is_none() || !self.is_prefix(state, value)
    }

    fn accepts_appends(&self, state: u32) -> bool {
        !self.has_cas && !self.is_unappendable(state)
    }

    fn is_lookahead_read(&self, class: u32) -> bool {
        !self.has_cas && matches!(self.classes[class as usize], TextClass::Read(_))
    }

    fn is_opaque(&self) -> bool {
        self.has_cas
    }

    fn may_observe(&self, observer: u32, mutator: u32) -> bool {
        let value = match self.classes[observer as usize] {
            TextClass::Read(value) => value,
            // An append depends on a preceding write only if the key can hold a value that cannot be appended
            // to.
            TextClass::Append(_) => {
                return self.has_unappendable_value
                    && matches!(self.classes[mutator as usize], TextClass::Write(_));
            }
            TextClass::Write(_) => return false,
            TextClass::FailedSwap(_) | TextClass::Swap(..) => return true,
        };
        let seen = &self.nodes[value as usize];
        match &self.classes[mutator as usize] {
            TextClass::Read(_) | TextClass::FailedSwap(_) => false,
            TextClass::Swap(..) => true,
            TextClass::Append(suffix) => {
                matches!(seen, Node::Text { suffix: seen, .. } if seen.contains(&**suffix))
            }
            TextClass::Write(written) => match (seen, &self.nodes[*written as usize]) {
                (Node::Text { suffix: seen, .. }, Node::Text { suffix: text, .. }) => {
                    seen.starts_with(&**text)
                }
                (Node::Text { .. }, Node::Other(Value::Null)) => true,
                (Node::Other(seen), Node::Other(other)) => seen == other,
                _ => false,
            },
        }
    }

    fn is_blind_write(&self, class: u32) -> bool {
        !self.has_cas && matches!(self.classes[class as usize], TextClass::Write(_))
    }

    fn bytes(&self) -> usize {
        bytes(&self.nodes)
            + self.text_bytes
            + self.table.bytes()
            + self.transitions.bytes()
            + self.prefix_cache.bytes()
    }

    fn set_memory(&mut self, memory: &Rc<Memory>) {
        self.memory = Rc::clone(memory);
    }
}
