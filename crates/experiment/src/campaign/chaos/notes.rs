//! Says what a chaos search leaves out, and how to include it.

use anachron_scenario::Check;

use super::{Chaos, Theme};
use crate::coverage::SearchNote;
use crate::strategy::description::{Need, Situation};
use crate::strategy::mode::{Cluster, RequiredLinks};
use crate::swarm::{Kind, Rng, Stream};

/// The number of runs that are drawn, whichever seeds a search has, before a situation counts as unreachable.
const REACHABILITY_DRAFTS: u64 = 200;

impl Theme {
    /// Returns what only the runs of this theme test.
    fn purpose(self) -> &'static str {
        match self {
            Self::Faults => "random faults",
            Self::NoFaults => "responses without retries",
            Self::Takeover | Self::Succession => "aimed leader changes",
            Self::Echoes => "messages from an earlier boot",
            Self::PatientClients => "completion of pending requests",
            Self::BareQuorum => "progress with a bare quorum",
            Self::FlakyFollower => "leader stability",
            Self::SlowRecovery => "catching up under load",
            Self::Reconfiguration | Self::InterruptedChange => "membership changes",
            Self::Amnesia => "restarts of a bare quorum",
            Self::Classic => "the classic schedule",
            Self::Ambush => "ambushes",
        }
    }
}

impl Chaos<'_> {
    /// Returns the notes that apply to every seed.
    pub(in crate::campaign) fn notes(&self) -> Vec<SearchNote> {
        if !self.version.adapts {
            return Vec::new();
        }
        let mut notes = self.ruled_out();
        notes.extend(self.unclaimed());
        notes.extend(self.unreachable());

        if let Some(given) = self.given {
            notes.extend(given.notes());
            if !given.fixes_faults() && !given.allows(Kind::ClockStep) {
                let text = "not tested: jumps of a clock, because you named the clocks' offsets";
                notes.push(SearchNote::new("clock-steps", text, "to test them, leave the skew to the seed"));
            }
            if !given.fixes_faults() && !given.allows(Kind::ClockDrift) {
                let text = "not tested: clocks that change their rate, because you named the drift";
                notes.push(SearchNote::new("clock-rates", text, "to test them, leave the drift to the seed"));
            }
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

    /// Returns a note for each named value that rules out some kinds of run.
    fn ruled_out(&self) -> Vec<SearchNote> {
        let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
        let ambush = self.version.has_ambushes.then_some(Theme::Ambush);
        let themes = self.version.themes.iter().map(|&(theme, _)| theme).chain(ambush);
        for theme in themes.filter(|&theme| self.suits_strategy(theme)) {
            let Some((_, named)) = self.obstacle(theme) else { continue };
            match groups.iter_mut().find(|(other, _)| *other == named) {
                Some((.., purposes)) if purposes.contains(&theme.purpose()) => {}
                Some((.., purposes)) => purposes.push(theme.purpose()),
                None => groups.push((named, vec![theme.purpose()])),
            }
        }

        let note = |(named, purposes): (&str, Vec<&str>)| {
            let text = format!("not tested, because you named {named}: {}", purposes.join(", "));
            SearchNote::new(&format!("named {named}"), &text, "to test them, leave that to the seed")
        };
        groups.into_iter().map(note).collect()
    }

    /// Returns a warning if the guarantees of the user's configuration are about a situation that no run can reach.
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

        let text = format!("unreachable with the values that you named: {}", problems.join("; "));
        Some(
            SearchNote::new("unreachable-situations", &text, "name fewer values, or add what is missing")
                .into_warning(),
        )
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
