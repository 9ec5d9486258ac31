//! A scenario with only a strategy, clients and faults works with every command.

use std::io::Read as _;

use flate2::read::GzDecoder;

use crate::harness::TestDir;

const MINIMAL: &str = r#"// A follower serves a stale read.
{
  "strategy": { "name": "single-leader", "options": { "reads": "any" } },
  "clients": [
    { "name": "A", "node": "n1", "operations": [{ "at": "20ms", "f": "write", "arg": 1 }] },
    { "name": "B", "node": { "leader": ["n2", "n1"] }, "operations": [{ "at": "35ms", "f": "read" }] },
  ],
  /* "cluster": { "network": { "latency": { "empirical": { "file": "missing.txt" } } } }, */
  "faults": [{ "at": "10ms", "slow-link": { "from": "n1", "to": "n2", "extra": "40ms" } }],
}"#;

fn fixture() -> TestDir {
    let dir = TestDir::new();
    dir.write("Stale_Read.json", MINIMAL);
    dir
}

#[test]
fn exit_code_follows_verdict() {
    let dir = fixture();
    for (options, verdict, code) in [("", "not-linearizable", 1), ("--set strategy=abd", "linearizable", 0)] {
        let output =
            dir.anachron(&format!("run Stale_Read.json {options} --output jsonl")).run().assert_code(code);
        let run =
            output.json_objects().into_iter().find(|object| object["kind"] == "run").expect("a run object");
        assert_eq!((&run["scenario"], &run["variant"]), (&"stale-read".into(), &"default".into()));
        assert_eq!(run["verdict"], verdict);
    }
    let text = dir.anachron("run Stale_Read.json").run().assert_code(1).stdout;
    assert!(!text.contains("expects"), "the file has no expectation:\n{text}");
}

#[test]
fn catalogue_expects_a_linearizable_history_by_default() {
    let dir = fixture();
    dir.write("fixed.json", MINIMAL.replace(r#""any""#, r#""leader""#));
    dir.anachron("catalogue fixed.json").run().assert_code(0);
    dir.anachron("catalogue Stale_Read.json").run().assert_code(1);
}

#[test]
fn sweep_shrink_and_explore_find_the_violation() {
    let dir = fixture();
    dir.anachron("sweep Stale_Read.json --seeds 0..3 --out sweep.jsonl").run().assert_code(1);
    dir.anachron("sweep Stale_Read.json --seeds 0..3 --vary strategy=abd,single-leader").run().assert_code(0);
    dir.anachron("shrink Stale_Read.json --out small.json").run().assert_code(0);
    dir.anachron("explore Stale_Read.json --out found.json").run().assert_code(1);
    for file in ["small.json", "found.json"] {
        dir.anachron(&format!("run {file}")).run().assert_code(1);
        let written: serde_json::Value = serde_json::from_str(&dir.read(file)).expect("standard JSON");
        assert_eq!(written["variants"][0]["expect"]["anomaly"], "stale-read");
    }
}

/// Extracts the data of an HTML report, which is gzipped and base64-encoded.
fn report_data(html: &str) -> String {
    const ALPHABET: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let (_, encoded) = html.split_once(r#"<script id="data" type="text/plain">"#).expect("a data element");
    let digits: Vec<usize> = encoded.chars().map_while(|digit| ALPHABET.find(digit)).collect();
    let mut gzip = Vec::new();
    for group in digits.chunks(4) {
        let bits = group.iter().fold(0, |bits, digit| (bits << 6) | digit) << (6 * (4 - group.len()));
        gzip.extend(bits.to_le_bytes()[..3].iter().rev().take(group.len() - 1));
    }
    let mut data = String::new();
    GzDecoder::new(&gzip[..]).read_to_string(&mut data).expect("gzipped text");
    data
}

#[test]
fn report_embeds_scenario_as_standard_json() {
    let dir = fixture();
    dir.anachron("run Stale_Read.json --report run.html").run().assert_code(1);
    let data = report_data(&dir.read("run.html"));
    assert!(data.contains(r#"\"variants\":[{\"name\":\"default\",\"strategy\":{"#), "{data}");
    assert!(!data.contains("missing.txt"), "comments are removed: {data}");
}

#[test]
fn all_errors_are_printed_in_one_run() {
    let dir = TestDir::new();
    dir.write("broken.json", MINIMAL.replace("\"20ms\"", "20").replace("\"to\": \"n2\"", "\"to\": \"n9\""));
    dir.anachron("run broken.json")
        .run()
        .assert_code(2)
        .assert_stderr_has("expected a duration")
        .assert_stderr_has("`n9`");
}

#[test]
fn template_shows_stale_read_and_its_fix() {
    let dir = TestDir::new();
    dir.anachron("new first").run().assert_code(0).assert_stdout_has("anachron run first.json");
    dir.anachron("run first.json").run().assert_code(1);
    dir.anachron("catalogue first.json").run().assert_code(0);
    dir.anachron("run first.json --set strategy.options.reads=leader").run().assert_code(0);
}
