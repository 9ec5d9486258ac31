//! Generates fault schedules by swarm testing (Groce et al. 2012).
//!
//! ```
//! use anachron_experiment::swarm::Swarm;
//! use anachron_scenario::{Model, Scenario};
//! use anachron_vocabulary::VirtualTime;
//!
//! let mut scenario = Scenario::new(Model::Register, 3, "raft");
//! Swarm::new(&scenario, VirtualTime::ZERO..VirtualTime(900_000_000)).add_faults(&mut scenario, 7);
//! assert!(!scenario.faults.is_empty());
//! ```
//!
//! A schedule that mixes every kind of fault rarely injects any one kind often enough to expose a bug. Each
//! seed therefore first samples a few *patterns*: a kind of fault with its own duration, rate, severity and
//! targets. The patterns are then scheduled in one of three ways:
//!
//! - **Independently**, except that a fault may be aligned with the start or end of another.
//! - **In episodes**, whose longer faults target the same node and end together. Many bugs appear only when a
//!   node rejoins with stale state while old messages are still in flight.
//! - **In rounds**, each of which may have its own partition and its own leader, as in Twins (Bano et al. 2021).
//!   This packs many interrupted leadership terms into a short run.
//!
//! Some schedules also deliver *late duplicates* of old messages when a partition heals or a node restarts or
//! resumes.
//!
//! The result consists of ordinary scheduled faults and operator actions, so it can be saved, replayed and
//! shrunk. Replay commands regenerate it from the seed, so changing the schedule of any seed requires a new
//! engine version.

mod environment;
mod kind;
mod pattern;
mod schedule;

use std::ops::Range;

use anachron_scenario::Scenario;
use anachron_strategies::rng::{NOMINAL_TIMEOUT, Rng, Stream};
use anachron_vocabulary::{VirtualDuration, VirtualTime};
pub use kind::Kind;
use pattern::Pattern;
use schedule::Schedule;

/// A way to schedule the patterns of a run.
#[derive(Clone, Copy)]
enum Style {
    Independent,
    Episodes,
    Rounds,
}

/// A generator of fault schedules, and the limits that they must respect.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Swarm {
    /// The interval in which every fault starts and ends.
    pub window: Range<VirtualTime>,
    /// The time after which the protocol typically suspects a failure. All durations are proportional to it. The default is
    /// 200 ms.
    pub timeout: VirtualDuration,
    /// The kinds of fault to choose from. The default is all of them.
    pub kinds: Vec<Kind>,
    /// The maximum number of patterns in one schedule. The default does not limit it.
    pub max_patterns: usize,
    /// The number of nodes, starting with the first, that node faults, partitions and membership changes may
    /// target. A fault on links between nodes affects only links that involve one of these nodes. The default
    /// is all nodes.
    pub targets: u16,
    /// The maximum number of distinct nodes that crash. The default is all nodes.
    pub max_crashed: u16,
    /// The maximum number of nodes that are crashed or paused at the same time. The default is all nodes.
    pub max_down: u16,
    /// The maximum clock drift, in parts per million. The default is 500,000.
    pub max_drift_ppm: i32,
    /// Whether faults may target the current leader. The default is false.
    pub has_leader: bool,
    /// The types of message that [`Kind::SlowMessages`] chooses from. The default is none.
    pub message_types: Vec<String>,
    /// Whether to schedule the patterns in rounds for every seed. Rounds require [`Kind::Partition`]; without
    /// it, episodes are used.
    pub(crate) uses_rounds: bool,
    nodes: u16,
}

impl Swarm {
    /// Creates a generator with the default limits for a scenario's cluster.
    pub fn new(scenario: &Scenario, window: Range<VirtualTime>) -> Self {
        let nodes = u16::try_from(scenario.cluster.nodes.len()).expect("nodes are numbered with 16 bits");
        Self {
            window,
            timeout: NOMINAL_TIMEOUT,
            kinds: Kind::all().collect(),
            max_patterns: usize::MAX,
            targets: nodes,
            max_crashed: nodes,
            max_down: nodes,
            max_drift_ppm: 500_000,
            has_leader: false,
            message_types: Vec::new(),
            uses_rounds: false,
            nodes,
        }
    }

    /// Adds the faults and operator actions of `seed` to a scenario.
    pub fn add_faults(&self, scenario: &mut Scenario, seed: u64) {
        let mut rng = Rng::new(seed, Stream::Faults, self.timeout);
        let is_allowed = |kind: &Kind| self.kinds.contains(kind) && kind.applies(self, scenario);
        let kinds: Vec<Kind> = Kind::all().filter(is_allowed).collect();
        if kinds.is_empty() || self.window.is_empty() {
            return;
        }
        let count = rng.choose(&[(2, 10), (4, 26), (7, 34), (12, 25), (20, 5)]).min(self.max_patterns);
        let pace = rng.choose_millis(&[(30, 5), (100, 24), (300, 39), (800, 32)]);
        let patterns: Vec<Pattern> =
            (0..count).map(|_| Pattern::sample(self, &kinds, pace, &mut rng)).collect();
        let mut schedule = Schedule::new(self, scenario, rng);
        let style =
            schedule.rng.choose(&[(Style::Independent, 27), (Style::Episodes, 42), (Style::Rounds, 30)]);
        match if self.uses_rounds { Style::Rounds } else { style } {
            Style::Independent => schedule.add_independent(&patterns),
            Style::Rounds if kinds.contains(&Kind::Partition) => schedule.add_rounds(&patterns, &kinds),
            Style::Episodes | Style::Rounds => schedule.add_episodes(&patterns),
        }
        if schedule.rng.percent(12) {
            schedule.add_late_duplicates();
        }
        if kinds.contains(&Kind::CrashWriting) && schedule.rng.percent(12) {
            schedule.add_torn_first_write();
        }
        schedule.finish();
    }
}
