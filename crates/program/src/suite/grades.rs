//! The results of a suite, as text, JSON Lines, JUnit XML and Gradescope's JSON.

use anachron_report::notice::{self, Account, Notice, Shown, Subject};
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{Style, jsonl};
use serde_json::{Value as Json, json};

use super::traceback::Traceback;
use super::{Case, Suite};

/// The reason that a case failed.
#[derive(Clone, Debug, Default)]
pub(super) struct Failure {
    /// The verdict, on one line.
    pub(super) message: String,
    /// The verdict, as wrapped lines.
    pub(super) summary: String,
    /// The timeline and the counterexample, as wrapped lines.
    pub(super) evidence: String,
    pub(super) hint: Option<String>,
    /// Whether the hint is that of a random test, which aims at no particular mistake.
    pub(super) is_hint_a_guess: bool,
    /// Whether a node exited or broke the protocol, which is the likely cause of any other failure.
    pub(super) has_protocol_error: bool,
    pub(super) seed: Option<u64>,
    pub(super) replay: Option<String>,
    /// The path or URL of the HTML report.
    pub(super) report: Option<String>,
    /// The warning to print if the run could not be saved.
    pub(super) warning: Option<String>,
}

impl Failure {
    /// Renders the verdict, the hint and, if `verbose`, the evidence. The replay command and the link to the
    /// report follow, and are never wrapped.
    fn text(&self, verbose: bool, style: Style) -> String {
        let mut text = self.summary.clone();
        text.extend(self.hint.iter().map(|hint| paragraph("hint: ", hint, style)));
        if self.is_hint_a_guess {
            text +=
                &paragraph("      ", "(Only a possibility: many mistakes can fail a random case.)", style);
        }
        if verbose {
            text += &self.evidence;
        }
        let links = [("Replay", &self.replay), ("Report", &self.report)];
        text.extend(
            links
                .iter()
                .filter_map(|(label, link)| Some(format!("{label}: {}\n", sanitize(link.as_ref()?, style)))),
        );
        text
    }
}

/// The result of one case.
#[derive(Clone, Debug)]
pub struct Grade<'s> {
    pub(super) suite: &'s Suite,
    pub(super) case: &'s Case,
    pub(super) failure: Option<Failure>,
    /// The reason that the reported states could not be checked. Only the first such case has one.
    pub(super) unchecked_states: Option<String>,
}

impl Grade<'_> {
    /// Returns the name of the case.
    pub fn name(&self) -> &str {
        &self.case.name
    }

    /// Returns whether every seed passed.
    pub fn passed(&self) -> bool {
        self.failure.is_none()
    }

    /// Returns the points awarded: all of the case's, or none.
    pub fn score(&self) -> u64 {
        if self.passed() { self.case.points } else { 0 }
    }

    /// Returns a warning if the failed run could not be saved, or if this is the first case that passes with states
    /// that could not be checked.
    pub fn warning(&self) -> Option<&str> {
        self.failure.as_ref().map_or(&self.unchecked_states, |failure| &failure.warning).as_deref()
    }

    /// Renders the case's row in the table of results.
    pub fn line(&self, style: Style) -> String {
        let cases = || self.suite.cases.iter();
        let name_width = cases().map(|case| case.name.len()).max().unwrap_or(0);
        let digits = cases().map(|case| case.points.to_string().len()).max().unwrap_or(0);
        let (marker, name, score, points) =
            (style.verdict(self.passed()), self.name(), self.score(), self.case.points);
        // In ASCII, the two markers differ in width.
        let marker_width = style.verdict(true).chars().count();
        let prefix =
            format!("{marker:marker_width$} {name:name_width$}  {score:digits$}/{points:<digits$}  ");
        match &self.case.title {
            Some(title) => paragraph(&prefix, title, style),
            None => format!("{}\n", prefix.trim_end()),
        }
    }

    /// Returns the `case` record.
    pub fn json(&self) -> String {
        let failure = self.failure.as_ref();
        let record = json!({
            "name": self.name(), "title": self.case.title, "passed": self.passed(),
            "score": self.score(), "points": self.case.points,
            "message": failure.map(|failure| &failure.message),
            "hint": failure.map(|failure| &failure.hint), "seed": failure.map(|failure| failure.seed),
            "replay": failure.map(|failure| &failure.replay), "report": failure.map(|failure| &failure.report),
        });
        jsonl::line("case", record)
    }

    /// Returns the name, followed by the title if there is one.
    fn heading(&self) -> String {
        self.case
            .title
            .as_ref()
            .map_or_else(|| self.name().to_owned(), |title| format!("{}: {title}", self.name()))
    }
}

