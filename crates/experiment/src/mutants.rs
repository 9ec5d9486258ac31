//! Known bugs, planted one at a time: after how many seeds does a campaign find each, and by what?
//!
//! A campaign that finds nothing proves little unless it would have found something. So every weakening is run in the very
//! worlds in which its strategy has to keep its promise ([`crate::campaign`]), and each question that a campaign asks is an
//! oracle of its own: what clients saw, what no correct run ever does, what replicas hold at rest, and who is still answered.
//! What is found is made [smaller](crate::shrink), down to the operations and faults that the bug needs.
//!
//! The plan is the one for all strategies and all bugs: nothing in it looks at what is planted.

use std::fmt;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::Decision;
use anachron_checker::levels::State;
use anachron_scenario::{Scenario, WriteError};
use serde_json::Value as Json;

use crate::Experiment;
use crate::campaign::{Campaign, Finding, story, story_of};
use crate::catalogue::{Case, Plan, verify};
use crate::judge::Limits;
use crate::shrink::{Settings, ShrinkError, Shrunk, Size, shrink};
use crate::strategy::mode::Promise;
use crate::strategy::{Mode, STRATEGIES, StrategyEntry, WeakeningDoc};
use crate::sweep::{in_order, over_seeds};

/// A known bug in a strategy.
#[derive(Clone, Copy)]
pub struct Mutant {
    /// The strategy.
    pub entry: &'static StrategyEntry,
    /// The bug.
    pub weakening: WeakeningDoc,
}

/// What can find a bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Oracle {
    /// The judge: what clients saw is not what was promised.
    History,
    /// The watch: an invariant was broken, or a replica panicked.
    Invariants,
    /// Replicas don't hold at rest what was promised.
    Rest,
    /// Operations are not answered once all has healed.
    Progress,
}

impl Oracle {
    /// All of them, in the order of the report's columns.
    pub const ALL: [Self; 4] = [Self::History, Self::Invariants, Self::Rest, Self::Progress];

    /// The head of its column.
    pub fn name(self) -> &'static str {
        match self {
            Self::History => "history",
            Self::Invariants => "invariants",
            Self::Rest => "at rest",
            Self::Progress => "progress",
        }
    }

    /// Returns the text to display for this check. [`name`](Self::name) is its stable JSON key.
    pub fn label(self) -> &'static str {
        match self {
            Self::History => "history",
            Self::Invariants => "invariant",
            Self::Rest => "convergence",
            Self::Progress => "liveness",
        }
    }

    /// True if it tells this run from a sound one.
    fn finds(self, mode: &Mode, finding: &Finding) -> bool {
        match self {
            Self::History if mode.promise == Promise::Linearizable => {
                finding.decision == Decision::NotLinearizable
            }
            Self::History => finding.level == Some(State::Violated),
            Self::Invariants => !finding.broken.is_empty(),
            Self::Rest => !finding.at_rest,
            Self::Progress => !finding.stuck.is_empty(),
        }
    }
}

/// How often a bug was found in the campaign of one mode.
#[derive(Clone, Debug)]
pub struct Caught {
    /// The mode.
    pub mode: &'static Mode,
    /// How many seeds were run.
    pub seeds: u64,
    /// How many of them each oracle found, in the order of [`Oracle::ALL`].
    pub by: [u64; 4],
    /// The seeds that any of them found, the first few.
    pub found: Vec<u64>,
    /// How many those are in all.
    pub times: u64,
}

/// Why a bug was not found, as far as runs can tell.
#[derive(Clone, Copy, Debug)]
pub struct Missed {
    /// How many runs were compared with those of the sound strategy.
    pub runs: u64,
    /// How many of them went another way.
    pub changed: u64,
    /// With more seeds: the first that shows the bug.
    pub later: Option<Later>,
}

/// A run that shows a bug.
#[derive(Clone, Copy, Debug)]
pub struct Later {
    /// In which mode.
    pub mode: &'static Mode,
    /// Under which seed.
    pub seed: u64,
    /// What finds it.
    pub by: Oracle,
}

/// In a sentence: that no run goes another way, after how many seeds the bug was found, or that it never showed.
impl fmt::Display for Missed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { runs, changed, later } = self;
        match later {
            Some(Later { mode, seed, by }) => {
                write!(f, "Found after {} seeds of {}, by the {} check.", seed + 1, mode.name, by.label())
            }
            None if *changed == 0 => {
                write!(f, "The bug changes none of the {runs} runs, and additional seeds do not expose it.")
            }
            None => write!(
                f,
                "The bug changes {changed} of {runs} runs but violates no guarantee, even with additional seeds."
            ),
        }
    }
}

