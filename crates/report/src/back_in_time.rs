//! Finds a client whose own reads of a register go back in time.
//!
//! ```text
//! Non-monotonic reads of X: reader read 1, then 5, then 1 again (45 ms to 85 ms).
//! Non-monotonic reads of X: B read 10, then the older value 5 (26 ms to 60 ms).
//! ```
//!
//! A counterexample ends at the first anomalous result, which is often a stale read that its client could not have noticed. A client
//! does notice when its reads return to an earlier value, so the explanation of a run also reports such
//! reads. In a long run it does so only if they are part of the same violation.
//!
//! A value counts as older than another only if all of its writes returned before any write of the other started. Returning to a value
//! counts only if that value was set once. The search takes O(n log n) time.

use std::collections::BTreeMap;

use anachron_checker::Model;
use anachron_history::{Record, Timestamp};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use crate::contradiction::written_value;
use crate::describe::format_relative_time;
use crate::phrases::script_value;
use crate::text::{escape, format_value, truncate};
use crate::timeline::is_violation_in_large_history;
use crate::{ReportInput, Style, Window};

/// Names and values are truncated to this many columns.
const MAX_COLUMNS: usize = 40;

/// The value that a `Delete` or `Resign` operation writes.
static NULL: Value = Value::Null;

/// A summary of the writes that may have set one value. The initial value counts as a write before all
/// others.
#[derive(Clone, Copy)]
struct Writes {
    count: usize,
    first_call: Timestamp,
    last_return: Timestamp,
}

impl Writes {
    const INITIAL: Self =
        Self { count: 1, first_call: Timestamp(i64::MIN), last_return: Timestamp(i64::MIN) };

    fn of(record: &Record) -> Self {
        Self {
            count: 1,
            first_call: record.call,
            last_return: record.returned().unwrap_or(Timestamp(i64::MAX)),
        }
    }

    fn merge(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            first_call: self.first_call.min(other.first_call),
            last_return: self.last_return.max(other.last_return),
        }
    }
}

/// A read that returned a value that was written, or the initial value.
#[derive(Clone, Copy)]
struct Read<'a> {
    id: OperationId,
    record: &'a Record,
    value: &'a Value,
    writes: Writes,
}

