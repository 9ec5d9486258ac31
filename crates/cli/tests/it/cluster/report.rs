//! The HTML report of a cluster.

use serde_json::Value as Json;

use super::{cluster, python, run, servers};
use crate::reports::report_data;

/// A client that sends key `b` to the server `b` and key `a` to the server `a`, without saying so in its history.
const CLIENT: &str = r#"
import json, socket, sys, threading, time
def emit(**fields):
    sys.stdout.write(json.dumps(fields) + "\n"); sys.stdout.flush()
def work(key, offset):
    time.sleep(offset)
    for value in range(1, 20):
        emit(event="call", client=key, key=key, f="write", arg=value, call=time.monotonic_ns(), time_unit="ns")
        try:
            with socket.create_connection((key, 1000), timeout=0.15) as connection:
                connection.sendall(json.dumps([key, value]).encode() + b"\n")
                result = {} if connection.recv(99) else {"outcome": "unknown", "error": "closed"}
        except OSError as error:
            result = {"outcome": "unknown", "error": type(error).__name__}
        emit(event="return", client=key, **result, **{"return": time.monotonic_ns()})
        time.sleep(0.1)
threads = [threading.Thread(target=work, args=item) for item in [("a", 0), ("b", 0.0007)]]
for thread in threads: thread.start()
for thread in threads: thread.join()
"#;

#[test]
fn report_shows_servers_traffic_errors_and_discarded_data() {
    let server = format!("echo booting; {}", python("register.py"));
    let dir = cluster(&[
        "duration = '2s'\nenv.SYNC = 'off'\nschedule = [{ at = '1s', lasting = '500ms', crash = 'a' }]",
        &servers("a", "", &server),
        &servers("b", "", &server),
        &format!("[clients]\nrun = '''\nsleep 1\nexec python3 -S - <<'END'{CLIENT}END\n'''"),
    ]);
    let Some(output) = run(&dir, "--report report.html") else { return };
    output.assert_code(0);
    let view = &report_data(&dir).0["views"][0];
    let (hosts, operations) = (&view["hosts"], &view["operations"]);
    let list = |json: &Json| json.as_array().expect("a list").clone();
    let item =
        |items: &Json, index: &Json| list(items)[usize::try_from(index.as_u64().unwrap()).unwrap()].clone();
    for (index, outcome) in operations["outcome"].as_str().unwrap().chars().enumerate() {
        if outcome == 'o' {
            let server = item(&view["nodes"], &hosts["servers"][index]);
            assert_eq!(server["name"], item(&view["keys"], &operations["key"][index]), "operation {index}");
        } else {
            assert!(
                hosts["errors"][index.to_string()]["text"]
                    .as_str()
                    .is_some_and(|text| text.ends_with("Error"))
            );
        }
    }
    assert!(operations["outcome"].as_str().unwrap().contains('u'));
    let has_drops = |link: &Json| list(&link["bins"]).iter().any(|bin| bin[2] != 0);
    let dropped: Vec<Json> = list(&hosts["links"]).into_iter().filter(has_drops).collect();
    assert!(
        !dropped.is_empty() && dropped.iter().all(|link| link["to"] == 0 || link["from"] == 0),
        "{dropped:?}"
    );
    assert!(hosts["discarded"].to_string().contains(" log\""), "{}", hosts["discarded"]);
    assert!(list(&hosts["boot"]).iter().any(|line| line[2] == "booting" && line[0].as_i64() < Some(0)));
}
