//! Tests operations that the parser rewrites for another model: versioned keys, logs with offsets and unique
//! IDs.

use anachron_formats::{Note, Parsed, parse};

use crate::jepsen::{edn, summarize};

#[track_caller]
fn read(text: &str) -> Parsed {
    let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
    assert_eq!(parsed.history.validate(), Ok(()));
    parsed
}

/// Builds sequential operations from their fields, each with a different client.
fn lines(operations: &[&str]) -> String {
    let line = |(number, fields): (usize, &&str)| {
        format!("{{\"client\":{number},{fields},\"call\":{},\"return\":{}}}\n", 10 * number, 10 * number + 5)
    };
    operations.iter().enumerate().map(line).collect()
}

#[test]
fn versioned_put_accepts_named_arguments() {
    let put = |arg: &str| {
        read(&lines(&[&format!(r#""f":"put-if-version","key":"k","arg":{arg},"ret":true"#)])).history.records
    };
    assert_eq!(put(r#"{"expected":0,"new":5}"#), put("[5,0]"));
}

#[test]
fn versioned_put_becomes_cas() {
    let porcupine_line = |input: &str, output: &str, at: i64| {
        format!(
            "{{\"ClientId\":{at},\"Input\":{{{input}}},\"Output\":{{{output}}},\"Call\":{at},\"Return\":{}}}\n",
            at + 5
        )
    };
    let text = [
        porcupine_line(
            r#""Op":"Put","Key":"k","Value":"a","Version":0"#,
            r#""Value":"","Version":0,"Err":"OK""#,
            10,
        ),
        porcupine_line(r#""Op":"Put","Key":"k","Value":"b","Version":0"#, r#""Err":"ErrVersion""#, 20),
        porcupine_line(r#""Op":"Put","Key":"k","Value":"c","Version":1"#, r#""Err":"ErrMaybe""#, 30),
        porcupine_line(
            r#""Op":"Get","Key":"k","Value":"","Version":0"#,
            r#""Value":"c","Version":2,"Err":"OK""#,
            40,
        ),
        porcupine_line(
            r#""Op":"Get","Key":"q","Value":"","Version":0"#,
            r#""Value":"","Version":0,"Err":"ErrNoKey""#,
            50,
        ),
    ]
    .concat();
    let parsed = read(&text);
    assert_eq!(
        summarize(&parsed.history),
        [
            "10 k: cas null [a, 1] → true",
            "20 k: cas null [b, 1] → false",
            "30 k: cas [a, 1] [c, 2] → true",
            "40 k: read → [c, 2]",
            "50 q: read → null",
        ]
    );
    // Without the read, it is unknown whether the last put succeeded.
    let unread = summarize(&read(&text.lines().take(3).collect::<Vec<_>>().join("\n")).history);
    assert_eq!(unread[2..], ["30 k: cas [a, 1] [c, 2] unknown", "30, answer k: cas [a, 1] [a, 1] → false"]);
    assert!(parsed.notes.contains(&Note::PutIfVersion), "{:?}", parsed.notes);
    let native = lines(&[
        r#""f":"put-if-version","arg":["a",0],"ret":true"#,
        r#""f":"put","arg":"b","if_version":1,"ret":true"#,
        r#""f":"read","ret":["b",2]"#,
        r#""f":"read","ret":"b","version":2"#,
    ]);
    let expected = ["0 : cas null [a, 1] → true", "1 : cas [a, 1] [b, 2] → true"];
    let actual = summarize(&read(&native.lines().take(3).collect::<Vec<_>>().join("\n")).history);
    assert_eq!(actual[..2], expected);
    let events = edn(&[
        "0 invoke put-if-version [\"a\" 0]",
        "0 ok put-if-version [\"a\" 0]",
        "1 invoke put-if-version [\"b\" 1]",
        "1 ok put-if-version true",
    ]);
    assert_eq!(summarize(&read(&events).history), expected);
    let mixed = lines(&[r#""f":"put-if-version","arg":["a",0],"ret":true"#, r#""f":"put","arg":"b""#]);
    let error = parse(mixed.as_bytes(), None).expect_err("a put without a version").to_string();
    assert!(error.starts_with("line 2") && error.contains("a put with a version"), "{error}");
}

#[test]
fn log_becomes_register_of_last_entry() {
    let expected =
        ["0 3: cas null [0, 71] → true", "2, poll 3 3: read → [1, 72]", "1 3: cas [0, 71] [1, 72] → true"];
    let events = edn(&[
        "0 invoke send [[:send \"3\" 71]]",
        "0 ok send [[:send \"3\" [0 71]]]",
        "1 invoke send [[:send \"3\" 72]]",
        "1 ok send [[:send \"3\" [1 72]]]",
        "2 invoke poll [[:poll]]",
        "2 ok poll [[:poll {\"3\" [[0 71] [1 72]]}]]",
    ]);
    let parsed = read(&events);
    assert_eq!(summarize(&parsed.history), expected);
    assert!(parsed.notes.contains(&Note::Log), "{:?}", parsed.notes);
    let objects = lines(&[
        r#""f":"send","key":"3","arg":71,"ret":0"#,
        r#""f":"send","key":3,"arg":72,"ret":1"#,
        r#""f":"poll","ret":{"3":[[0,71],[1,72]]}"#,
    ]);
    assert_eq!(summarize(&read(&objects).history), expected);
    // A poll that skips an offset, then a send whose offset only a poll reveals.
    let skipped_offset = objects.replace("[0,71],[1,72]", "[0,71],[2,73]");
    assert_eq!(
        summarize(&read(&skipped_offset).history)[1],
        "2, poll 3 3: read → \"offset 2 after 0 (int-poll-skip)\""
    );
    let unknown = objects.replace("\"ret\":1,\"call\":10,\"return\":15", "\"call\":10,\"return\":null");
    assert_eq!(summarize(&read(&unknown).history)[2], "1 3: cas [0, 71] [1, 72] unknown");
    let multi_send = edn(&[
        "0 invoke txn [[:poll] [:send \"3\" 1] [:send \"3\" 2] [:send \"3\" 3]]",
        "0 ok txn [[:poll {\"3\" []}] [:send \"3\" [0 1]] [:send \"3\" [1 2]] [:send \"3\" [2 3]]]",
    ]);
    let expected =
        ["0 3: cas null [0, 1] → true", "0/2 3: cas [0, 1] [1, 2] → true", "0/3 3: cas [1, 2] [2, 3] → true"];
    assert_eq!(summarize(&read(&multi_send).history), expected);
    let commits = lines(&[
        r#""f":"send","key":"3","arg":71,"ret":0"#,
        r#""f":"commit_offsets","arg":{"3":1,"4":7}"#,
        r#""f":"list_committed_offsets","arg":["3"],"ret":{"3":1}"#,
    ]);
    assert_eq!(
        summarize(&read(&commits).history)[1..],
        ["1 3, committed: write 1", "1/2 4, committed: write 7", "2 3, committed: read → 1"]
    );
}

#[test]
fn append_can_return_its_index() {
    let history = |indices: [i64; 2], read_result: &str| {
        lines(&[
            &format!(r#""f":"append","arg":"red","ret":{}"#, indices[0]),
            &format!(r#""f":"append","arg":"blue","ret":{}"#, indices[1]),
            &format!(r#""f":"read","ret":{read_result}"#),
        ])
    };
    let both = r#"["red","blue"]"#;
    let actual = summarize(&read(&history([0, 1], both)).history);
    assert_eq!(actual[2], "2 : read → [1, blue]");
    // RPUSH returns the new length of the list.
    let actual = summarize(&read(&history([1, 2], both)).history);
    assert_eq!(actual[2], "2 : read → [2, blue]");
    let duplicate_index = summarize(&read(&history([0, 0], both)).history);
    assert_eq!(duplicate_index[..2], ["0 : cas null [0, red] → true", "1 : cas null [0, blue] → true"]);
    // For a string, the number is its length.
    let string_appends = read(&history([3, 7], r#""redblue""#));
    assert_eq!(summarize(&string_appends.history)[0], "0 : append red → 3");
    assert!(
        matches!(&*string_appends.notes, [Note::ResultsAs { meaning: "the new length", .. }]),
        "{:?}",
        string_appends.notes
    );
}

#[test]
fn generated_id_becomes_set_add() {
    let events =
        edn(&["0 invoke generate nil", "0 ok generate 17", "1 invoke generate nil", "1 ok generate 17"]);
    assert_eq!(summarize(&read(&events).history), ["0 : add 17 → true", "1 : add 17 → true"]);
    let unknown = lines(&[r#""f":"generate","ret":"a-1""#, r#""f":"generate","outcome":"unknown""#]);
    assert_eq!(summarize(&read(&unknown).history), ["0 : add a-1 → true", "1 : read unknown"]);
}

#[test]
fn increment_name_determines_meaning_of_result() {
    for (name, expected) in [
        ("add-and-get", ["0 : increment 2 → 2", "1 : increment 3 → 3"]),
        ("increment-and-get", ["0 : increment 2 → 2", "1 : increment 3 → 3"]),
        ("get-and-add", ["0 : increment 2 → 4", "1 : increment 3 → 6"]),
        ("fetch-and-add", ["0 : increment 2 → 4", "1 : increment 3 → 6"]),
        ("get-and-subtract", ["0 : increment -2 → 0", "1 : increment -3 → 0"]),
        // These results may only echo the amount.
        ("increment", ["0 : increment 2", "1 : increment 3"]),
    ] {
        let text =
            ["0 invoke F 2", "0 ok F 2", "1 invoke F 3", "1 ok F 3"].map(|event| event.replace('F', name));
        assert_eq!(summarize(&read(&edn(&text.each_ref().map(String::as_str))).history), expected, "{name}");
    }
}

#[test]
fn accepts_deque_aliases() {
    for names in [
        ["push-front", "push-back", "pop-front", "pop-back", "peek-front", "peek-back"],
        ["push_front", "push_back", "pop_front", "pop_back", "peek_front", "peek_back"],
        ["addFirst", "addLast", "pollFirst", "pollLast", "peekFirst", "peekLast"],
        ["LPUSH", "RPUSH", "LPOP", "RPOP", "peekLeft", "peekRight"],
    ] {
        let fields = names.map(|name| {
            let is_push = name.to_lowercase().contains("push") || name.starts_with("add");
            format!(r#""f":"{name}",{}"#, if is_push { r#""arg":1"# } else { r#""ret":1"# })
        });
        let actual = summarize(&read(&lines(&fields.each_ref().map(String::as_str))).history);
        let expected = [
            "0 : push-front 1",
            "1 : push-back 1",
            "2 : pop-front → 1",
            "3 : pop-back → 1",
            "4 : peek-front → 1",
            "5 : peek-back → 1",
        ];
        assert_eq!(actual, expected);
    }
}

#[test]
fn fault_lines_can_appear_between_operations() {
    let text = r#"{"event":"fault","name":"start-pause n1","value":null,"at":5}
{"client":0,"node":"n1","f":"write","arg":1,"ret":null,"call":1,"return":9}
{"at":12,"name":"stop-pause n1","event":"fault"}
"#;
    let parsed = read(text);
    assert_eq!(parsed.notes, []);
    let faults: Vec<_> = parsed.faults.iter().map(|fault| (fault.at.0, &*fault.name)).collect();
    assert_eq!(faults, [(5, "start-pause n1"), (12, "stop-pause n1")]);
    let mut stream = anachron_formats::LineReader::default();
    for line in text.lines() {
        stream.read(line.as_bytes()).expect("a stream may have faults");
    }
    assert_eq!(stream.notes(), []);
}
