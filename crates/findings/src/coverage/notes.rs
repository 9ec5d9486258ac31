//! What a chaos search has left out, or has seen without failing.

use serde::{Deserialize, Serialize};

use super::agenda::{CHECKS_OFF, SITUATIONS_OFF};
use super::{Coverage, CoverageWarning, FaultClasses};
use crate::judge::Problem;

/// The name of the failure that a run was cut short, which no scenario can accept.
pub const CUT_SHORT: &str = "cut-short";

/// The name of the note that nothing checks whether each option works.
pub const OPTION_EFFECTS: &str = "option-effects";

/// A remark on the runs of a search.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SearchNote {
    name: String,
    text: String,
    hint: String,
    /// Whether it makes a pass doubtful, so that `--strict` fails.
    is_warning: bool,
    /// Whether it reports a failure that no guarantee forbids. `None` if the sweep file does not record that.
    #[serde(default)]
    is_observation: Option<bool>,
    /// The runs that it is about, unless it is about the whole search.
    runs: Option<Runs>,
    /// The situations of which it says why no run reaches them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) situations: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Runs {
    count: u64,
    first_seed: u64,
}

impl SearchNote {
    /// Creates a note that does not make a pass doubtful.
    pub fn new(name: &str, text: &str, hint: &str) -> Self {
        let [name, text, hint] = [name, text, hint].map(str::to_owned);
        Self { name, text, hint, is_observation: Some(false), ..Self::default() }
    }

    /// Creates a note on a failure that no guarantee forbids.
    pub fn observation(name: &str, text: &str, hint: &str) -> Self {
        Self { is_observation: Some(true), ..Self::new(name, text, hint) }
    }

    fn is_observation(&self) -> bool {
        // The wording of the releases that stored no kind can no longer change.
        self.is_observation.unwrap_or_else(|| self.text.starts_with("observed"))
    }

    /// Names the situations of which the note says why no run reaches them.
    #[must_use]
    pub fn explaining<'a>(self, situations: impl Iterator<Item = &'a str>) -> Self {
        Self { situations: situations.map(str::to_owned).collect(), ..self }
    }

    /// Makes this a warning, which `--strict` rejects.
    #[must_use]
    pub fn into_warning(self) -> Self {
        Self { is_warning: true, ..self }
    }

    /// Returns the warning for a run that has reached its step limit.
    pub fn cut_short() -> Self {
        let text = "the simulation reached its step limit, so the rest of the scenario was not tested";
        Self::new(CUT_SHORT, text, "shorten the run, or lengthen the interval of its fastest timer")
            .into_warning()
    }

    /// Makes this a note on one run. Merged notes count their runs, and keep the text of the lowest seed.
    #[must_use]
    pub fn about_seed(self, seed: u64) -> Self {
        Self { runs: Some(Runs { count: 1, first_seed: seed }), ..self }
    }

    /// A saved sweep may have a warning for a check that the user's own settings rule out.
    fn makes_pass_doubtful(&self) -> bool {
        self.is_warning && self.name != "recovery"
    }

    /// A saved sweep may list the kinds of scenario that its generator has ruled out, although its runs tested the same things.
    fn is_obsolete(&self) -> bool {
        self.name.starts_with("named ")
    }

    fn describe(&self, total: u64) -> CoverageWarning {
        let text = match self.runs {
            Some(Runs { count, first_seed }) if total > 1 => {
                format!("{} (seed {first_seed}; {count} of {total} runs)", self.text)
            }
            _ => self.text.clone(),
        };
        let hint = if self.makes_pass_doubtful() && self.name != CUT_SHORT {
            format!("{}; or accept `{}` in `allow_idle`", self.hint, self.name)
        } else {
            self.hint.clone()
        };
        let problem = (self.name == CUT_SHORT).then_some(Problem::CutShort);
        CoverageWarning { problem, ..CoverageWarning::new(&self.name, text, hint) }
    }
}

impl Coverage {
    /// Returns what a search has not tested, and what it saw of guarantees that the strategy does not claim. Unlike
    /// [`warnings`](Self::warnings), these do not make a pass doubtful. The most important come first.
    pub fn notes(&self) -> Vec<CoverageWarning> {
        let describe = |note: SearchNote| note.describe(self.runs);
        let absent = self.fault_classes.and_then(FaultClasses::note).into_iter().chain(self.unreached_note());
        let mut notes: Vec<CoverageWarning> = absent.map(describe).collect();
        notes.extend(self.describe_notes(false));
        notes.extend(self.describe_idle_hooks());
        notes.extend(self.agenda_notes().into_iter().map(describe));
        // Nearly every search has the note on options, so it must not displace one that is about this search.
        anachron_sorted::by_key(&mut notes, |note| {
            (self.follows_from_options(note), note.name == OPTION_EFFECTS)
        });
        notes
    }