/// Reads by one client that go back in time, in the order in which it called them.
enum Regression<'a> {
    /// A value and then an older one.
    Older([Read<'a>; 2]),
    /// A value, another value, and the first one again.
    Again([Read<'a>; 3]),
}

impl<'a> Regression<'a> {
    fn reads(&self) -> &[Read<'a>] {
        match self {
            Self::Older(reads) => reads,
            Self::Again(reads) => reads,
        }
    }

    fn last(&self) -> &'a Record {
        let (Self::Older([_, last]) | Self::Again([_, _, last])) = self;
        last.record
    }
}

impl<'a> ReportInput<'a> {
    /// Finds how the counterexample's register went back in time for one client, unless that is already shown.
    ///
    /// Only simulated runs are searched. A recorded history may be an excerpt, which can lack the writes that
    /// would explain a read.
    fn further_regression(&self, style: Style) -> Option<Regression<'a>> {
        let explanation = self.explanation.filter(|_| !self.nodes.is_empty())?;
        let anomalous = self.history.record(self.anomalous_operation()?);
        let mut regressions = self.regressions();
        regressions.retain(|regression| regression.last().key == anomalous.key);
        if is_violation_in_large_history(&self.timeline_input(Window::Auto, style)) {
            let start = explanation.numbered.iter().map(|&id| self.history.record(id).call).min()?;
            regressions.retain(|regression| {
                regression.last() == anomalous && regression.reads()[0].record.call >= start
            });
        }
        let regression = regressions.into_iter().min_by_key(|regression| {
            let last = regression.last();
            (last.client != anomalous.client, last.call)
        })?;
        if regression.reads().iter().all(|read| explanation.number(read.id).is_some()) {
            return None;
        }
        Some(regression)
    }

    /// Returns the reads that [`Self::back_in_time`] names, in their order.
    pub(crate) fn named_reads_back_in_time(&self) -> Vec<OperationId> {
        self.further_regression(Style::default())
            .iter()
            .flat_map(Regression::reads)
            .map(|read| read.id)
            .collect()
    }

    /// Describes the reads that go back in time, unless the counterexample already shows them.
    pub(crate) fn back_in_time(&self, style: Style) -> Option<String> {
        let regression = self.further_regression(style)?;
        let name = |text: &str| truncate(&escape(text, style), MAX_COLUMNS, style);
        let value = |read: &Read<'_>| {
            let value = if self.has_script() { &script_value(read.value) } else { read.value };
            truncate(&format_value(value, style), MAX_COLUMNS, style)
        };
        let (first, results) = match &regression {
            Regression::Older([newer, older]) => {
                (newer.record, format!("{}, then the older value {}", value(newer), value(older)))
            }
            Regression::Again([first, second, third]) => (
                first.record,
                format!("{}, then {}, then {} again", value(first), value(second), value(third)),
            ),
        };
        let [from, to] = [first, regression.last()]
            .map(|read| format_relative_time(self.history, self.origin(), read.call, style));
        let (client, key) =
            (name(self.worded_history().client_name(first.client)), name(self.history.key_name(first.key)));
        let client =
            if client.chars().all(|c| c.is_ascii_digit()) { format!("client {client}") } else { client };
        let object = if key.is_empty() { "the register" } else { &key };
        // The times of a script's run mean nothing to its author.
        let times = if self.has_script() { String::new() } else { format!(" ({from} to {to})") };
        Some(format!("Non-monotonic reads of {object}: {client} read {results}{times}."))
    }

    /// Describes reads that go back in time, unless the anomalous read does, which the headline has already said.
    pub fn later_back_in_time(&self, style: Style) -> Option<String> {
        let anomalous = self.history.record(self.anomalous_operation()?);
        if self.regressions().iter().any(|regression| regression.last() == anomalous) {
            return None;
        }
        self.back_in_time(style)
    }

    /// Returns the first reads that go back in time, for each client and register that has any.
    pub(crate) fn reads_back_in_time(&self) -> Vec<Vec<OperationId>> {
        let ids = |regression: &Regression<'_>| regression.reads().iter().map(|read| read.id).collect();
        self.regressions().iter().map(ids).collect()
    }

    fn regressions(&self) -> Vec<Regression<'a>> {
        let reads = self.register_reads().unwrap_or_default();
        let sessions =
            reads.chunk_by(|a, b| (a.record.client, a.record.key) == (b.record.client, b.record.key));
        sessions.filter_map(first_regression).collect()
    }

    /// Returns the reads sorted by client, key and call time, or `None` if the objects are not registers or
    /// the history has an append that may have taken effect.
    fn register_reads(&self) -> Option<Vec<Read<'a>>> {
        let is_register = matches!(
            self.options.model,
            Model::Register | Model::CasRegister | Model::KeyValue | Model::LeaderRegister
        );
        if !is_register {
            return None;
        }
        let mut writes: BTreeMap<(Key, &Value), Writes> = BTreeMap::new();
        for record in &self.history.records {
            let value = match &record.operation {
                _ if matches!(record.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false))) => None,
                // The value that an append produces is not known.
                Operation::Append(_) => return None,
                Operation::Delete | Operation::Resign(_) => Some(&NULL),
                operation => written_value(operation),
            };
            if let Some(value) = value {
                let write = Writes::of(record);
                writes.entry((record.key, value)).and_modify(|all| *all = all.merge(write)).or_insert(write);
            }
        }
        let read = |(id, record): (OperationId, &'a Record)| {
            let (Operation::Read, Outcome::Ok(Reply::Value(value))) = (&record.operation, &record.outcome)
            else {
                return None;
            };
            let initial = (self.options.initial_of(record.key) == value).then_some(Writes::INITIAL);
            let writes =
                initial.into_iter().chain(writes.get(&(record.key, value)).copied()).reduce(Writes::merge)?;
            Some(Read { id, record, value, writes })
        };
        let mut reads: Vec<Read<'a>> = self.history.iter().filter_map(read).collect();
        anachron_sorted::by_key(&mut reads, |read| {
            (read.record.client, read.record.key, read.record.call, read.id)
        });
        Some(reads)
    }
}

/// Finds the first regression among one client's reads of one key, which must be sorted by call time.
fn first_regression<'a>(reads: &[Read<'a>]) -> Option<Regression<'a>> {
    let mut last_seen: BTreeMap<&Value, usize> = BTreeMap::new();
    let mut newest = *reads.first()?;
    for (index, &read) in reads.iter().enumerate() {
        if let Some(previous) = last_seen.insert(read.value, index)
            && previous + 1 < index
            && read.writes.count == 1
        {
            return Some(Regression::Again([reads[previous], reads[previous + 1], read]));
        }
        if read.writes.last_return < newest.writes.first_call {
            return Some(Regression::Older([newest, read]));
        }
        if read.writes.first_call >= newest.writes.first_call {
            newest = read;
        }
    }
    None
}
