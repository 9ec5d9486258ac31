//! Compares the declared prerequisites with what the simulator does.

use anachron_experiment::Experiment;
use anachron_scenario::{Change, Scenario, Variant};
use anachron_strategies::prerequisites::Inactive;
use anachron_strategies::{OptionType, StrategyEntry, built_in_strategies};
use serde_json::{Value as Json, json};

/// Returns a scenario with failovers and lost messages. Its second variant rejects the first one's options.
fn base(strategy: &str) -> Json {
    let recurring = json!({"every": "500ms", "lasting": "400ms"});
    json!({
        "model": "key-value",
        "duration": "2s",
        "recovery": {"heal": false},
        "cluster": {"nodes": 5, "network": {"drop": 0.05}},
        "clients": [{"name": "c", "count": 3, "node": "round-robin",
            "workload": {"operations": 25, "keys": 1, "mix": {"read": 1, "write": 1}, "think_time": "40ms"}}],
        "fault_plan": {"kinds": {"partition": recurring}, "at_leader": {"isolate": recurring}},
        "variants": [{"name": "v", "strategy": {"name": strategy}}, {"name": "other", "strategy": "transactions"}],
    })
}

fn with(file: &Json, assignment: &str) -> Json {
    let (path, value) = assignment.split_once('=').expect(assignment);
    let mut file = file.clone();
    Change::new(path, value).apply(&mut file).expect(assignment);
    file
}

fn parse(file: &Json) -> Scenario {
    Scenario::parse(&file.to_string()).expect("a valid scenario")
}

/// Returns every bug, and every option as `name=value` with each value that is worth trying.
fn settings(entry: &StrategyEntry) -> Vec<String> {
    let options = entry.options.iter().flat_map(|option| {
        let values = match entry.option_type(option.name).expect(option.name) {
            OptionType::Flag => vec!["true", "false"],
            choice @ OptionType::Choice(_) => choice.words(),
            OptionType::Duration | OptionType::DurationRange => vec!["70ms"],
            OptionType::Number(range) if range.contains(&0) => vec!["900000"],
            OptionType::Number(_) | OptionType::Quorum => vec!["2"],
            OptionType::Node | OptionType::Nodes => vec!["n2"],
        };
        values
            .into_iter()
            .filter(|value| *value != option.default)
            .map(|value| format!("{}={value}", option.name))
    });
    options.chain(entry.injectable_bugs().iter().map(|bug| bug.name.to_owned())).collect()
}

fn enable(variant: &mut Variant, setting: &str) {
    match setting.split_once('=') {
        Some((name, value)) => {
            variant.strategy.options.insert(name.to_owned(), Change::new(name, value).value);
        }
        None => variant.strategy.weakenings.push(setting.to_owned()),
    }
}

fn inactive_settings(scenario: &Scenario, variant: &Variant) -> Vec<Inactive> {
    let entry = built_in_strategies().iter().find(|entry| entry.name == variant.strategy.name);
    entry.expect("a built-in strategy").declared().inactive_settings(scenario, variant)
}

fn name_of(setting: &str) -> &str {
    setting.split_once('=').map_or(setting, |(name, _)| name)
}

/// Returns whether removing a setting changes the run of one of the first `seeds` seeds.
fn acts(scenario: &Scenario, variant: &Variant, name: &str, seeds: u64) -> bool {
    let mut without = variant.clone();
    without.strategy.options.remove(name);
    without.strategy.weakenings.retain(|bug| bug != name);
    let experiments = [variant, &without].map(|variant| Experiment::new(scenario, variant).expect(name));
    (0..seeds).any(|seed| {
        let [with, without] = experiments.each_ref().map(|it| it.strategy.run(&it.environment(seed)));
        // These bugs change records that only a restart reads, and a fingerprint covers every record.
        if name.ends_with("vote-not-persisted") {
            return with.history.records != without.history.records;
        }
        with.fingerprint != without.fingerprint
    })
}

/// Does what a remedy says.
fn follow(file: &Json, variant: &Variant, remedy: &str) -> Scenario {
    let mut file = file.clone();
    let strategy = &mut file["variants"][0]["strategy"];
    strategy["options"] = json!(variant.strategy.options);
    strategy["weakenings"] = json!(variant.strategy.weakenings);
    for step in remedy.split(", and ") {
        let quoted = step.split('`').nth(1).expect(step);
        let operator = |argument: Json| format!("operator={}", json!([{"at": "400ms", quoted: argument}]));
        let mut bugs = variant.strategy.weakenings.clone();
        let assignments = match quoted {
            _ if step.starts_with("pass") => quoted.replace("--set", "").replace('"', ""),
            "read" | "delete" => format!("clients.c.workload.mix.{quoted}=1"),
            "txn" => r#"model=transactions clients.c.workload={"operations":25}"#.to_owned(),
            "promote" | "transfer" | "remove" => operator(json!("n2")),
            "voters" => operator(json!(["n2"])),
            "learners" => r#"variants.v.strategy.options.learners=["n4","n5"]"#.to_owned(),
            "cluster.nodes" => "cluster.nodes=6".to_owned(),
            _ => {
                bugs.retain(|bug| bug != quoted);
                bugs.extend(step.starts_with("add").then(|| quoted.to_owned()));
                format!("variants.v.strategy.weakenings={}", json!(bugs))
            }
        };
        file = assignments.split_whitespace().fold(file, |file, assignment| with(&file, assignment));
    }
    parse(&file)
}

