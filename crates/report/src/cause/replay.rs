//! Decides which faults, settings and injected bugs a cause cites, by repeating the run without them.
//!
//! With scripted clients and fixed delays, a replay differs from the run only by what the removed faults did, so every fault is
//! tested. Otherwise removing any fault shifts all that follows, and a violation may vanish by chance. Only the faults on the
//! data's path are then candidates, and a replay can only acquit one.

use anachron_checker::{HistoryVerdict, VerdictKind};
use anachron_environment::{Distribution, Environment, Fault, Link, Workload};
use anachron_history::{History, Record};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{OperationId, Outcome, Reply};

use super::chain::{Chain, Clause, MAX_VALUE_WIDTH};
use super::faults::Faults;
use super::settings::links;
use super::statement::faults::Hindrance;
use super::{BugReplay, Priority, Rerun};
use crate::phrases::number;
use crate::timeline::is_violation_in_large_history;

/// The maximum number of replays for one cause.
const MAX_REPLAYS: usize = 32;

const BY_CHANCE: &str = ", possibly only because the timing differs";

/// What a sentence about the replays is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Topic {
    /// A replay without an injected bug.
    Bug,
    /// A replay without a cited fault, or without all the others.
    Fault,
    /// The claim that the violation needs no fault, because there was none.
    Faultless,
    Other,
}

/// What a replay showed.
#[derive(Clone, PartialEq, Eq)]
enum Finding {
    /// The same violation occurred.
    Remains,
    /// The history is linearizable. The text says what became of the anomalous operation, if that changed.
    Passes(Option<String>),
    /// Only other violations occurred, as they often do in a long run. The text is as for `Passes`.
    Disappears(Option<String>),
    /// Only a different violation occurred. The text is as for `Passes`.
    Differs(Option<String>),
}

impl Finding {
    fn text(&self) -> String {
        match self {
            Self::Remains => "the violation remains".to_owned(),
            Self::Passes(None) => "the history is linearizable".to_owned(),
            Self::Passes(Some(result)) => format!("{result} and the history is linearizable"),
            Self::Disappears(None) => "this counterexample does not recur".to_owned(),
            Self::Disappears(Some(result)) => result.clone(),
            Self::Differs(None) => "only a different violation occurs".to_owned(),
            Self::Differs(Some(result)) => format!("{result}, but a different violation occurs"),
        }
    }
}

struct Replays<'c, 'r> {
    chain: &'c Chain<'c>,
    rerun: Rerun<'r>,
    /// The number of faults in the environment, including those that start after the violation.
    total: usize,
    /// The finding for each list of removed faults.
    findings: SortedMap<Vec<usize>, Option<Finding>>,
}

/// Returns whether a fault can change a run only through its own effects.
fn is_rigid(environment: &Environment) -> bool {
    let is_fixed = |link: &Link| {
        matches!(link.latency, Distribution::Constant(_)) && link.drop.is_zero() && link.reorder.is_zero()
    };
    links(environment).all(is_fixed)
        && environment.clients.iter().all(|client| matches!(client.workload, Workload::Script(_)))
}