/// How many seeds are kept of those that show a bug.
const KEPT: usize = 8;

/// After how many seeds a bug is found that shows in so many of them: half of the time, and nine times of ten. `None` if it
/// never showed.
///
/// ```
/// use anachron_experiment::mutants::until_found;
/// assert_eq!(until_found(100, 100), Some((1, 1)));
/// assert_eq!(until_found(1, 100), Some((69, 230)));
/// assert_eq!(until_found(0, 100), None);
/// ```
pub fn until_found(times: u64, seeds: u64) -> Option<(u64, u64)> {
    if times == 0 {
        return None;
    }
    if times >= seeds {
        return Some((1, 1));
    }
    #[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    // a few thousand
    let after = |chance: f64| {
        let missed = 1.0 - times as f64 / seeds as f64;
        // Seeds are independent: all of n miss it with `missed` to the n-th.
        ((1.0 - chance).ln() / missed.ln()).ceil() as u64
    };
    Some((after(0.5), after(0.9)))
}

impl Mutant {
    /// Every known bug of every strategy.
    pub fn all() -> Vec<Self> {
        let of = |entry: &'static StrategyEntry| {
            (entry.weakenings)().into_iter().map(move |weakening| Self { entry, weakening })
        };
        STRATEGIES.iter().flat_map(of).collect()
    }

    /// What its smallest case is called: the bug, and the strategy where several have it.
    pub fn id(&self) -> String {
        let has = |entry: &&StrategyEntry| {
            (entry.weakenings)().iter().any(|other| other.name == self.weakening.name)
        };
        let Self { entry, weakening } = self;
        if STRATEGIES.iter().filter(has).count() > 1 {
            format!("{}-in-{}", weakening.name, entry.name)
        } else {
            weakening.name.to_owned()
        }
    }

    /// The campaigns of every mode of the strategy: as it is, and with the bug.
    fn campaigns(&self) -> impl Iterator<Item = [Campaign; 2]> {
        self.entry.modes.iter().filter_map(|mode| {
            let [sound, mut weak] =
                [Campaign::new(self.entry, mode).ok()?, Campaign::new(self.entry, mode).ok()?];
            weak.weaken(self.weakening.name).ok()?;
            Some([sound, weak])
        })
    }

    /// Runs so many seeds of every mode of the strategy whose promise can be judged, and says in which the bug shows most.
    /// `None` if it never does. `ran` hears of every run.
    pub fn caught(
        &self,
        seeds: u64,
        threads: NonZeroUsize,
        limits: Limits,
        interrupted: &AtomicBool,
        ran: &(dyn Fn() + Sync),
    ) -> Option<Caught> {
        let mut best: Option<Caught> = None;
        let alone = Limits { threads: NonZeroUsize::MIN, memory: limits.memory / threads.get(), ..limits };
        for [sound, weak] in self.campaigns() {
            let mode = weak.mode;
            let mut caught = Caught { mode, seeds: 0, by: [0; 4], found: Vec::new(), times: 0 };
            let work = |seed| {
                let by = shown(&sound, &weak, seed, alone, interrupted);
                ran();
                (!interrupted.load(Ordering::Relaxed)).then_some((seed, by))
            };
            over_seeds(0..seeds, threads, interrupted, &work, &mut |(seed, by): &(u64, [bool; 4])| {
                caught.seeds += 1;
                for (count, found) in caught.by.iter_mut().zip(by) {
                    *count += u64::from(*found);
                }
                if by.contains(&true) {
                    caught.times += 1;
                    if caught.found.len() < KEPT {
                        caught.found.push(*seed);
                    }
                }
            });
            if caught.times > best.as_ref().map_or(0, |best| best.times) {
                best = Some(caught);
            }
        }
        best
    }

    /// Why so many seeds of every mode did not find the bug: do runs go another way with it, and does it show with more seeds, up
    /// to `most`?
    pub fn missed(
        &self,
        seeds: u64,
        most: u64,
        threads: NonZeroUsize,
        limits: Limits,
        interrupted: &AtomicBool,
        ran: &(dyn Fn() + Sync),
    ) -> Missed {
        let alone = Limits { threads: NonZeroUsize::MIN, memory: limits.memory / threads.get(), ..limits };
        let mut missed = Missed { runs: 0, changed: 0, later: None };
        for [sound, weak] in self.campaigns() {
            let work = |seed| {
                let [sound, weak] = [&sound, &weak].map(|campaign| {
                    let experiment = &campaign.world(seed).experiment;
                    experiment.watched(&experiment.world(seed), interrupted).0.fingerprint
                });
                ran();
                (!interrupted.load(Ordering::Relaxed)).then_some(sound != weak)
            };
            over_seeds(0..seeds, threads, interrupted, &work, &mut |&is_changed: &bool| {
                missed.runs += 1;
                missed.changed += u64::from(is_changed);
            });
        }
        for [sound, weak] in self.campaigns() {
            let work = |seed| {
                let by = shown(&sound, &weak, seed, alone, interrupted);
                ran();
                (!interrupted.load(Ordering::Relaxed)).then_some((seed, by))
            };
            // A mode is of use only if it shows the bug sooner.
            let until = missed.later.map_or(most, |later: Later| later.seed);
            in_order(seeds..until.max(seeds), threads, interrupted, &work, &mut |(seed, by): (
                u64,
                [bool; 4],
            )| {
                let Some(at) = by.iter().position(|&found| found) else { return ControlFlow::Continue(()) };
                missed.later = Some(Later { mode: weak.mode, seed, by: Oracle::ALL[at] });
                ControlFlow::Break(())
            });
        }
        missed
    }

    /// The smallest case of the bug, from the first of the seeds that were found which a story can tell: one that breaks a level
    /// below linearizability can't.
    pub fn smallest(
        &self,
        caught: &Caught,
        settings: Settings,
        interrupted: &AtomicBool,
        observe: &(dyn Fn(u64, Size) + Sync),
    ) -> Option<Shrunk> {
        let mut best: Option<Shrunk> = None;
        for &seed in &caught.found {
            let id = format!("{}+{}", story_of(caught.mode, seed), self.weakening.name);
            let scenario = Scenario::parse(&story(&id)?).ok()?;
            match shrink(&scenario, &scenario.variants[0], seed, settings, interrupted, observe) {
                Ok(shrunk) => {
                    let is_smaller = best.as_ref().is_none_or(|best| shrunk.after < best.after);
                    if is_smaller {
                        best = Some(shrunk);
                    }
                    // As small as a person wants it; otherwise another seed may have had more luck.
                    if best.as_ref().is_some_and(|best| best.after.operations + best.after.faults <= MOST) {
                        break;
                    }
                }
                Err(ShrinkError::Sound) => {}
                Err(_) => break,
            }
            if interrupted.load(Ordering::Relaxed) {
                break;
            }
        }
        let mut smallest = best?;
        smallest.scenario.id = self.id();
        Some(smallest)
    }
}

