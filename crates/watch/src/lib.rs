//! Watches the nodes of a run, step by step, for what no correct strategy ever does.
//!
//! A history shows a broken protocol only when a client happens to notice. The watch notices at the wrong step itself: a second
//! vote in a term, an entry that counts as committed and is on too few disks, a token with two holders. `run`, `sweep` and
//! `campaign` all have it.
//!
//! Three sources, all of them data, so that a watched run costs little more than a blind one:
//! - what a node's log holds after each step ([`AuditedLog`](anachron_node::AuditedLog));
//! - what each message commits its sender to ([`Claim`]);
//! - what replicas find broken themselves ([`Context::broken`](anachron_node::Context::broken)).
//!
//! # A new invariant
//! A row of [`Invariant`] in the file of its family, with the topics that it is about, and its function: of what is known and what
//! is seen next, it says what is wrong. What it has to remember is in `known`.

mod ballots;
mod elections;
mod invariant;
mod known;
mod known_log;
mod leases;
mod logs;
mod lookout;
pub mod meter;
mod sequences;

use anachron_node::Claim;
use anachron_trace::{Attention, Audit, Event, Happening, Observer};
use anachron_vocabulary::{NodeId, VirtualTime};

pub use invariant::{Breach, INVARIANTS, Invariant, invariant_title};
pub use lookout::Lookout;

use known::{Known, Seen};
use known_log::LoggedEntry;
use sequences::COMMITTED_STAYS;

/// Looks on, and keeps what was broken.
#[derive(Clone, Debug, Default)]
pub struct Watch {
    known: Known,
    /// Each broken invariant once.
    breaches: Vec<Breach>,
    /// Every broken invariant but that of the commit point, once, in words.
    pub broken: Vec<String>,
    /// That a node's commit point went back while it was up, in words.
    pub went_back: Vec<String>,
    /// How far logs match, while that is compared with what is known; kept for its capacity.
    places: Vec<u64>,
}

impl Watch {
    /// A watch that calls the nodes by these names.
    pub fn of(names: Vec<String>) -> Self {
        Self { known: Known::new(names), ..Self::default() }
    }

    /// What was broken, each invariant once. Strategies without a commit point of their own are not held to it.
    pub fn breaches(self, keeps_commits: bool) -> Vec<Breach> {
        let counts = |breach: &Breach| keeps_commits || breach.invariant != COMMITTED_STAYS;
        self.breaches.into_iter().filter(counts).collect()
    }

    #[cold]
    fn note(&mut self, invariant: &'static str, at: VirtualTime, text: String) {
        if let Some(before) = self.breaches.iter_mut().find(|before| before.invariant == invariant) {
            before.times += 1;
            return;
        }
        let breach = Breach { invariant, at, text, times: 1 };
        let told = if invariant == COMMITTED_STAYS { &mut self.went_back } else { &mut self.broken };
        told.push(breach.to_string());
        self.breaches.push(breach);
    }

    /// Holds something against every invariant, and remembers it.
    #[inline(always)]
    #[allow(clippy::inline_always)] // each caller sees one kind of thing, and needs one arm
    fn see(&mut self, time: VirtualTime, seen: Seen<'_>) {
        for invariant in invariant::about(&self.known, &seen) {
            if let Some(text) = (invariant.breach)(&self.known, &seen) {
                self.note(invariant.name, time, text);
            }
        }
        self.known.learn(seen);
    }

    /// Looks at an event, if invariants are about it.
    pub fn look(&mut self, event: &Event) {
        let time = event.time;
        match &event.what {
            Happening::Crashed { node, .. } => self.known.node_mut(*node).crash(),
            &Happening::Role { node, role, term, commit, leads } => {
                let known = self.known.node_mut(node);
                let before = std::mem::replace(&mut known.commit, commit);
                // The first term of all, zero, belongs to nobody.
                (known.term, known.leads) = (term, leads && term > 0);
                if leads && term > 0 {
                    self.see(time, Seen::Leads { node, role, term });
                }
                if commit < before {
                    self.see(time, Seen::WentBack { node, before, commit });
                }
            }
            &Happening::Applied { node, changes, digest } => {
                self.see(time, Seen::Applied { node, changes, digest });
            }
            Happening::Broken { node, invariant, text } => {
                let text = format!("{} {text}", self.known.name(*node));
                self.note(invariant, time, text);
            }
            _ => {}
        }
    }

