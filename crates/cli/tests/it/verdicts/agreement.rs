//! Every command reports the same findings for a run, apart from the differences that `docs/output.md` lists.

use std::collections::{BTreeMap, BTreeSet};

use anachron::Scenario;
use anachron::scenarios::{Flags, Source};
use anachron::strategy::built_in_strategies;
use anachron_scenario::ExpectedVerdict;
use anachron_strategies::modes_in;
use serde_json::{Value as Json, json};

use super::record;
use crate::harness::{TestDir, TestOutput, cases};

/// A scenario whose first variant and its seed are the run to compare.
struct Case {
    scenario: Scenario,
    /// The arguments with which `campaign` makes the same run.
    campaign: Option<String>,
    /// The options for every command.
    limits: &'static str,
}

impl Case {
    fn of(mut scenario: Scenario, seed: u64, campaign: Option<String>) -> Self {
        scenario.variants[0].seed = seed;
        Self { scenario, campaign, limits: "" }
    }

    fn parse(scenario: &Json) -> Self {
        Self::of(Scenario::parse(&scenario.to_string()).unwrap(), 1, None)
    }

    fn of_mode(generator: &str, mode: &str, bug: Option<&str>, seed: u64) -> Self {
        let suffix = bug.map(|bug| format!("+{bug}")).unwrap_or_default();
        let source = Source::load(format!("{generator}-{mode}-{seed}{suffix}")).unwrap();
        let generator = generator
            .strip_prefix("chaos")
            .map_or(format!("--generator {generator}"), |version| format!("--chaos={version}"));
        let bug = bug.map(|bug| format!(" --inject-bug {bug}")).unwrap_or_default();
        Self::of(source.scenario, seed, Some(format!("{mode} {generator}{bug}")))
    }
}

/// Returns a case of a campaign, of `--chaos` or of plain flags, for some mode and usually with one of its bugs.
fn generate(seed: u64) -> Case {
    let index = usize::try_from(seed).unwrap();
    let modes: Vec<_> = modes_in(built_in_strategies()).collect();
    let (entry, mode) = modes[index * 7 % modes.len()];
    let bugs = entry.injectable_bugs();
    let bug = (index % 5 != 0 && !bugs.is_empty()).then(|| bugs[index / 3 % bugs.len()].name);
    if let Some(generator) = ["full", "swarm", "chaos"].get(index % 6) {
        return Case::of_mode(generator, mode.name, bug, seed);
    }

    let mut flags = Flags::default();
    flags.strategies = vec![mode.name.to_owned()];
    let is_drawn = index % 6 == 3;
    if !is_drawn {
        flags.operations = Some(15);
        flags.loss = (index % 4 == 0).then(|| "0.3".to_owned());
    }
    let bugs = Vec::from_iter(bug.map(str::to_owned));
    let source = flags.to_source(built_in_strategies()).unwrap().with_changes(&[], &bugs).unwrap();
    if !is_drawn {
        return Case::of(source.scenario, seed, None);
    }
    let drawn = source.with_chaos(source.variant(None).unwrap(), seed).unwrap();
    let bug = bug.map(|bug| format!(" --inject-bug {bug}")).unwrap_or_default();
    Case::of(drawn.scenario, seed, Some(format!("--strategy {} --chaos{bug}", mode.name)))
}

/// Returns cases for the kinds of failure that are rare among the generated ones.
fn rare_cases() -> Vec<Case> {
    let clients = json!([
        {"name": "A", "node": "n1", "operations": [{"at": "200ms", "f": "write", "arg": 1}]},
        {"name": "B", "node": "n3", "operations": [{"at": "500ms", "f": "read"}]},
    ]);
    let partition = json!([{"at": "100ms", "partition": [["n1", "n2"], ["n3"]]}]);
    let unanswered = json!({"duration": "1s", "clients": clients, "faults": partition, "variants": [
        {"name": "fixed", "strategy": "abd"},
        {"name": "weak", "strategy": "multi-leader", "expect": {"verdict": "not-linearizable"}},
    ]});
    let outage = json!([{"at": "0ms", "crash": ["n1", "n2", "n3"]}]);
    let empty = json!({"duration": "1s", "clients": clients, "faults": outage, "strategy": "abd"});
    let no_failover = |at| {
        let faults = json!([{"at": at, "crash": "n1"}]);
        json!({"duration": "1s", "clients": clients, "faults": faults, "strategy": "single-leader", "recovery": {"heal": false}})
    };
    let hard = Scenario::parse(include_str!("../../data/queue.json")).unwrap();
    let mut cases = Vec::from(
        [unanswered, empty, no_failover("0ms"), no_failover("300ms")].map(|json| Case::parse(&json)),
    );
    cases.push(Case { limits: "--budget 1ms", ..Case::of(hard, 1, None) });
    cases.push(Case::of_mode("swarm", "raft-read-index", Some("raft-no-no-op"), 4));
    cases.push(Case::of_mode("full", "multi-leader-causal", Some("lww-wall-clock"), 2));
    for id in ["abd-found-before-sync", "leaderless-repair-before-sync"] {
        let mut scenario = Source::load(id).unwrap().scenario;
        scenario.variants.truncate(1);
        scenario.variants[0].expect =
            anachron_scenario::Expectation::new(anachron_scenario::ExpectedVerdict::Linearizable);
        cases.push(Case { scenario, campaign: None, limits: "" });
    }
    let source = Source::load(crate::harness::saved_case("round-robin-raft")).unwrap();
    cases.push(Case::of(source.with_changes(&[], &["raft-no-no-op".to_owned()]).unwrap().scenario, 10, None));
    cases
}

