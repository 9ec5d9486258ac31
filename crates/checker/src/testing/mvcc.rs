//! Generates histories of a correct multi-version store with blind writes.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Step, Value};

use super::TestRng;

/// A simulated store with snapshot isolation (first committer wins), and a workload of transactions that each
/// have one to five random reads and writes.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Mvcc {
    /// The number of transactions, including those that abort.
    pub transactions: usize,
    /// The number of concurrent clients.
    pub clients: usize,
    /// The number of registers.
    pub keys: usize,
    /// Whether commits also validate their reads, which makes the store serializable.
    pub validates_reads: bool,
    /// The maximum number of commits by which a snapshot is out of date.
    pub lag: usize,
    /// The share of transactions that time out, in thousandths. Each moves its client to a new session.
    pub unknown_permille: u64,
    /// The number of distinct values, or 0 to write each value once.
    pub values: u64,
    /// Whether to record timestamps. If not, all are 0 and the records are grouped by client.
    pub has_clock: bool,
}

/// A transaction that has taken its snapshot.
struct Running {
    call: i64,
    /// The number of commits that the snapshot includes.
    snapshot: usize,
    /// Each step with its key index and the value that it read, which is `null` for a write.
    steps: Vec<(usize, Step, Value)>,
}

impl Mvcc {
    /// Creates a store with strong snapshot isolation, 10 clients and 100 keys.
    pub fn new(transactions: usize) -> Self {
        Self {
            transactions,
            clients: 10,
            keys: 100,
            validates_reads: false,
            lag: 0,
            unknown_permille: 0,
            values: 0,
            has_clock: true,
        }
    }

    /// Runs the workload and returns its history.
    #[inline]
    pub fn history(&self, seed: u64) -> History {
        let mut rng = TestRng::new(seed);
        let names: Vec<Arc<str>> = (0..self.keys).map(|key| key.to_string().into()).collect();
        // For each key: the number of each commit that wrote it, and the value.
        let mut versions: Vec<Vec<(usize, Value)>> = vec![vec![(0, Value::Null)]; self.keys];
        let mut history = History { keys: std::iter::once("").collect(), ..History::default() };
        let mut sessions: Vec<usize> = (0..self.clients).collect();
        let mut running: Vec<Option<Running>> = sessions.iter().map(|_| None).collect();
        let mut events: BinaryHeap<_> =
            (0..self.clients).map(|client| Reverse((10 + rng.below_i64(50), client))).collect();
        let (mut started, mut commits, mut written) = (0, 0_usize, 0);
        while let Some(Reverse((now, client))) = events.pop() {
            let Some(Running { call, snapshot, steps }) = running[client].take() else {
                if started < self.transactions {
                    started += 1;
                    let snapshot = commits.saturating_sub(rng.index(self.lag + 1));
                    let mut steps: Vec<(usize, Step, Value)> = Vec::new();
                    for _ in 0..=rng.index(5) {
                        let key = rng.index(self.keys);
                        steps.push(if rng.permille(500) {
                            let buffered = steps
                                .iter()
                                .rev()
                                .filter(|step| step.0 == key)
                                .find_map(|step| step.1.value());
                            let stored = &versions[key]
                                [versions[key].partition_point(|version| version.0 <= snapshot) - 1];
                            (key, Step::Read(names[key].clone()), buffered.unwrap_or(&stored.1).clone())
                        } else {
                            written += 1;
                            let value =
                                if self.values == 0 { written } else { 1 + rng.below_i64(self.values) };
                            (key, Step::Write(names[key].clone(), value.into()), Value::Null)
                        });
                    }
                    running[client] = Some(Running { call: now - rng.below_i64(4), snapshot, steps });
                    events.push(Reverse((now + 5 + rng.below_i64(96), client)));
                }
                continue;
            };
            let is_unknown = rng.permille(self.unknown_permille);
            let mut validated = steps.iter().filter(|step| self.validates_reads || step.1.value().is_some());
            let is_conflict_free =
                validated.all(|step| versions[step.0].last().is_some_and(|version| version.0 <= snapshot));
            let is_committed = is_conflict_free && !(is_unknown && rng.permille(500));
            commits += usize::from(is_committed);
            for (key, step, _) in steps.iter().filter(|_| is_committed) {
                versions[*key].extend(step.value().map(|value| (commits, value.clone())));
            }
            let outcome = match (is_unknown, is_committed) {
                (true, _) => Outcome::Unknown,
                (false, true) => Outcome::Ok(Reply::Value(steps.iter().map(|step| step.2.clone()).collect())),
                (false, false) => Outcome::Failed,
            };
            let time = |time| Timestamp(if self.has_clock { time } else { 0 });
            history.records.push(Record {
                client: ClientId(history.clients.intern(&sessions[client].to_string())),
                key: Key(0),
                operation: Operation::Transaction(steps.into_iter().map(|step| step.1).collect()),
                call: time(call),
                end: Some(time(now + rng.below_i64(4))).filter(|_| !is_unknown),
                outcome,
            });
            sessions[client] += if is_unknown { self.clients } else { 0 };
            events.push(Reverse((now + 8 + rng.below_i64(13), client)));
        }
        anachron_sorted::by_key(&mut history.records, |record| (record.call, record.client));
        history
    }
}
