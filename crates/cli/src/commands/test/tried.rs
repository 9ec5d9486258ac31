//! One seed of a test: run, judged, and told.

use std::fmt::Write as _;

use anachron_checker::Decision;

use anachron_checker::levels::State;
use anachron_experiment::judge::judge as linearizable;
use anachron_experiment::watch::{Breach, Watch};
use anachron_experiment::{Ending, Experiment};
use anachron_history::Record;
use anachron_page::Ruling;
use anachron_program::{Backstage, Finding, Tape, Workload, is_unread, judge, simulate, ways};
use anachron_report::number::{count, thousands};
use anachron_report::{Style, text};
use anachron_scenario::{NodeChoice, Scenario};
use anachron_sim::Run;
use anachron_trace::{Endpoint, Event, Recorder};
use anachron_vocabulary::{ClientId, Outcome, VirtualDuration, VirtualTime};

use super::super::isolation::Isolation;
use super::super::paragraph;
use super::Lab;
use crate::exit::{Exit, Failure};
use crate::interrupt::INTERRUPTED;
use crate::program;
use crate::target::shown;

/// What came of one seed.
pub(super) struct Tried {
    pub(super) seed: u64,
    /// What clients were to do, and what went wrong.
    pub(super) scenario: Scenario,
    pub(super) run: Run,
    pub(super) backstage: Backstage,
    /// What a program must not do, whatever the workload: end, write what is no message, …
    pub(super) broken: Vec<Breach>,
    pub(super) verdict: Verdict,
    /// How many messages nodes sent each other.
    pub(super) messages: u64,
    /// The part of the operations that was answered, if it was too small.
    too_few_answers: Option<f64>,
}

/// What the judge of the workload says.
pub(super) enum Verdict {
    Fine,
    /// Shown by these answers.
    Wrong(Vec<Finding>),
    NotLinearizable,
    Undecided,
    /// No operation was answered.
    Nothing,
    /// None of the last reads was answered, which show whether everything is there.
    Unread,
}

impl Verdict {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Fine => "fine",
            Self::Wrong(_) => "wrong",
            Self::NotLinearizable => "not-linearizable",
            Self::Undecided => "undecided",
            Self::Nothing => "nothing-observed",
            Self::Unread => "unread",
        }
    }
}

/// Findings that are told at length; of others only how many there are.
const TOLD: usize = 3;
/// The same on a page, which has more room.
const TOLD_ON_A_PAGE: usize = 20;
/// Messages that are told of one finding.
const MESSAGES_TOLD: usize = 12;

/// The test of one seed, with the program as its nodes.
pub(super) fn experiment(scenario: &Scenario) -> Result<Experiment, Failure> {
    let made = Experiment::with_strategies(program::strategies(), scenario, &scenario.variants[0]);
    made.map_err(|error| Failure::usage(error.to_string()))
}

