//! Tests whether an object stays linearizable if its failed compare-and-sets observed another value.
//!
//! ```text
//! w(1), w(2)   cas(1→3) failed after w(2)      it fits at the end, where the value is not 1
//! ```
//!
//! Such an operation changes nothing, so it usually fits into the linearization that is already known. Only otherwise is the
//! object checked again.

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{OperationId, Outcome, Reply};

use crate::operations::reply_of;
use crate::{Budget, Object, Specification, Subhistory, SubhistoryVerdict, Verdict, VerdictKind};

const REJECTED: Reply = Reply::Answer(false);

impl Subhistory<'_> {
    /// Returns the verdict if the failed operations for which `is_observed` holds had returned `false`. `known` is the verdict
    /// without them.
    pub fn check_with_rejections(
        &self,
        known: &SubhistoryVerdict,
        is_observed: &dyn Fn(OperationId) -> bool,
        budget: &mut Budget<'_>,
    ) -> VerdictKind {
        let Verdict::Linearizable(order) = &known.verdict else { return known.verdict.kind() };
        let observed = self.failed.iter().filter(|&&id| is_observed(id));
        let mut rejections: Vec<&Record> = observed.map(|&id| self.history.record(id)).collect();
        anachron_sorted::by_cached_key(&mut rejections, |record| record.call);
        let initial = known.initial.as_ref().map_or(&self.initial, |found| &found.value).clone();
        let order: Vec<&Record> = order.0.iter().map(|&id| self.history.record(id)).collect();
        if rejections.is_empty() || fit(&Object { model: self.model, initial }, &order, &rejections) {
            return VerdictKind::Linearizable;
        }

        let rejected =
            rejections.into_iter().map(|record| Record { outcome: Outcome::Ok(REJECTED), ..record.clone() });
        let records = self.ids.iter().map(|&id| self.history.record(id).clone()).chain(rejected).collect();
        let history = History { records, ..History::default() };
        self.derived(&history).check_without_evidence(budget).verdict.kind()
    }
}

fn return_time(record: &Record) -> Timestamp {
    record.returned().unwrap_or(Timestamp(i64::MAX))
}

/// Returns whether `rejections`, which are in call order, can be inserted into a linearization. Each is placed as early as it can be.
fn fit(object: &Object, order: &[&Record], rejections: &[&Record]) -> bool {
    // The earliest return from each position on. An operation that was called later cannot be placed there.
    let mut deadlines = vec![Timestamp(i64::MAX); order.len() + 1];
    for (position, record) in order.iter().enumerate().rev() {
        deadlines[position] = deadlines[position + 1].min(return_time(record));
    }

    let mut state = object.initial();
    let mut upcoming = rejections.iter().copied().peekable();
    let mut waiting: Vec<&Record> = Vec::new();
    for (position, &deadline) in deadlines.iter().enumerate() {
        let must_wait = |record: &Record| object.step(&state, &record.operation, Some(&REJECTED)).is_none();
        waiting.retain(|record| must_wait(record));
        let mut deadline = waiting.iter().map(|record| return_time(record)).fold(deadline, Timestamp::min);
        while let Some(record) = upcoming.next_if(|record| record.call <= deadline) {
            if must_wait(record) {
                deadline = deadline.min(return_time(record));
                waiting.push(record);
            }
        }

        let Some(record) = order.get(position) else { break };
        match object.step(&state, &record.operation, reply_of(record)) {
            Some(next) if record.call <= deadline => state = next,
            _ => return false,
        }
    }
    waiting.is_empty()
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Operation;

    use super::*;
    use crate::testing::{TestRng, format_history, random_history};
    use crate::{CheckOptions, Model, naive, partition};

    mod slow {
        use super::*;

        #[test]
        fn agrees_with_the_naive_checker() {
            let (mut rng, options) = (TestRng::new(9), CheckOptions::new(Model::CasRegister));
            let mut counts = [0; 2];
            for _ in 0..20_000 {
                let strict = random_history(Model::CasRegister, &mut rng);
                let is_observed = |id: OperationId| {
                    let record = strict.record(id);
                    matches!(record.operation, Operation::CompareAndSet { .. })
                        && record.outcome == Outcome::Ok(REJECTED)
                };
                let mut lenient = strict.clone();
                for (id, _) in strict.iter().filter(|(id, _)| is_observed(*id)) {
                    lenient.records[id.index()].outcome = Outcome::Failed;
                }
                let object = &partition(&lenient, &options).expect("operations of the model")[0];
                let known = object.check(&mut Budget::default());
                if lenient.records != strict.records && known.verdict.kind() == VerdictKind::Linearizable {
                    let expected = naive::linearization(&strict, &options).is_some();
                    let verdict = object.check_with_rejections(&known, &is_observed, &mut Budget::default());
                    assert_eq!(verdict == VerdictKind::Linearizable, expected, "{}", format_history(&strict));
                    counts[usize::from(expected)] += 1;
                }
            }
            assert!(counts.iter().all(|&count| count > 50), "{counts:?}");
        }
    }
}
