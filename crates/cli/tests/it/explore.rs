//! `anachron explore`: all orders of a story, and the shortest way to what is wrong.

use crate::harness::{Folder, anachron, golden};

const STORY: &str = "new-old-inversion-strict-quorum";

#[test]
fn all_orders_of_a_story() {
    let folder = Folder::new();
    let calls = [
        folder.anachron(&format!("explore {STORY}")).run().ends_with(1),
        folder.anachron(&format!("run {STORY}-found.json")).run().ends_with(1),
        folder.anachron(&format!("explore {STORY} --variant abd")).run().ends_with(0),
        folder.anachron("explore leader-death-under-raft").run().ends_with(0),
        folder.anachron("explore two-votes-one-term --crashes 1 --out votes.json").run().ends_with(6),
        folder.anachron("run votes.json").run().ends_with(0),
        folder.anachron("explore deposit-lost").run().ends_with(2),
    ];
    golden("explore", &calls);
}

#[test]
fn a_search_without_time_says_how_far_it_came() {
    let ran = anachron("explore two-votes-one-term --timeouts 3 --budget 50ms").run().ends_with(3);
    assert!(ran.stdout.contains("The search is incomplete"), "{}", ran.stdout);
    let [object] =
        &anachron("explore two-votes-one-term --timeouts 3 --budget 50ms --output jsonl").run().objects()[..]
    else {
        panic!("one object")
    };
    assert_eq!((&object["kind"], &object["outcome"]), (&"explored".into(), &"stopped".into()));
}

#[test]
fn the_story_that_is_found_is_an_object_too() {
    let folder = Folder::new();
    let ran = folder.anachron(&format!("explore {STORY} --output jsonl")).run().ends_with(1);
    let object = &ran.objects()[0];
    assert_eq!((&object["outcome"], &object["anomaly"]), (&"wrong-answers".into(), &"stale-read".into()));
    let steps = object["way"].as_array().map(|steps| steps.len() as u64);
    assert_eq!(steps, object["length"].as_u64());
    assert_eq!(object["story"]["id"], format!("{STORY}-found"));
}

#[test]
fn a_strategy_with_a_known_bug_is_not_told_as_the_sound_one() {
    let folder = Folder::new();
    let weak = format!("{STORY} --variant abd --weaken abd-async-write-back");
    let named = "abd-async-write-back";
    folder.anachron(&format!("explore {weak}")).run().ends_with(1).says(named);
    folder
        .anachron(&format!("sweep {weak} --seeds 0..2"))
        .run()
        .ends_with(0)
        .says(&format!("Injected bug: {named}"));
    folder
        .anachron(&format!("run {weak} -v"))
        .run()
        .ends_with(0)
        .says(&format!("This run has the injected bug {named}"));
}

#[test]
fn a_pass_states_its_bounds() {
    let call = format!("explore {STORY} --variant abd");
    anachron(&call).run().ends_with(0).says("(no timeouts, no crashes)").says("`--timeouts 1`");
    let object = &anachron(&format!("{call} --in-order --output jsonl")).run().objects()[0];
    assert_eq!(
        (&object["bounds"]["timeouts"], &object["bounds"]["message_loss"]),
        (&0.into(), &false.into())
    );
}

#[test]
fn a_model_without_responses_does_not_pass() {
    // Without an initial leader or a timeout, Raft never holds an election.
    let scenario = include_str!("../../../../docs/sweeps/rare.json")
        .replace("single-leader", "raft")
        .replace(r#""reads": "any""#, "");
    let folder = Folder::new();
    let call = "explore idle.json --timeouts 0";
    folder.file("idle.json", scenario).anachron(call).run().ends_with(5).says("no successful operations");
    let ran = folder.anachron(&format!("{call} --output jsonl")).run().ends_with(5);
    assert_eq!(ran.objects()[0]["outcome"], "nothing-observed");
}
