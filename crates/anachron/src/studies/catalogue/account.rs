//! Builds the account of a catalogue, so that the log, JUnit, annotations, Markdown and HTML have the same failures and remarks.
//!
//! | Group | Subjects |
//! |-|-|
//! | A file that does not load | `load` |
//! | A scenario | Each variant, each claim such as ``fix `abd` ``, and each `hard-coded result N` |
//! | `baseline` | `comparison`, and each difference |

use anachron_experiment::assess::Evidence;
use anachron_experiment::catalogue::{Mismatch, Warning};
use anachron_experiment::watch::invariant_title;
use anachron_page::notices::of_coverage;
use anachron_report::notice::{Account, Failure, Level, Location, Notice, Shown, Subject};
use anachron_scenario::{ScenarioError, Variant};
use anachron_sim::PANIC_INVARIANT;

use super::claims::ClaimResult;
use super::{CatalogueResults, STEPS_FIELD, Status, UnmetExpectation, VariantResult, describe_mismatch};
use crate::runs::{self, CoverageWarning, Fingerprint};
use crate::scenarios::{Source, strategy_warning};

const TITLE: &str = "anachron catalogue";

const SEEDS_HINT: &str = r#"to test more, set `expect.seeds` in the variant: `"expect": {"verdict": "linearizable", "seeds": {"from": 0, "to": 100}}`"#;

/// A notice about a variant, with what a reader needs to see it happen.
pub(super) struct Remark {
    pub notice: Notice,
    /// The field of `expect` that is not met, if there is one.
    pub field: Option<&'static str>,
    /// The seed and fingerprint of the run that shows it, unless it concerns all runs.
    pub run: Option<(u64, Fingerprint)>,
    pub replay: String,
}

impl CatalogueResults<'_> {
    /// Returns every subject with its failures, warnings and notes.
    pub fn account(&self) -> Account {
        let mut subjects: Vec<Subject> = self.invalid.iter().map(invalid_subject).collect();
        for results in self.by_scenario() {
            subjects.extend(results.iter().map(VariantResult::subject));
            subjects.extend(self.claims_of(results).map(ClaimResult::subject));
            subjects.extend(self.caption_subjects(&results[0]));
        }
        subjects.extend(self.comparison.iter().flat_map(super::Comparison::subjects));

        let mut account = Account::new(TITLE, "", subjects);
        account.strict = self.is_strict.then_some(Failure::Empty);
        account.notices.clone_from(&self.notices);
        if !self.is_complete {
            account.notices.push(failure_in_result(
                Failure::Undecided,
                "interrupted",
                "the results are incomplete",
            ));
        } else if self.variants.is_empty() && self.invalid.is_empty() {
            account.notices.push(Notice::failure(
                Failure::Empty,
                "nothing-selected",
                "no scenario was selected",
            ));
        }
        account.summary = self.summary(account.failure().is_none());
        account
    }

    /// Formats the results as JUnit XML, with a suite per scenario and a test case per variant and per claim. A baseline has a suite too.
    pub fn junit(&self) -> String {
        self.account().junit(TITLE)
    }

    /// Formats the results as Markdown: a table of the failures and remarks, and a table of everything that was tested.
    pub fn markdown(&self) -> String {
        self.account().markdown()
    }

    fn caption_subjects(&self, result: &VariantResult<'_>) -> impl Iterator<Item = Subject> {
        let captions = self.hard_coded.iter().filter(|caption| std::ptr::eq(caption.source, result.source));
        captions.zip(1..).map(|(caption, number)| {
            let notice = failure_in_result(Failure::Violation, "hard-coded-result", &caption.message);
            let notices =
                vec![located(notice, &result.source.file, caption.place.line, caption.place.column)];
            subject(result.label, format!("hard-coded result {number}"), &result.source.file, "", notices)
        })
    }
}

/// Creates a failure that the text of the result shows. All but the first line of `message` are its details.
pub(super) fn failure_in_result(failure: Failure, code: &str, message: &str) -> Notice {
    let (text, details) = message.split_once('\n').unwrap_or((message, ""));
    Notice::failure(failure, code, text).with_details(details).shown(Shown::InResult)
}

