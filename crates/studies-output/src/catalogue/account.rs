//! Builds the account of a catalogue, so that the log, JUnit, annotations, Markdown and HTML have the same failures and remarks.
//!
//! | Group | Subjects |
//! |-|-|
//! | A file that does not load | `load` |
//! | A scenario | Each variant, each claim such as ``fix `abd` ``, and each `hard-coded result N` |
//! | `baseline` | `comparison`, and each difference |

use anachron_report::notice::{Account, Failure, Notice, Shown, Subject};

use super::claims::ClaimResult;
use super::{Catalogue, Status, UnmetExpectation, VariantRecord};

const TITLE: &str = "anachron catalogue";

impl Catalogue<'_> {
    /// Returns every subject with its failures, warnings and notes.
    pub fn account(&self) -> Account {
        let mut subjects: Vec<Subject> = self.invalid.iter().map(invalid_subject).collect();
        for results in self.by_scenario() {
            subjects.extend(results.iter().map(VariantRecord::subject));
            subjects.extend(self.claims_of(results).map(ClaimResult::subject));
            subjects.extend(self.caption_subjects(&results[0]));
        }
        subjects.extend(self.comparison.iter().flat_map(super::Comparison::subjects));

        let mut account = Account::new(TITLE, "", subjects);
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

    fn caption_subjects(&self, result: &VariantRecord<'_>) -> impl Iterator<Item = Subject> {
        let captions = self.hard_coded.iter().filter(|caption| caption.source.is(result.source));
        captions.zip(1..).map(|(caption, number)| {
            let notice = failure_in_result(Failure::Violation, "hard-coded-result", &caption.message);
            let notice = notice.at(result.source.file, caption.place.line, caption.place.column);
            Subject::new(&format!("hard-coded result {number}"), "", [notice])
                .within(result.label, result.source.file)
        })
    }
}

/// Creates a failure that the text of the result shows. All but the first line of `message` are its details.
pub(super) fn failure_in_result(failure: Failure, code: &str, message: &str) -> Notice {
    let (text, details) = message.split_once('\n').unwrap_or((message, ""));
    Notice::failure(failure, code, text).with_details(details).shown(Shown::InResult)
}

fn invalid_subject(UnmetExpectation { title, line, column, message, .. }: &UnmetExpectation) -> Subject {
    let notice = failure_in_result(Failure::Invalid, "invalid-input", message).at(title, *line, *column);
    Subject::new("load", "could not be loaded", [notice]).within(title, title)
}

impl ClaimResult<'_> {
    fn subject(&self) -> Subject {
        let finding = &self.finding;
        let file = self.source.file;
        let (failure, code) = match finding.status {
            Status::Pass => {
                return Subject::new(&self.title(), &finding.evidence, []).within(self.label, file);
            }
            Status::Undecided if finding.is_untested => (Failure::Undecided, "untested-claim"),
            Status::Undecided => (Failure::Undecided, "undecided-claim"),
            _ => (Failure::Violation, "refuted-claim"),
        };
        let replay = finding.command.as_ref().map(|command| format!("Replay: {command}"));
        let mut notice =
            failure_in_result(failure, code, &self.describe()).with_details(replay.unwrap_or_default());
        if let Some(place) = &self.place {
            notice = notice.at(file, place.line, place.column);
        }
        Subject::new(&self.title(), "", [notice]).within(self.label, file)
    }
}

impl VariantRecord<'_> {
    fn subject(&self) -> Subject {
        let seeds = self.sample_size().map(|seeds| format!(" with {seeds} seeds")).unwrap_or_default();
        let summary = format!("Exercised: {}{seeds}.", self.coverage.summary());
        let notices = self.remarks.iter().map(|remark| remark.notice.clone());
        Subject::new(&self.variant.name, &summary, notices).within(self.label, self.source.file)
    }
}