impl Lab<'_> {
    /// Runs and judges one seed.
    pub(super) fn tried(&self, seed: u64) -> Result<Tried, Failure> {
        let mut scenario = self.plan.scenario(seed);
        let mut experiment = experiment(&scenario)?;
        let mut world = experiment.world(seed);
        let setting = program::setting(&scenario).map_err(Failure::internal)?;
        let record_anew = || setting.tape.iter().for_each(Tape::clear);
        record_anew();
        let mut watch = Watch::of(scenario.cluster.nodes.clone());
        let (mut run, mut backstage) = simulate(&world, &setting, &mut watch, &INTERRUPTED);
        if let Some(shorter) = self.plan.without_backlog(&scenario, &run.history) {
            scenario = shorter;
            experiment = self::experiment(&scenario)?;
            world = experiment.world(seed);
            watch = Watch::of(scenario.cluster.nodes.clone());
            record_anew();
            (run, backstage) = simulate(&world, &setting, &mut watch, &INTERRUPTED);
        }
        if let Some(why) = backstage.refusal() {
            return Err(Failure::usage(format!("cannot run `{}`: {why}", shown(&self.args.bin))));
        }
        let broken = watch.breaches(false);
        let history = &run.history;
        let answered =
            history.records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_))).count();
        #[allow(clippy::cast_precision_loss)] // for a share
        let share = answered as f64 / history.records.len().max(1) as f64;
        let verdict = if run.ending == Ending::Interrupted {
            Verdict::Undecided
        } else if answered == 0 {
            Verdict::Nothing
        } else {
            self.verdict(&experiment, &scenario, &run)
        };
        Ok(Tried {
            seed,
            scenario,
            messages: backstage.messages_between_nodes(),
            too_few_answers: self.args.availability.filter(|least| share < *least).map(|_| share),
            run,
            backstage,
            broken,
            verdict,
        })
    }

    fn verdict(&self, experiment: &Experiment, scenario: &Scenario, run: &Run) -> Verdict {
        let (workload, limits, history) = (self.args.workload, self.args.budget.limits(), &run.history);
        let node = |client: ClientId| match scenario.clients[client.index()].choice {
            NodeChoice::Fixed(node) => scenario.cluster.nodes[node.index()].clone(),
            _ => "a node".to_owned(),
        };
        let last = self.plan.last_reads(history).unwrap_or(VirtualTime(u64::MAX));
        match judge(workload, history, last, &node) {
            Some(findings) if !findings.is_empty() => return Verdict::Wrong(findings),
            Some(_) if workload.reads_last() && is_unread(history, last) => return Verdict::Unread,
            Some(_) => return Verdict::Fine,
            None => {}
        }
        let is_transactional = self.args.workload != Workload::LinKv;
        if is_transactional
            && let Some((state, _)) =
                Isolation::decide(history, &experiment.options, self.args.consistency_models, limits)
        {
            return match state {
                State::Holds => Verdict::Fine,
                State::Violated => Verdict::NotLinearizable,
                State::Undecided | State::NotDefined => Verdict::Undecided,
            };
        }
        match linearizable(history, &experiment.options, limits, &INTERRUPTED).map(|found| found.decision()) {
            Ok(Decision::Linearizable) => Verdict::Fine,
            Ok(Decision::NotLinearizable) => Verdict::NotLinearizable,
            Ok(Decision::Undecided) | Err(_) => Verdict::Undecided,
        }
    }
}

impl Tried {
    /// All that happened. A second run of the same seed records it.
    pub(super) fn events(&self) -> Result<Vec<Event>, Failure> {
        let setting = program::setting(&self.scenario).map_err(Failure::internal)?;
        let mut recorder = Recorder::default();
        simulate(&experiment(&self.scenario)?.world(self.seed), &setting, &mut recorder, &INTERRUPTED);
        Ok(recorder.events)
    }

    /// The messages that led to each of the findings that are told at length.
    pub(super) fn ways(&self) -> Result<Vec<Vec<String>>, Failure> {
        let Verdict::Wrong(findings) = &self.verdict else { return Ok(Vec::new()) };
        let events = self.events()?;
        let name = |end: Endpoint| self.scenario.endpoint_name(end).to_owned();
        let of = |finding: &Finding| {
            finding.about.as_ref().map_or_else(Vec::new, |value| ways(&events, value, &name))
        };
        Ok(findings.iter().take(TOLD).map(of).collect())
    }

    /// True if an answer is wrong, or the program did what none may do.
    pub(super) fn is_wrong(&self) -> bool {
        self.exit() == Exit::Violation || !self.broken.is_empty()
    }

    pub(super) fn exit(&self) -> Exit {
        match self.verdict {
            Verdict::Wrong(_) | Verdict::NotLinearizable => Exit::Violation,
            _ if !self.broken.is_empty() || self.too_few_answers.is_some() => Exit::Unsound,
            Verdict::Undecided | Verdict::Unread => Exit::Undecided,
            Verdict::Nothing => Exit::Nothing,
            Verdict::Fine => Exit::Fine,
        }
    }

