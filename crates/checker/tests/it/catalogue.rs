//! Checks each anomaly in the reference catalogue and its fixed variant, if the
//! notation supports them.

use anachron_checker::{CheckOptions, Model, VerdictKind};
use anachron_history::History;
use anachron_vocabulary::Operation;

use crate::notation::{check_and_verify, history};

/// Returns the first model that supports all operations of a single-key history.
fn infer_model(history: &History) -> Model {
    let supports_all = |model: &Model| history.records.iter().all(|record| model.supports(&record.operation));
    Model::ALL.into_iter().find(supports_all).expect("a model for each key")
}

/// Checks each key with its own model, because some entries combine a lock and a file.
fn is_linearizable(history: &History) -> bool {
    (0..history.keys.len()).all(|key| {
        let records = history.records.iter().filter(|record| record.key.index() == key).cloned().collect();
        let subhistory = History { records, ..history.clone() };
        // The catalogue's initial value is 0, or the empty string for lists.
        let initial = match infer_model(&subhistory) {
            Model::KeyValue => "".into(),
            _ => 0.into(),
        };
        let verdict =
            check_and_verify(&subhistory, &CheckOptions::new(infer_model(&subhistory)).initial(initial));
        assert!(verdict.kind() != VerdictKind::Undecided);
        verdict.kind() == VerdictKind::Linearizable
    })
}

#[test]
fn catalogue_verdicts_match() {
    let entries: serde_json::Value = serde_json::from_str(test_support::REFERENCE_CATALOGUE).expect("JSON");
    let (mut checked, mut skipped) = (0, Vec::new());
    for entry in entries.as_array().expect("a list") {
        for (history_field, verdict_field) in [("history", "verdict"), ("cure_history", "cure_verdict")] {
            let (Some(notation), Some(expected)) =
                (entry[history_field].as_str(), entry[verdict_field]["linearizable"].as_bool())
            else {
                continue;
            };
            match history(notation) {
                Some(history) => {
                    checked += 1;
                    assert_eq!(is_linearizable(&history), expected, "{}: {notation}", entry["id"]);
                }
                None => skipped.push(entry["id"].to_string()),
            }
        }
    }
    println!("{checked} histories checked; skipped: {}", skipped.join(", "));
    assert!(checked > 100, "too few histories were checked: {checked}");
}

#[test]
fn notation_parses_every_outcome() {
    let history =
        history("A: w x 1 @0-?; B: cas x 1 2 no @3-4; C: w x 3 @5-6!").expect("register operations");
    assert_eq!(history.records.len(), 3);
    assert!(matches!(history.records[1].operation, Operation::CompareAndSet { .. }));
    assert!(is_linearizable(&history));
}
