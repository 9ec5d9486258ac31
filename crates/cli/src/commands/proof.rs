//! What `run` and `check` have in common: certificates verified, verdicts told.

use anachron_checker::proof::{Flaw, Verifier};
use anachron_checker::{CheckOptions, Decision, Judgement, Limit, PartVerdict, Progress, Verdict};
use anachron_history::History;
use anachron_report::number::count;
use anachron_report::verdict::{self, Undecided, Violation};
use anachron_report::{Account, Style, Telling, jsonl, text};
use anachron_vocabulary::OperationId;

use super::deadline::Deadline;
use crate::exit::Failure;
use crate::interrupt::interrupted;
use crate::output::{Output, note};

/// Re-checks every certificate with code that shares nothing with the search.
pub(super) fn recheck(
    name: &str,
    history: &History,
    options: &CheckOptions,
    judgement: &Judgement,
    deadline: &Deadline,
) -> Result<(), Failure> {
    let decided = judgement.parts.iter().filter(|part| part.verdict.decision() != Decision::Undecided);
    let verifier = Verifier::new(history);
    let (mut too_big, mut too_late) = (0, 0);
    for part in decided {
        if deadline.has_passed() {
            too_late += 1;
            continue;
        }
        match verifier.verify(options, part) {
            Ok(()) => {}
            // The small checker's limits are no flaw of the certificate, and no pass either.
            Err(Flaw::TooBig) => too_big += 1,
            Err(flaw) => {
                let key = history.key_name(part.key);
                let said = format_args!("{name}: the certificate for {key:?} is invalid: {flaw}");
                return Err(Failure::internal(said));
            }
        }
    }
    if too_late > 0 {
        let (limit, _) = limit(Limit::Stopped);
        note(&format!("{name}: {} NOT verified because of {limit}", count(too_late, "certificate")));
    } else if too_big == 0 && judgement.decision() != Decision::Undecided {
        note(&format!("{name}: certificates verified"));
    }
    if too_big > 0 {
        let what = count(too_big, "certificate");
        note(&format!(
            "{name}: {what} NOT verified because the counterexample is too large for the verifier"
        ));
    }
    Ok(())
}

/// So many objects are named that are not told of at length.
const MOST_NAMES: usize = 5;

/// What there is to tell, for the terminal and for JSON Lines.
#[derive(Clone, Copy)]
pub(super) struct Proof<'a> {
    pub telling: Telling<'a>,
    /// What is told of it.
    pub account: &'a Account,
}

impl<'a> Proof<'a> {
    /// The verdict for people, with all that proves it.
    pub(super) fn text(&self, style: Style) -> String {
        self.first(style) + &self.others(style)
    }

    /// Only one object is told of at length. That there are others must not go unsaid.
    fn others(&self, style: Style) -> String {
        let said = [(Decision::NotLinearizable, "also not linearizable"), (Decision::Undecided, "undecided")];
        let first = match self.telling.judgement.decision() {
            Decision::Undecided => self.undecided().map(|(part, _)| part.key),
            _ => self.telling.violation().map(|(part, _)| part.key),
        };
        let paragraphs = said.iter().map(|&(decision, words)| {
            let parts =
                self.telling.judgement.parts.iter().filter(|part| part.verdict.decision() == decision);
            // One of them was told of.
            let names: Vec<&str> = parts
                .filter(|part| Some(part.key) != first)
                .map(|part| self.telling.history.key_name(part.key))
                .map(|name| if name.is_empty() { "the object without a key" } else { name })
                .collect();
            if names.is_empty() {
                return String::new();
            }
            let shown =
                names.iter().take(MOST_NAMES).map(|name| text::cut(&text::safe(name, style), 40, style));
            let shown: Vec<String> = shown.collect();
            let more = if names.len() > MOST_NAMES { " and more" } else { "" };
            let verb = if names.len() == 1 { "is" } else { "are" };
            let others = count(names.len() as u64, "other object");
            super::paragraph("  ", &format!("{others} {verb} {words}: {}{more}.", shown.join(", ")), style)
        });
        paragraphs.collect()
    }

