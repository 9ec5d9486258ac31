//! Tests the captions that scenarios specify.

use anachron_analysis::{ScenarioRun, node_names, views};
use anachron_page::Page;
use anachron_report::walkthrough::{NamedStep, named_walkthrough, node_snapshots};
use anachron_report::{Style, plain_text};
use anachron_scenario::{Scenario, canonical_json};
use anachron_vocabulary::VirtualTime;
use serde_json::{Value as Json, json};

use crate::{scenario_files, with_run};

/// The maximum length of a caption that fits on two lines.
const MAX_CAPTION_CHARS: usize = 160;

fn load(id: &str) -> (String, Scenario) {
    let file = scenario_files().into_iter().find(|file| file.ends_with(format!("{id}.json")));
    let text = std::fs::read_to_string(file.expect("the scenario exists")).expect("a scenario is UTF-8");
    let scenario = Scenario::parse(&text).expect("catalogue scenarios are valid");
    (text, scenario)
}

/// Returns the data that the report of a run embeds, if the scenario file is `text`.
fn view_data(run: &ScenarioRun<'_>, text: &str) -> Json {
    use base64::Engine as _;
    let nodes = node_names(&run.scenario.cluster);
    let page = Page {
        title: String::new(),
        views: vec![views::view(run, &nodes, run.unanswered().clients, String::new())],
        open: 0,
        source: None,
    };
    let mut html = Vec::new();
    let fields: Json = serde_json::from_str(&canonical_json(text)).unwrap_or_default();
    page.write_figure(&[views::coverage_with_captions(run, &fields)], &mut html)
        .expect("writing to a Vec cannot fail");
    let html = String::from_utf8(html).expect("HTML is UTF-8");
    // Base64 encodes the gzip header as `H4sI`.
    let encoded =
        html[html.find("H4sI").expect("the report has data")..].split('<').next().unwrap_or_default();
    let compressed =
        base64::engine::general_purpose::STANDARD.decode(encoded.trim()).expect("the data is base64");
    let data = std::io::read_to_string(flate2::read::GzDecoder::new(&*compressed)).expect("the data is gzip");
    let mut report: Json = serde_json::from_str(&data).expect("the data is JSON");
    report["views"][0].take()
}

fn captions(view: &Json) -> Vec<&str> {
    let steps = view["stage"]["moments"].as_array().expect("a run has steps");
    steps.iter().map(|step| step["say"][0]["text"].as_str().expect("a step has a caption")).collect()
}

#[test]
fn captions_apply_only_to_their_own_run() {
    let (_, scenario) = load("lost-acked-write-on-failover");
    let variant = &scenario.variants[0];
    with_run(&scenario, variant, variant.seed, |run| {
        let view = |fingerprint: &str, event: &str| {
            let walkthrough =
                json!({ "fingerprint": fingerprint, "steps": [{ "event": event, "caption": "Here." }] });
            view_data(
                run,
                &json!({ "variants": [{ "name": variant.name, "walkthrough": walkthrough }] }).to_string(),
            )
        };
        let (automatic, fingerprint) = (view_data(run, "{}"), run.trial.run.fingerprint.to_string());
        assert_eq!(captions(&view(&fingerprint, "n1 crashes"))[0], "Here.");
        assert_eq!(view(&"0".repeat(32), "n1 crashes"), automatic);
        let invalid = view(&fingerprint, "n2 crashes");
        assert_eq!(captions(&invalid), captions(&automatic));
        assert_eq!(
            invalid["omitted"],
            "The scenario's captions are not shown: step 1 names the event `n2 crashes`, which does not occur at or after 0 ns."
        );
    });
}

#[test]
fn named_events_must_occur_in_order_and_with_their_details() {
    let (_, scenario) = load("lost-acked-write-on-failover");
    let variant = &scenario.variants[0];
    with_run(&scenario, variant, variant.seed, |run| {
        let nodes = node_names(&scenario.cluster);
        let occur = |events: &[&str]| {
            let steps: Vec<_> =
                events.iter().map(|event| NamedStep::new(*event, VirtualTime::ZERO, "")).collect();
            named_walkthrough(&run.report_input(&nodes), &steps, Style::default()).is_ok()
        };
        assert!(occur(&[
            "start",
            "B returns 10",
            "n1 crashes",
            "n2 becomes leader",
            "C returns 5",
            "verdict"
        ]));
        assert!(!occur(&["n2 becomes leader", "n1 crashes"]));
        assert!(!occur(&["C returns 10"]));
        assert!(!occur(&["n1 crashes", "start"]));
    });
}

#[test]
fn automatic_walkthrough_shows_reads_that_go_back_in_time() {
    let (_, scenario) = load("lamport-1-5-1");
    let variant = &scenario.variants[0];
    with_run(&scenario, variant, variant.seed, |run| {
        let steps =
            run.report_input(&node_names(&scenario.cluster)).content(None, Style::default()).moments.all;
        let reversal = steps.iter().find(|step| step.kind == "reversal").expect("a step shows the reversal");
        assert!(plain_text(&reversal.sentence).ends_with("1, then 5, then 1 again."), "{reversal:?}");
    });
}

#[test]
fn snapshots_show_the_entries_that_a_crash_loses() {
    let (_, scenario) = load("fsync-lie-majority-power-loss");
    let variant = &scenario.variants[0];
    with_run(&scenario, variant, variant.seed, |run| {
        let nodes = node_names(&scenario.cluster);
        let input = run.report_input(&nodes);
        let snapshots =
            node_snapshots(&input, &input.content(None, Style::default()).moments, Style::default());
        let at_crash = |node: usize| {
            let snapshot =
                snapshots[node].iter().find(|snapshot| snapshot.state.down).expect("the node crashes");
            (snapshot.terms.clone(), snapshot.unsynced.clone())
        };
        assert_eq!(at_crash(0), (vec![1, 1], vec![]));
        assert_eq!(at_crash(1), (vec![1, 1], vec![2]));
    });
}

mod slow {
    use super::*;

    #[test]
    fn every_named_event_of_the_catalogue_occurs() {
        for file in scenario_files() {
            let text = std::fs::read_to_string(&file).expect("a scenario is UTF-8");
            let scenario = Scenario::parse(&text).expect("catalogue scenarios are valid");
            let json: Json = serde_json::from_str(&text).expect("catalogue scenarios are strict JSON");
            for (index, variant) in scenario.variants.iter().enumerate() {
                let walkthrough = &json["variants"][index]["walkthrough"];
                let Some(steps) = walkthrough["steps"].as_array() else { continue };
                let name = format!("{} --variant {}", scenario.id, variant.name);
                with_run(&scenario, variant, variant.seed, |run| {
                    let fingerprint = run.trial.run.fingerprint.to_string();
                    assert_eq!(
                        walkthrough["fingerprint"], fingerprint,
                        "{name}: the captions describe another run"
                    );
                    let view = view_data(run, &text);
                    assert!(!view["omitted"].to_string().contains("captions"), "{name}: {}", view["omitted"]);
                    let shown = captions(&view);
                    assert!(shown.len() >= steps.len(), "{name}");
                    for (step, caption) in steps.iter().zip(shown) {
                        assert_eq!(step["caption"], caption, "{name}");
                        assert!(caption.chars().count() <= MAX_CAPTION_CHARS, "{name}: {caption}");
                    }
                });
            }
        }
    }
}
