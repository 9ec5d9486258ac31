//! Checks a recorded history against a custom specification.

pub(crate) mod explanation;

use std::fmt::{Debug, Display};

use anachron_checker::explain::Explanation;
use anachron_checker::stores::Diagnose;
use anachron_checker::{Budget, Event, HistoryVerdict, SubhistoryVerdict};
use anachron_vocabulary::{Key, OperationId};

use super::log::{self, Entry, Status};
use super::{Pending, Recorder, Reply, Specification, Value, expect_report};
use crate::check::{Checker, History, Report};

impl<S: Specification> Pending<S> {
    /// Records that the operation took effect and returned `reply`.
    pub fn complete(self, reply: S::Reply) {
        self.finish(|_| Status::Ok(reply));
    }
}

impl<S: Specification<State: Debug, Operation: Debug, Reply: Debug>> Recorder<S> {
    /// Creates a recorder for a custom specification. Each key is a separate instance of it.
    ///
    /// Reports show operations, replies and states in their `Debug` form.
    ///
    /// ```
    /// # use anachron_history_check as anachron;
    /// use anachron::record::{Recorder, Specification};
    ///
    /// /// A generator of consecutive IDs.
    /// struct Ids;
    ///
    /// #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    /// struct Next;
    ///
    /// impl Specification for Ids {
    ///     type State = u64;
    ///     type Operation = Next;
    ///     type Reply = u64;
    ///
    ///     fn initial(&self) -> u64 {
    ///         0
    ///     }
    ///
    ///     fn step(&self, next: &u64, _: &Next, id: Option<&u64>) -> Option<u64> {
    ///         id.is_none_or(|id| id == next).then_some(next + 1)
    ///     }
    /// }
    ///
    /// let log = Recorder::of(Ids);
    /// log.call("orders", Next, || 0);
    /// log.call("users", Next, || 0);
    /// log.check().assert();
    ///
    /// log.call("users", Next, || 0);
    /// assert!(log.check().to_string().contains("Next cannot return 0 in state 1"));
    /// ```
    pub fn of(specification: S) -> Self {
        Self::with_semantics(specification)
    }

    /// Runs a blocking operation, records its interval and its reply, and returns the reply.
    pub fn call(
        &self,
        key: impl Display,
        operation: S::Operation,
        run: impl FnOnce() -> S::Reply,
    ) -> S::Reply {
        let pending = self.begin_blocking(key, operation);
        let reply = run();
        pending.finish(|_| Status::Ok(reply.clone()));
        reply
    }

    /// Checks the operations recorded so far. In a test, call [`Report::assert`] on the result.
    ///
    /// The report has no certificate, because the verifier knows only the built-in models.
    ///
    /// # Panics
    /// Panics if one client ran two operations concurrently.
    #[track_caller]
    pub fn check(&self) -> Report {
        let (specification, entries) = (&*self.semantics, self.log.entries());
        let label = |entry: &Entry<S::Operation, S::Reply>| {
            let is_read = specification.is_observer(&entry.operation, None);
            anachron_vocabulary::Operation::Custom { label: format!("{:?}", entry.operation).into(), is_read }
        };
        let history = log::history(&entries, label, |reply| match format!("{reply:?}").as_str() {
            "()" => Reply::Done,
            text => Reply::Value(Value::Literal(text.into())),
        });
        let checker = self.with_budget(Checker::new());
        expect_report(
            checker.check_custom(history, |history, budget| {
                check_keys(specification, &entries, history, budget)
            }),
        )
    }
}

/// Looks up recorded operations, and shows states in their `Debug` form.
struct Recorded<F>(F);

impl<S: Specification<State: Debug>, F: Fn(OperationId) -> Event<S>> Diagnose<S> for Recorded<F> {
    fn event(&self, id: OperationId) -> Event<S> {
        self.0(id)
    }

    fn describe(&self, state: &S::State) -> String {
        format!("{state:?}")
    }
}

/// Checks each key separately and explains the first violation. `entries` correspond to the records of `history`.
fn check_keys<S: Specification<State: Debug, Operation: Debug, Reply: Debug>>(
    specification: &S,
    entries: &[Entry<S::Operation, S::Reply>],
    history: &History,
    budget: &mut Budget<'_>,
) -> (HistoryVerdict, Option<Explanation>) {
    let event = |id: OperationId| {
        let (Entry { operation, status, .. }, record) = (&entries[id.index()], history.record(id));
        let reply = if let Status::Ok(reply) = status { Some(reply.clone()) } else { None };
        let returned = record.returned().map_or(i64::MAX, |time| time.0);
        Event::<S> { operation: operation.clone(), reply, call: record.call.0, returned }
    };
    let mut by_key = vec![Vec::new(); history.keys.len()];
    for (id, record) in history.iter() {
        by_key[record.key.index()].push(id);
    }
    let subhistories = by_key.into_iter().zip(0..).map(|(mut ids, key)| {
        let operations = ids.len();
        ids.retain(|id| !matches!(entries[id.index()].status, Status::Failed));
        let events: Vec<_> = ids.iter().copied().map(event).collect();
        SubhistoryVerdict {
            operations,
            ..SubhistoryVerdict::from_specification(specification, Key(key), &ids, &events, budget)
        }
    });
    let verdict = HistoryVerdict { parts: subhistories.collect() };
    let explanation = verdict.first_violation(history).map(|(_, counterexample)| {
        explanation::explain(specification, &Recorded(event), history, counterexample)
            .expect("a counterexample has no linearization if `step` is a pure function")
            .explanation
    });
    (verdict, explanation)
}
