//! Separates the operations that a scenario asks for from those that the simulator adds, such as final reads.

use std::borrow::Cow;

use anachron_history::{History, Record, ResponseStats, Timestamp};
use anachron_scenario::{Available, Completes, Expectation};
use anachron_sim::{Run, is_expiry};
use anachron_vocabulary::{VirtualDuration, VirtualTime};

pub(crate) fn to_virtual_time(timestamp: Timestamp) -> VirtualTime {
    VirtualTime(u64::try_from(timestamp.0).unwrap_or(0))
}

/// Returns the operations of a run without its final reads.
pub(crate) fn workload_records(history: &History, duration: VirtualDuration) -> &[Record] {
    let is_final = |record: &&Record| to_virtual_time(record.call).0 > duration.0;
    &history.records[..history.records.len() - history.records.iter().rev().take_while(is_final).count()]
}

/// Like [`workload_records`], but also omits the expiries of locks, for which no client awaits a response.
pub(crate) fn requests(history: &History, duration: VirtualDuration) -> Cow<'_, [Record]> {
    let records = workload_records(history, duration);
    let is_request = |record: &&Record| !is_expiry(history, record);
    if records.iter().all(|record| is_request(&record)) {
        records.into()
    } else {
        records.iter().filter(is_request).cloned().collect()
    }
}

/// Returns the response statistics of a run.
pub(crate) fn response_stats(run: &Run, duration: VirtualDuration) -> ResponseStats {
    ResponseStats::from_records(
        &requests(&run.history, duration),
        Timestamp(i64::try_from(duration.0).unwrap_or(i64::MAX)),
    )
}

/// Returns whether the scenario expects clients to receive no responses at the end of the run.
pub(crate) fn declares_silence(expect: &Expectation, duration: VirtualDuration) -> bool {
    let until_the_end =
        |available: &Available| available.completes == Completes::None && available.by.0 >= duration.0;
    expect.stalls == Some(true) || expect.available.iter().any(until_the_end)
}

/// Returns the time of the last response, or the end of the run if an operation is still pending then.
pub(crate) fn workload_end(history: &History, duration: VirtualDuration) -> VirtualTime {
    let records = workload_records(history, duration).iter();
    let requests = records.filter(|record| !is_expiry(history, record));
    VirtualTime(requests.map(|record| end_of(record, duration)).max().unwrap_or(0))
}

pub(crate) fn end_of(record: &Record, duration: VirtualDuration) -> u64 {
    record.end.map_or(duration.0, |end| end.0.unsigned_abs())
}
