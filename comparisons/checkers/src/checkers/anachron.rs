//! Adapter for Anachron's checker, called through the same function as `anachron check`.

use std::sync::atomic::AtomicBool;

use anachron_checker::testing::initial;
use anachron_checker::{CheckOptions, Model, VerdictKind};
use anachron_experiment::check::{self, check_history};
use anachron_history::History;

use super::{Limits, PreparedCheck, Verdict, timed};

pub(super) fn prepare(model: Model, history: History, limits: Limits) -> PreparedCheck {
    let options = CheckOptions::new(model).initial(initial(model));
    // The checker's memory budget covers only its search tables, but the benchmark's limit applies to the entire
    // process. Reserve a quarter of that limit for other allocations.
    let memory = usize::try_from(limits.memory / 4 * 3).expect("the limit fits in `usize`");
    let limits = check::Limits { time: None, memory, threads: check::cores() };
    Box::new(move || {
        timed(|| {
            let result = check_history(&history, &options, limits, &AtomicBool::new(false))
                .expect("generated operations are valid for the model");
            match result.kind() {
                VerdictKind::Linearizable => Verdict::Linearizable,
                VerdictKind::NotLinearizable => Verdict::NotLinearizable,
                VerdictKind::Undecided => Verdict::Undecided,
            }
        })
    })
}
