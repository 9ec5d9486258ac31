//! Lowers the request rate of clients whose node cannot keep up.
//!
//! Keys are chosen in advance and retired after a while. A client that falls behind would use only keys that the others have
//! retired, which hides anomalies between nodes.
//!
//! A slow node lowers the total rate, and its clients build up a *backlog*, which they keep sending after `--time-limit`. The
//! test is rerun with fewer operations if a backlog lasts more than 5 s past that limit in a workload with final reads, or if a
//! client cannot finish in `lin-kv` or a transaction workload.
//!
//! A rerun never excuses an incorrect response or a node error. It excuses a kind of operation that never succeeded only if one
//! succeeds in the rerun.

use anachron_environment::Workload;
use anachron_history::History;
use anachron_scenario::Scenario;
use anachron_vocabulary::VirtualDuration;

/// Returns a copy of `scenario` in which each slow client keeps only an evenly spaced subset of its operations, or `None` if no
/// client was slow in `history`. The operations are scheduled over a period of `time`.
///
/// A client is slow if it did not finish its script, and its median latency exceeds the mean time between its operations.
/// Timeouts do not count, because a client catches up once a fault has ended.
pub(super) fn thin_slow_clients(
    scenario: &Scenario,
    history: &History,
    time: VirtualDuration,
) -> Option<Scenario> {
    let mut thinned = scenario.clone();
    let mut has_slow_client = false;
    for (index, client) in thinned.clients.iter_mut().enumerate() {
        let Workload::Script(script) = &mut client.workload else { continue };
        let called = || history.records.iter().filter(|record| record.client.index() == index);
        let mut latencies: Vec<u64> =
            called().filter_map(|record| Some(record.returned()?.0.abs_diff(record.call.0))).collect();
        anachron_sorted::ascending(&mut latencies);
        let Some(&median) = latencies.get(latencies.len() / 2) else { continue };
        let gap = (time.0 / script.len().max(1) as u64).max(1);
        if called().count() < script.len() && median > gap {
            // The margin covers latencies above the median.
            let stride = usize::try_from((median + median / 2).div_ceil(gap)).unwrap_or(usize::MAX);
            *script = script.drain(..).step_by(stride).collect();
            has_slow_client = true;
        }
    }
    has_slow_client.then_some(thinned)
}