    /// Brings the known log up to date with the node's, entry by entry.
    #[inline(never)]
    fn compare(&mut self, audit: &Audit<'_>) {
        let Audit { time, node, log, ref outline, .. } = *audit;
        let mut changes_voters = false;
        let mut dropped = None;
        let keep = self.known.node(node).log.common(log, outline);
        if let Some(keep) = keep {
            if keep < self.known.node(node).log.last() {
                dropped = Some(keep);
                let known = &mut self.known.node_mut(node).log;
                let before = known.voters().to_vec();
                known.truncate(keep);
                changes_voters = before != known.voters();
            }
        } else {
            self.known.node_mut(node).log.restart(log);
        }
        let (mut place, mut term) = self.known.node(node).log.end();
        while place < outline.last {
            let previous_term = term;
            place += 1;
            term = if place == outline.last { outline.last_term } else { log.term(place) };
            let entry =
                LoggedEntry { term, digest: log.digest(place), previous_term, voters: log.voters(place) };
            self.see(time, Seen::Logged { node, place, entry: &entry });
            changes_voters |= entry.voters.is_some();
            self.known.node_mut(node).log.push(&entry);
        }
        // Looked at once the log is whole: a node that lost its last changes in a crash may have its old entries back.
        if let Some(keep) = dropped {
            self.see(time, Seen::Dropped { node, keep });
        }
        let known = &mut self.known.node_mut(node).log;
        known.compact(outline.base);
        known.is_uncertain = false;
        if changes_voters {
            self.see(time, Seen::Configured { node, in_force: &log.voters_in_force() });
        }
    }

    /// Sees how far a leader takes other logs for its own, where that is not as it was.
    #[inline(never)]
    fn compare_matches(&mut self, audit: &Audit<'_>) {
        let Audit { time, node: leader, log, .. } = *audit;
        let mut places = std::mem::take(&mut self.places);
        log.all_matched(&mut places);
        let matched = &mut self.known.node_mut(leader).matched;
        matched.resize(places.len(), 0);
        let mut from = 0;
        let differs = |(was, is): (&u64, &u64)| was != is;
        while let Some(step) =
            self.known.node(leader).matched[from..].iter().zip(&places[from..]).position(differs)
        {
            let (follower, place) = (NodeId::from_index(from + step), places[from + step]);
            from += step + 1;
            self.known.node_mut(leader).matched[follower.index()] = place;
            if follower != leader {
                self.see(time, Seen::Matched { leader, follower, place });
            }
        }
        self.places = places;
    }
}

impl Observer for Watch {
    fn attention(&self) -> Attention {
        Attention::Invariants
    }

    fn observe(&mut self, event: Event) {
        self.look(&event);
    }

    fn hear(&mut self, time: VirtualTime, node: NodeId, claim: Claim) {
        self.see(time, Seen::Said { node, claim: &claim });
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        let Audit { node, ref outline, .. } = *audit;
        let mut known = self.known.node_mut(node);
        if std::mem::replace(&mut known.term, audit.term) != audit.term {
            known.forget_matches();
        }
        let commits_more = std::mem::replace(&mut known.committed, outline.committed) < outline.committed;
        if !known.log.is_as_before(outline) {
            self.compare(audit);
            known = self.known.node_mut(node);
        }
        let durable = if audit.is_durable { outline.last } else { known.log.durable.max(outline.durable) };
        known.log.durable = durable.min(known.log.last());
        if std::mem::replace(&mut known.matched_digest, outline.matched) != outline.matched {
            self.compare_matches(audit);
        }
        if commits_more {
            self.see(audit.time, Seen::Committed { node, place: outline.committed });
        }
        let is_behind = self.known.latest.is_some_and(|(latest, _)| latest > audit.term);
        if is_behind && audit.log.reads_alone(audit.clock, audit.wall_clock) {
            self.see(audit.time, Seen::ReadsAlone { node, term: audit.term });
        }
    }
}

#[cfg(test)]
mod tests;
