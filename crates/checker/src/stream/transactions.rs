//! Checks transactions of a stream: all that were told, each time there are twice as many.
//!
//! Whoever saw or missed whom is known for ever, so nothing is forgotten. A look takes linear time, and all looks together take
//! twice as long as the last one.

use anachron_history::{History, Names, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Outcome};

use super::elements::Looked;
use super::{END, Told, Violation, Why, is_before};
use crate::{Budget, CheckOptions, Verdict, partition};

/// Maximum number of configurations to search while the stream is still growing.
const INTERIM_CONFIGURATIONS: u64 = 10_000;

/// Judges what had returned before the watermark. All others may have taken effect.
pub(super) fn look(
    mut told: Vec<&Told>,
    key: Key,
    options: &CheckOptions,
    watermark: i64,
    budget: &mut Budget<'_>,
) -> Looked {
    // Position in the input orders a client's transactions when their timestamps are equal.
    anachron_sorted::by_key(&mut told, |told| (told.call, told.mark));
    let mut history = History { keys: std::iter::once("").collect(), ..History::default() };
    let mut clients = Names::default();
    for told in &told {
        let answer = told.answer.as_ref().filter(|(end, _)| is_before(*end, watermark));
        history.records.push(Record {
            client: ClientId(clients.number(&told.client)),
            key: Key(0),
            operation: told.operation.clone(),
            call: Timestamp(told.call),
            end: answer.map(|&(end, _)| Timestamp(end)),
            outcome: answer.map_or(Outcome::Unknown, |(_, reply)| Outcome::Ok(reply.clone())),
        });
    }
    history.clients = clients;
    let parts = partition(&history, options).expect("operations that were taken");
    let Some(part) = parts.first() else { return Looked::Fine };
    let configurations = budget.configurations;
    if watermark != END {
        budget.configurations = configurations.min(INTERIM_CONFIGURATIONS);
    }
    let verdict = part.check(budget).verdict;
    budget.configurations = configurations;
    match verdict {
        Verdict::Linearizable(_) => Looked::Fine,
        Verdict::NotLinearizable(core) => {
            let returned = |index: &usize| told[*index].answer.as_ref().map(|&(end, _)| end);
            let core = core.operations.iter().map(|kept| kept.id.index());
            let last = core.max_by_key(returned).expect("a core has operations");
            // What they read of others says nothing without those.
            let window = told.iter().map(|&told| told.clone()).collect();
            Looked::Violated(Violation { key, at: told[last].mark, window, why: Why::Alone })
        }
        Verdict::Undecided(progress) if watermark == END => Looked::Exhausted(progress.limit),
        // Every transaction is retained, so a later check can still decide.
        Verdict::Undecided(_) => Looked::Unsaid,
    }
}
