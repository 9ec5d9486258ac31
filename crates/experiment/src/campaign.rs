//! What becomes of a mode's promise in the harshest world that its fault model allows, under many seeds.
//!
//! Why it exists: "correct" is a claim about every run that the fault model allows. A campaign draws thousands of them and
//! asks six questions of each: is the history what was promised, linearizable or of a lower level that the judge knows? Was an
//! invariant broken on the way ([`crate::watch`])? Do replicas agree at rest as promised? Does an operation complete, asked at
//! any node, once the faults are over, and so do reads and writes that are first asked at each of them? And could the judge
//! decide at all?
//!
//! The world of a run is a story made from the mode ([`story()`]). The seeds take turns among clusters of five, three and four
//! nodes.

mod story;
mod tally;

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::{Level, State, grade_judged};
use anachron_checker::{Budget, CheckOptions, Decision, Judgement};
use anachron_history::History;
use anachron_scenario::{Scenario, Variant};
use anachron_sim::Rest;
use anachron_trace::Fingerprint;
use anachron_vocabulary::{Key, Outcome as Known, Value};

use crate::judge::Limits;
use crate::soundness::Trouble;
use crate::strategy::mode::{AtRest, Promise};
use crate::strategy::{Mode, OptionError, STRATEGIES, StrategyEntry, configure};
use crate::{Experiment, ExperimentError};

use story::LATE;
pub use story::{Setting, find, settings, story, story_id};
pub(crate) use story::{options, with_value};
pub use tally::{REPORT_HEAD, Tally, report};

/// The options that make a mode in a cluster of so many nodes, as a scenario has them.
pub fn options_of(mode: &Mode, nodes: u16) -> serde_json::Value {
    options(mode, nodes)
}

/// Which of so many worlds a seed's run is in.
fn world_of(seed: u64, worlds: usize) -> usize {
    usize::try_from(seed % worlds as u64).expect("below a number of worlds")
}

/// What the story of a seed's run of a mode's campaign is called.
pub fn story_of(mode: &Mode, seed: u64) -> String {
    let (entry, _) = find(mode.name).expect("a mode of the table");
    let settings = settings(entry);
    story_id(mode, settings[world_of(seed, settings.len())])
}

/// The arguments of `anachron run` that replay a seed's run of a mode's campaign.
pub fn replay(mode: &Mode, seed: u64) -> String {
    format!("{} --seed {seed}", story_of(mode, seed))
}

/// A mode and its worlds, ready to run under any seed.
pub struct Campaign {
    /// The mode.
    pub mode: &'static Mode,
    /// Its worlds, for each of its strategy's [`settings`].
    pub worlds: Vec<CampaignWorld>,
}

/// A world of a campaign: one story.
pub struct CampaignWorld {
    /// The story.
    pub scenario: Scenario,
    /// Its one variant, lowered.
    pub experiment: Experiment,
}

/// What became of one seed of a campaign.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The seed.
    pub seed: u64,
    /// The run's fingerprint; `None` if a replica panicked.
    pub fingerprint: Option<Fingerprint>,
    /// The verdict.
    pub decision: Decision,
    /// Whether the history is of the level that is promised instead of linearizability, if the judge knows that level.
    pub level: Option<State>,
    /// What kind of anomaly, if there is one.
    pub kind: Option<AnomalyKind>,
    /// The invariants that were broken.
    pub broken: Vec<String>,
    /// Whether replicas hold at rest what was promised.
    pub at_rest: bool,
    /// The operations that had to complete after healing and did not; empty: none.
    pub stuck: Vec<String>,
    /// How many operations were called.
    pub called: usize,
    /// How many of them were answered.
    pub answered: usize,
    /// How many faults were drawn.
    pub faults: usize,
}

impl Finding {
    /// True if everything that the mode promises held.
    pub fn is_clean(&self, mode: &Mode) -> bool {
        let promised = match mode.promise {
            Promise::Linearizable => self.decision == Decision::Linearizable,
            Promise::Less { .. } => {
                self.fingerprint.is_some() && self.level.is_none_or(|state| state == State::Holds)
            }
        };
        promised && self.broken.is_empty() && self.at_rest && self.stuck.is_empty()
    }
}

impl CampaignWorld {
    fn new(entry: &StrategyEntry, mode: &Mode, setting: Setting) -> Result<Self, ExperimentError> {
        let scenario = Scenario::parse(&story::text(entry, mode, setting, None))
            .unwrap_or_else(|errors| panic!("invalid campaign scenario for mode `{}`: {errors}", mode.name));
        let experiment = Experiment::new(&scenario, &scenario.variants[0])?;
        Ok(Self { scenario, experiment })
    }

    /// The story's one variant.
    pub fn variant(&self) -> &Variant {
        &self.scenario.variants[0]
    }
}

impl Campaign {
    /// The campaign of a mode.
    ///
    /// # Errors
    /// When the mode's strategy can't be made from its options; no mode of the table has such.
    ///
    /// # Panics
    /// When the story made from the mode is no scenario; no mode of the table has such.
    pub fn new(entry: &StrategyEntry, mode: &'static Mode) -> Result<Self, ExperimentError> {
        let worlds = settings(entry).iter().map(|&setting| CampaignWorld::new(entry, mode, setting));
        Ok(Self { mode, worlds: worlds.collect::<Result<_, _>>()? })
    }