    /// What the page says of a workload with a judge of its own.
    pub(super) fn ruling(&self, lab: &Lab<'_>) -> Option<Ruling> {
        let rule = rule(lab.args.workload)?;
        let sentences = |all: Vec<&str>| all.into_iter().map(str::to_owned).collect();
        let Verdict::Wrong(findings) = &self.verdict else {
            let is_right = matches!(self.verdict, Verdict::Fine).then_some(true);
            let (first, rest) = promise(lab.args.workload).split_at(1);
            let headline = match is_right {
                Some(_) => format!("{}{rest}", first.to_uppercase()),
                None => "Undecided: there are too few responses to check".to_owned(),
            };
            return Some(Ruling {
                is_right,
                headline,
                sentences: sentences(vec![rule]),
                operations: Vec::new(),
            });
        };
        let first = &findings[0];
        let numbers: Vec<String> = (1..=first.operations.len()).map(|number| format!("op{number}")).collect();
        let mut all: Vec<String> = sentences(self.findings().into_iter().take(TOLD_ON_A_PAGE).collect());
        all[0] = format!("{}: {}", numbers.join(", "), all[0]);
        if findings.len() > TOLD_ON_A_PAGE {
            all.push(more(findings.len() - TOLD_ON_A_PAGE));
        }
        let headline = match findings.len() {
            1 => "One response is incorrect".to_owned(),
            all => format!("{} responses are incorrect", thousands(all as u64)),
        };
        Some(Ruling { is_right: Some(false), headline, sentences: all, operations: first.operations.clone() })
    }

    /// The findings as programs read them.
    pub(super) fn findings(&self) -> Vec<&str> {
        let Verdict::Wrong(findings) = &self.verdict else { return Vec::new() };
        findings.iter().map(|finding| &*finding.text).collect()
    }

    /// The verdict for people, with its [`ways`](Self::ways).
    pub(super) fn text(&self, lab: &Lab<'_>, ways: &[Vec<String>], style: Style) -> String {
        let (right, wrong) = if style.ascii { ("OK", "X") } else { ("✓", "✗") };
        let mut out = String::new();
        for breach in &self.broken {
            out.push_str(&mistake(breach, wrong, style));
        }
        match &self.verdict {
            Verdict::Fine => {
                let promise = promise(lab.args.workload);
                writeln!(out, "{right} {promise}").expect("a string takes everything");
            }
            // Told before, at length.
            Verdict::NotLinearizable => {}
            Verdict::Undecided => {
                out.push_str(&paragraph("? ", "Undecided: the checker ran out of time or memory.", style));
            }
            Verdict::Nothing => {
                out.push_str(&paragraph(
                    "? ",
                    "No operation succeeded, so there is nothing to check.",
                    style,
                ));
            }
            Verdict::Unread => {
                let said =
                    format!("Undecided: {}, so lost updates cannot be detected.", self.why_unread(lab));
                out.push_str(&paragraph("? ", &said, style));
            }
            Verdict::Wrong(findings) => {
                for (finding, ways) in findings.iter().zip(ways) {
                    out.push_str(&paragraph(&format!("{wrong} "), &finding.text, style));
                    for way in ways.iter().take(MESSAGES_TOLD) {
                        writeln!(out, "    {}", text::sentence(way, style)).expect("as above");
                    }
                    if ways.len() > MESSAGES_TOLD {
                        writeln!(out, "    and {} more", ways.len() - MESSAGES_TOLD).expect("as above");
                    }
                }
                if findings.len() > TOLD {
                    out.push_str(&paragraph("  ", &more(findings.len() - TOLD), style));
                }
            }
        }
        if let Some(share) = self.too_few_answers {
            let said = format!(
                "Only {:.1}% of operations succeeded, which is less than `--availability` requires.",
                share * 100.0
            );
            out.push_str(&paragraph(&format!("{wrong} "), &said, style));
        }
        out
    }

