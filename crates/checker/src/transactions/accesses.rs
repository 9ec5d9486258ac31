//! Decides session serializability for transactions that each access one register, and whose reads have known writers.
//!
//! That is sequential consistency, for operations that read a register, write it, or do both atomically.

use anachron_history::History;
use anachron_vocabulary::OperationId;

use super::effort::Effort;
use super::index::{Key, NONE, Status, Transaction};
use super::level::{Axioms, Definition, Respects};
use super::minimize::minimize;
use super::observed::{INITIAL, Observed, Read, Version};
use super::{CheckResult, check_observed};
use crate::table::to_u32;
use crate::{Budget, Limit};

const LEVEL: Definition = Definition { axioms: Axioms::Serializable, respects: Respects::Sessions };

/// The effort that one configuration of the budget pays for.
const EFFORT_PER_CONFIGURATION: u64 = 1_000;

/// An operation that took effect.
pub(crate) struct Access {
    pub(crate) id: OperationId,
    pub(crate) session: u32,
    pub(crate) register: u32,
    pub(crate) source: Option<Source>,
    pub(crate) writes: bool,
}

/// The origin of the value that an access read.
#[derive(Clone, Copy)]
pub(crate) enum Source {
    Initial,
    /// The index of the access that wrote the value.
    Access(usize),
}

/// The result of [`serialize`].
pub(crate) enum Serialization {
    Order(Vec<OperationId>),
    /// A few operations that have no valid order.
    Impossible(Vec<OperationId>),
}

/// Looks for a serial order. The accesses of a session must be listed in its order.
pub(crate) fn serialize(
    history: &History,
    accesses: &[Access],
    budget: &mut Budget<'_>,
) -> Result<Serialization, Limit> {
    let observed = observe(history, accesses);
    let units = budget.configurations.saturating_mul(EFFORT_PER_CONFIGURATION);
    let effort = &mut Effort::new(budget);

    Ok(match effort.within(units, |effort| check_observed(&observed, LEVEL, effort))? {
        CheckResult::Holds(order) => {
            Serialization::Order(order.iter().map(|&number| accesses[number as usize].id).collect())
        }
        CheckResult::Violated(suspects) => {
            let smallest = minimize(&observed, suspects, LEVEL, effort);
            Serialization::Impossible(
                smallest.transactions.iter().map(|transaction| transaction.id).collect(),
            )
        }
    })
}

/// Converts each access to a transaction.
fn observe(history: &History, accesses: &[Access]) -> Observed<'static> {
    let mut transactions = Vec::with_capacity(accesses.len());
    let mut versions = Vec::new();
    let mut version_of = vec![NONE; accesses.len()];
    for (access, number) in accesses.iter().zip(0..) {
        let record = history.record(access.id);
        transactions.push(Transaction {
            id: access.id,
            number,
            session: access.session,
            status: if record.returned().is_some() { Status::Committed } else { Status::Unknown },
            call: record.call.0,
            returned: record.returned().unwrap_or(record.call).0,
        });
        if access.writes {
            version_of[number as usize] = to_u32(versions.len());
            versions.push(Version { transaction: number, key: access.register, position: NONE });
        }
    }

    let reads = accesses.iter().zip(0..).filter_map(|(access, transaction)| {
        let version = match access.source? {
            Source::Initial => INITIAL,
            Source::Access(writer) => version_of[writer],
        };
        Some(Read { transaction, key: access.register, step: 0, version })
    });

    let register_count = accesses.iter().map(|access| access.register as usize + 1).max().unwrap_or(0);
    let keys = vec![Key { name: "", is_list: false, initial: None }; register_count];
    Observed::new(transactions, keys, versions, reads.collect(), vec![Vec::new(); register_count])
}
