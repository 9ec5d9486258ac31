//! Publishes the step that each simulation has reached, so that another thread can name a replica that never returns.
//!
//! A simulation only writes here, with two stores per step, so nothing in this module can change a run.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anachron_vocabulary::NodeId;

static RUNS: Mutex<Vec<Arc<Run>>> = Mutex::new(Vec::new());

/// The position of a run in which no replica is taking a step.
const BETWEEN_STEPS: u64 = u64::MAX;

struct Run {
    /// Tells two runs of one seed apart.
    serial: u64,
    seed: u64,
    /// The number of the latest step, above the 16 bits of its node.
    position: AtomicU64,
}

/// A step that a replica has not finished.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RunningStep {
    serial: u64,
    /// The seed of the run.
    pub seed: u64,
    /// The number of the step.
    pub step: u64,
    /// The node that takes it.
    pub node: NodeId,
}

/// Returns the unfinished steps of all simulations in this process.
pub fn running_steps() -> Vec<RunningStep> {
    runs().iter().filter_map(|run| run.latest_step()).collect()
}

fn runs() -> MutexGuard<'static, Vec<Arc<Run>>> {
    RUNS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Run {
    fn latest_step(&self) -> Option<RunningStep> {
        let position = self.position.load(Ordering::Relaxed);
        let node = NodeId(u16::try_from(position & 0xFFFF).expect("16 bits"));
        (position != BETWEEN_STEPS).then_some(RunningStep {
            serial: self.serial,
            seed: self.seed,
            step: position >> 16,
            node,
        })
    }
}

/// Lists a run in [`running_steps`] until it is dropped.
pub(crate) struct Progress(Arc<Run>);

impl Progress {
    pub(crate) fn start(seed: u64) -> Self {
        static SERIAL: AtomicU64 = AtomicU64::new(0);
        let serial = SERIAL.fetch_add(1, Ordering::Relaxed);
        let run = Arc::new(Run { serial, seed, position: AtomicU64::new(BETWEEN_STEPS) });
        runs().push(Arc::clone(&run));
        Self(run)
    }

    #[inline]
    pub(crate) fn enter(&self, step: u64, node: NodeId) {
        self.0.position.store(step << 16 | u64::from(node.0), Ordering::Relaxed);
    }

    #[inline]
    pub(crate) fn leave(&self) {
        self.0.position.store(BETWEEN_STEPS, Ordering::Relaxed);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        runs().retain(|run| !Arc::ptr_eq(run, &self.0));
    }
}