    fn first(&self, style: Style) -> String {
        match self.telling.judgement.decision() {
            Decision::Linearizable => {
                let (history, origin) = (self.telling.history, self.telling.origin());
                let mut text = verdict::linearizable_since(origin, history, &self.telling.orders(), style);
                if !self.account.causes.is_empty() {
                    text.push('\n');
                    text.push_str(&verdict::key_events(&self.account.causes, style));
                }
                text
            }
            Decision::NotLinearizable => {
                let (part, core) = self.telling.violation().expect("a violation has a core");
                let violation = Violation {
                    headline: self.telling.headline(),
                    sentences: &self.account.proof,
                    core: core.operations.len(),
                    operations: part.operations,
                    minimal: core.minimal,
                    cause: &[],
                };
                let mut text = verdict::violation(&violation, style);
                if let Some(extent) = &self.account.extent {
                    text.push_str(&super::paragraph("  ", extent, style));
                }
                if !self.account.causes.is_empty() {
                    text.push('\n');
                    text.push_str(&verdict::story(&self.account.causes, style));
                }
                text
            }
            Decision::Undecided => {
                let (part, progress) = self.undecided().expect("an open question has an object");
                let (limit, advice) = limit(progress.limit);
                let undecided = Undecided {
                    limit: &limit,
                    configurations: part.configurations,
                    placed: progress.placed,
                    required: progress.required,
                    advice,
                };
                verdict::undecided(&undecided, style)
            }
        }
    }

    /// The first object that was not decided, and how far the search got with it.
    pub(super) fn undecided(&self) -> Option<(&'a PartVerdict, &'a Progress)> {
        self.telling.judgement.parts.iter().find_map(|part| match &part.verdict {
            Verdict::Undecided(progress) => Some((part, progress)),
            _ => None,
        })
    }

    /// For programs: the objects that are not linearizable or not decided, and why the first violation is one.
    pub(super) fn objects(&self, output: &mut Output) -> Result<(), Failure> {
        let history = self.telling.history;
        let parts = self.telling.judgement.parts.iter();
        for part in parts.filter(|part| part.verdict.decision() != Decision::Linearizable) {
            output.object(|| {
                jsonl::object_verdict(&jsonl::ObjectVerdict {
                    key: history.key_name(part.key),
                    operations: part.operations,
                    verdict: part.verdict.decision().name(),
                    road: part.road.name(),
                    configurations: part.configurations,
                })
            })?;
        }
        let Some((part, core)) = self.telling.violation() else { return Ok(()) };
        let core: Vec<OperationId> = core.operations.iter().map(|kept| kept.id).collect();
        output.object(|| {
            jsonl::explanation(&jsonl::Explained {
                key: history.key_name(part.key),
                anomaly: self.telling.explanation.map_or("no-order", |explanation| explanation.kind.name()),
                headline: self.telling.headline(),
                numbered: self.telling.explanation.map_or(&[], |explanation| explanation.numbered.as_slice()),
                core: &core,
                sentences: &self.account.proof,
                cause: &self.account.causes,
            })
        })?;
        if let Some(extent) = self.telling.explanation.and_then(|explanation| explanation.extent) {
            output.object(|| jsonl::extent(&extent))?;
        }
        Ok(())
    }
}

/// What ended the search, and what to try next.
pub(super) fn limit(limit: Limit) -> (String, &'static str) {
    match limit {
        Limit::Stopped if interrupted() => ("an interrupt".to_owned(), ""),
        Limit::Stopped => ("the time limit".to_owned(), "a larger `--budget`, such as `--budget 10min`"),
        Limit::Memory => (limit.to_string(), "a larger `--memory`"),
        Limit::Configurations => (limit.to_string(), ""),
    }
}
