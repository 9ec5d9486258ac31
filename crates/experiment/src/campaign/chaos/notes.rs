//! Says which checks a chaos search leaves out, and how to include them.
//!
//! What the runs themselves have not done is known only afterwards, from their [`Coverage`](crate::Coverage).

use anachron_scenario::Check;

use super::Chaos;
use crate::coverage::{SearchNote, UNREACHABLE};
use crate::strategy::description::{Need, Situation};
use crate::strategy::mode::{Cluster, RequiredLinks};
use crate::swarm::{Kind, Rng, Stream};

/// The number of runs that are drawn, whichever seeds a search has, before a situation counts as unreachable.
const REACHABILITY_DRAFTS: u64 = 200;

impl Chaos<'_> {
    /// Returns the notes that apply to every seed.
    pub(in crate::campaign) fn notes(&self) -> Vec<SearchNote> {
        if !self.version.adapts {
            return Vec::new();
        }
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

    /// Returns a note if the guarantees of the user's configuration are about a situation that no run can reach.
    fn unreachable(&self) -> Option<SearchNote> {
        let own = self.given?.subject()?;
        let mut problems = Vec::new();
        for situation in own.description.situations.iter().filter(|situation| situation.applies_to(own)) {
            if let Some(need) = self.need_of_every_run(situation) {
                problems.push(format!("{}, which needs {}", situation.name, need.describe()));
            }
        }
        if problems.is_empty() {
            return None;
        }

        let text = format!("not tested, because your settings rule it out: {}", problems.join("; "));
        Some(SearchNote::new(UNREACHABLE, &text, ""))
    }

    /// Returns a prerequisite of a situation that the last draft lacks, unless some draft has them all.
    fn need_of_every_run(&self, situation: &Situation) -> Option<&'static Need> {
        let mut missing = None;
        for seed in 0..REACHABILITY_DRAFTS {
            let rng = &mut Rng::unscaled(seed, Stream::Theme);
            let theme = self.sample_theme(seed, rng);
            let scenario = self.compose(seed, theme, self.sample_feature(seed, theme), rng).scenario;
            let subject = self.full.declared.subject(&scenario, &scenario.variants[0])?;
            missing = Some(situation.missing_need(subject)?);
        }
        missing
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
