//! Says which checks a chaos search leaves out, and how to include them.
//!
//! What the runs themselves have not done is known only afterwards, from their [`Coverage`](crate::Coverage).

use anachron_findings::coverage::SearchNote;
use anachron_scenario::{Check, Scenario};
use anachron_strategies::description::{Need, Situation};
use anachron_strategies::mode::{Cluster, RequiredLinks};
use anachron_strategies::rng::{Rng, Stream};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::{Chaos, Given};
use crate::events::promote;
use crate::swarm::Kind;

/// The number of runs that are drawn, whichever seeds a search has, before a situation counts as unreachable.
const REACHABILITY_DRAFTS: u64 = 200;

impl Chaos<'_> {
    /// Returns the notes that apply to every seed.
    pub(in crate::campaign) fn notes(&self) -> Vec<SearchNote> {
        let mut notes = Vec::from_iter(self.unclaimed());
        notes.extend(self.unreachable());

        if let Some(given) = self.given {
            notes.extend(given.notes());
        }
        if self.omits_recovery() {
            let text = "not checked: recovery after the faults, because a round trip may outlast the strategy's timeouts";
            notes.push(SearchNote::new("recovery", text, "to check it, lengthen the timeouts"));
        }
        if !self.full.trial.reaches_leader {
            notes.push(SearchNote::new(
                "routing",
                "not checked: that every node serves requests, because some neither forward nor redirect them",
                "clients and probes try other nodes instead",
            ));
        }
        notes
    }

    /// Names the situations that the guarantees of the user's configuration are about, and that no run can reach.
    ///
    /// That is a warning, unless the user's choice of faults is the reason: naming some faults is meant to exclude others.
    fn unreachable(&self) -> Vec<SearchNote> {
        let Some(own) = self.given.and_then(Given::subject) else { return Vec::new() };
        let situations = own.description.situations.iter().filter(|situation| situation.applies_to(own));
        let unmet =
            situations.filter_map(|situation| Some((situation.name, self.need_of_every_run(situation)?)));
        let (by_faults, by_options): (Vec<_>, Vec<_>) =
            unmet.partition(|(_, need)| self.needs_other_faults(need));

        let describe = |name, cause, hint, unmet: &[(&str, &Need)]| {
            let problems =
                unmet.iter().map(|(situation, need)| format!("{situation}, which needs {}", need.describe()));
            let text =
                format!("not tested, because {cause} it out: {}", problems.collect::<Vec<_>>().join("; "));
            let situations = unmet.iter().map(|&(situation, _)| situation);
            (!unmet.is_empty()).then(|| SearchNote::new(name, &text, hint).explaining(situations))
        };
        let note = describe("ruled-out-by-faults", "your choice of faults rules", "", &by_faults);
        let remedy = "name fewer values, or add what is missing";
        let warning = describe("unreachable-situations", "your settings rule", remedy, &by_options);
        note.into_iter().chain(warning.map(SearchNote::into_warning)).collect()
    }

    /// Returns a prerequisite of a situation that the last draft lacks, unless some draft has them all.
    fn need_of_every_run(&self, situation: &Situation) -> Option<&'static Need> {
        let mut missing = None;
        for scenario in self.drafts() {
            let subject = self.full.declared.subject(&scenario, &scenario.variants[0])?;
            missing = Some(situation.missing_need(subject)?);
        }
        missing
    }

    /// Returns whether the user has named the faults, and a draft would meet `need` with those that the seed chooses.
    fn needs_other_faults(&self, need: &Need) -> bool {
        if !self.given.is_some_and(Given::fixes_faults) {
            return false;
        }
        let unrestricted = Self { given: None, ..*self };
        self.drafts().zip(unrestricted.drafts()).any(|(mut scenario, other)| {
            scenario.faults = other.faults;
            // A search promotes nodes as part of its faults, but only if the strategy has manual failover.
            promote(&mut scenario, NodeId(0), VirtualTime::ZERO);
            let subject = self.full.declared.subject(&scenario, &scenario.variants[0]);
            subject.is_some_and(|subject| need.is_met(subject))
        })
    }

    /// Draws the scenarios that show what the search can reach.
    fn drafts(&self) -> impl Iterator<Item = Scenario> {
        (0..REACHABILITY_DRAFTS).map(|seed| {
            let rng = &mut Rng::unscaled(seed, Stream::Theme);
            let theme = self.sample_theme(seed, rng);
            self.compose(seed, theme, self.sample_feature(seed, theme), rng).scenario
        })
    }

    /// Returns a note on the checks that run, but cannot fail.
    fn unclaimed(&self) -> Option<SearchNote> {
        let mode = self.full.mode;
        let declared = self.full.declared;
        let behavior = self.full.behavior();
        let may_be_absent =
            mode.required_links() != Some(RequiredLinks::All) && mode.cluster == Cluster::Alike;
        let candidates = [
            (Check::Probes, "progress with a bare quorum (`Mode::goes_on`)", true),
            (
                Check::StableLeader,
                "leader stability (`Check::StableLeader`)",
                behavior.has_leader && may_be_absent,
            ),
            (Check::CatchUp, "catching up under load (`Check::CatchUp`)", may_be_absent),
            (Check::Completion, "responses without retries (`Check::Completion`)", true),
            (
                Check::Membership,
                "membership changes (`Check::Membership`)",
                !behavior.ignored.contains(&Kind::Membership),
            ),
        ];

        let names =
            candidates.into_iter().filter(|&(check, _, applies)| applies && !declared.claims(check, mode));
        let names: Vec<&str> = names.map(|(_, name, _)| name).collect();
        if declared.is_program {
            let text = "only observed: progress while nodes stay down, and responses without retries";
            return Some(SearchNote::new("unclaimed", text, "Maelstrom's protocol requires neither"));
        }
        (!names.is_empty()).then(|| {
            let text =
                format!("only observed, because the strategy does not claim them: {}", names.join(", "));
            SearchNote::new(
                "unclaimed",
                &text,
                "to require them, set `goes_on` in its mode and pass the checks to `Declared::checks`",
            )
        })
    }
}
