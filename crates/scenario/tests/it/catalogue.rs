//! Tests for the files in `scenarios/`.

use std::fs;
use std::path::PathBuf;

use anachron_environment::Workload;
use anachron_scenario::{Document, ExpectedVerdict, NodeChoice, Scenario};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, OperatorCommand, Value, VirtualTime};

pub(crate) fn catalogue_dir() -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios"))
}

/// Returns the file stem and text of every scenario in the catalogue.
pub(crate) fn catalogue_files() -> Vec<(String, String)> {
    let mut files: Vec<(String, String)> = fs::read_dir(catalogue_dir())
        .expect("the catalogue directory")
        .map(|entry| entry.expect("an entry of the catalogue").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "json"))
        .map(|path| {
            let stem = path.file_stem().expect("a file's name").to_string_lossy().into_owned();
            (stem, fs::read_to_string(&path).expect("a readable file"))
        })
        .filter(|(stem, _)| stem != "schema")
        .collect();
    files.sort();
    assert!(!files.is_empty(), "the catalogue is empty");
    files
}

fn load_scenario(id: &str) -> Scenario {
    let (_, text) = catalogue_files().into_iter().find(|(stem, _)| stem == id).expect("a catalogue scenario");
    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{id}\n{errors}"))
}

#[test]
fn every_scenario_parses_and_id_matches_file_name() {
    for (stem, text) in catalogue_files() {
        let scenario = Scenario::parse(&text).unwrap_or_else(|errors| panic!("{stem}.json:{errors}"));
        assert_eq!(scenario.id, stem);
    }
}

#[test]
fn course_scenarios_show_anomaly_then_fix() {
    let mut course_count = 0;
    for (stem, text) in catalogue_files() {
        let scenario = Scenario::parse(&text).expect("a scenario");
        if !scenario.course {
            continue;
        }
        course_count += 1;
        assert!(scenario.why.is_some() && scenario.question.is_some(), "{stem} needs `why` and `question`");
        let verdicts: Vec<_> = scenario.variants.iter().map(|variant| variant.expect.verdict).collect();
        assert_eq!(verdicts[0], ExpectedVerdict::NotLinearizable, "{stem}");
        assert!(verdicts.contains(&ExpectedVerdict::Linearizable), "{stem}");
    }
    assert_eq!(
        course_count, 13,
        "eight basic scenarios, a Raft crash, two leaders, and three on transactions"
    );
}

/// Each scenario needs a one-sentence lesson, an answer to its question, a result for each variant after the
/// first, and captions without run-dependent values.
#[test]
fn every_scenario_has_complete_descriptions() {
    for (stem, text) in catalogue_files() {
        let scenario = Scenario::parse(&text).expect("a scenario");
        let lesson = scenario.lesson.as_deref().unwrap_or_else(|| panic!("{stem} has no lesson"));
        assert!(lesson.matches(['.', '!', '?']).count() == 1 && lesson.len() < 200, "{stem}: {lesson}");
        assert_eq!(
            scenario.question.is_some(),
            scenario.answer.is_some(),
            "{stem} needs both `question` and `answer`"
        );
        for variant in &scenario.variants[1..] {
            assert!(variant.result.is_some(), "{stem}: {} has no `result`", variant.name);
        }
        let (document, _) = Document::parse(&*text, "scenario").expect("a valid scenario");
        let warnings: Vec<String> =
            document.lint_captions(&scenario).iter().map(ToString::to_string).collect();
        assert!(warnings.is_empty(), "{stem}.json:{}", warnings.join("\n"));
    }
}

#[test]
fn names_resolve_to_ids() {
    let scenario = load_scenario("lost-acked-write-on-failover");
    assert_eq!(scenario.keys, ["X"]);
    assert_eq!(scenario.initial, Value::Integer(0));
    assert_eq!(scenario.cluster.nodes, ["n1", "n2", "n3"]);
    let all = vec![NodeId(0), NodeId(1), NodeId(2)];
    assert_eq!(scenario.clients[0].choice, NodeChoice::Leader(all));
    let Workload::Script(script) = &scenario.clients[1].workload else {
        panic!("expected B to have a scripted workload")
    };
    assert_eq!(script[1].at, VirtualTime(60_000_000));
    assert_eq!(script[1].key, Key(0));
    assert_eq!(script[1].operation, Operation::Read);
    assert_eq!(script[1].node, Some(NodeId(1)));
    assert_eq!(scenario.faults[1].label, "n1 crashes");
    assert_eq!(scenario.faults[1].fault.nodes(), [NodeId(0)]);
    assert_eq!(scenario.faults[1].until, Some(VirtualTime(110_000_000)));
    let variant = scenario.variant("asynchronous").expect("the first variant");
    let operator = &scenario.operator_for(variant)[0];
    assert_eq!((operator.node, &operator.command), (NodeId(1), &OperatorCommand::Promote));
    assert_eq!(variant.strategy.options["replication"], "asynchronous");
    assert!(scenario.operator_for(scenario.variant("raft").expect("the Raft variant")).is_empty());
}

#[test]
fn variant_overrides_node_choice() {
    let scenario = load_scenario("back-in-time-two-followers");
    let user = ClientId(1);
    assert_eq!(scenario.client_name(user), "user");
    let choice_for = |variant: &str| {
        let variant = scenario.variant(variant).expect("a variant");
        scenario.clients_for(variant)[user.index()].choice.clone()
    };
    assert_eq!(choice_for("any-follower"), NodeChoice::RoundRobin(vec![NodeId(1), NodeId(2)]));
    assert_eq!(choice_for("sticky-session"), NodeChoice::Fixed(NodeId(1)));
}
