//! Tries all orders, breadth first: what is found first is reached in the fewest steps.

use crate::nodes::{Input, MessageId, Nodes};
use crate::path::{moments, path};
use crate::plan::{Judge, Plan};
use crate::report::{Outcome, Progress, Reached, Report};
use crate::spent::Spent;
use crate::table::Visited;
use crate::world::{Follows, World};

/// All orders of a small world.
pub struct Search<'a> {
    world: World<'a>,
    /// The most that any pass has shown.
    best: Progress,
}

/// The states of one level, one behind the other.
#[derive(Default)]
struct Level {
    words: Vec<u32>,
    /// Where each ends, and how it was found.
    ends: Vec<Follows>,
}

impl Level {
    fn bytes(&self) -> usize {
        size_of_val(&*self.words) + size_of_val(&*self.ends)
    }
}

/// The states that a pass has found.
struct Found {
    seen: Visited,
    /// For each, in the order in which they were found: the one before it, and why it followed.
    ways: Vec<(u32, u32)>,
    /// Those that are looked at after this level.
    next: Level,
}

impl Found {
    fn new(first: u64) -> Self {
        let mut seen = Visited::new();
        seen.insert(first);
        Self { seen, ways: vec![(0, 0)], next: Level::default() }
    }

    fn bytes(&self) -> usize {
        self.seen.bytes() + size_of_val(&*self.ways) + self.next.bytes()
    }

    /// Keeps those of the world's followers that are new.
    fn take_in(&mut self, world: &mut World<'_>) {
        self.seen.fetch(world.follow.iter().map(|follows| follows.fingerprint));
        for (words, follows) in world.followers() {
            if self.seen.insert(follows.fingerprint) {
                self.ways.push((follows.before, follows.way));
                self.next.words.extend_from_slice(words);
                self.next.ends.push(Follows { end: self.next.words.len(), ..follows });
            }
        }
        world.forget_followers();
    }
}

/// The followers of so many states are looked up together.
const BATCH: u32 = 32;

/// So many states are looked at between two questions whether to go on. No batch is open then.
const ASKS_EVERY: u32 = 512 * BATCH;

/// After its first mistake a pass goes on until it has seen so many times the states.
const TOLERANCE: u32 = 4;

impl<'a> Search<'a> {
    /// A search that has not begun. With `drops_spent` it leaves out messages whose delivery would change nothing, and steps whose
    /// result it finds on another way: that makes it shorter, and changes nothing about what it finds.
    pub fn new(
        nodes: &'a mut dyn Nodes,
        judge: &'a mut dyn Judge,
        plan: &'a Plan,
        drops_spent: bool,
    ) -> Self {
        Self { world: World::new(nodes, judge, plan, drops_spent), best: Progress::default() }
    }

    /// Takes every step, also one whose result is found on another way. The states are the same.
    pub fn take_all_steps(&mut self) {
        self.world.may_sleep = false;
    }

    /// Searches until all states are seen, something wrong is found, or `goes_on` says no. It is asked now and then.
    pub fn run(&mut self, goes_on: &mut dyn FnMut(Progress) -> bool) -> Report {
        for passes in 1.. {
            if let Some(report) = self.pass(passes, goes_on) {
                return report;
            }
        }
        unreachable!("each pass learns something, and there is only so much to learn")
    }

    /// What the nodes send when they start.
    pub fn sent_at_first(&mut self) -> Vec<MessageId> {
        let mut sent = Vec::new();
        for node in 0..usize::from(self.world.plan.nodes) {
            let off = self.world.steps.off(node);
            let number = self.world.steps.number(off, Input::Boot);
            sent.extend(&self.world.steps.whole(number).sends);
        }
        sent
    }

    /// One search from the beginning. `None` if a message was dropped that mattered.
    fn pass(&mut self, passes: u32, goes_on: &mut dyn FnMut(Progress) -> bool) -> Option<Report> {
        if let Some(spent) = &mut self.world.spent {
            spent.begin();
        }
        let first = self.world.first();
        let fingerprint = self.world.fingerprint(&first);
        let mut found = Found::new(fingerprint);
        let mut level = Level {
            ends: vec![Follows { end: first.len(), fingerprint, ..Follows::default() }],
            words: first,
        };
        let mut ends = Visited::new();
        let (mut steps, mut depth, mut number, mut right) = (0, 0, 0_u32, 0);
        let mut outcome = Outcome::Sound;
        'levels: while !level.ends.is_empty() {
            let mut start = 0;
            for follows in &level.ends {
                let state = &level.words[start..follows.end];
                start = follows.end;
                let earlier = self.world.follow.len();
                let followers = self.world.look(state, number, follows);
                steps += followers as u64;
                if let Some((way, wrong)) = self.world.wrong.take() {
                    self.world.follow.truncate(earlier);
                    found.take_in(&mut self.world);
                    if self.was_wrong() {
                        return None;
                    }
                    let path = path(&found.ways, number, way);
                    outcome = Outcome::Wrong(moments(&mut self.world, &path), wrong);
                    break 'levels;
                }
                if followers == 0 {
                    let head = self.world.head();
                    ends.insert(self.world.fingerprint(&state[..head]));
                }
                number += 1;
                if number % BATCH == 0 {
                    found.take_in(&mut self.world);
                }
                if number % ASKS_EVERY == 0 {
                    self.best.bytes = found.bytes() + level.bytes();
                    self.best.states = self.best.states.max(found.seen.len());
                    if !goes_on(self.best) {
                        outcome = Outcome::Stopped;
                        break 'levels;
                    }
                }
            }
            found.take_in(&mut self.world);
            level = std::mem::take(&mut found.next);
            depth += 1;
            // What follows a mistake is not a proof, but it shows other mistakes: so there are fewer passes.
            if !self.was_wrong() {
                right = number;
                self.best.depth = self.best.depth.max(depth);
            } else if level.ends.is_empty() || number >= right * TOLERANCE {
                return None;
            }
            self.best.states = self.best.states.max(found.seen.len());
            if !level.ends.is_empty() && !goes_on(self.best) {
                outcome = Outcome::Stopped;
                break;
            }
        }
        if outcome != Outcome::Stopped {
            self.best.states = found.seen.len();
        }
        let world = &self.world;
        let reached = Reached { nodes: world.steps.met(), judged: world.judged.reached(), ends: ends.len() };
        let (progress, answered, nodes) = (self.best, world.answered, world.steps.nodes.counts());
        Some(Report { progress, reached, steps, passes, nodes, answered, outcome })
    }

    /// True if a message was dropped that mattered.
    fn was_wrong(&self) -> bool {
        self.world.spent.as_ref().is_some_and(Spent::was_wrong)
    }
}
