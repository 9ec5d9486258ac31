//! `check` with mappings: its options, and the ignored fields in each kind of output.

use crate::harness::TestDir;

const HISTORY: &str = r#"{"who":0,"cmd":["put","x",1],"start":0,"end":1,"lane":7}
{"who":1,"cmd":["get","x"],"got":1,"start":2,"end":3,"lane":8}
"#;

const MAPPING: &str =
    "# The harness's layout\nclient = who, f = cmd[0], key = cmd[1]\nwrite.arg = cmd[2], read.ret = got\n";

fn directory() -> TestDir {
    let dir = TestDir::new();
    dir.write("h.jsonl", HISTORY).write("h.mapping", MAPPING);
    dir
}

#[test]
fn every_output_names_the_ignored_fields() {
    let dir = directory();
    let output =
        dir.anachron("check h.jsonl --mapping h.mapping --junit j.xml --report r.html --small").run();
    output.assert_code(0).assert_stdout_has("Ignored fields: `lane`.");
    assert!(dir.read("j.xml").contains("warning: Ignored fields: `lane`."));
    assert!(dir.read("r.html").contains("Ignored fields: `lane`."));
    for file in ["h.jsonl", "-"] {
        // The threshold makes standard input a stream.
        let command =
            dir.anachron(&format!("check {file} --mapping h.mapping --model register --output jsonl"));
        let objects = command
            .env("ANACHRON_TEST_LARGE_INPUT_BYTES", "1")
            .stdin(HISTORY)
            .run()
            .assert_code(0)
            .json_objects();
        assert_eq!(
            objects.last().expect("a verdict")["ignored_fields"],
            serde_json::json!(["lane"]),
            "{file}"
        );
    }
}

#[test]
fn the_printed_mapping_satisfies_strict_mode() {
    let dir = directory();
    for file in ["h.jsonl", "-"] {
        let command = dir.anachron(&format!("check {file} --mapping h.mapping --model register --strict"));
        let output = command.env("ANACHRON_TEST_LARGE_INPUT_BYTES", "1").stdin(HISTORY).run();
        output.assert_code(2).assert_stderr_has("--names ignore=lane");
    }
    let printed = dir.anachron("check h.jsonl --mapping h.mapping --print-mapping").run().assert_code(0);
    dir.write("printed", &printed.stdout);
    dir.anachron("check h.jsonl --mapping printed --strict")
        .run()
        .assert_code(0)
        .assert_stdout_has("as declared: `lane`");
    dir.anachron("check h.jsonl --mapping printed --names read.ret=lane --junit j.xml").run().assert_code(2);
    assert!(dir.read("j.xml").contains("errors=\"1\""));
}

#[test]
fn an_invalid_mapping_is_an_error_and_no_output_replaces_one() {
    let dir = directory();
    dir.write("bad", "f = cmd[0]\nclinet = who");
    let output = dir.anachron("check h.jsonl --mapping bad").run().assert_code(2);
    output.assert_stderr_has("line 2").assert_stderr_has("did you mean `client`?");
    dir.anachron("check h.jsonl --mapping h.mapping --junit h.mapping").run().assert_code(2);
    assert_eq!(dir.read("h.mapping"), MAPPING);
}

#[test]
fn zero_values_and_harmless_words_do_not_change_a_verdict() {
    let put = r#""f":"put","value":"a","output":"""#;
    let get = r#""f":"get","value":"","output":"a""#;
    for (records, code) in [
        // The last read has an empty output, so its `value` may be what the harness expected.
        ([put, get, r#""f":"get","value":"a","output":"""#], 2),
        ([put, get, get], 0),
        // The key is 0.
        ([r#""f":"put","args":[0,5]"#, r#""f":"put","args":[0,6]"#, r#""f":"get","args":[0],"result":6"#], 2),
        (
            [
                r#""f":"write","arg":1,"node_status":"ok""#,
                r#""f":"write","arg":2,"node_status":"slow""#,
                r#""f":"read","ret":2,"node_status":"slow""#,
            ],
            0,
        ),
    ] {
        let line =
            |(time, fields)| format!("{{\"client\":0,{fields},\"call\":{time}0,\"return\":{time}5}}\n");
        let dir = TestDir::new();
        dir.write("h.jsonl", (1..).zip(records).map(line).collect::<String>());
        dir.anachron("check h.jsonl").run().assert_code(code);
    }
}