/// Returns the names of the run failures in a record.
fn failures(list: &Json) -> BTreeSet<String> {
    let name =
        |failure: &Json| failure["invariant"].as_str().or(failure["trouble"].as_str()).unwrap().to_owned();
    list.as_array().into_iter().flatten().map(name).collect()
}

struct Commands<'a> {
    dir: TestDir,
    case: &'a Case,
    label: String,
    /// The exit code and the record of `run`.
    code: i32,
    run: Json,
}

impl<'a> Commands<'a> {
    fn new(case: &'a Case) -> Self {
        let dir = TestDir::new();
        dir.write("case.json", case.scenario.to_json().unwrap());
        let output = dir.anachron(&format!("run case.json --output jsonl {}", case.limits)).run();
        let variant = &case.scenario.variants[0];
        let label = format!(
            "{} {} {:?} seed {}",
            case.scenario.id, variant.name, variant.strategy.weakenings, variant.seed
        );
        Self { code: output.code, run: record(&output, "run"), dir, case, label }
    }

    fn call(&self, command: &str) -> TestOutput {
        self.dir.anachron(&format!("{command} --output jsonl {}", self.case.limits)).run()
    }

    fn failures(&self) -> BTreeSet<String> {
        failures(&self.run["troubles"])
    }

    fn is_only_unanswered(&self) -> bool {
        self.failures().iter().eq(["unanswered"])
    }

    /// Returns the exit code of the sweep.
    fn compare_sweep(&self) -> i32 {
        let Self { run, label, .. } = self;
        let output = self.call(&format!(
            "sweep case.json --variant {} --seed {} --out s.jsonl",
            run["variant"].as_str().unwrap(),
            run["seed"]
        ));
        let seed = record(&output, "seed");
        let mut found = failures(&seed["troubles"]);
        found.extend(
            seed["warnings"].as_array().into_iter().flatten().map(|name| name.as_str().unwrap().to_owned()),
        );
        assert_eq!((&seed["fingerprint"], found), (&run["fingerprint"], self.failures()), "{label}");
        if self.code == 1 && seed["anomaly"].is_string() {
            assert_eq!(seed["anomaly"], run["anomaly"], "{label}");
        }

        let expected = match self.code {
            6 if self.is_only_unanswered() => 0,
            5 if !self.failures().is_empty() => 6,
            code => code,
        };
        assert_eq!(output.code, expected, "{label}");
        assert_eq!(
            output.stderr.contains("`run` fails on this"),
            self.failures().contains("unanswered"),
            "{label}"
        );

        let merged = self.dir.anachron("merge s.jsonl --output jsonl").run();
        // A notice without a subject is about the command line, which a file does not have.
        let [merged, swept] = [&merged, &output].map(|output| {
            let mut summary = record(output, "sweep");
            summary["notices"].as_array_mut().unwrap().retain(|notice| !notice["subject"].is_null());
            summary
        });
        assert_eq!(merged, swept, "{label}");
        output.code
    }

    fn compare_merge_and_grid(&self, sweep_code: i32) {
        let label = &self.label;
        let merged = self.dir.anachron("merge s.jsonl --strict --junit s.xml --report s.html").run();
        let has_warning = merged.stderr.contains("warning: ");
        assert_eq!(merged.code, if sweep_code == 0 && has_warning { 5 } else { sweep_code }, "{label}");
        assert_eq!(self.dir.read("s.xml").contains("<failure"), [1, 6].contains(&sweep_code), "{label}");

        let page = self.dir.read("s.html");
        let grid = page.split_once("<div class=\"still\"><h1>").unwrap().1.split_once("</div>").unwrap().0;
        let mark = match merged.code {
            0 => '✓',
            1 | 6 => '✗',
            _ => '?',
        };
        assert!(grid.starts_with(mark), "{label}: {grid}");
        for name in self.failures() {
            assert!(grid.contains(anachron::runs::invariant_title(&name)), "{label}: {name}: {grid}");
        }
    }