/// Returns the faults to cite, and the sentences that report the replays.
pub(super) fn test(
    chain: &mut Chain<'_>,
    environment: &Environment,
    rerun: Rerun<'_>,
    bugs: &[BugReplay],
) -> (Faults, Vec<(Topic, String)>) {
    let spans = &chain.trace.faults;
    let started: Faults = (0..spans.len()).filter(|&fault| spans[fault].number.is_some()).collect();
    let mut replays = Replays { chain, rerun, total: environment.faults.len(), findings: SortedMap::new() };
    let mut sentences = Vec::new();
    let cited_bugs = replays.test_bugs(bugs, &mut sentences);
    let is_rigid = is_rigid(environment);
    let mut cited = if started.is_empty() { Faults::new() } else { replays.choose(&started, is_rigid) };
    let is_unexplained = cited.is_empty() && cited_bugs.is_empty();
    let settings = replays.test_settings(is_rigid, is_unexplained, &mut sentences);
    if !started.is_empty() {
        let subject = if settings.is_empty() { "No fault" } else { "No other fault" };
        sentences.extend(replays.sentences(&cited, subject));
    } else if is_unexplained && settings.is_empty() {
        let is_lossy = links(environment).any(|link| !link.drop.is_zero());
        let (topic, sentence) = if is_lossy {
            (Topic::Other, "No fault was injected, and message loss was not found to matter.")
        } else {
            (Topic::Faultless, "No fault is needed: none had been injected.")
        };
        sentences.push((topic, sentence.to_owned()));
    }
    cited.extend(settings);
    for bug in cited_bugs {
        if let Some((at, node)) = bug.first_effect.filter(|&(at, _)| at <= chain.trace.until) {
            let mut clause = Clause::from(Hindrance::FirstDeviation(node));
            clause.citations.push(format!("bug `{}`", bug.name));
            chain.add_at(Priority::InjectedBug, at, clause);
        }
    }
    (cited, sentences)
}

