//! Records transactions one step at a time.

use std::fmt::Display;

use anachron_vocabulary::Step;

use super::log::Status;
use super::{Operation, Pending, Recorder, Reply, ToValue, Value};

impl Recorder {
    /// Records a blocking transaction. The closure runs it, records its steps, and returns whether it committed.
    ///
    /// ```
    /// # use anachron_history_check as anachron;
    /// use anachron::check::{AnomalyKind, IsolationLevel};
    /// use anachron::record::Recorder;
    ///
    /// // Both transactions read the initial value and then overwrite it.
    /// let log = Recorder::new(IsolationLevel::SNAPSHOT_ISOLATION);
    /// for value in [1, 2] {
    ///     log.transaction(|txn| {
    ///         txn.read("x", None::<i32>);
    ///         txn.write("x", value);
    ///         true
    ///     });
    /// }
    /// assert_eq!(log.check().anomaly(), Some(AnomalyKind::LostUpdate));
    /// ```
    pub fn transaction(&self, run: impl FnOnce(&mut Transaction) -> bool) -> bool {
        let mut transaction = Transaction::new(self.begin_blocking("", Operation::Transaction([].into())));
        let is_committed = run(&mut transaction);
        if is_committed {
            transaction.commit();
        } else {
            transaction.abort();
        }
        is_committed
    }

    /// Records the start of an async or fallible transaction. Call this before the database takes its snapshot.
    pub fn begin_transaction(&self) -> Transaction {
        Transaction::new(self.begin("", Operation::Transaction([].into())))
    }
}

/// A transaction in progress. Dropping it leaves its outcome unknown.
///
/// Record the steps in the order in which they run, and each write or append before other clients can see it.
/// Use a different value for every write or append to a key, so that the checker can determine which one a
/// read observed.
#[derive(Debug)]
#[must_use = "dropping a transaction leaves its outcome unknown"]
pub struct Transaction {
    pending: Pending,
    steps: Vec<Step>,
    /// One value per step, which is null for a write or an append.
    results: Vec<Value>,
}

impl Transaction {
    fn new(pending: Pending) -> Self {
        Self { pending, steps: Vec::new(), results: Vec::new() }
    }

    /// Records that a read of a register or an entire list returned `result`, and passes it through.
    pub fn read<T: ToValue>(&mut self, key: impl Display, result: T) -> T {
        self.push(Step::Read(key.to_string().into()), result.to_value());
        result
    }

    /// Records a write to a register.
    pub fn write(&mut self, key: impl Display, value: impl ToValue) {
        self.push(Step::Write(key.to_string().into(), value.to_value()), Value::Null);
    }

    /// Records appending an element to a list.
    pub fn append(&mut self, key: impl Display, element: impl ToValue) {
        self.push(Step::Append(key.to_string().into(), element.to_value()), Value::Null);
    }

    /// Records that the transaction has committed. Call this after the database has confirmed the commit.
    pub fn commit(self) {
        self.pending.finish(|_| Status::Ok(Reply::Value(Value::List(self.results.into()))));
    }

    /// Records that the transaction was rolled back. If a commit timed out, drop the transaction instead.
    pub fn abort(self) {
        self.pending.fail();
    }

    fn push(&mut self, step: Step, result: Value) {
        self.steps.push(step);
        self.results.push(result);
        // The history may be checked while this transaction is still open.
        self.pending.amend(Operation::Transaction(self.steps.as_slice().into()));
    }
}
