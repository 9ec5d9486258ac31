//! `anachron test`: runs a user's own nodes in virtual time, and judges what their clients saw.

mod plan;
mod smaller;
mod tried;

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anachron_checker::explain::Explanation;
use anachron_checker::{CheckOptions, Judgement};
use anachron_experiment::Trial;
use anachron_page::{Page, Told, node_names};
use anachron_program::{Tape, variant, write};
use anachron_report::number::{count, took};
use anachron_report::{Style, Window, jsonl, text, timeline, verdict};
use anachron_scenario::Scenario;
use anachron_trace::{EVENTS_MAX, Event, Happening, Room};
use anachron_vocabulary::NodeId;
use serde_json::json;

use super::paragraph;
use super::proof::Proof;
use crate::args::{Seeds, TestArgs};
use crate::exit::{Exit, Failure};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::{Output, note};
use crate::program::{self, Named};
use crate::progress::Progress;
use crate::source::quoted;
use crate::target::{Outputs, Target, shown, takes_files};
use plan::Plan;
use tried::{Tried, Verdict};

/// Runs one seed, or many until one fails.
pub(crate) fn test(args: &TestArgs, output: &mut Output) -> Result<Exit, Failure> {
    program::name(Named {
        file: program::find(&args.bin)?,
        arguments: args.arguments.clone(),
        workload: Some(args.workload),
        topology: args.topology,
        tape: args.live.then(Tape::default),
    });
    let lab = Lab { args, plan: Plan::of(args, output.style)? };
    if args.live && lab.plan.needs_virtual_time() {
        return Err(Failure::usage("`--live` cannot be used with clock or pause faults")
            .with_hint("these faults require virtual time; remove them, or omit `--live`"));
    }
    let mut files = Files::open(args)?;
    let smallest = files.smallest.take();
    let start = Instant::now();
    let (tried, runs) = match args.seeds {
        None => (lab.tried(args.seed.unwrap_or(lab.plan.seed()))?, 1),
        Some(seeds) => lab.first_failure(seeds, output)?,
    };
    if interrupted() {
        return Ok(Exit::Interrupted);
    }
    lab.tell(&tried, runs, start, output)?;
    output.finish()?;
    files.write(&lab, &tried)?;
    if let Some(out) = args.shrink.as_deref().zip(smallest) {
        if !tried.is_wrong() {
            note("warning: no violation was found, so there is nothing to shrink");
        } else if lab.shrink(&tried, out, output)? == Exit::Interrupted {
            return Ok(Exit::Interrupted);
        }
    }
    Ok(tried.exit())
}

/// A test of a program, ready to run under any seed.
struct Lab<'a> {
    args: &'a TestArgs,
    plan: Plan,
}

