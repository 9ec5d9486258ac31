//! Nodes that ignore an option fail the check of that feature, and nodes that obey it pass.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron_experiment::Experiment;
use anachron_experiment::assess::{Assessment, Assessor, Kind, Recording};
use anachron_experiment::campaign::builtin_scenario_text;
use anachron_experiment::check::Limits;
use anachron_experiment::shrink::{self, Shrinker};
use anachron_node::{Context, Disk, OperatorCommand, Replica, Request, View};
use anachron_scenario::{Scenario, Variant};
use anachron_strategies::Configured;
use anachron_vocabulary::{Key, NodeId, Value, VirtualTime};
use serde_json::{Value as Json, json};

const SEEDS: u64 = 12;

/// Returns a scenario with reordered messages and an isolated node, which is checked against its options.
fn scenario(mode: &str, options: &Json) -> Json {
    json!({
        "engine": 4,
        "model": "key-value",
        "strategy": {"name": mode, "options": options},
        "checks": {"mode": mode, "faults_end": "700ms", "require": ["promises"]},
        "cluster": {"nodes": 4, "network": {"latency": {"uniform": {"low": "1ms", "high": "15ms"}}, "fifo": false}},
        "duration": "1s",
        "clients": [{
            "name": "c", "count": 3, "node": {"round-robin": ["n1", "n2", "n3", "n4"]},
            "workload": {"operations": 20, "keys": 3, "think_time": "5ms", "mix": {"read": 2, "write": 2, "delete": 1}},
        }],
        "faults": [{"at": "100ms", "until": "700ms", "partition": [["n2"], ["n1", "n3", "n4"]]}],
    })
}

/// Returns the rules that are violated if the nodes run with the options in `actual`, and are checked against those of the file.
fn violated_rules(file: &Json, actual: &Json) -> BTreeSet<&'static str> {
    let scenario = Scenario::parse(&file.to_string()).unwrap();
    let mut rules = BTreeSet::new();
    for seed in 0..SEEDS {
        let mut variant = scenario.variants[0].clone();
        variant.seed = seed;
        let mut experiment = Experiment::new(&scenario, &variant).unwrap();

        variant.strategy.options.extend(actual.as_object().unwrap().clone());
        let nodes = Experiment::new(&scenario, &variant).unwrap().strategy;
        let mislabelled = experiment.strategy.declared().attach(nodes);
        experiment.strategy = mislabelled;

        let interrupted = AtomicBool::new(false);
        let [run, searched] = [Recording::Account, Recording::States].map(|recording| {
            Assessor { recording, ..Assessor::new(&experiment, Limits::default(), &interrupted) }
                .run(&experiment, seed)
        });
        // A search follows handoffs and purges in the run itself, instead of always repeating it.
        assert_eq!(searched.result.assessment.findings(), run.result.assessment.findings(), "seed {seed}");
        rules.extend(run.result.assessment.findings().iter().map(|finding| finding.rule));
    }
    rules
}

#[track_caller]
fn assert_caught(file: &Json, actual: &Json, rule: &str) {
    assert_eq!(violated_rules(file, &json!({})), BTreeSet::new());
    let rules = violated_rules(file, actual);
    assert!(rules.contains(rule), "{actual}: {rules:?}");
}

#[test]
fn a_sloppy_quorum_must_use_its_fallbacks() {
    let options = json!({"n": 2, "r": 2, "w": 2, "quorums": "sloppy", "hint_after": "20ms"});
    assert_caught(&scenario("lamport-one", &options), &json!({"quorums": "strict"}), "drill");
}

#[test]
fn hints_must_be_handed_off_and_tombstones_purged() {
    let file = scenario("lamport-one", &json!({"hint_after": "40ms", "tombstone_grace": "100ms"}));
    assert_caught(&file, &json!({"handoff_interval": "1h"}), "handoff");
    assert_caught(&file, &json!({"tombstone_grace": "1h"}), "purge");
}

#[test]
fn only_a_late_message_may_bring_back_a_deleted_value() {
    let mut file = scenario("lamport-one", &json!({"tombstone_grace": "600ms"}));
    let operations = json!([{"at": "10ms", "f": "write", "key": "x", "arg": 1}, {"at": "60ms", "f": "delete", "key": "x"}]);
    file["clients"] = json!([{"name": "A", "node": "n1", "operations": operations}]);
    file["faults"] =
        json!([{"at": "0ms", "until": "50ms", "slow-link": {"from": "n1", "to": "n2", "extra": "500ms"}}]);
    assert_caught(&file, &json!({"tombstone_grace": "40ms"}), "Delete Durability");

    file["strategy"]["options"]["tombstone_grace"] = "40ms".into();
    assert_eq!(violated_rules(&file, &json!({})), BTreeSet::new());
}

#[test]
fn late_replies_must_be_repaired() {
    let file = scenario("lamport-majorities", &json!({"read_repair": "all-replicas", "r": 2, "w": 1}));
    assert_caught(&file, &json!({"read_repair": "background"}), "Read Repair");
}