    fn compare_catalogue(&self) {
        let label = &self.label;
        let output = self.call("catalogue case.json --max-seeds 1");
        let result = record(&output, "expectation");
        let variant = &self.case.scenario.variants[0];
        let missed = result["missed"].as_array().unwrap();
        let misses_verdict = missed.iter().any(|mismatch| mismatch["field"] == "verdict");
        // The `checks` of a drawn scenario take the place of its expected verdict, unless they require linearizability.
        let checks = self.case.scenario.option_checks();
        let uses_verdict =
            checks.is_none_or(|checks| checks.require.contains(&anachron::strategy::Check::Linearizable));
        let expects_anomaly = variant.expect.verdict == ExpectedVerdict::NotLinearizable && uses_verdict;
        if expects_anomaly {
            // A campaign's case may have the anomaly of its mode, but need not.
            let lacks_anomaly = self.run["verdict"] != "not-linearizable" && self.case.campaign.is_none();
            assert_eq!(misses_verdict, lacks_anomaly, "{label}: {missed:?}");
        } else if self.code == 1 {
            assert!(misses_verdict, "{label}: {missed:?}");
        }
        let is_invariant = |failure: &&Json| failure["invariant"].is_string();
        let troubles = self.run["troubles"].as_array().unwrap();
        let others: Json = troubles.iter().filter(|failure| !is_invariant(failure)).cloned().collect();
        let mut warnings = failures(&result["warnings"]);
        warnings.remove("broken-invariant");
        assert_eq!(warnings, failures(&others), "{label}");

        // An idle part fails `catalogue`, but is only a warning in `run`.
        let is_only_idle = result["result"] == "not-exercised" && result["warnings"] == json!([]);
        let passes = output.code == 0 || is_only_idle;
        assert!(expects_anomaly || passes == (self.code == 0), "{label}: {missed:?}");
    }

    fn compare_shrink(&self) {
        let label = &self.label;
        let output = self.call("shrink case.json --max-runs 1");
        let expected = match self.code {
            6 if self.is_only_unanswered() => 5,
            1 | 6 => 0,
            3 => 3,
            // An anomaly that the mode permits can still be shrunk.
            0 if self.run["anomaly"].is_string() => 0,
            _ => 5,
        };
        // An empty run is shrunk if it is also stuck.
        if self.code == 5 && !self.failures().is_empty() {
            return;
        }
        assert_eq!(output.code, expected, "{label}: {}", output.stderr);
        if output.code == 0 {
            let shrunk = record(&output, "shrunk");
            assert!(shrunk["anomaly"].is_null() || shrunk["anomaly"] == self.run["anomaly"], "{label}");
            let mut kept = [&shrunk["breaks"], &shrunk["trouble"]].into_iter().filter_map(Json::as_str);
            assert!(self.code == 1 || kept.all(|name| self.failures().contains(name)), "{label}: {shrunk}");
        }
    }

    fn compare_campaign(&self, arguments: &str) {
        let Self { run, label, .. } = self;
        let output = self.call(&format!("campaign {arguments} --seed {}", run["seed"]));
        let objects = output.json_objects();
        let seed =
            objects.iter().find(|object| object["kind"] == "finding" || object["kind"] == "seed").unwrap();
        assert_eq!(
            (&seed["fingerprint"], &seed["anomaly"]),
            (&run["fingerprint"], &run["anomaly"]),
            "{label}"
        );
        if seed["kind"] == "seed" {
            assert_eq!(failures(&seed["troubles"]), self.failures(), "{label}");
        }

        let has_failed = seed["cause"].is_string();
        assert_eq!(output.code == 1, has_failed, "{label}");
        // Only a campaign passes an anomaly that the mode permits.
        let may_be_permitted = self.code == 1 && self.failures().is_empty();
        assert!(has_failed == [1, 6].contains(&self.code) || may_be_permitted, "{label}");
    }

    /// Returns the classes of the run's findings.
    fn kinds(&self) -> Vec<String> {
        let troubles = self.run["troubles"].as_array().unwrap().iter();
        let mut kinds: Vec<String> =
            troubles.map(|failure| failure["trouble"].as_str().unwrap().to_owned()).collect();
        kinds.push(format!("exit {}", self.code));
        kinds
    }
}

/// Returns the classes of the case's findings.
fn compare_commands(case: &Case) -> Vec<String> {
    let commands = Commands::new(case);
    let sweep_code = commands.compare_sweep();
    commands.compare_merge_and_grid(sweep_code);
    commands.compare_catalogue();
    commands.compare_shrink();
    case.campaign.iter().for_each(|arguments| commands.compare_campaign(arguments));
    commands.kinds()
}

mod slow {
    use super::*;

    #[test]
    fn every_command_reports_the_same_findings() {
        let generated = cases(4, 500);
        let mut seen: BTreeMap<String, u64> = BTreeMap::new();
        let mut disagreements = 0;
        for case in rare_cases().into_iter().chain((0..generated).map(generate)) {
            match std::panic::catch_unwind(|| compare_commands(&case)) {
                Ok(kinds) => kinds.into_iter().for_each(|kind| *seen.entry(kind).or_default() += 1),
                Err(_) => disagreements += 1,
            }
        }

        assert_eq!(disagreements, 0, "the messages above name the cases");
        println!("{seen:?}");
        let codes = [0, 1, 3, 5, 6].map(|code| format!("exit {code}"));
        let failures =
            ["broken-invariant", "silent", "incomplete", "diverged", "unanswered"].map(str::to_owned);
        for kind in codes.iter().chain(&failures) {
            assert!(seen.contains_key(kind), "no case has {kind}: {seen:?}");
        }
    }
}