impl Lab<'_> {
    /// Runs seeds on all processors. Returns the first that fails, or the last of all, and how many ran.
    fn first_failure(&self, seeds: Seeds, output: &Output) -> Result<(Tried, u64), Failure> {
        let Seeds { first, end } = seeds;
        let (next, runs) = (AtomicU64::new(first), AtomicU64::new(0));
        // The lowest seed that is no pass; nothing above it matters.
        let failed = AtomicU64::new(end);
        let kept: Mutex<Option<Tried>> = Mutex::new(None);
        let refused: Mutex<Option<Failure>> = Mutex::new(None);
        let progress = Progress::of_seeds("testing", end - first, output.style);
        let work = || {
            loop {
                let seed = next.fetch_add(1, Ordering::Relaxed);
                if seed >= failed.load(Ordering::Relaxed) || interrupted() {
                    return;
                }
                match self.tried(seed) {
                    Ok(tried) => {
                        runs.fetch_add(1, Ordering::Relaxed);
                        progress.one_more();
                        let is_failure = tried.exit() != Exit::Fine;
                        if is_failure {
                            failed.fetch_min(seed, Ordering::Relaxed);
                        }
                        let mut kept = kept.lock().expect("no thread panics while it holds the lock");
                        let is_better = kept.as_ref().is_none_or(|kept| {
                            let is_known = kept.exit() != Exit::Fine;
                            if is_known {
                                is_failure && seed < kept.seed
                            } else {
                                is_failure || seed > kept.seed
                            }
                        });
                        if is_better {
                            *kept = Some(tried);
                        }
                    }
                    Err(failure) => {
                        failed.store(0, Ordering::Relaxed);
                        *refused.lock().expect("as above") = Some(failure);
                        return;
                    }
                }
            }
        };
        // The machine's time is the same for all, and there is one tape.
        let threads = if self.args.live { 1 } else { self.args.budget.limits().threads.get() };
        thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
        drop(progress);
        if let Some(failure) = refused.into_inner().expect("as above") {
            return Err(failure);
        }
        let kept = kept.into_inner().expect("as above");
        let nothing = || Failure::Told(Exit::Nothing, "no seeds were run".to_owned());
        Ok((kept.ok_or_else(nothing)?, runs.into_inner()))
    }

    fn tell(&self, tried: &Tried, runs: u64, start: Instant, output: &mut Output) -> Result<(), Failure> {
        let style = output.style;
        let (workload, nodes) = (self.args.workload, &tried.scenario.cluster.nodes);
        let parts = [
            workload.to_string(),
            count(nodes.len() as u64, "node"),
            count(tried.scenario.clients.len() as u64, "client"),
            format!("{} s", Duration::from_millis(self.plan.time().0.div_ceil(1_000_000)).as_secs_f64()),
            format!("seed {}", tried.seed),
        ];
        output.text(&verdict::footer(&parts, style))?;
        self.logs(tried, output)?;
        if let Verdict::NotLinearizable = tried.verdict {
            self.tell_why(tried, output)?;
        }
        output.text(&tried.text(self, &tried.ways()?, style))?;
        output.text(&verdict::footer(&tried.statistics(), style))?;
        output.text(&verdict::footer(&[format!("run {}", tried.run.fingerprint)], style))?;
        let how = if runs == 1 { "finished".to_owned() } else { count(runs, "run") };
        output.text(&verdict::footer(&[format!("{how} in {}", took(start.elapsed()))], style))?;
        if self.args.live {
            output.text(&paragraph("! ", LIVE, style))?;
        } else if tried.exit() != Exit::Fine {
            output.as_it_is(&format!("Replay: {}\n", replay(tried.seed, style)))?;
        }
        output.object(|| {
            let broken: Vec<String> = tried.broken.iter().map(ToString::to_string).collect();
            let replay = (!self.args.live).then(|| replay(tried.seed, Style::default()));
            jsonl::line(
                "test",
                json!({
                    "workload": workload.name(), "nodes": nodes.len(), "seed": tried.seed, "runs": runs,
                    "verdict": tried.verdict.name(), "broken": broken, "findings": tried.findings(),
                    "operations": tried.run.history.records.len(), "messages": tried.messages,
                    "fingerprint": tried.run.fingerprint.to_string(), "replay": replay,
                }),
            )
        })?;
        Ok(())
    }

    /// What nodes wrote to their standard errors, and the messages, as far as that is asked for.
    fn logs(&self, tried: &Tried, output: &mut Output) -> Result<(), Failure> {
        if self.args.log_net_send || self.args.log_net_recv {
            for line in self.messages(tried)? {
                output.as_it_is(&format!("{}\n", text::sentence(&line, output.style)))?;
            }
        }
        if self.args.log_stderr {
            for (node, line) in tried.backstage.logs() {
                let line = text::sentence(&line, output.style);
                output.as_it_is(&format!("{}  {line}\n", tried.scenario.cluster.nodes[node.index()]))?;
            }
        }
        Ok(())
    }

    /// The messages of a run: `120 ms  n1 → n2  {"type":"gossip"}`.
    fn messages(&self, tried: &Tried) -> Result<Vec<String>, Failure> {
        let scenario = &tried.scenario;
        let mut said = BTreeMap::new();
        let mut lines = Vec::new();
        for Event { time, what, .. } in &tried.events()? {
            match what {
                Happening::Sent { message, from, to, label, .. } => {
                    let [from, to] = [from, to].map(|end| scenario.endpoint_name(*end));
                    let line = format!("{from} → {to}  {label}");
                    if self.args.log_net_send {
                        lines.push(format!("{time}  sent      {line}"));
                    }
                    said.insert(*message, line);
                }
                Happening::Delivered { message } if self.args.log_net_recv => {
                    lines.extend(said.get(message).map(|line| format!("{time}  received  {line}")));
                }
                _ => {}
            }
        }
        Ok(lines)
    }

    /// The picture of a history that is not linearizable, and its proof: as `anachron run` tells them.
    fn tell_why(&self, tried: &Tried, output: &mut Output) -> Result<(), Failure> {
        let style = output.style;
        let again = Again::run(self, tried)?;
        if again.trial.run.fingerprint != tried.run.fingerprint {
            return Ok(output.text(&paragraph("! ", NOT_REPEATABLE, style))?);
        }
        let nodes = node_names(&again.scenario.cluster);
        let told = again.told();
        let telling = told.telling(&nodes);
        // The run's own explanation may show an anomaly that the required isolation level allows.
        let (level, limits) = (self.args.consistency_models, self.args.budget.limits());
        let for_level = super::isolation::Isolation::decide(telling.history, telling.options, level, limits);
        let explanation = for_level.as_ref().and_then(|(_, explanation)| explanation.as_ref());
        let telling =
            anachron_report::Telling { explanation: explanation.or(telling.explanation), ..telling };
        let text = Proof { telling, account: &telling.account(style) }.text(style);
        let (verdict, evidence) = anachron_report::verdict::split(&text);
        output.text(verdict)?;
        output.line("")?;
        output.text(&timeline(&telling.picture(Window::Auto, style)))?;
        output.line("")?;
        output.text(evidence)?;
        output.line("")?;
        Ok(())
    }
}