    fn why_unread(&self, lab: &Lab<'_>) -> String {
        let history = &self.run.history;
        let Some(last) = lab.plan.last_reads(history) else {
            return "a fault lasts until the end of the run".to_owned();
        };
        let is_late = |record: &Record| u64::try_from(record.call.0).is_ok_and(|call| call >= last.0);
        if history.records.iter().any(is_late) {
            return "none of the final reads succeeded".to_owned();
        }
        format!("no read starts after the convergence deadline of {last}")
    }

    /// How many operations there were, what they cost, and how long they took, as parts of a footer.
    pub(super) fn statistics(&self) -> Vec<String> {
        let records = &self.run.history.records;
        let mut times: Vec<i64> = records
            .iter()
            .filter(|record| matches!(record.outcome, Outcome::Ok(_)))
            .filter_map(|record| Some(record.end?.0 - record.call.0))
            .collect();
        times.sort_unstable();
        let quantile = |percent: usize| {
            let time = times.get((times.len() * percent / 100).min(times.len().saturating_sub(1)));
            VirtualDuration(time.and_then(|time| u64::try_from(*time).ok()).unwrap_or_default())
        };
        #[allow(clippy::cast_precision_loss)] // for people
        let each = self.messages as f64 / records.len().max(1) as f64;
        if times.is_empty() {
            return vec![format!("{}, none successful", count(records.len() as u64, "operation"))];
        }
        vec![
            format!(
                "{}, {} successful",
                count(records.len() as u64, "operation"),
                thousands(times.len() as u64)
            ),
            format!("{each:.1} inter-node messages per operation"),
            format!("latency: median {}, p95 {}, max {}", quantile(50), quantile(95), quantile(100)),
        ]
    }
}

/// What a program did that none may do, with the lines that it wrote.
fn mistake(breach: &Breach, wrong: &str, style: Style) -> String {
    let mut lines = breach.text.lines();
    let when =
        if breach.at == VirtualTime::ZERO { "At startup".to_owned() } else { format!("At {}", breach.at) };
    let said = format!("{when}, {}", lines.next().unwrap_or_default());
    let mut out = paragraph(&format!("{wrong} "), &said, style);
    for line in lines {
        writeln!(out, "    {}", text::sentence(line, style)).expect("a string takes everything");
    }
    if breach.times > 1 {
        let again = format!("This happened {} in total.", count(breach.times, "time"));
        out.push_str(&paragraph("  ", &again, style));
    }
    out
}

fn more(findings: usize) -> String {
    match findings {
        1 => "One more response is incorrect.".to_owned(),
        all => format!("{} more responses are incorrect.", thousands(all as u64)),
    }
}

/// What answers are held against, where that is not one order of all operations.
fn rule(workload: Workload) -> Option<&'static str> {
    Some(match workload {
        Workload::LinKv | Workload::TxnListAppend | Workload::TxnRwRegister => return None,
        Workload::Echo => "Each response must echo its request.",
        Workload::UniqueIds => "Every generated ID must be unique.",
        Workload::Broadcast | Workload::GSet => {
            "From 10 s after the last fault, every node must return each acknowledged value exactly once, and no value that \
             was never added."
        }
        Workload::GCounter | Workload::PnCounter => {
            "From 10 s after the last fault, every node must return the sum of all increments."
        }
        Workload::Kafka => {
            "Each log must contain every acknowledged message in a single order. Polls must not skip messages, and committed \
             offsets must not decrease."
        }
    })
}

/// What a workload promises, and what was kept.
fn promise(workload: Workload) -> &'static str {
    match workload {
        Workload::LinKv => "LINEARIZABLE",
        Workload::Echo => "every response echoes its request",
        Workload::UniqueIds => "all IDs are unique",
        Workload::Broadcast => "every node received every acknowledged broadcast",
        Workload::GSet => "every node has every acknowledged element",
        Workload::GCounter | Workload::PnCounter => "every node returns the correct sum",
        Workload::TxnListAppend | Workload::TxnRwRegister => {
            "transactions satisfy the required isolation level"
        }
        Workload::Kafka => "no message was lost, reordered or skipped",
    }
}
