//! Finds an operation that observed a value that no write can explain.
//!
//! ```text
//! w(1) ├──┤
//! w(2)       ├──┤
//! r→1              ├──┤    w(2) had overwritten 1 before the read was called
//! ```
//!
//! A read, or any operation that is valid in only one state, must follow a write of that state with no update
//! in between. That write was called before the read returned. It also cannot have returned before the call
//! of any update that returned before the read was called. Among those updates, the one called last gives the
//! tightest bound. A read of the initial state needs no write if there is no such update.
//!
//! This finds garbage reads and stale reads, the most common violations in real systems, at any concurrency
//! and in O(n log n) total time. It applies to objects such as registers, in which a state can only result
//! from an operation that writes that state (`Machine::has_fixed_results`).

use crate::machine::Machine;
use crate::search::instance::TimedOperation;

/// An operation whose result no write explains, and the preceding update that rules out earlier writes, if
/// there is one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Unexplained {
    pub(crate) operation: usize,
    pub(crate) overwrite: Option<usize>,
}

/// The writes of one state, sorted by call. Each entry has a write's call time, and the latest return time
/// among the writes up to and including it.
type Writers = Vec<(i64, i64)>;

/// Returns the earliest-returning operation whose result no write explains.
pub(crate) fn find_unexplained(machine: &dyn Machine, operations: &[TimedOperation]) -> Option<Unexplained> {
    if !machine.has_fixed_results() {
        return None;
    }
    let mut by_call: Vec<usize> = (0..operations.len()).collect();
    anachron_sorted::by_cached_key(&mut by_call, |&index| operations[index].call);
    let mut writers: Vec<Writers> = Vec::new();
    for &index in &by_call {
        let TimedOperation { class, call, returned, .. } = operations[index];
        if let Some(state) = machine.resulting_state(class) {
            let state = state as usize;
            if state >= writers.len() {
                writers.resize_with(state + 1, Vec::new);
            }
            let latest = writers[state].last().map_or(i64::MIN, |&(_, latest)| latest);
            writers[state].push((call, latest.max(returned.unwrap_or(i64::MAX))));
        }
    }
    // The successful updates, sorted by return. Each index is then replaced by that of the latest-called
    // update so far.
    let mut updates: Vec<(i64, usize)> = (0..operations.len())
        .filter(|&index| machine.resulting_state(operations[index].class).is_some())
        .filter_map(|index| Some((operations[index].returned?, index)))
        .collect();
    updates.sort_unstable();
    let mut last: Option<usize> = None;
    for (_, index) in &mut updates {
        last = last.filter(|&last| operations[last].call >= operations[*index].call).or(Some(*index));
        *index = last.expect("it was just set");
    }
    let overwrite_if_unexplained = |operation: &TimedOperation| -> Option<Option<usize>> {
        let state = machine.required_state(operation.class)?;
        let returned = operation.returned?;
        let before = updates.partition_point(|&(returned, _)| returned < operation.call);
        let overwrite = before.checked_sub(1).map(|position| updates[position].1);
        let since = overwrite.map_or(i64::MIN, |overwrite| operations[overwrite].call);
        let has_writer = writers.get(state as usize).is_some_and(|writers| {
            let called_in_time = writers.partition_point(|&(call, _)| call <= returned);
            called_in_time > 0 && writers[called_in_time - 1].1 >= since
        });
        (!has_writer && (state != machine.initial() || overwrite.is_some())).then_some(overwrite)
    };
    operations
        .iter()
        .enumerate()
        .filter_map(|(index, operation)| {
            overwrite_if_unexplained(operation)
                .map(|overwrite| (operation.returned, Unexplained { operation: index, overwrite }))
        })
        .min_by_key(|&(returned, unexplained)| (returned, unexplained.operation))
        .map(|(_, unexplained)| unexplained)
}