#[test]
fn writes_must_be_delivered_in_the_promised_order() {
    for (promised, actual) in [("causal", "fifo"), ("fifo", "arrival")] {
        let file = scenario("multi-leader-lamport", &json!({"delivery": promised}));
        assert_caught(&file, &json!({"delivery": actual}), "Delivery Order");
    }
}

#[test]
fn a_former_leader_must_rejoin_as_configured() {
    for (promised, actual) in [("merge", "truncate"), ("truncate", "merge")] {
        let file = scenario("single-leader-asynchronous", &json!({"rejoin": promised}));
        assert_caught(&file, &json!({"rejoin": actual}), "drill");
    }
}

#[test]
fn no_node_may_vote_during_a_lease() {
    let mut file = scenario("raft-lease", &json!({}));
    file["operator"] = json!([{"at": "300ms", "promote": "n3"}]);
    assert_caught(&file, &json!({"reads": "read-index"}), "Lease Support");

    // A transfer ends only the lease of its own term.
    file["strategy"]["options"]["initial_leader"] = "n1".into();
    file["operator"] = json!([{"at": "120ms", "transfer": "n4"}, {"at": "400ms", "promote": "n3"}]);
    assert_caught(&file, &json!({"reads": "read-index"}), "Lease Support");
}

/// Returns a scenario in which n3 stands for election at 400 ms if it ignores the lease of n1. After 200 ms, only n3 hears from n1,
/// which sends it an entry at `write_at`.
fn lone_supporter(write_at: &str, further_fault: &Json) -> Json {
    let mut file = scenario("raft-lease", &json!({"initial_leader": "n1"}));
    file["cluster"] = json!({"nodes": 3, "network": {"latency": "1ms"}});
    file["clients"] =
        json!([{"name": "A", "node": "n1", "operations": [{"at": write_at, "f": "write", "arg": 1}]}]);
    file["operator"] = json!([{"at": "400ms", "promote": "n3"}]);
    file["faults"] =
        json!([{"at": "200ms", "until": "700ms", "partition": [["n2"], ["n1", "n3"]]}, further_fault]);
    file
}

#[test]
fn a_vote_is_harmless_unless_the_leader_can_rely_on_its_lease() {
    let is_accused = |write_at, fault: Json| {
        violated_rules(&lone_supporter(write_at, &fault), &json!({"reads": "read-index"}))
            .contains("Lease Support")
    };
    let crash = |at, until| json!({"at": at, "until": until, "crash": "n1"});
    assert!(is_accused("370ms", crash("600ms", "700ms")));

    // The leader has crashed since, and is down or has restarted as a follower.
    assert!(!is_accused("370ms", crash("390ms", "700ms")));
    assert!(!is_accused("370ms", crash("390ms", "395ms")));

    // The entry arrives at about 380 ms in both runs. In the second, it was sent more than a lease before the vote.
    let delay = |at, until, extra| json!({"at": at, "until": until, "slow-link": {"from": "n1", "to": "n3", "extra": extra}});
    assert!(is_accused("300ms", delay("295ms", "310ms", "80ms")));
    assert!(!is_accused("240ms", delay("235ms", "700ms", "140ms")));
}

/// Assesses the run of a scenario's first variant.
fn assess_text(text: &str) -> Assessment {
    let scenario = Scenario::parse(text).unwrap();
    let experiment = Experiment::new(&scenario, &scenario.variants[0]).unwrap();
    Assessor::new(&experiment, Limits::default(), &AtomicBool::new(false))
        .run(&experiment, scenario.variants[0].seed)
        .result
        .assessment
}

/// Asserts that a run violates no invariant.
#[track_caller]
fn assert_not_accused(text: &str) {
    assert_eq!(assess_text(text).find(Kind::Invariant), None);
}

#[test]
fn a_heartbeat_that_a_crash_has_undone_supports_no_lease() {
    assert_not_accused(&builtin_scenario_text("full-raft-lease-2097").unwrap());
}

#[test]
fn a_takeover_that_a_crash_has_undone_commits_nothing() {
    assert_not_accused(include_str!("../data/campaign/in-sync-leader-reads-8002594.json"));
}

#[test]
fn two_deletes_with_one_timestamp_violate_no_delivery_order() {
    assert_not_accused(include_str!("../data/campaign/multi-leader-wall-clock-8019084.json"));
}

#[test]
fn a_link_that_is_still_held_up_when_the_run_ends_gets_more_time() {
    // One message to n3 takes three seconds, and the link delivers in order.
    let assessment = assess_text(include_str!("../data/campaign/multi-leader-siblings-9000255.json"));
    assert_eq!(assessment.cause(), None);
    assert!(!assessment.excused().is_empty());
}

#[test]
fn a_promotion_must_take_effect() {
    // Under leases, a node ignores a promotion while it has a leader.
    assert_caught(&scenario("raft-read-index", &json!({})), &json!({"reads": "lease"}), "drill");
}

