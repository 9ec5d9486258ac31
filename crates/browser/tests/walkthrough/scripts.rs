//! Checks every statement about a step of seeded random scripts against the trace, and the figure against the steps.

mod replay;
mod statements;

use std::fmt::Write as _;
use std::sync::atomic::AtomicBool;

use anachron_analysis::{ScenarioRun, node_names, views};
use anachron_browser::handle_request;
use anachron_experiment::Experiment;
use anachron_experiment::check::Limits;
use anachron_page::{Page, timeline_svg};
use anachron_report::Style;
use anachron_report::script::StepAccount;
use anachron_scenario::{Scenario, Script};

use replay::Replay;
use statements::StepChecker;

const STRATEGIES: [&str; 16] = [
    "raft",
    "raft pre_vote=false check_quorum=false entries_per_message=1",
    "raft reads=log pre_vote=false",
    "multi-paxos",
    "multi-paxos check_quorum=false",
    "viewstamped",
    "viewstamped check_quorum=false",
    "single-leader reads=any",
    "single-leader failover=automatic replication=semi-synchronous",
    "in-sync-replicas",
    "total-order",
    "chain",
    "abd",
    "lamport r=2 w=2",
    "leaderless versions=version-vector",
    "multi-leader",
];

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 40).expect("24 bits fit") % bound
    }

    fn choose(&mut self, choices: &[&str]) -> String {
        choices[self.below(choices.len())].to_owned()
    }
}

/// Returns a script in which every write has its own value, and many messages are late.
fn random_script(strategy: &str, random: &mut Random) -> String {
    let nodes = 3 + 2 * random.below(2);
    let mut text = format!("strategy {strategy}\nnodes {nodes}\nA writes X=0\n");
    let mut is_down = vec![false; nodes];
    for value in 1..=18 {
        let index = random.below(nodes);
        let [node, other, third] = [0, 1 + random.below(nodes - 1), nodes - 1]
            .map(|offset| format!("n{}", (index + offset) % nodes + 1));
        let pair = if other == third { other.clone() } else { format!("{other} {third}") };
        let reach = random.choose(&["", &format!(" reaching {other}"), &format!(" reaching {pair}")]);
        let route = random.choose(&["", "", &format!(" at {node}")]) + &reach;
        let client = random.choose(&["A", "B", "C"]);

        let step = match random.below(20) {
            0..=4 => format!("{client} writes X={value}{route}"),
            5 | 6 => format!("{client} reads X{route}"),
            7..=10 => format!("timeout {node}{reach}{}", random.choose(&["", "", " until elected"])),
            11 => format!("promote {node}{reach}"),
            12..=14 => format!("deliver {node} to {other}{}", random.choose(&["", " once"])),
            15 | 16 => random.choose(&["deliver all", "deliver all", "drop all", "wait 400ms"]),
            17 => random.choose(&["heal", &format!("isolate {node}"), &format!("cut {node} to {other}")]),
            _ => {
                is_down[index] = !is_down[index];
                format!("{} {node}", if is_down[index] { "crash" } else { "restart" })
            }
        };
        writeln!(text, "{step}").expect("a string grows");
    }
    text
}

