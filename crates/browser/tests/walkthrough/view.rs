//! Tests what the view of a run or a history shows.

use anachron_browser::handle_request;
use serde_json::{Value as Json, json};

const N1: i64 = -1;
const N2: i64 = -2;
const N3: i64 = -3;

/// Returns the sender, receiver and loss flag of each message that the report shows by default.
fn visible_messages(scenario: &str, variant: &str) -> Vec<(i64, i64, bool)> {
    let request = json!({ "do": "run", "story": scenario, "variant": variant, "seed": "1" });
    let response = handle_request(request.to_string().as_bytes()).expect("the scenario runs");
    let response: Json = serde_json::from_slice(&response).expect("valid JSON");
    let messages = &response["view"]["messages"];
    let count = messages["matters"].as_array().map_or(0, Vec::len);
    let message = |index: usize| {
        let number = |column: &str| messages[column][index].as_i64().expect("a number");
        (number("matters") > 0).then(|| (number("from"), number("to"), messages["lost"][index] == true))
    };
    (0..count).filter_map(message).collect()
}

#[test]
fn shows_relevant_messages_and_hides_heartbeats() {
    // n2 never learns that the lock is held.
    let lock =
        visible_messages(include_str!("../../../../scenarios/lock-granted-twice.json"), "asynchronous");
    assert!(lock.contains(&(N1, N2, true)), "{lock:?}");
    // n1 replicates its write, queries for A's read, and writes back the result.
    let scenario = include_str!("../../../../scenarios/new-old-inversion-strict-quorum.json");
    let to_n3 =
        visible_messages(scenario, "abd").into_iter().filter(|(from, to, _)| (*from, *to) == (N1, N3));
    assert!(to_n3.count() >= 3);
    let scenario = include_str!("../../../../scenarios/leadership-register-stale-leader.json");
    let visible_count = visible_messages(scenario, "raft-read-index").len();
    assert!(visible_count < 40, "{visible_count} messages are shown, which is too many");
}

/// A right-to-left override in a name would reverse the rest of its sentence.
#[test]
fn escapes_bidi_controls_in_names() {
    let line = |client: &str, f: &str, value: u8, call: u8| {
        let [arg, ret] = if f == "write" { [json!(value), json!(null)] } else { [json!(null), json!(value)] };
        json!({ "client": client, "key": "user\u{202e}7", "f": f, "arg": arg, "ret": ret, "call": call, "return": call + 5 })
    };
    let lines = [
        line("web\u{202e}1", "write", 5, 0),
        line("web\u{202e}1", "write", 9, 10),
        line("B\u{2067}", "read", 5, 20),
    ];
    let history = lines.map(|line| line.to_string()).join("\n");
    let request = json!({ "do": "judge", "history": history, "model": "register", "initial": 0 });
    let response = handle_request(request.to_string().as_bytes()).expect("the history is valid");
    let response = String::from_utf8(response).expect("JSON is UTF-8");
    assert!(response.contains("not-linearizable") && response.contains("web"), "{response}");
    assert!(!response.contains(['\u{202e}', '\u{2067}']), "{response}");
}