#[test]
fn a_node_that_was_asked_must_answer_after_healing() {
    // Neither strategy lists a drill. A node that never resends leaves a lost request open.
    for mode in ["total-order-raft", "abd"] {
        let mut file = scenario(mode, &json!({}));
        file["faults"] = json!([]);
        let actual = json!({"resend_interval": "1h", "suspicion_timeout": "2h"});
        let actual = if mode == "abd" { json!({"resend_interval": "1h"}) } else { actual };
        assert_caught(&file, &actual, "drill");
    }
}

#[test]
fn a_failed_drill_shrinks_to_its_own_run() {
    // The nodes use leases, and so ignore a promotion.
    let prepare = |scenario: &Scenario, variant: &Variant| {
        let mut experiment = Experiment::new(scenario, variant)?;
        let mut actual = variant.clone();
        actual.strategy.options.insert("reads".to_owned(), "lease".into());
        let nodes = experiment.strategy.declared().attach(Experiment::new(scenario, &actual)?.strategy);
        experiment.strategy = nodes;
        Ok(experiment)
    };
    let interrupted = AtomicBool::new(false);
    let drill_of = |scenario: &Scenario, variant: &Variant| {
        let experiment: Experiment = prepare(scenario, variant).unwrap();
        let run = Assessor::new(&experiment, Limits::default(), &interrupted).run(&experiment, variant.seed);
        (
            run.result.assessment.cause().filter(|cause| cause.rule == "drill").cloned(),
            experiment.requirements,
        )
    };

    let original = Scenario::parse(&scenario("raft-read-index", &json!({})).to_string()).unwrap();
    let mut checked = 0;
    for seed in 0..SEEDS {
        let variant = Variant { seed, ..original.variants[0].clone() };
        let (Some(finding), requirements) = drill_of(&original, &variant) else { continue };
        assert!(finding.text.ends_with("does not lead") && finding.at == VirtualTime::ZERO, "{finding:?}");

        let settings = shrink::Settings::default();
        let shrinker = Shrinker {
            prepare: &prepare,
            is_slow: false,
            settings,
            interrupted: &interrupted,
            observe: &|_, _| {},
        };
        let shrunk = shrinker.shrink_case(&original, &variant, seed, requirements).unwrap();
        let saved = Scenario::parse(&shrunk.scenario.to_json().unwrap()).unwrap();
        assert_eq!(saved.operator.last().unwrap().command, OperatorCommand::Promote);

        // A time shows that the saved run has the fingerprint of the drill's.
        let replayed = drill_of(&saved, &saved.variants[0]).0.unwrap();
        assert_eq!((replayed.text, replayed.at), (finding.text, VirtualTime::ZERO + saved.duration));
        checked += 1;
    }
    assert!(checked > 0, "no drill has failed");
}

#[test]
fn a_lock_request_must_end_after_healing() {
    let mut file = scenario("lease-lock-raft", &json!({}));
    file["model"] = "list".into();
    file["clients"] = json!([{"name": "A", "node": "n4", "workload": {"operations": 2, "start": "500ms"}}]);
    file["faults"] = json!([]);
    assert_caught(&file, &json!({"resend_interval": "1h"}), "drill");
}

/// A node that does nothing until an operator gives it a command.
struct Allergic;

impl Replica for Allergic {
    type Config = ();
    type Message = ();
    type Timer = ();
    type Record = ();

    fn boot((): &(), _: Disk<'_, ()>, _: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn on_client(&mut self, _: Request, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn on_operator(&mut self, _: OperatorCommand, _: &mut Context<'_, Self>) {
        panic!("no commands");
    }

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}

#[test]
fn a_panic_in_a_drill_is_reported() {
    let scenario = Scenario::parse(&scenario("single-leader-asynchronous", &json!({})).to_string()).unwrap();
    let variant = &scenario.variants[0];
    let mut experiment = Experiment::new(&scenario, variant).unwrap();
    let nodes = experiment.strategy.declared().attach(Box::new(Configured::<Allergic>(())));
    experiment.strategy = nodes;

    let run = Assessor::new(&experiment, Limits::default(), &AtomicBool::new(false)).run(&experiment, 0);
    let drill = run.result.assessment.findings().iter().find(|finding| finding.rule == "drill").unwrap();
    assert!(drill.text.contains("fails: promote n") && drill.text.ends_with("no commands"), "{}", drill.text);
}

#[test]
fn a_recovering_node_must_remember_the_view_that_it_has_announced() {
    let violation = |text: &str| assess_text(text).find(Kind::Invariant).map(|finding| finding.rule);
    let amnesiac = include_str!("../data/campaign/viewstamped-2-vr-amnesiac-replica-counts.json");
    let correct = &amnesiac.replace(r#""vr-amnesiac-replica-counts""#, "");
    assert_eq!(violation(correct), None);
    assert_eq!(violation(amnesiac), Some("Promise Keeping"));
}