    /// Gives the strategy a known bug.
    ///
    /// # Errors
    /// When the strategy has no such weakening.
    pub fn weaken(&mut self, weakening: &str) -> Result<(), OptionError> {
        for world in &mut self.worlds {
            let mut weakened = world.variant().strategy.clone();
            weakened.weakenings = vec![weakening.to_owned()];
            world.experiment.strategy = configure(&STRATEGIES, &world.scenario, &weakened)?;
        }
        Ok(())
    }

    /// The world of a seed's run.
    pub fn world(&self, seed: u64) -> &CampaignWorld {
        &self.worlds[world_of(seed, self.worlds.len())]
    }

    /// Runs and judges one seed. A replica that panics has broken an invariant of its own.
    pub fn finding(&self, seed: u64, limits: Limits, interrupted: &AtomicBool) -> Finding {
        let experiment = &self.world(seed).experiment;
        let world = experiment.world(seed);
        let faults = world.faults.len();
        // A run that is cut short would be found stuck.
        let to_its_end = AtomicBool::new(false);
        let watched = catch_unwind(AssertUnwindSafe(|| experiment.watched(&world, &to_its_end)));
        let (run, broken) = match watched {
            Ok(found) => found,
            Err(panic) => return Finding::panicked(seed, &*panic, faults),
        };
        let trial = experiment.judged(seed, run, broken, limits, interrupted);
        let (run, decision) = (&trial.run, trial.decision());
        let vanished = |trouble: &&Trouble| matches!(trouble, Trouble::Vanished(_));
        let vanished = trial.troubles.iter().find(vanished);
        let level = match self.mode.promise.judged_level() {
            Some(level) => {
                Some(graded(level, &run.history, &experiment.options, &trial.judgement, limits, interrupted))
            }
            None if self.mode.promise.keeps_siblings() => {
                Some(if vanished.is_none() { State::Holds } else { State::Violated })
            }
            None => None,
        };
        let records = &run.history.records;
        let rest = run.rest.as_ref();
        let mut stuck = stuck(&run.history);
        match rest {
            None => stuck.push("the run reached its step limit".to_owned()),
            Some(rest) if !rest.progressed => stuck.push("the final liveness probe".to_owned()),
            Some(_) => {}
        }
        Finding {
            seed,
            fingerprint: Some(run.fingerprint),
            decision,
            level,
            kind: experiment.explain(&trial).map(|explanation| explanation.kind),
            broken: trial
                .broken()
                .map(ToString::to_string)
                .chain(vanished.map(ToString::to_string))
                .collect(),
            at_rest: rest.is_some_and(|rest| agree(rest, self.mode.at_rest)),
            stuck,
            called: records.len(),
            answered: records.iter().filter(|record| matches!(record.outcome, Known::Ok(_))).count(),
            faults,
        }
    }
}

impl Finding {
    fn panicked(seed: u64, panic: &(dyn std::any::Any + Send), faults: usize) -> Self {
        let said = panic.downcast_ref::<String>().map(String::as_str);
        let said = said.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no panic message");
        Self {
            seed,
            fingerprint: None,
            decision: Decision::Undecided,
            level: None,
            kind: None,
            broken: vec![format!("a replica panicked: {said}")],
            at_rest: true,
            stuck: Vec::new(),
            called: 0,
            answered: 0,
            faults,
        }
    }
}

/// Whether a history is of a level below linearizability. Only that level is worked on: whoever else's turn it is, is
/// stopped at once.
fn graded(
    level: Level,
    history: &History,
    options: &CheckOptions,
    judgement: &Judgement,
    limits: Limits,
    interrupted: &AtomicBool,
) -> State {
    // The causal levels come out together, and begin with the first of them.
    let turn = if level == Level::Sequential { level } else { Level::CausalMemory };
    let is_its_turn = Cell::new(false);
    let deadline = limits.time.map(|time| Instant::now() + time);
    let mut stop = || {
        let late = deadline.is_some_and(|deadline| Instant::now() >= deadline);
        !is_its_turn.get() || late || interrupted.load(Ordering::Relaxed)
    };
    let mut budget = Budget::with_stop(&mut stop).memory(limits.memory);
    let mut begins = |begun| is_its_turn.set(begun == turn);
    grade_judged(history, options, judgement.clone(), &mut budget, &mut begins)
        .expect("a story's operations are those of its model")
        .state(level)
}

/// The operations of the clients that came after the faults, as far as they were not answered.
fn stuck(history: &History) -> Vec<String> {
    let is_late = |name: &str| LATE.iter().any(|late| name.starts_with(late));
    let open = history.records.iter().filter(|record| {
        is_late(history.client_name(record.client)) && !matches!(record.outcome, Known::Ok(_))
    });
    open.map(|record| format!("{} by {}", record.operation.name(), history.client_name(record.client)))
        .collect()
}

/// Whether replicas hold at rest what was promised.
fn agree(rest: &Rest, promised: AtRest) -> bool {
    match promised {
        AtRest::AllAgree => rest.converged,
        AtRest::MayDiffer => true,
        AtRest::MajorityAgrees => {
            let held = |key: Key, node: &Vec<(Key, Value)>| {
                node.iter().find(|(held, _)| *held == key).map(|(_, value)| value.clone())
            };
            let majority = rest.contents.len() / 2 + 1;
            rest.contents.iter().flatten().all(|&(key, _)| {
                let values: Vec<_> = rest.contents.iter().map(|node| held(key, node)).collect();
                values.iter().any(|one| values.iter().filter(|other| *other == one).count() >= majority)
            })
        }
    }
}