/// The results of every case of a suite.
#[derive(Clone, Debug)]
#[must_use]
pub struct Grades<'s> {
    pub(super) suite: &'s Suite,
    pub(super) grades: Vec<Grade<'s>>,
}

impl<'s> Grades<'s> {
    /// Returns the result of each case, in the suite's order.
    pub fn cases(&self) -> &[Grade<'s>] {
        &self.grades
    }

    /// Returns the sum of the points awarded.
    pub fn score(&self) -> u64 {
        self.grades.iter().map(Grade::score).sum()
    }

    fn passed_count(&self) -> usize {
        self.grades.iter().filter(|grade| grade.passed()).count()
    }

    /// Renders each failure, with its evidence if `verbose`, and then the score. A traceback is shown only once.
    pub fn summary(&self, verbose: bool, style: Style) -> String {
        let mut out = String::new();
        // Each distinct traceback, with the case that shows it and the later cases that it ended.
        let mut shown: Vec<(Traceback, &str, Vec<&str>)> = Vec::new();
        for grade in &self.grades {
            let Some(failure) = &grade.failure else { continue };
            let mut text = failure.text(verbose, style);
            if let Some(traceback) = Traceback::find(&failure.summary) {
                match shown.iter_mut().find(|(earlier, ..)| earlier.is_like(&traceback)) {
                    Some((.., ended)) if failure.has_protocol_error => {
                        ended.push(grade.name());
                        continue;
                    }
                    Some((_, first, _)) => {
                        text.replace_range(traceback.range, &format!("    (as in `{first}`)\n"));
                    }
                    None => shown.push((traceback, grade.name(), Vec::new())),
                }
            }
            out.push('\n');
            out += &paragraph("", &grade.heading(), style);
            out += &text;
        }
        for (_, first, ended) in shown.iter().filter(|(.., ended)| !ended.is_empty()) {
            let text = format!("The error in `{first}` also occurs in: {}.", ended.join(", "));
            out.push('\n');
            out += &paragraph(&format!("{} ", style.verdict(false)), &text, style);
        }
        let (score, points) = (self.score(), self.suite.points());
        format!("{out}\nScore: {score}/{points} ({} of {} passed)\n", self.passed_count(), self.grades.len())
    }

    /// Returns the `grade` record.
    pub fn json(&self) -> String {
        let record = json!({
            "title": self.suite.title, "score": self.score(), "points": self.suite.points(),
            "passed": self.passed_count(), "cases": self.grades.len(),
        });
        jsonl::line("grade", record)
    }

    /// Renders a JUnit XML document. The format has no field for points.
    pub fn junit(&self) -> String {
        self.account().junit(&self.suite.title)
    }

    /// Returns the account of the suite, with a subject for each case.
    pub fn account(&self) -> Account {
        let file = self.suite.path.display().to_string();
        let subject = |grade: &Grade<'_>| {
            let failure = grade.failure.as_ref().map(|failure| {
                Notice::failure(notice::Failure::Violation, "failed-case", &*failure.message)
                    .with_details(failure.text(true, Style::default()))
                    .shown(Shown::InResult)
            });
            let note = grade.warning().map(|text| Notice::note("incomplete-case", text));
            let points = format!("{} of {}", grade.score(), grade.case.points);
            Subject::new(grade.name(), &points, failure.into_iter().chain(note)).within("", &file)
        };
        let subjects = self.grades.iter().map(subject).collect();
        Account::new(&*self.suite.title, format!("score {}", self.score()), subjects)
    }

    /// Renders the `results.json` of a Gradescope autograder.
    pub fn gradescope(&self) -> String {
        let test = |grade: &Grade<'_>| {
            let mut test = json!({
                "name": grade.heading(), "score": grade.score(), "max_score": grade.case.points,
                "status": if grade.passed() { "passed" } else { "failed" },
            });
            if let Some(failure) = &grade.failure {
                test["output"] = failure.text(true, Style::default()).into();
            }
            if let Some(visibility) = grade.case.visibility {
                test["visibility"] = visibility.into();
            }
            test
        };
        // `extra_data` tells this file from one that an instructor has written.
        let results = json!({
            "score": self.score(), "tests": self.grades.iter().map(test).collect::<Json>(),
            "extra_data": { "grader": "anachron" },
        });
        format!("{results:#}\n")
    }
}
