//! Searches the neighbourhood of a run for the smallest edit that makes it fail, and for the remedies of its warnings.
//!
//! ```text
//! Nearby: if Bob retries, the run fails (mutual exclusion violation).
//! Run:    anachron run lock.json --set clients.Bob.retry.after_timeout=same-request
//! ```
//!
//! An edit is a list of `--set` options, so that it can be printed. It is reported only after the edited scenario has run as that
//! command would run it. Edits apply to the fields of the file, as those options do, so no text is parsed again.
//! The search is bounded by steps, so its result does not depend on the machine.

mod clients;
mod edit;
mod faults;
mod search;
mod settings;

use anachron_experiment::CoverageWarning;
use anachron_loader::quote;
use anachron_report::Style;
use anachron_report::number::count;
use anachron_report::text::paragraph;
use edit::{Edit, Kind};
use search::{Found, Goal, Search};

use super::{Report, Severity};

/// The number of warnings for which a remedy is sought.
const MAX_REMEDIES: usize = 3;

/// The edits that may cause a failure, starting with those that change the author's plan least.
const TOWARDS_FAILURE: [Kind; 10] = [
    Kind::Data,
    Kind::Retry,
    Kind::Timeout,
    Kind::Target,
    Kind::Fault,
    Kind::Call,
    Kind::Promotion,
    Kind::Lag,
    Kind::NewFault,
    Kind::Safeguard,
];

/// Moving an operation away from a fault lets it succeed, but defeats its purpose, so that comes last.
const TOWARDS_SUCCESS: [Kind; 8] = [
    Kind::Data,
    Kind::Retry,
    Kind::Timeout,
    Kind::Promotion,
    Kind::Target,
    Kind::Setting,
    Kind::Call,
    Kind::Fault,
];

const TOWARDS_EFFECT: [Kind; 6] =
    [Kind::Fault, Kind::Setting, Kind::Promotion, Kind::Call, Kind::Target, Kind::NewFault];

/// The results of all searches around one run.
#[derive(Default)]
pub(super) struct Neighbourhood {
    /// The number of scripts that were run in search of a failure.
    tried: u64,
    failure: Option<Found>,
    /// The edit with which some operation succeeds, if none did.
    first_success: Option<Found>,
    /// The warnings that were examined, each with its remedy.
    remedies: Vec<(CoverageWarning, Option<Found>)>,
}

impl Report<'_> {
    fn neighbourhood(&self) -> &Neighbourhood {
        self.cache.neighbourhood.get_or_init(|| self.search_neighbourhood().unwrap_or_default())
    }

    fn search_neighbourhood(&self) -> Option<Neighbourhood> {
        let mut search = Search::new(self)?;
        let mut found = Neighbourhood::default();
        if self.status() == Severity::Empty {
            found.first_success = search.find_remedy(&TOWARDS_SUCCESS, Goal::Success);
        }
        for warning in self.warnings().into_iter().filter(needs_remedy).take(MAX_REMEDIES) {
            let order: &[Kind] =
                if warning.is_about_operations() { &TOWARDS_SUCCESS } else { &TOWARDS_EFFECT };
            let remedy = search.find_remedy(order, Goal::Without(&warning));
            found.remedies.push((warning, remedy));
        }
        if self.is_scripted()
            && self.run.is_linearizable()
            && self.run.trial.invariant_violations().next().is_none()
        {
            found.failure = search.find_failure(&TOWARDS_FAILURE);
            found.tried = search.tried();
        }
        // One piece of advice is clearer than two that are nearly the same.
        if let Some(failure) = found
            .failure
            .as_ref()
            .filter(|failure| failure.edit.changes.len() == 1 || self.status() == Severity::Pass)
        {
            for (warning, remedy) in &mut found.remedies {
                if search.meets(failure, Goal::Without(warning)) {
                    *remedy = Some(failure.clone());
                }
            }
        }
        Some(found)
    }

    /// Renders the nearest failure as a sentence and a command, or else, with `counts_passes`, the number of scripts that were tried.
    pub(super) fn nearby_text(&self, counts_passes: bool, style: Style) -> String {
        let Neighbourhood { tried, failure, first_success, .. } = self.neighbourhood();
        let Some(found) = failure.as_ref().or(first_success.as_ref()) else {
            if !counts_passes || *tried == 0 || self.status() != Severity::Pass {
                return String::new();
            }
            let sentence =
                format!("no violation in {}, which is not a proof.", count(*tried, "edited script"));
            return paragraph("  Nearby: ", &sentence, style);
        };
        let sentence = format!("if {}, {}.", found.edit.clause, found.effect("operations succeed"));
        format!(
            "{}  Run:    {}\n",
            paragraph("  Nearby: ", &sentence, style),
            self.edited_command(&found.edit, style)
        )
    }

    /// Returns whether [`Self::nearby_text`] shows the same edit.
    fn is_nearest(&self, found: &Found) -> bool {
        let Neighbourhood { failure, first_success, .. } = self.neighbourhood();
        failure
            .as_ref()
            .or(first_success.as_ref())
            .is_some_and(|nearest| nearest.edit.changes == found.edit.changes)
    }

    /// Returns the warnings for a person to read: with what became of their operations, and with remedies that have been replayed.
    /// If `has_nearby` is set, a hint refers to the line `Nearby:` instead of repeating its edit.
    pub(super) fn warnings_after_text(&self, has_nearby: bool, style: Style) -> Vec<CoverageWarning> {
        let is_printed =
            |found: &Found| has_nearby && !self.source().scenario.has_steps() && self.is_nearest(found);
        let mut warnings = self.warnings();
        for warning in warnings.iter_mut().filter(|warning| needs_remedy(warning)) {
            let examined = self.neighbourhood().remedies.iter().find(|(examined, _)| examined == warning);
            warning.hint = if matches!(examined, Some((_, Some(found))) if is_printed(found)) {
                "the edit under `Nearby` removes this warning".to_owned()
            } else if let Some((_, Some(found))) = examined {
                let effect =
                    found.effect(if warning.is_about_operations() { "that is fixed" } else { "it acts" });
                format!("if {}, {effect}: add `{}`", found.edit.clause, options(&found.edit, style))
            } else {
                let search = if examined.is_some() { "no remedy was found; " } else { "" };
                format!("{search}if this is intended, add `{}` to the scenario's `allow_idle`", warning.name)
            };
            if let Some(account) = self.account_of(warning, style) {
                warning.text = format!("{}; {account}", warning.text);
            }
        }
        warnings
    }

    fn edited_command(&self, edit: &Edit, style: Style) -> String {
        let source = self.source();
        let mut words = vec![format!("{} run {}{}", source.executable, source.name, source.options)];
        if source.variant_index(self.variant()) > 0 {
            words.push(format!("--variant {}", self.variant().name));
        }
        words.extend(self.runner.shared_seed.map(|seed| format!("--seed {seed}")));
        words.push(options(edit, style));
        words.join(" ")
    }
}

fn needs_remedy(warning: &CoverageWarning) -> bool {
    warning.is_about_operations() || warning.is_about_idle_fault()
}

fn options(edit: &Edit, style: Style) -> String {
    let options =
        edit.changes.iter().map(|change| format!("--set {}", quote(change.to_string().as_ref(), style)));
    options.collect::<Vec<_>>().join(" ")
}

impl Found {
    /// Returns what the edit does: the failure that it causes, or else its `purpose`.
    fn effect(&self, purpose: &str) -> String {
        self.failure
            .as_ref()
            .map_or_else(|| purpose.to_owned(), |failure| format!("the run fails ({failure})"))
    }
}