/// The command that runs a seed again.
fn replay(seed: u64, style: Style) -> String {
    let mut words = vec!["anachron".to_owned()];
    let mut given = std::env::args_os().skip(1);
    let mut is_of_the_program = false;
    while let Some(word) = given.next() {
        let text = word.to_string_lossy();
        let name = text.split('=').next().unwrap_or_default();
        if !is_of_the_program && LEFT_OUT.contains(&name) {
            if name.len() == text.len() {
                given.next();
            }
        } else {
            if text == "--" && !is_of_the_program {
                is_of_the_program = true;
                words.push(format!("--seed {seed}"));
            }
            words.push(quoted(&word, style));
        }
    }
    if !words.iter().any(|word| word.starts_with("--seed ")) {
        words.push(format!("--seed {seed}"));
    }
    words.join(" ")
}

/// Said of a run with `--live`.
const LIVE: &str = "The nodes ran in real time, so this run cannot be replayed.";

/// What a replay leaves out: its own seed takes the place of the others, and the files are there.
const LEFT_OUT: [&str; 6] = ["--seeds", "--seed", "--report", "--history", "--logs", "--shrink"];

/// Said where a second run of a seed is not the first.
const NOT_REPEATABLE: &str = "The node program is not deterministic: the same seed produced a different run. It may depend on state \
                              outside the simulation, such as a file from an earlier run, a file's timestamp or the system load.";

/// A run that was done again, with all that happened.
struct Again {
    scenario: Scenario,
    trial: Trial,
    events: Vec<Event>,
    explanation: Option<Explanation>,
    options: CheckOptions,
}

impl Again {
    fn run(lab: &Lab<'_>, tried: &Tried) -> Result<Self, Failure> {
        let (mut scenario, seed) = (tried.scenario.clone(), tried.seed);
        let experiment = tried::experiment(&scenario)?;
        let mut limits = lab.args.budget.limits();
        if lab.args.workload.has_own_judge() {
            // Its judge is another one.
            limits.time = Some(Duration::ZERO);
        }
        let room = Room { events: EVENTS_MAX, bytes: limits.memory / 2, in_words: true };
        let deadline = super::deadline::Deadline::start(lab.args.budget.limits());
        let (trial, trace) = experiment.told_trial(seed, limits, room, &INTERRUPTED);
        let explanation = deadline.after_simulation().explain_run(&experiment, &trial);
        scenario.variants[0] = program::as_it_came(&scenario.variants[0], trial.decision());
        Ok(Self { scenario, trial, events: trace.events, explanation, options: experiment.options })
    }

    /// Forgets what the checker of linearizability says.
    fn leave_unjudged(&mut self) {
        (self.trial.judgement, self.explanation) = (Judgement { parts: Vec::new() }, None);
        self.scenario.variants[0] = variant(self.trial.seed);
    }

    fn told(&self) -> Told<'_> {
        Told {
            scenario: &self.scenario,
            variant: &self.scenario.variants[0],
            options: &self.options,
            trial: &self.trial,
            events: &self.events,
            explanation: self.explanation.as_ref(),
            original: None,
        }
    }
}

/// Where what a test leaves is to go.
struct Files {
    history: Option<Target>,
    report: Option<Target>,
    smallest: Option<Target>,
}

impl Files {
    fn open(args: &TestArgs) -> Result<Self, Failure> {
        let inputs: Vec<&Path> = args.story.iter().map(Path::new).chain([&*args.bin]).collect();
        let mut outputs = Outputs::apart_from(&inputs);
        let mut open = |path: Option<&Path>| path.map(|path| outputs.open(path)).transpose();
        if let Some(folder) = &args.logs {
            takes_files(folder)?;
        }
        Ok(Self {
            history: open(args.history.as_deref())?,
            report: open(args.report.as_deref())?,
            smallest: open(args.shrink.as_deref())?,
        })
    }

    fn write(self, lab: &Lab<'_>, tried: &Tried) -> Result<(), Failure> {
        if let Some(target) = self.history {
            target.write(|file| write(lab.args.workload, &tried.run.history, file))?;
        }
        if let Some(folder) = &lab.args.logs {
            fs::create_dir_all(folder)
                .map_err(|error| Failure::usage(format!("cannot create `{}`: {error}", shown(folder))))?;
            let logs = tried.backstage.logs();
            for (number, name) in tried.scenario.cluster.nodes.iter().enumerate() {
                let node = NodeId::from_index(number);
                let lines = logs.iter().filter(|(of, _)| *of == node).map(|(_, line)| line);
                let target = Target::open(&folder.join(format!("{name}.log")), &[])?;
                target.write(|file| lines.clone().try_for_each(|line| writeln!(file, "{line}")))?;
            }
        }
        let Some(target) = self.report else { return Ok(()) };
        let mut again = Again::run(lab, tried)?;
        let nodes = node_names(&again.scenario.cluster);
        let ruling = tried.ruling(lab);
        if ruling.is_some() {
            again.leave_unjudged();
        }
        let mut command = replay(tried.seed, Style::default());
        if lab.args.live {
            command.push_str("  # runs in real time, so results vary");
        }
        let mut view = again.told().view(&nodes, command);
        view.ruling = ruling;
        let page = Page { title: again.scenario.title.clone(), views: vec![view], open: 0, source: None };
        target.write(|file| page.write(file))
    }
}
