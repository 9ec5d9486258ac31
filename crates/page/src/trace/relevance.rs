//! Selects the messages that explain a run. The report hides the others by default.
//!
//! ```text
//! A ──write 1──▶ n1 ──x=1──▶ n2     drawn
//!                n1 ◀─heartbeat─ n2  not drawn
//! ```

use std::collections::{BTreeMap, BTreeSet};

use anachron_report::walkthrough::MissingReason;
use anachron_sorted::SortedSet;
use anachron_trace::Endpoint;
use anachron_vocabulary::OperationId;

use super::{Builder, Message, written_value};
use crate::label::format_value;

/// In a run with at most this many operations, every operation is relevant.
const FEW_OPERATIONS: usize = 9;

/// Without a counterexample, all messages of a node program are drawn if there are at most this many.
const FEW_MESSAGES: usize = 200;

impl Builder<'_> {
    /// Like [`relevance`](Self::relevance), for a node program, whose messages have known causes.
    pub(super) fn causal_relevance(&self, numbered: &[OperationId]) -> BTreeMap<usize, u8> {
        // In a passing run, `numbered` and `contradiction.numbered` are both the linearization. They differ
        // only if a property other than linearizability was checked.
        let has_counterexample = self.input.explanation.is_some() || numbered != self.contradiction.numbered;
        let level = |message: &Message| {
            if !has_counterexample {
                return (self.messages.len() <= FEW_MESSAGES).then_some(2);
            }
            (message.causal_kind.is_some() || message.operations.iter().any(|id| numbered.contains(id)))
                .then_some(1)
        };
        self.messages
            .iter()
            .enumerate()
            .filter_map(|(index, message)| Some((index, level(message)?)))
            .collect()
    }

    /// Returns the relevance of each relevant message, by index: 1 if it explains the verdict, and 2 if it
    /// belongs to an operation outside the counterexample.
    ///
    /// An operation's relevant messages are its requests and responses, and the first message on each link
    /// that replicates it or queries for it. In a small run every operation is considered; in a large run,
    /// only those of the counterexample and any write that overwrote the expected value.
    pub(super) fn relevance(&self) -> BTreeMap<usize, u8> {
        let history = self.input.history;
        // A write that overwrote the expected value is also part of the explanation.
        let overwriting = self.walkthrough.clash.iter().filter_map(|source| match source.lack {
            Some(MissingReason::Replaced(by)) => Some(by),
            _ => None,
        });
        let essential: SortedSet<OperationId> =
            self.contradiction.numbered.iter().copied().chain(overwriting).collect();
        let relevant: Vec<OperationId> = match self.contradiction.wrong {
            _ if history.records.len() <= FEW_OPERATIONS => history.iter().map(|(id, _)| id).collect(),
            Some(_) => essential.iter().copied().collect(),
            None => Vec::new(),
        };
        // A replicated write may not carry its operation ID, so identify it by its value.
        let written_values = relevant.iter().filter_map(|&id| {
            let record = history.record(id);
            let value = written_value(&record.operation).filter(|_| record.key == self.key)?;
            Some((id, *self.text_indices.get(&self.with_key(&format_value(value)))?))
        });
        let copies: Vec<(OperationId, usize)> = written_values.collect();
        let (mut levels, mut seen_links, mut replicated) =
            (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
        for (index, message) in self.messages.iter().enumerate() {
            let involves_client =
                matches!((message.from, message.to), (Endpoint::Client(_), _) | (_, Endpoint::Client(_)));
            let value = message.value;
            for &id in &relevant {
                let is_copy = !involves_client
                    && copies.iter().any(|&(write, written)| write == id && Some(written) == value);
                // A write may begin with a query. Once replication has started, messages without a value are
                // only acknowledgements.
                let is_query = history.record(id).operation.is_read()
                    || copies.iter().any(|&(write, _)| write == id) && !replicated.contains(&id);
                if is_copy {
                    replicated.insert(id);
                }
                let is_relevant = is_copy
                    || message.operations.contains(&id) && (involves_client || is_query || value.is_some());
                if is_relevant
                    && (involves_client || seen_links.insert((message.from, message.to, id, value.is_some())))
                {
                    let level =
                        if self.contradiction.wrong.is_none() || essential.contains(&id) { 1 } else { 2 };
                    levels.entry(index).and_modify(|current| *current = level.min(*current)).or_insert(level);
                }
            }
        }
        levels
    }
}