/// Tries every pair of settings, with and without reads and crashes, and simulates one case of each distinct report.
#[test]
fn inactive_settings_change_no_run_and_remedies_activate_them() {
    let mut reports = Vec::new();
    let mut wrong = Vec::new();
    let mut acting = Vec::new();
    for entry in built_in_strategies() {
        let plain = base(entry.name);
        let crashing = with(&plain, r#"fault_plan.kinds.crash={"every":"200ms","lasting":"50ms"}"#);
        let settings = settings(entry);
        for file in [crashing, with(&plain, r#"clients.c.workload.mix={"write":1}"#)] {
            let scenario = parse(&file);
            let pairs = settings.iter().flat_map(|first| settings.iter().map(move |second| (first, second)));
            for (setting, other) in settings.iter().zip(&settings).chain(pairs) {
                let mut variant = scenario.variants[0].clone();
                // Some bugs are inactive only if both of Raft's election safeguards are off.
                if entry.name == "raft" && other == "check_quorum=false" {
                    enable(&mut variant, "pre_vote=false");
                }
                enable(&mut variant, other);
                enable(&mut variant, setting);
                variant.strategy.weakenings.dedup();
                let name = name_of(setting);
                let find = |scenario: &Scenario, variant: &Variant| {
                    inactive_settings(scenario, variant).into_iter().find(|inactive| inactive.name == name)
                };
                let Some(inactive) = find(&scenario, &variant) else { continue };
                let report = (entry.name, inactive.clone());
                if reports.contains(&report) || Experiment::new(&scenario, &variant).is_err() {
                    continue;
                }
                reports.push(report);
                let fixed = follow(&file, &variant, &inactive.remedy);
                let is_valid = fixed.variants.iter().all(|variant| Experiment::new(&fixed, variant).is_ok());
                let key = (entry.name, inactive.name.clone());
                if acts(&scenario, &variant, name, 2)
                    || !is_valid
                    || find(&fixed, &fixed.variants[0]).is_some()
                {
                    wrong.push(format!("{} with {other}: {inactive:?}", entry.name));
                } else if !acting.contains(&key) && acts(&fixed, &fixed.variants[0], name, 4) {
                    acting.push(key);
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let descriptions = built_in_strategies().iter().filter_map(|entry| entry.declared().protocol);
    let rules = descriptions.flat_map(|description| description.prerequisites.iter().copied().flatten());
    for setting in rules.flat_map(|(settings, _)| *settings) {
        assert!(
            reports.iter().any(|(_, inactive)| inactive.name == name_of(setting)),
            "{setting} is never reported"
        );
    }
    // Some bugs also need a rare interleaving, so a few seeds do not show them.
    assert!(reports.len() >= 184 && acting.len() >= 91, "{} reports, {} act", reports.len(), acting.len());
}

#[test]
fn report_names_the_option_and_the_argument_that_sets_it() {
    let mut scenario = parse(&base("raft"));
    scenario.variants.truncate(1);
    enable(&mut scenario.variants[0], "raft-lease-no-drift-bound");
    let expected = Inactive {
        is_bug: true,
        name: "raft-lease-no-drift-bound".to_owned(),
        reason: "it needs `reads` to be \"lease\"".to_owned(),
        remedy: "pass `--set strategy.options.reads=lease`".to_owned(),
    };
    assert_eq!(inactive_settings(&scenario, &scenario.variants[0]), [expected]);
}

/// Each of these scenarios is a minimal one in which its bug causes a failure.
#[test]
fn bugs_are_active_in_the_scenarios_that_expose_them() {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/weakenings");
    let paths = std::fs::read_dir(directory).expect(directory).map(|entry| entry.expect(directory).path());
    let mut count = 0;
    for path in paths.filter(|path| path.extension().is_some_and(|extension| extension == "json")) {
        let scenario = Scenario::parse(&std::fs::read_to_string(path).expect("a file")).expect("a scenario");
        assert_eq!(inactive_settings(&scenario, &scenario.variants[0]), [], "{}", scenario.id);
        count += 1;
    }
    assert!(count >= 100, "{count}");
}