fn with_script<T>(text: &str, visit: impl FnOnce(&ScenarioRun<'_>, &Script, &[StepAccount]) -> T) -> T {
    let scenario = &Scenario::parse(text).unwrap_or_else(|errors| panic!("{errors:?} in\n{text}"));
    let variant = &scenario.variants[0];
    let experiment = Experiment::new(scenario, variant).expect("a script can be run");
    let (result, events) =
        experiment.run_with_events(variant.seed, Limits::default(), &AtomicBool::new(false));
    let explanation = experiment.explain(&result);
    let run = ScenarioRun {
        scenario,
        variant,
        options: &experiment.options,
        trial: &result,
        events: &events,
        explanation: explanation.as_ref(),
        original: None,
    };
    let script = scenario.script().expect("a script");
    visit(&run, &script, &run.step_accounts(&experiment, &script, Style::default()))
}

/// Returns what is said about each step.
fn statements_of(run: &ScenarioRun<'_>, script: &Script, accounts: &[StepAccount]) -> Vec<Vec<String>> {
    let frames = run.report_input(&node_names(&run.scenario.cluster)).diagram(script, accounts).frames;
    let split = |sentences: &[String]| sentences.join("; ").split("; ").map(str::to_owned).collect();
    frames[1..].iter().map(|frame| split(&frame.account)).collect()
}

#[test]
fn every_statement_about_a_step_is_true() {
    let mut failures = Vec::new();
    let mut all = String::new();
    let (seeds, min_statements) = test_support::cases((10, 1), (25, 3));
    for (strategy, seed) in
        STRATEGIES.iter().flat_map(|strategy| (0..seeds).map(move |seed| (strategy, seed)))
    {
        let text = random_script(strategy, &mut Random(seed * 1000 + strategy.len() as u64));
        with_script(&text, |run, script, accounts| {
            let replay = Replay::new(run.events, run.scenario.cluster.nodes.len());
            for (index, statements) in statements_of(run, script, accounts).iter().enumerate() {
                let checker = StepChecker::new(&replay, script, index);
                let wrong = statements.iter().filter(|statement| !checker.is_true(statement));
                let wrong = wrong.cloned().chain(checker.unexplained(statements));
                failures.extend(
                    wrong.map(|wrong| format!("{strategy}, seed {seed}, step {}: {wrong}", index + 1)),
                );
                all.extend(statements.iter().map(|statement| format!("{statement}\n")));
            }
        });
    }
    assert!(failures.is_empty(), "{} statements:\n{}", failures.len(), failures.join("\n"));

    for phrase in [
        "refuses a pre-vote to",
        "refuses to vote for",
        "vote for",
        "promise ballot",
        "reports X=",
        "the view change",
        "because it has promised",
        "because it has reached view",
        "because it has reached term",
        "because its log has no entry",
        "because it has the newer",
        "is not elected: it has",
        "discard",
    ] {
        assert!(all.matches(phrase).count() >= min_statements, "too few statements have `{phrase}`");
    }
}

#[test]
fn statements_about_another_phase_or_node_are_caught() {
    let paxos = "strategy multi-paxos\nA writes X=1\ntimeout n2";
    let raft = "strategy raft\nnodes 5\ncrash n1\ntimeout n2 reaching n3";
    let view = "strategy viewstamped\ncrash n1\ntimeout n3";
    let preempted = "strategy multi-paxos\nnodes 5\nA writes X=1 reaching n2\ntimeout n5 reaching n3 n4\ndeliver n1 to n3";
    let rejection = "n3 rejects n1's Accept with X=1 from ballot 1.n1, because it has promised ballot 2.n5";
    for (text, right, wrong) in [
        (
            paxos,
            "n1 refuses a pre-vote to n2, because it is the leader",
            "n1 refuses to vote for n2, because it is the leader",
        ),
        (paxos, "n2, n1 and n3 promise ballot 2.n2", "n2, n1 and n3 promise ballot 3.n2"),
        (raft, "n3 grants a pre-vote to n2", "n3 votes for n2 in term 2"),
        (raft, "n2 is not elected: it has 2 of 5 pre-votes", "n2 is not elected: it has 2 of 5 votes"),
        (view, "n3 sends a log to n2", "n3 and n2 vote for n3 in view 1"),
        (preempted, rejection, &rejection.replace("n3", "n2")),
        (preempted, rejection, &rejection.replace("2.n5", "2.n4")),
    ] {
        with_script(text, |run, script, accounts| {
            let replay = Replay::new(run.events, run.scenario.cluster.nodes.len());
            let checker = StepChecker::new(&replay, script, script.steps.len() - 1);
            let said = statements_of(run, script, accounts).pop().expect("a step");
            assert!(said.iter().any(|statement| statement == right), "no `{right}` in {said:?}");
            assert!(checker.is_true(right) && !checker.is_true(wrong), "{wrong}");
        });
    }
}

#[test]
fn figure_has_every_step_and_names_every_message() {
    for (seed, strategy) in (0..).zip(STRATEGIES) {
        let text = random_script(strategy, &mut Random(seed)).replace("wait 400ms", "wait 1s");
        with_script(&text, |run, script, accounts| {
            let nodes = node_names(&run.scenario.cluster);
            let mut coverage = views::coverage(run);
            coverage.script = Some(views::script_figure(run, script, accounts, &[]));
            let page = Page {
                title: String::new(),
                views: vec![views::view(run, &nodes, run.unanswered().clients, String::new())],
                open: 0,
                source: None,
            };
            let mut report = Vec::new();
            page.write(&[coverage], &mut report).expect("a vector grows");
            let svg = timeline_svg(&report).expect("the report of a run");

            let texts = svg.lines().filter_map(|line| Some(line.strip_suffix("</text>")?.split_once('>')?.1));
            let words = texts.collect::<Vec<_>>().join(" ");
            assert!(!words.contains(" ms"), "{words}");

            let replay = Replay::new(run.events, nodes.len());
            let mut rest = &words[..];
            let starts: Vec<_> =
                (1..).zip(&script.steps).map(|(number, step)| format!("{number} {}", step.text)).collect();
            for (index, step) in script.steps.iter().enumerate() {
                rest = rest
                    .split_once(&starts[index])
                    .unwrap_or_else(|| panic!("no `{}` in {words}", step.text))
                    .1;
                let own =
                    starts.get(index + 1).and_then(|next| rest.split_once(next)).map_or(rest, |(own, _)| own);
                for message in
                    replay.messages.iter().filter(|message| (step.at..step.end).contains(&message.sent))
                {
                    let is_named = !message.is_between_nodes() || own.contains(&*message.summary.kind);
                    assert!(is_named, "step {} of\n{text}lacks {}", index + 1, message.summary.kind);
                }
            }
        });
    }
}

#[test]
fn script_page_gets_a_figure_with_the_verdict_and_the_comparison() {
    let failover = "A writes X=5\nA writes X=10 reaching n1\ncrash n1\npromote n2\nB reads X at n2";
    let election = "log n1 1 2\nlog n2 1\ntimeout n2\ntimeout n1\nshow";
    for (text, strategy, phrases) in [
        (failover, "", ["NOT LINEARIZABLE: stale read", "Client B read X=5"]),
        (failover, "raft", ["✓ LINEARIZABLE", "Step 2 stays open"]),
        (election, "", ["✓ NO INVARIANT VIOLATED", "n1 refuses to vote for n2"]),
        (
            "strategy abd\nA writes X=1\ndeliver all",
            "",
            ["✓ LINEARIZABLE, BUT SEE STEP 2", "no such message"],
        ),
    ] {
        let request = serde_json::json!({ "do": "script", "text": text, "strategy": strategy }).to_string();
        let response = handle_request(request.as_bytes()).expect("a valid script");
        let response: serde_json::Value = serde_json::from_slice(&response).expect("a response is JSON");
        let figure = response["figure"].as_str().expect("a figure");
        let (svg, _) = figure.split_once("</svg>").expect("a drawing");
        assert!(phrases.iter().all(|phrase| svg.contains(phrase)), "{svg}");
    }
}