pub(super) fn located(notice: Notice, file: &str, line: usize, column: usize) -> Notice {
    Notice { location: Some(Location { file: file.into(), line, column }), ..notice }
}

/// Locates a notice at one of a variant's fields. An empty path refers to the variant itself.
fn at_field(notice: Notice, source: &Source, variant: &Variant, path: &[&str]) -> Notice {
    let ScenarioError { line, column, .. } = source.locate(variant, path, String::new());
    located(notice, &source.file, line, column)
}

pub(super) fn subject(group: &str, name: String, file: &str, summary: &str, notices: Vec<Notice>) -> Subject {
    Subject { group: group.to_owned(), file: file.to_owned(), notices, ..Subject::new(name, summary) }
}

fn invalid_subject(UnmetExpectation { title, line, column, message, .. }: &UnmetExpectation) -> Subject {
    let notice =
        located(failure_in_result(Failure::Invalid, "invalid-input", message), title, *line, *column);
    subject(title, "load".to_owned(), title, "could not be loaded", vec![notice])
}

impl ClaimResult<'_> {
    fn subject(&self) -> Subject {
        let finding = &self.finding;
        let (failure, code) = match finding.status {
            Status::Pass => {
                return subject(self.label, self.title(), &self.source.file, &finding.evidence, Vec::new());
            }
            Status::Undecided if finding.is_untested => (Failure::Undecided, "untested-claim"),
            Status::Undecided => (Failure::Undecided, "undecided-claim"),
            _ => (Failure::Violation, "refuted-claim"),
        };
        let replay = finding.command.as_ref().map(|command| format!("Replay: {command}"));
        let notice =
            failure_in_result(failure, code, &self.describe()).with_details(replay.unwrap_or_default());
        let notices = vec![at_field(notice, self.source, self.variant, &[])];
        subject(self.label, self.title(), &self.source.file, "", notices)
    }
}

