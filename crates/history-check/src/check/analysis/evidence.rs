//! Renders a verdict with its evidence, for both recorded histories and simulated runs.

use anachron_checker::{HistoryVerdict, Limit, Progress, SubhistoryVerdict, Verdict, VerdictKind};
use anachron_report::number::count;
use anachron_report::text::paragraph;
use anachron_report::verdict::{self, Undecided};
use anachron_report::{Cause, ReportContent, ReportInput, Style, jsonl, text};
use anachron_vocabulary::OperationId;

use super::Wording;
use crate::check::Setting;

/// The maximum number of objects that are listed by name.
const MAX_NAMES: usize = 5;

/// A verdict with its linearization or counterexample.
#[derive(Clone, Copy, Debug)]
pub struct Evidence<'a> {
    /// The history, its verdict and its trace.
    pub input: ReportInput<'a>,
    /// The sentences that explain the verdict.
    pub content: &'a ReportContent,
}

impl Evidence<'_> {
    /// Renders the verdict, the evidence for one object, and the names of the first few other objects that did not pass.
    pub fn text(&self, wording: Wording) -> String {
        self.main_object(wording) + &self.other_objects(wording.style) + &self.skipped_objects(wording)
    }

    fn main_object(&self, wording: Wording) -> String {
        let (Self { input, content }, style) = (self, wording.style);
        let with_events = |text: String, render: fn(&_, _) -> String| match &content.causes[..] {
            [] => text,
            events => text + "\n" + &render(events, style),
        };
        if let Some(mut text) = input.violation_text(&content.proof, &[], style) {
            text.extend(content.extent.iter().map(|extent| paragraph("  ", extent, style)));
            with_events(text, verdict::format_cause)
        } else if let Some((subhistory, &Progress { placed, required, limit, .. })) =
            first_undecided(input.judgement)
        {
            let (limit, advice) = &wording.describe_limit(limit);
            let configurations = subhistory.configurations;
            verdict::undecided(&Undecided { limit, configurations, placed, required, advice }, style)
        } else {
            with_events(input.linearization_text(style), verdict::key_events)
        }
    }

    fn other_objects(&self, style: Style) -> String {
        let ReportInput { history, judgement: verdict, .. } = self.input;
        let violated = self.input.violation().map(|(subhistory, _)| subhistory.key);
        let shown = violated.or_else(|| first_undecided(verdict).map(|(subhistory, _)| subhistory.key));
        let list = |kind, bound: &str, label: &str| {
            let subhistories = verdict.parts.iter();
            let names: Vec<&str> = subhistories
                .filter(|subhistory| subhistory.verdict.kind() == kind && Some(subhistory.key) != shown)
                .map(|subhistory| history.key_name(subhistory.key))
                .map(|name| if name.is_empty() { "the object without a key" } else { name })
                .collect();
            if names.is_empty() {
                return String::new();
            }
            let listed = names
                .iter()
                .take(MAX_NAMES)
                .map(|name| text::truncate(&text::escape(name, style), 40, style));
            let listed = listed.collect::<Vec<_>>().join(", ");
            let more = if names.len() > MAX_NAMES { " and more" } else { "" };
            let verb = if names.len() == 1 { "is" } else { "are" };
            let others = count(names.len() as u64, "other object");
            paragraph("  ", &format!("{bound}{others} {verb} {label}: {listed}{more}."), style)
        };
        let undecided = list(VerdictKind::Undecided, "", "undecided");
        let bound = if undecided.is_empty() { "" } else { "At least " };
        list(VerdictKind::NotLinearizable, bound, "also not linearizable") + &undecided
    }

    /// Says how to check the objects that a brief check has skipped after a violation, if there are any.
    fn skipped_objects(&self, wording: Wording) -> String {
        let has_skipped = self.input.judgement.parts.iter().any(|part| {
            part.configurations == 0
                && matches!(part.verdict, Verdict::Undecided(Progress { limit: Limit::Configurations, .. }))
        });
        if !has_skipped || self.input.violation().is_none() {
            return String::new();
        }

        let flag = wording.syntax.quote(Setting::Exhaustive, "");
        paragraph("  ", &format!("Use {flag} to check the objects that were skipped."), wording.style)
    }

    /// Returns a JSON record for each object that did not pass, then the explanation of the first violation and the
    /// number of anomalous results. `cause` is that of a run, if replays have tested it.
    pub fn json_lines(&self, cause: Option<&Cause>) -> Vec<String> {
        let ReportInput { history, judgement: verdict, explanation, .. } = self.input;
        let object = |subhistory: &SubhistoryVerdict| {
            jsonl::object_verdict(&jsonl::ObjectVerdict {
                key: history.key_name(subhistory.key),
                operations: subhistory.operations,
                verdict: subhistory.verdict.kind().name(),
                road: subhistory.road.name(),
                configurations: subhistory.configurations,
            })
        };
        let not_passed =
            verdict.parts.iter().filter(|subhistory| subhistory.verdict.kind() != VerdictKind::Linearizable);
        let mut records: Vec<String> = not_passed.map(object).collect();
        let Some((subhistory, counterexample)) = self.input.violation() else { return records };
        let operations: Vec<OperationId> =
            counterexample.operations.iter().map(|operation| operation.id).collect();
        records.push(jsonl::explanation(
            &jsonl::ExplanationRecord {
                key: history.key_name(subhistory.key),
                anomaly: explanation.map_or("no-order", |explanation| explanation.kind.name()),
                headline: self.input.headline(),
                numbered: explanation.map_or(&[], |explanation| explanation.numbered.as_slice()),
                core: &operations,
                sentences: &self.content.proof,
                cause: &self.content.causes,
            },
            cause,
        ));
        records.extend(explanation.and_then(|explanation| explanation.extent.as_ref()).map(jsonl::extent));
        records
    }
}

/// Returns the first undecided object, and how far its search got.
pub(crate) fn first_undecided(verdict: &HistoryVerdict) -> Option<(&SubhistoryVerdict, &Progress)> {
    verdict.parts.iter().find_map(|subhistory| match &subhistory.verdict {
        Verdict::Undecided(progress) => Some((subhistory, progress)),
        _ => None,
    })
}