    /// Keeps the hooks that were also idle in further runs, whose list is `None` if they have not checked any.
    pub fn merge_idle_hooks(&mut self, others: Option<&[impl AsRef<str>]>) {
        let Some(others) = others else { return };
        let names = others.iter().map(AsRef::as_ref);
        let idle = self.idle_hooks.get_or_insert_with(|| names.clone().map(str::to_owned).collect());
        idle.retain(|hook| names.clone().any(|other| other == hook));
    }

    fn describe_idle_hooks(&self) -> Option<CoverageWarning> {
        let hooks = self.idle_hooks.as_ref().filter(|hooks| !hooks.is_empty())?;
        let names: Vec<String> = hooks.iter().map(|hook| format!("`{hook}`")).collect();
        let text =
            format!("not checked, because these methods of `Replica` returned nothing: {}", names.join(", "));
        let hint = "implement those that suit the protocol, because they find a bug long before the history shows it";
        Some(SearchNote::new("idle-hooks", &text, hint).describe(self.runs))
    }

    /// Returns whether one of the [`notes`](Self::notes) reports a failure that no guarantee forbids.
    pub fn is_observation(&self, note: &CoverageWarning) -> bool {
        self.notes.iter().any(|own| own.name == note.name && own.is_observation())
    }

    /// Returns whether one of the [`notes`](Self::notes) only concerns the strategy's options, and asks for no action.
    pub fn follows_from_options(&self, note: &CoverageWarning) -> bool {
        [SITUATIONS_OFF, CHECKS_OFF, OPTION_EFFECTS].contains(&&*note.name)
    }

    /// Returns the stable code of one of the [`warnings`](Self::warnings) or notes. Its name may be one that a scenario chose.
    pub fn code_of<'a>(&self, warning: &'a CoverageWarning) -> &'a str {
        let name = &*warning.name;
        if self.subjects.iter().any(|subject| subject.name == name) || self.operations.contains_key(name) {
            return "not-exercised";
        }
        // A further word is a parameter, as in `step 3`.
        name.split(' ').next().unwrap_or(name)
    }

    /// Returns the first seed whose run has shown a failure that no guarantee forbids.
    pub fn observed_seed(&self) -> Option<u64> {
        let observations = self.notes.iter().filter(|note| note.is_observation());
        observations.filter_map(|note| note.runs).map(|runs| runs.first_seed).min()
    }

    /// Returns whether a run has stopped at its step limit.
    fn is_cut_short(&self) -> bool {
        self.notes.iter().any(|note| note.name == CUT_SHORT)
    }

    /// Returns the problems of these runs that are not among their findings.
    pub fn problems(&self) -> impl Iterator<Item = Problem> + use<> {
        let false_statement = (!self.false_statements().is_empty()).then_some(Problem::FalseStatement);
        false_statement.into_iter().chain(self.is_cut_short().then_some(Problem::CutShort))
    }

    /// Returns the number of runs that had more faults than their strategy tolerates.
    pub fn runs_outside_fault_model(&self) -> u64 {
        let note = self.notes.iter().find(|note| note.name == "fault-model");
        note.and_then(|note| note.runs).map_or(0, |runs| runs.count)
    }

    /// Adds a warning about a whole search, unless there is one with that name.
    pub fn warn_about_search(&mut self, name: &str, text: &str, hint: &str) {
        self.add_note(&SearchNote::new(name, text, hint).into_warning());
    }

    pub(super) fn describe_notes(&self, are_warnings: bool) -> impl Iterator<Item = CoverageWarning> {
        let current = self.notes.iter().filter(|note| !note.is_obsolete());
        let notes = current.filter(move |note| note.makes_pass_doubtful() == are_warnings);
        notes.map(|note| note.describe(self.runs))
    }

    /// Adds a note, or counts its runs under the note with the same name.
    pub fn add_note(&mut self, note: &SearchNote) {
        let index = self.notes.partition_point(|other| other.name < note.name);
        let Some(known) = self.notes.get_mut(index).filter(|known| known.name == note.name) else {
            return self.notes.insert(index, note.clone());
        };
        if let (Some(sum), Some(runs)) = (&mut known.runs, note.runs) {
            sum.count += runs.count;
            if runs.first_seed < sum.first_seed {
                sum.first_seed = runs.first_seed;
                known.text.clone_from(&note.text);
                known.is_observation = note.is_observation;
            }
        }
    }
}
