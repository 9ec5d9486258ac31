//! Breadth-first search over all interleavings, so the first violation found has a shortest path.

use anachron_node::Claim;
use anachron_vocabulary::NodeId;

use crate::dead_messages::DeadMessages;
use crate::election::{Election, elect};
use crate::nodes::{MessageId, Nodes};
use crate::observations::Observation;
use crate::path::{reconstruct_path, replay};
use crate::plan::{Plan, ResponseChecker};
use crate::report::{Outcome, PathStep, Progress, Reached, Report};
use crate::state_space::{StateSpace, Successor};
use crate::table::Visited;

/// An exhaustive search of a bounded model.
pub struct Search<'a> {
    space: StateSpace<'a>,
    /// The progress to report: the highest state count and depth of any pass so far.
    best: Progress,
    /// The names of the timers that fire in the counterexample.
    timers: Vec<Option<String>>,
}

/// The states at one depth, stored contiguously.
#[derive(Default)]
struct Level {
    words: Vec<u32>,
    /// The metadata of each state, including its end offset in `words`.
    entries: Vec<Successor>,
}

impl Level {
    fn bytes(&self) -> usize {
        size_of_val(&*self.words) + size_of_val(&*self.entries)
    }
}

/// The states discovered in one pass.
struct Discovered {
    visited: Visited,
    /// Each state's predecessor and the action that led from it, in discovery order.
    parents: Vec<(u32, u32)>,
    /// The next level to expand.
    next: Level,
}

impl Discovered {
    fn new(initial_hash: u64) -> Self {
        let mut visited = Visited::new();
        visited.insert(initial_hash);
        Self { visited, parents: vec![(0, 0)], next: Level::default() }
    }

    fn bytes(&self) -> usize {
        self.visited.bytes() + size_of_val(&*self.parents) + self.next.bytes()
    }

    /// Adds the pending successors that have not been visited to the next level.
    fn add_successors(&mut self, space: &mut StateSpace<'_>) {
        self.visited.prefetch(space.successors.iter().map(|entry| entry.hash));
        for (words, entry) in space.pending_successors() {
            if self.visited.insert(entry.hash) {
                self.parents.push((entry.parent, entry.action));
                self.next.words.extend_from_slice(words);
                self.next.entries.push(Successor { end: self.next.words.len(), ..entry });
            }
        }
        space.clear_successors();
    }
}

/// The number of states to expand before their successors are looked up in the visited set as one batch.
const BATCH: u32 = 32;

/// The number of states expanded between progress callbacks. It is a multiple of `BATCH`, so that no
/// successors are pending at a callback.
const PROGRESS_INTERVAL: u32 = 512 * BATCH;

/// A pass that has dropped a live message continues until the number of expanded states has grown by this
/// factor, and only then restarts.
const OVERRUN_FACTOR: u32 = 4;

impl<'a> Search<'a> {
    /// Creates a search.
    ///
    /// If `reduce` is set, the search drops messages whose delivery cannot change anything, and skips steps
    /// whose result is reached by another path. This makes it faster without changing what it finds.
    pub fn new(
        nodes: &'a mut dyn Nodes,
        checker: &'a mut dyn ResponseChecker,
        plan: &'a Plan,
        reduce: bool,
    ) -> Self {
        Self {
            space: StateSpace::new(nodes, checker, plan, reduce),
            best: Progress::default(),
            timers: Vec::new(),
        }
    }

    /// Disables sleep sets, so that no step is skipped. The same states are visited.
    pub fn take_all_steps(&mut self) {
        self.space.use_sleep_sets = false;
    }

    /// Also checks that the commit index of a running node never decreases. Call it before any step is taken.
    pub fn require_monotonic_commits(&mut self) {
        self.space.steps.monitors.monotonic_commits = true;
    }

    /// Also checks the promises and the successors that replicas declare. Call it before any step is taken.
    pub fn require_obligations(&mut self) {
        self.space.steps.monitors.has_obligations = true;
    }

    /// Returns the claims that messages have made, on any path.
    pub fn claims(&self) -> impl Iterator<Item = Claim> {
        self.space.steps.monitors.observed().filter_map(|observation| match observation {
            Observation::Claim(claim) => Some(*claim),
            _ => None,
        })
    }

    /// Returns whether a node has shown a [log](anachron_node::AuditedLog).
    pub fn has_log(&self) -> bool {
        let mut observed = self.space.steps.monitors.observed();
        observed.any(|observation| matches!(observation, Observation::Status(status) if status.log.is_some()))
    }

    /// Starts from a cluster that has elected a leader without faults, and returns whether there is one. The timers of that
    /// election do not count towards the bound. A counterexample begins with its steps.
    pub fn start_elected(&mut self) -> bool {
        self.space.elected = elect(&mut self.space, Election::ByTimers);
        self.space.elected.is_some()
    }

    /// Starts as a script does: from an idle cluster, in which the `candidate` has timed out if there is one. Returns whether the
    /// cluster becomes idle.
    pub fn start_scripted(&mut self, candidate: Option<NodeId>) -> bool {
        self.space.elected = elect(&mut self.space, Election::Scripted(candidate));
        self.space.elected.is_some()
    }