impl VariantResult<'_> {
    fn subject(&self) -> Subject {
        let summary = format!("Exercised: {}.", self.verification.coverage.summary());
        let notices = self.remarks.iter().map(|remark| remark.notice.clone()).collect();
        subject(self.label, self.variant.name.clone(), &self.source.file, &summary, notices)
    }

    /// Returns the failures of the variant, followed by its warnings and notes.
    pub(super) fn collect_remarks(
        &self,
        doubts: &[CoverageWarning],
        rare_faults: Vec<String>,
    ) -> Vec<Remark> {
        let verification = &self.verification;
        let mut remarks = self.step_remarks();
        remarks.extend(verification.missed.iter().map(|mismatch| self.unmet_expectation(mismatch)));
        remarks.extend(verification.warnings.iter().map(|warning| self.run_failure(warning)));
        let has_failed = remarks.iter().any(|remark| remark.field.is_some());

        // The warnings about steps are already there, with their lines.
        let is_about_step = |doubt: &CoverageWarning| {
            verification.coverage.step_warnings().any(|step| step.text == doubt.text)
        };
        let doubts = doubts.iter().filter(|doubt| !is_about_step(doubt));
        remarks.extend(doubts.map(|doubt| {
            self.remark(of_coverage(&verification.coverage, doubt, Level::Warning), None, None)
        }));

        let mut notes: Vec<Notice> =
            rare_faults.into_iter().map(|text| Notice::note("rare-fault", text)).collect();
        notes.extend(strategy_warning(self.variant).map(|text| Notice::note("doubtful-options", text)));
        if self.is_one_sample {
            let text = format!("only seed {} of this random scenario ran", self.variant.seed);
            notes.push(Notice::note("one-seed", text).with_hint(SEEDS_HINT));
        }
        if !has_failed && !verification.unlisted_invariants.is_empty() {
            let titles: Vec<&str> = verification.unlisted_invariants.iter().copied().collect();
            let text = format!("the expected failure comes with a violation of {}", titles.join(", "));
            notes.push(Notice::note("unlisted-invariant", text).with_hint(self.listing_hint()));
        }
        remarks.extend(notes.into_iter().map(|note| self.remark(note, None, None)));
        remarks
    }

    /// Completes a notice with its place in the file and, if it fails the variant, with its replay command.
    fn remark(
        &self,
        mut notice: Notice,
        field: Option<&'static str>,
        run: Option<(u64, Fingerprint)>,
    ) -> Remark {
        let Self { source, variant, .. } = self;
        let replay = match run {
            Some((seed, fingerprint)) => source.replay_command(variant, seed, fingerprint),
            None => source.run_command(variant, variant.seed),
        };
        if notice.location.is_none() {
            notice = at_field(notice, source, variant, &["expect", field.unwrap_or("verdict")]);
        }
        if field.is_some() || self.is_strict && notice.level == Level::Warning {
            notice = notice.with_details(format!("Replay: {replay}")).shown(Shown::InResult);
        }
        Remark { notice, field, run, replay }
    }

    /// Returns a failure for each line of a script whose statement does not hold, and a warning for each doubtful one.
    fn step_remarks(&self) -> Vec<Remark> {
        let file = &self.source.file;
        let remarks = self.verification.coverage.step_warnings().map(|step| {
            let ScenarioError { line, column, .. } =
                ScenarioError::in_steps(&self.source.text, step.line, String::new());
            let mut notice = match step.difference {
                Some(_) => Notice::failure(Failure::Violation, "unmet-statement", &step.text),
                None => of_coverage(&self.verification.coverage, &step.describe(), Level::Warning),
            };
            notice.text = format!("{file}:{line}: {}", notice.text);
            self.remark(
                located(notice, file, line, column),
                step.difference.as_ref().map(|_| STEPS_FIELD),
                None,
            )
        });
        remarks.collect()
    }

    fn unmet_expectation(&self, mismatch: &Mismatch) -> Remark {
        let failure = runs::Status::new(mismatch.severity()).failure().unwrap_or(Failure::Violation);
        let own = self.variant.seed;
        let hint = match self.verification.found_at {
            // A seed of a `within` range has the expected result, but the variant's own seed does not.
            Some(found) if mismatch.seed == own && found != own => {
                format!("the variant's own seed ({own}) must have the result too, so try `\"seed\": {found}`")
            }
            _ if failure == Failure::Run => self.listing_hint(),
            _ => String::new(),
        };
        let notice =
            Notice::failure(failure, "unmet-expectation", describe_mismatch(mismatch)).with_hint(hint);
        self.remark(notice, Some(mismatch.field), Some((mismatch.seed, mismatch.fingerprint)))
    }

    /// Returns the advice to list the unlisted invariants, if the user has a file with a place for them.
    fn listing_hint(&self) -> String {
        let unlisted = &self.verification.unlisted_invariants;
        if self.source.scenario.has_steps()
            || self.source.path.is_none()
            || unlisted.is_empty()
            || unlisted.contains(&invariant_title(PANIC_INVARIANT))
        {
            return String::new();
        }
        format!(
            "if this is intended, add {} to `expect.violates`",
            serde_json::json!(Vec::from_iter(unlisted))
        )
    }

    fn run_failure(&self, warning: &Warning) -> Remark {
        let (field, remedy) = match warning.finding().evidence {
            Some(Evidence::Silent { .. }) => ("falls_silent", Some("set `expect.stalls` to true")),
            Some(Evidence::Unanswered(_)) => ("available", Some("declare it in `expect.available`")),
            Some(Evidence::Diverged) => ("converges", Some("set `expect.converges` to false")),
            Some(Evidence::LostValues(_)) => ("keeps", Some("remove what is lost from `expect.retains`")),
            Some(Evidence::Stuck | Evidence::LockedOut(_)) => {
                ("progresses", Some("set `expect.progresses` to false"))
            }
            _ => ("progresses", None),
        };
        let hint = remedy.map(|remedy| format!("if this is intended, {remedy}")).unwrap_or_default();

        // As in `run`, a run in which nothing succeeded is empty rather than stalled, unless it is a campaign's case.
        let is_empty = self.verification.is_vacuous() && self.campaign_mode.is_none();
        let failure = if is_empty { Failure::Empty } else { Failure::Run };
        let notice = Notice::failure(failure, "run-failure", warning.trouble.to_string()).with_hint(hint);
        self.remark(notice, Some(field), Some((warning.seed, warning.fingerprint)))
    }
}
