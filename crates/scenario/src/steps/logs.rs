//! Reads the `log` and `term` lines of a script, and rejects logs that no run of Raft can produce.

use anachron_environment::script::GivenLogs;
use anachron_vocabulary::NodeId;

use super::words::{LineError, Words};

/// The highest term, which leaves room for any number of elections.
const MAX_TERM: u64 = 1_000_000;

const MAX_ENTRIES: usize = 1_000;

/// The logs that have been read so far.
#[derive(Default)]
pub(super) struct Logs {
    term: Option<u64>,
    logs: Vec<(NodeId, Vec<u64>)>,
}

impl Logs {
    /// Reads the argument of `term`.
    pub(super) fn read_term(&mut self, words: &mut Words<'_>) -> Result<(), LineError> {
        let error = words.expected(&format!("a term of at least {}, the last in the logs", self.last_term()));
        let term = read_term(words)?;
        if term < self.last_term() {
            return Err(error);
        }
        self.term = Some(term);
        Ok(())
    }

    /// Reads the entries of a node's log. `names` are those of all nodes.
    pub(super) fn read_log(
        &mut self,
        node: NodeId,
        words: &mut Words<'_>,
        names: &[String],
    ) -> Result<(), LineError> {
        if self.logs.iter().any(|(other, _)| *other == node) {
            return Err(LineError::new(0, format!("{} already has a log", names[node.index()])));
        }

        let mut log: Vec<u64> = Vec::new();
        words.accept("=");
        let has_brackets = words.accept("[");
        if words.peek(1).is_none() {
            words.accept("empty");
        }
        while let Some(word) = words.peek(0).filter(|word| !word.is("]")) {
            let term = read_term(words)?;
            if log.last().is_some_and(|&previous| term < previous) {
                return Err(word
                    .error("the terms of a log cannot decrease")
                    .with_hint("list them from the oldest entry on"));
            }
            if self.term.is_some_and(|current| term > current) {
                return Err(word
                    .error("an entry cannot be from a later term than `term`")
                    .with_hint("raise `term`"));
            }
            if log.len() == MAX_ENTRIES {
                return Err(word.error(format!("a log can have at most {MAX_ENTRIES} entries")));
            }

            let index = log.len();
            let differs =
                |(_, other): &&(NodeId, Vec<u64>)| other.get(index) == Some(&term) && other[..index] != log;
            if let Some((other, _)) = self.logs.iter().find(differs) {
                return Err(word
                    .error(format!(
                        "{} has the same entry {} after different ones, which violates Log Matching",
                        names[other.index()],
                        index + 1
                    ))
                    .with_hint("logs that have the same term at an index are identical up to there"));
            }
            log.push(term);
        }
        if has_brackets {
            words.require("]")?;
        }

        self.logs.push((node, log));
        Ok(())
    }

    fn last_term(&self) -> u64 {
        self.logs.iter().filter_map(|(_, log)| log.last().copied()).max().unwrap_or(1)
    }

    /// Returns the state of each of `nodes` nodes, unless the script has neither kind of line.
    pub(super) fn finish(self, nodes: usize) -> Option<GivenLogs> {
        if self.term.is_none() && self.logs.is_empty() {
            return None;
        }
        let mut given =
            GivenLogs { term: self.term.unwrap_or(self.last_term()), logs: vec![Vec::new(); nodes] };
        for (node, log) in self.logs {
            given.logs[node.index()] = log;
        }
        Some(given)
    }
}

fn read_term(words: &mut Words<'_>) -> Result<u64, LineError> {
    let error = words.expected(&format!("a term from 1 to {MAX_TERM}"));
    words.number().filter(|term| (1..=MAX_TERM).contains(term)).ok_or(error)
}