    /// Returns the number of steps with which a counterexample begins, and which lead to the state from which the search starts.
    pub fn start_length(&self) -> usize {
        self.space.elected.as_ref().map_or(0, |elected| elected.actions.len())
    }

    /// Returns the name of each timer that fires in the counterexample, in order, if the nodes know it.
    pub fn fired_timers(&self) -> &[Option<String>] {
        &self.timers
    }

    /// Searches until all states are visited, a violation is found, or `should_continue` returns false. The
    /// callback is polled periodically.
    pub fn run(&mut self, should_continue: &mut dyn FnMut(Progress) -> bool) -> Report {
        for passes in 1.. {
            if let Some(report) = self.run_pass(passes, should_continue) {
                return report;
            }
        }
        unreachable!("each restart learns one of finitely many facts about messages")
    }

    /// Returns the messages that the nodes send when they first boot.
    pub fn initial_messages(&mut self) -> Vec<MessageId> {
        let (_, sent, _) = self.space.boot();
        sent.into_iter().map(MessageId).collect()
    }

    /// Runs one pass from the initial state. Returns `None` if it dropped a live message and must restart.
    fn run_pass(&mut self, passes: u32, should_continue: &mut dyn FnMut(Progress) -> bool) -> Option<Report> {
        if let Some(dead_messages) = &mut self.space.dead_messages {
            dead_messages.start_pass();
        }
        let (initial, violation) = self.space.initial_state();
        let hash = self.space.hash_state(&initial);
        let mut discovered = Discovered::new(hash);
        let mut level = Level {
            entries: vec![Successor { end: initial.len(), hash, ..Successor::default() }],
            words: initial,
        };
        let mut terminal = Visited::new();
        let (mut steps, mut depth, mut index, mut expanded_while_valid) = (0, 0, 0_u32, 0);
        let mut outcome =
            violation.map_or(Outcome::Sound, |violation| Outcome::Wrong(self.describe_path(&[]), violation));
        'levels: while !level.entries.is_empty() && outcome == Outcome::Sound {
            let mut start = 0;
            for entry in &level.entries {
                let state = &level.words[start..entry.end];
                start = entry.end;
                let pending = self.space.successors.len();
                let step_count = self.space.expand(state, index, entry);
                steps += step_count as u64;
                if let Some((action, violation)) = self.space.violation.take() {
                    self.space.successors.truncate(pending);
                    discovered.add_successors(&mut self.space);
                    if self.needs_restart() {
                        return None;
                    }
                    let path = reconstruct_path(&discovered.parents, index, action);
                    outcome = Outcome::Wrong(self.describe_path(&path), violation);
                    break 'levels;
                }
                if step_count == 0 {
                    let header_len = self.space.header_len();
                    terminal.insert(self.space.hash_state(&state[..header_len]));
                }
                index += 1;
                if index % BATCH == 0 {
                    discovered.add_successors(&mut self.space);
                }
                if index % PROGRESS_INTERVAL == 0 {
                    self.best.bytes = discovered.bytes() + level.bytes() + self.space.steps.monitors.bytes();
                    self.best.states = self.best.states.max(discovered.visited.len());
                    if !should_continue(self.best) {
                        outcome = Outcome::Stopped;
                        break 'levels;
                    }
                }
            }
            discovered.add_successors(&mut self.space);
            level = std::mem::take(&mut discovered.next);
            depth += 1;
            // Once a live message has been dropped, the pass must be repeated. Continuing for a while reveals
            // other such messages, which saves restarts.
            if !self.needs_restart() {
                expanded_while_valid = index;
                self.best.depth = self.best.depth.max(depth);
            } else if level.entries.is_empty() || index >= expanded_while_valid * OVERRUN_FACTOR {
                return None;
            }
            self.best.states = self.best.states.max(discovered.visited.len());
            if !level.entries.is_empty() && !should_continue(self.best) {
                outcome = Outcome::Stopped;
                break;
            }
        }
        if outcome != Outcome::Stopped {
            self.best.states = discovered.visited.len();
        }
        let space = &self.space;
        let reached = Reached {
            nodes: space.steps.reached_states(),
            judged: space.checker.reached(),
            ends: terminal.len(),
        };
        let (progress, answered, nodes) = (self.best, space.any_succeeded, space.steps.nodes.counts());
        Some(Report { progress, reached, steps, passes, nodes, answered, outcome })
    }

    /// Returns the steps of the election, if there is one, and then those of a path.
    fn describe_path(&mut self, path: &[u32]) -> Vec<PathStep> {
        let election = self.space.elected.as_ref().map_or(&[][..], |elected| &elected.actions);
        let actions = [election, path].concat();
        let (steps, timers) = replay(&mut self.space, &actions);
        self.timers = timers;
        steps
    }

    /// Returns whether this pass has dropped a message that turned out to be live.
    fn needs_restart(&self) -> bool {
        self.space.dead_messages.as_ref().is_some_and(DeadMessages::needs_restart)
    }
}