/// Which oracles tell a run with a bug from one without. What a sound run does as well is no sign of the bug.
fn shown(
    sound: &Campaign,
    weak: &Campaign,
    seed: u64,
    limits: Limits,
    interrupted: &AtomicBool,
) -> [bool; 4] {
    let finding = weak.finding(seed, limits, interrupted);
    let is_shown =
        !finding.is_clean(weak.mode) && sound.finding(seed, limits, interrupted).is_clean(weak.mode);
    Oracle::ALL.map(|oracle| is_shown && oracle.finds(weak.mode, &finding))
}

/// A case of so many operations and faults together needs no smaller one.
const MOST: usize = 8;

/// True if both variants of a case come out as the story says: then there is no need to look for it again.
pub fn is_as_told(scenario: &Scenario, limits: Limits, interrupted: &AtomicBool) -> bool {
    let case = |variant| Some(Case { variant, experiment: Experiment::new(scenario, variant).ok()? });
    let Some(cases) = scenario.variants.iter().map(case).collect::<Option<Vec<_>>>() else { return false };
    let plan = Plan { threads: limits.threads, limits, most_seeds: None };
    let mut is_met = true;
    verify(&cases, plan, interrupted, &|| (), &mut |_, verification| is_met &= verification.is_met());
    is_met
}

/// What goes wrong in a story, by the names that files have for it: `crash`, `cut`, and what an operator does. Each once.
///
/// # Errors
/// When no file can say the story.
pub fn needs(scenario: &Scenario) -> Result<Vec<String>, WriteError> {
    let text = scenario.to_json()?;
    let file: Json = serde_json::from_str(&text).expect("the text was read before");
    let beside = ["at", "until", "lasting", "label", "tell"];
    let mut names: Vec<String> = Vec::new();
    for list in ["faults", "operator"] {
        let entries = file[list].as_array().into_iter().flatten().filter_map(Json::as_object);
        for name in entries.flat_map(|entry| entry.keys()).filter(|name| !beside.contains(&name.as_str())) {
            if !names.contains(name) {
                names.push(name.clone());
            }
        }
    }
    Ok(names)
}
