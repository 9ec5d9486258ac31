//! Measures the share of the operations that a metric leaves out. [`Sums::omissions`](super::Sums::omissions) decides whether that matters.

use anachron_findings::metrics::omissions::{Omitted, needed_shares};
use anachron_vocabulary::{Operation, Outcome};

use super::MetricValue;
use super::caveats::Context;
use super::clients::OperationSet;
use super::observed::MeasuredOperation;
use super::table::{Compute, proportion};

/// Returns the shares that these metrics may leave out.
pub(super) fn context_for(wanted: &[String]) -> Vec<Context<'_>> {
    let shares = needed_shares(wanted).into_iter();
    shares
        .map(|(omitted, operation)| Context {
            operation,
            ..Context::of_run(omitted.name(), definition(omitted))
        })
        .collect()
}

fn definition(omitted: Omitted) -> Compute {
    match omitted {
        Omitted::Unsuccessful => |set| proportion(set.count(has_no_result), set.operations.len() as u64),
        Omitted::Late => late_operations,
    }
}

/// A compare-and-set or an acquire that is refused has its result, whereas a read or a write that fails has none.
fn has_no_result(operation: &MeasuredOperation<'_>) -> bool {
    match operation.record.outcome {
        Outcome::Ok(_) => false,
        Outcome::Failed => matches!(operation.record.operation, Operation::Read | Operation::Write(_)),
        Outcome::Unknown => operation.record.end.is_some(),
    }
}

/// The share is the same whether or not another metric has followed the last requests to their end.
fn late_operations(set: &OperationSet<'_>) -> Option<MetricValue> {
    let late = set.count(|operation| operation.record.end.is_none() || operation.end > set.period.end);
    proportion(late + set.unsent(), set.operations.len() as u64 + set.unsent())
}
