//! Counts the operations that returned a result, detects when results stopped arriving, and finds the clients
//! that never received one.
//!
//! A data store that crashes after three operations still has a linearizable history, so runs report these
//! statistics alongside the verdict.

use anachron_vocabulary::{ClientId, Operation, Outcome};

use crate::{Record, Timestamp};

/// Response statistics for a history.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ResponseStats {
    /// The number of operations that were called.
    pub called: usize,
    /// The number of operations that returned a result, including failed lock acquisitions, which are assumed
    /// to have found the lock held.
    pub answered: usize,
    /// The time of the last result, if responses stopped while clients were still sending requests. It is
    /// zero if no operation ever returned a result.
    pub none_since: Option<Timestamp>,
}

impl ResponseStats {
    /// Computes the statistics for a run that ended at `end`.
    ///
    /// An operation that is still pending at `end` may have been about to return. It counts as stalled only
    /// if it has waited more than twice as long as the slowest operation that returned a result.
    pub fn from_records(records: &[Record], end: Timestamp) -> Self {
        let responses = records.iter().filter(|record| has_result(record));
        let (mut answered, mut last, mut longest) = (0, None, 0);
        for record in responses {
            let returned = record.end.unwrap_or(record.call);
            answered += 1;
            last = last.max(Some(returned));
            longest = longest.max(returned.0 - record.call.0);
        }
        let is_stalled = |record: &&Record| match record.end {
            _ if has_result(record) => false,
            Some(stopped_at) => last.is_none_or(|last| stopped_at > last),
            None => end.0.saturating_sub(record.call.0) > 2 * longest,
        };
        let has_stopped = records.iter().any(|record| is_stalled(&record))
            && last.is_none_or(|last| end.0.saturating_sub(last.0) > 2 * longest);
        Self {
            called: records.len(),
            answered,
            none_since: has_stopped.then(|| last.unwrap_or(Timestamp(0))),
        }
    }
}

/// Returns the clients that sent requests but never received a result, in a run that ended at `end`.
///
/// As in [`ResponseStats`], a pending operation counts only if it has waited more than twice as long as the
/// slowest operation that returned a result.
pub fn unanswered_clients(records: &[Record], end: Timestamp) -> Vec<ClientId> {
    let duration = |record: &Record| record.end.unwrap_or(end).0.saturating_sub(record.call.0);
    let longest = records.iter().filter(|record| has_result(record)).map(duration).max().unwrap_or(0);
    let waited = |record: &&Record| record.end.is_some() || duration(record) > 2 * longest;
    let mut clients: Vec<ClientId> = records.iter().filter(waited).map(|record| record.client).collect();
    anachron_sorted::ascending(&mut clients);
    clients.dedup();
    clients.retain(|client| !records.iter().any(|record| record.client == *client && has_result(record)));
    clients
}

/// Describes the result of [`unanswered_clients`], for example "M and N receive no response in time".
pub fn describe_unanswered(clients: &[String]) -> String {
    match clients {
        [] => "every client receives a response".to_owned(),
        [only] => format!("{only} receives no response in time"),
        [first @ .., last] => format!("{} and {last} receive no response in time", first.join(", ")),
    }
}

fn has_result(record: &Record) -> bool {
    match record.outcome {
        Outcome::Ok(_) => true,
        Outcome::Failed => record.operation == Operation::Acquire,
        Outcome::Unknown => false,
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::{ClientId, Key, Reply};

    use super::*;

    /// Returns `answered` and `none_since` for operations given as `(call, end, outcome)`, in a run that ends
    /// at time 100.
    fn stats(records: &[(i64, Option<i64>, Outcome)]) -> (usize, Option<i64>) {
        let record = |(client, (call, end, outcome)): (usize, &(i64, Option<i64>, Outcome))| Record {
            client: ClientId::from_index(client),
            key: Key(0),
            operation: Operation::Write(1.into()),
            call: Timestamp(*call),
            end: end.map(Timestamp),
            outcome: outcome.clone(),
        };
        let records: Vec<Record> = records.iter().enumerate().map(record).collect();
        let actual = ResponseStats::from_records(&records, Timestamp(100));
        (actual.answered, actual.none_since.map(|since| since.0))
    }

    #[test]
    fn finds_clients_without_responses() {
        let record = |client, call, end: Option<i64>, outcome| Record {
            client: ClientId(client),
            key: Key(0),
            operation: Operation::Read,
            call: Timestamp(call),
            end: end.map(Timestamp),
            outcome,
        };
        let done = || Outcome::Ok(Reply::Value(1.into()));
        let records = [
            record(0, 0, Some(10), done()),
            record(0, 20, Some(40), Outcome::Unknown),
            record(1, 5, Some(6), Outcome::Failed),
            record(2, 5, None, Outcome::Unknown),
            record(3, 85, None, Outcome::Unknown),
        ];
        assert_eq!(
            unanswered_clients(&records, Timestamp(100)),
            [ClientId(1), ClientId(2)],
            "client 3 has only just sent its request"
        );
    }

    #[test]
    fn detects_when_responses_stop() {
        let done = || Outcome::Ok(Reply::Done);
        let (answered, lost) = ((10, Some(15), done()), (20, Some(70), Outcome::Unknown));
        assert_eq!(stats(&[answered.clone(), lost.clone()]), (1, Some(15)));
        assert_eq!(stats(&[lost.clone(), (92, Some(98), done())]), (1, None), "a later operation succeeds");
        assert_eq!(stats(&[answered.clone(), (30, None, Outcome::Unknown)]), (1, Some(15)));
        assert_eq!(
            stats(&[(91, Some(96), done()), (97, None, Outcome::Unknown)]),
            (1, None),
            "the last operation is still in progress"
        );
        assert_eq!(stats(&[answered]), (1, None), "no further requests");
        assert_eq!(stats(&[lost]), (0, Some(0)));
        assert_eq!(stats(&[]), (0, None));
    }
}