impl Replays<'_, '_> {
    /// Reports the replay without each bug, and returns the bugs that it does not acquit.
    fn test_bugs<'b>(
        &self,
        bugs: &'b [BugReplay],
        sentences: &mut Vec<(Topic, String)>,
    ) -> Vec<&'b BugReplay> {
        let mut cited = Vec::new();
        for bug in bugs {
            let finding = bug.result.as_ref().and_then(|(history, verdict)| self.compare(history, verdict));
            if finding != Some(Finding::Remains) {
                sentences
                    .push((Topic::Other, format!("Injected bug: {}.", bug.summary.trim_end_matches('.'))));
                cited.push(bug);
            }
            sentences.extend(finding.map(|finding| {
                (Topic::Bug, format!("Replayed without the bug `{}`, {}.", bug.name, finding.text()))
            }));
        }
        cited
    }

    /// Reports the replays without each setting that may matter, and returns the settings to cite.
    fn test_settings(
        &mut self,
        is_rigid: bool,
        is_unexplained: bool,
        sentences: &mut Vec<(Topic, String)>,
    ) -> Faults {
        let path = self.chain.faults_on_path();
        let first = self.chain.trace.faults.len();
        // If nothing else explains the violation, any setting may.
        let tests_all = is_rigid || is_unexplained && path.range(first..).next().is_none();
        let mut cited = Faults::new();
        for (&setting, index) in self.chain.settings.iter().zip(first..) {
            let is_on_path = path.contains(&index);
            if !is_on_path && !tests_all {
                continue;
            }
            let finding = self.replay(&|environment| setting.remove_from(environment));
            if !is_on_path && !matches!(finding, Some(Finding::Passes(_))) {
                continue;
            }
            if finding != Some(Finding::Remains) {
                cited.insert(index);
            }
            let name = self.chain.setting_name(setting);
            let doubt = if is_on_path || is_rigid { "" } else { BY_CHANCE };
            sentences.extend(finding.map(|finding| {
                (Topic::Other, format!("Replayed without the {name}, {}{doubt}.", finding.text()))
            }));
        }
        cited
    }

    fn replay(&mut self, edit: &dyn Fn(&mut Environment)) -> Option<Finding> {
        let (history, verdict) = (self.rerun)(edit)?;
        self.compare(&history, &verdict)
    }

    fn numbers(&self, faults: &Faults) -> Vec<usize> {
        faults.iter().filter_map(|&fault| self.chain.trace.faults[fault].number).collect()
    }

    fn without(&mut self, faults: &Faults) -> Option<Finding> {
        self.run(self.numbers(faults))
    }

    fn with_only(&mut self, faults: &Faults) -> Option<Finding> {
        let kept = self.numbers(faults);
        self.run((0..self.total).filter(|number| !kept.contains(number)).collect())
    }

    fn run(&mut self, mut removed: Vec<usize>) -> Option<Finding> {
        if removed.is_empty() {
            return Some(Finding::Remains);
        }
        anachron_sorted::ascending(&mut removed);
        if !self.findings.contains_key(&removed) && self.findings.len() < MAX_REPLAYS {
            let finding = self.replay(&|environment| {
                for &index in &removed {
                    // The other faults keep their indices, and therefore their random streams.
                    environment.faults[index].fault = Fault::Together(Vec::new());
                }
            });
            self.findings.insert(removed.clone(), finding);
        }
        self.findings.get(&removed)?.clone()
    }

    fn choose(&mut self, started: &Faults, is_rigid: bool) -> Faults {
        let path = &self.chain.faults_on_path() & started;
        if !is_rigid && self.with_only(&Faults::new()) == Some(Finding::Remains) {
            return Faults::new();
        }
        // A trace without state does not show what a crash has lost, so only a replay can tell.
        let trace = self.chain.trace;
        let may_matter =
            |&&fault: &&usize| is_rigid || !trace.has_state && !trace.faults[fault].crashed.is_empty();
        let others = started.difference(&path).filter(may_matter);
        let candidates: Vec<usize> = path.iter().chain(others).copied().collect();
        let (mut cited, mut spare): (Faults, Faults) =
            candidates.iter().partition(|&&fault| match self.without(&Faults::from([fault])) {
                Some(Finding::Passes(_)) => true,
                Some(Finding::Remains) => false,
                Some(Finding::Differs(_) | Finding::Disappears(_)) | None => path.contains(&fault),
            });
        if spare.is_empty() || self.with_only(&cited) == Some(Finding::Remains) {
            return cited;
        }
        // Some faults stand in for each other. Of those, keep the ones that acted on the data.
        let mut removed = Faults::new();
        for fault in candidates.into_iter().rev().filter(|fault| !cited.contains(fault)) {
            removed.insert(fault);
            if self.without(&removed) == Some(Finding::Remains) {
                spare.remove(&fault);
            } else {
                removed.remove(&fault);
            }
        }
        cited.extend(spare.intersection(&path));
        // Some fault is needed, so those that did act are not all acquitted.
        if cited.is_empty() { path } else { cited }
    }

    fn sentences(&mut self, cited: &Faults, subject: &str) -> Vec<(Topic, String)> {
        let mut groups: Vec<(Finding, Vec<String>)> = Vec::new();
        let mut is_complete = true;
        for &fault in cited {
            let Some(finding) = self.without(&Faults::from([fault])) else {
                is_complete = false;
                continue;
            };
            match groups.iter_mut().find(|(other, _)| *other == finding) {
                Some((_, names)) => names.push(self.chain.fault_name(fault)),
                None => groups.push((finding, vec![self.chain.fault_name(fault)])),
            }
        }
        let sentence = |(finding, names): (Finding, Vec<String>)| {
            let reason = if finding == Finding::Remains { ", because the other faults suffice" } else { "" };
            (
                Topic::Fault,
                format!("Replayed without {}, {}{reason}.", names.join(" or without "), finding.text()),
            )
        };
        let mut sentences: Vec<_> = groups.into_iter().map(sentence).collect();
        match (self.with_only(cited), self.total - cited.len()) {
            (_, 0) => {}
            (Some(Finding::Disappears(_)), _) if !cited.is_empty() => {}
            (None, _) => is_complete = false,
            (Some(Finding::Remains), _) if cited.is_empty() => {
                sentences.push((
                    Topic::Other,
                    format!("{subject} is needed: replayed without any, the violation remains."),
                ));
            }
            (Some(finding), others) => {
                let others = match others {
                    _ if cited.is_empty() => "any fault".to_owned(),
                    1 => "the other fault".to_owned(),
                    others => format!("the other {} faults", number(others)),
                };
                let result = match finding {
                    Finding::Remains => finding.text(),
                    Finding::Passes(_) => Finding::Passes(None).text() + BY_CHANCE,
                    Finding::Differs(_) => Finding::Differs(None).text(),
                    Finding::Disappears(_) => Finding::Disappears(None).text(),
                };
                sentences.push((Topic::Fault, format!("Replayed without {others}, {result}.")));
            }
        }
        sentences.extend((!is_complete).then(|| {
            (Topic::Other, "Some replays were skipped, because they would take too long.".to_owned())
        }));
        sentences
    }

    /// Compares a replay with the run. Returns `None` if its verdict is undecided.
    fn compare(&self, history: &History, verdict: &HistoryVerdict) -> Option<Finding> {
        let (original, marks) = (self.chain.trace.history, self.chain.input.marks);
        let twins: SortedMap<_, _> =
            marks.numbered.iter().filter_map(|&id| Some((id, counterpart(original, id, history)?))).collect();
        let twin = |id| twins.get(&id).copied();
        let is_unchanged = |&id: &OperationId| {
            let outcome = &original.record(id).outcome;
            twin(id).is_some_and(|(_, twin)| twin.outcome == *outcome || *outcome == Outcome::Unknown)
        };
        let keeps_order = |&first: &OperationId| {
            let mut later = marks
                .numbered
                .iter()
                .filter(|&&second| original.record(first).precedes(original.record(second)));
            later.all(|&second| {
                twin(first).zip(twin(second)).is_some_and(|((_, first), (_, second))| first.precedes(second))
            })
        };
        let changed = marks.numbered.iter().rfind(|id| !is_unchanged(id));
        let change = changed
            .and_then(|&id| Some(format!("{} {}", self.chain.passing_label(id), self.outcome(twin(id)?.1))));
        match verdict.kind() {
            VerdictKind::Undecided => None,
            VerdictKind::Linearizable => Some(Finding::Passes(change)),
            VerdictKind::NotLinearizable => {
                let (wrong, (_, counterexample)) = (marks.wrong?, verdict.first_violation(history)?);
                let is_blamed = twin(wrong)
                    .is_some_and(|(id, _)| counterexample.operations.iter().any(|other| other.id == id));
                let remains = is_unchanged(&wrong)
                    && (is_blamed || marks.numbered.iter().all(|id| is_unchanged(id) && keeps_order(id)));
                Some(if remains {
                    Finding::Remains
                } else if is_violation_in_large_history(self.chain.input) && !is_blamed {
                    Finding::Disappears(change)
                } else {
                    Finding::Differs(change)
                })
            }
        }
    }

    fn outcome(&self, record: &Record) -> String {
        match &record.outcome {
            // The difference could be in the part that is cut off.
            Outcome::Ok(Reply::Value(value)) if value.to_string().len() > MAX_VALUE_WIDTH => {
                "returns another value".to_owned()
            }
            Outcome::Ok(Reply::Value(value)) => format!("returns {}", self.chain.value(value)),
            Outcome::Ok(Reply::Answer(answer)) => format!("returns {answer}"),
            Outcome::Ok(Reply::Done) => "succeeds".to_owned(),
            Outcome::Failed => "fails".to_owned(),
            Outcome::Unknown => "gets no result".to_owned(),
        }
    }
}

/// Returns the operation of a replay that has the same place in its client's sequence, if it is the same call.
fn counterpart<'h>(
    original: &History,
    id: OperationId,
    replay: &'h History,
) -> Option<(OperationId, &'h Record)> {
    let record = original.record(id);
    let place = original.records[..id.index()].iter().filter(|other| other.client == record.client).count();
    let twin = replay.iter().filter(|(_, other)| other.client == record.client).nth(place);
    twin.filter(|(_, twin)| (twin.key, &twin.operation) == (record.key, &record.operation))
}
