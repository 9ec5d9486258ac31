//! CI integration: GitHub annotations and step summaries, and protection against injected workflow commands.

use anachron_scenario::strip_comments;
use serde_json::json;

use crate::harness::{TestCommand, TestDir, TestOutput};

/// Writes `scenario.json`, a scenario with `variants` variants whose expectations are not met.
fn write_failing_scenario(dir: &TestDir, variants: usize) {
    dir.anachron("new scenario").run().assert_code(0);
    let mut scenario: serde_json::Value = serde_json::from_str(&strip_comments(&dir.read("scenario.json")))
        .expect("the scenario is valid JSON");
    let fields = scenario.as_object_mut().expect("an object");
    fields.remove("expect");
    let mut strategy = fields.remove("strategy").expect("a strategy");
    strategy["options"]["reads"] = "leader".into();
    let failing = (0..variants).map(|number| {
        let name = format!("wrong-{number}");
        json!({ "name": name, "strategy": strategy, "expect": { "verdict": "not-linearizable" } })
    });
    let variants: Vec<serde_json::Value> = failing.collect();
    scenario["variants"] = variants.into();
    scenario["title"] = "Reads from the leader".into();
    dir.write("scenario.json", format!("\u{feff}{scenario:#}"));
}

fn in_github_actions(command: TestCommand) -> TestCommand {
    command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "summary.md")
}

/// GitHub displays at most ten annotations per step and drops the rest.
#[test]
fn github_gets_capped_annotations_and_a_summary() {
    for (failures, annotations, overflow_line) in
        [(3, 3, ""), (10, 10, ""), (12, 10, "::error::3 more errors are listed in the log")]
    {
        let dir = TestDir::new();
        write_failing_scenario(&dir, failures);
        dir.write("summary.md", "before\n");
        std::fs::create_dir(dir.path().join("below")).expect("the directory can be created");
        let command =
            TestCommand::in_dir(&dir.path().join("below"), "catalogue ../scenario.json --junit out.xml");
        let output =
            in_github_actions(command).env("GITHUB_STEP_SUMMARY", "../summary.md").run().assert_code(1);
        let commands: Vec<&str> = output.stderr.lines().filter(|line| line.starts_with("::")).collect();
        assert_eq!(commands.len(), annotations, "{}", output.stderr);
        let file = dir.path().canonicalize().expect("the directory exists").join("scenario.json");
        let prefix = format!("::error file={},line=", file.display());
        assert!(
            commands[0].starts_with(&prefix) && commands[0].contains("verdict: expected"),
            "{commands:#?}"
        );
        assert!(overflow_line.is_empty() || commands.last() == Some(&overflow_line), "{commands:#?}");
        let summary = dir.read("summary.md");
        assert!(summary.starts_with("before\n### anachron catalogue: ✗ "), "{summary}");
        assert_eq!(summary.matches("| ✗ | scenario / wrong-").count(), failures, "{summary}");
        assert_eq!(summary.matches("verdict: expected").count(), failures, "{summary}");
    }
}

const STALE_READ: &str = r#"{"client":"A","f":"write","arg":1,"call":0,"return":10}
{"client":"A","f":"write","arg":2,"call":20,"return":30}
{"client":"B","f":"read","ret":1,"call":40,"return":50}
"#;

#[test]
fn check_publishes_only_with_junit() {
    let dir = TestDir::new();
    dir.write("stale.jsonl", STALE_READ);
    for (flags, publishes) in [("", false), ("--junit r.xml", true)] {
        let output =
            in_github_actions(dir.anachron(&format!("check stale.jsonl {flags}"))).run().assert_code(1);
        assert_eq!(output.stderr.contains("::error"), publishes, "{}", output.stderr);
        assert_eq!(dir.path().join("summary.md").exists(), publishes);
    }
    assert!(dir.read("r.xml").contains(r#"<testcase name="stale.jsonl" classname="stale_jsonl""#));
}

#[test]
fn summary_has_the_timeline_in_a_code_block() {
    let dir = TestDir::new();
    dir.write("stale.jsonl", STALE_READ);
    let output = in_github_actions(dir.anachron("check stale.jsonl --junit r.xml")).run().assert_code(1);
    let summary = dir.read("summary.md");
    let [before, block, after] = summary.split("```").collect::<Vec<_>>()[..] else { panic!("{summary}") };
    for lane in ["client A", "client B"] {
        assert!(block.lines().any(|line| line == output.find_line(lane)), "{summary}");
        assert!(!before.contains(lane) && !after.contains(lane), "{summary}");
    }
}

/// GitHub discards the summary of a step that exceeds 1 MiB.
#[test]
fn summary_gets_only_what_still_fits() {
    const LIMIT: usize = 1 << 20;
    let dir = TestDir::new();
    dir.write("stale.jsonl", STALE_READ);
    for (room, has_heading, is_whole) in
        [(0, false, false), (20, false, false), (400, true, false), (9_000, true, true)]
    {
        dir.write("summary.md", "\n".repeat(LIMIT - room));
        in_github_actions(dir.anachron("check stale.jsonl --junit r.xml")).run().assert_code(1);
        let summary = dir.read("summary.md");
        let added = summary.trim_start();
        assert!(summary.len() <= LIMIT && added.matches("```").count().is_multiple_of(2), "{added}");
        assert_eq!(
            (added.starts_with("###"), added.contains("| Subject |")),
            (has_heading, is_whole),
            "{added}"
        );
    }
}

/// GitHub's runner cuts a message after 4,096 characters.
#[test]
fn long_annotation_keeps_its_conclusion() {
    const TRANSACTIONS: usize = 40;
    let transaction = |number: usize| {
        let next = (number + 1) % TRANSACTIONS;
        let operations =
            json!([["r", format!("account-{number}"), null], ["w", format!("account-{next}"), 1]]);
        json!({ "client": number, "f": "txn", "arg": operations, "ret": [null, null], "call": 0, "return": 100 }).to_string()
    };
    let dir = TestDir::new();
    dir.write("cycle.jsonl", (0..TRANSACTIONS).map(transaction).collect::<Vec<_>>().join("\n"));
    let output = in_github_actions(dir.anachron("check cycle.jsonl --junit r.xml")).run().assert_code(1);
    assert!(output.stdout.chars().count() > 4_096, "{}", output.stdout);

    let annotation =
        output.stderr.lines().find_map(|line| line.strip_prefix("::error ")).expect("an annotation");
    let message = annotation.split_once("::").expect("a message").1.replace("%0A", "\n");
    assert!(message.encode_utf16().count() <= 4_096 && message.contains("shortened"), "{message}");
    assert!(
        message.starts_with("error: ") && message.contains(output.find_line("cycle.jsonl ")),
        "{message}"
    );
}

#[cfg(unix)]
#[test]
fn annotation_names_a_file_in_a_linked_workspace() {
    let (real, other) = (TestDir::new(), TestDir::new());
    write_failing_scenario(&real, 1);
    let workspace = other.path().join("link");
    std::os::unix::fs::symlink(real.path(), &workspace).expect("a link");
    in_github_actions(TestCommand::in_dir(&workspace, "catalogue scenario.json"))
        .env("GITHUB_WORKSPACE", workspace.to_str().expect("the path is UTF-8"))
        .run()
        .assert_code(1)
        .assert_stderr_has(&format!("::error file={}/scenario.json,", workspace.display()));
}

/// GitLab keeps only one test case of each name.
#[test]
fn sweeps_that_differ_in_a_flag_have_different_test_names() {
    let dir = TestDir::new();
    let name = |flags: &str| {
        dir.anachron(&format!("sweep --strategy abd --operations 2 {flags} --junit r.xml"))
            .run()
            .assert_code(0);
        dir.read("r.xml").lines().find(|line| line.contains("<testcase")).expect("a test case").to_owned()
    };
    let usual = name("--seed 1 --nodes 3");
    assert_ne!(name("--seed 1 --nodes 5"), usual);
    assert_ne!(name("--seed 1 --nodes 3 --set duration=9s"), usual);
    // A nightly job has new seeds each time, and is still the same test.
    assert_eq!(name("--seed 2 --nodes 3"), usual);
}

/// Workflow commands that CI systems recognize in a log, either at the start of a line or anywhere in it.
const COMMANDS: &str = "::error::x ##[error]x ##vso[task.complete]x";

#[test]
fn input_cannot_inject_workflow_commands() {
    let dir = TestDir::new();
    write_failing_scenario(&dir, 1);
    let edit = |from: &str, to: &str| {
        let scenario = dir.read("scenario.json");
        assert!(scenario.contains(from), "{from}: {scenario}");
        scenario.replace(from, to)
    };
    let long_title =
        format!("{} {COMMANDS}", "a title that goes on until the line is full, and so on and on and on");
    let hostile_title = edit("\"title\": \"", &format!("\"title\": \"{COMMANDS} {long_title} "));
    let hostile_name = edit("\"name\": \"A\"", "\"name\": \"A\\n::error::y\\r::error::z\"");
    let hostile_verdict = edit("\"not-linearizable\"", "\"\\n::error::verdict\"");
    let operation = |client: &str, f: &str, field: &str, at: u32| {
        format!(
            "{{\"client\":\"{client}\",\"key\":\"{COMMANDS}\",\"f\":\"{f}\",{field}:\"\\n{COMMANDS}\",\"call\":{at},\"return\":{}}}\n",
            at + 1
        )
    };
    let history = operation(COMMANDS, "write", "\"arg\"", 0)
        + &operation("\\r::error::", "read", "\"ret\"", 5)
        + &operation("c", "write", "\"arg\"", 7);
    dir.write("title.json", hostile_title)
        .write("name.json", hostile_name)
        .write("kind.json", hostile_verdict);
    dir.write("history.jsonl", history).write("::error::.jsonl", "{").write("a\n::error::b.json", "{");
    for args in [
        "run title.json",
        "explain title.json",
        "sweep title.json --seeds 0..2",
        "catalogue title.json",
        "run name.json",
        "run kind.json",
        "check history.jsonl --levels",
        "check history.jsonl ::error::.jsonl --explain",
        "run a\n::error::b.json",
    ] {
        for format in ["human", "jsonl"] {
            let (command, arguments) = args.split_once(' ').expect("a command");
            let invocation = dir.anachron(command);
            let invocation = if arguments.contains('\n') {
                invocation.arg(arguments)
            } else {
                arguments.split(' ').fold(invocation, TestCommand::arg)
            };
            let output = in_github_actions(invocation).arg("--output").arg(format).run();
            for line in output.stdout.lines().chain(output.stderr.lines()) {
                let is_annotation = ["::error", "::warning", "::notice"].iter().any(|command| {
                    line.strip_prefix(command)
                        .is_some_and(|rest| rest.starts_with(" file=/") || rest.starts_with(" title="))
                });
                assert!(
                    is_annotation || !line.trim_start().starts_with("::"),
                    "{command} {arguments}: {line}"
                );
                assert!(!line.contains("##[") && !line.contains("##vso["), "{command} {arguments}: {line}");
            }
        }
    }
}

/// Returns the arguments of the first replay command.
fn replay_arguments(output: &TestOutput) -> &str {
    output.find_line("Replay: ").split_once("anachron ").expect("a command").1
}

#[test]
fn a_failing_merge_gives_ci_its_replay_command() {
    for (variant, code) in [("asynchronous", 1), ("raft", 0)] {
        let dir = TestDir::new();
        let sweep = format!(
            "sweep lost-acked-write-on-failover --variant {variant} --seed-count 2 --shard 1/1 --out s.jsonl"
        );
        dir.anachron(&sweep).run().assert_code(0);
        let merge = dir.anachron("merge s.jsonl --out all.jsonl --strict --junit all.xml --report all.html");
        let merged = in_github_actions(merge).run().assert_code(code);
        assert_eq!(merged.stderr.contains("::error "), code == 1, "{}", merged.stderr);
        assert_eq!(dir.read("all.xml").contains("<failure"), code == 1);
        if code == 1 {
            let arguments = replay_arguments(&merged);
            assert!(arguments.contains("--expect-run") && merged.stderr.contains(arguments));
            for file in ["summary.md", "all.xml", "all.html"] {
                assert!(dir.read(file).contains(arguments), "{file}");
            }
            dir.anachron(arguments).run().assert_code(1);
        }
    }
}

#[test]
fn a_merged_campaign_has_a_replay_command() {
    let dir = TestDir::new();
    dir.anachron("campaign abd --inject-bug abd-writer-skips-query --seed-count 3 --out s.jsonl")
        .run()
        .assert_code(1);
    let merged = dir.anachron("merge s.jsonl --out all.jsonl").run().assert_code(1);
    dir.anachron(replay_arguments(&merged)).run().assert_code(1);
}

#[test]
fn a_merged_report_embeds_only_the_scenario_that_was_swept() {
    let dir = TestDir::new();
    write_failing_scenario(&dir, 1);
    dir.anachron("sweep scenario.json --seed-count 2 --set initial=3 --vary cluster.network.latency=1ms,2ms --out s.jsonl").run();
    let uses_file = |options: &str| {
        let merged = dir
            .anachron(&format!("merge s.jsonl --out all.jsonl --report r.html {options}"))
            .run()
            .assert_code(0);
        assert!(dir.read("r.html").contains("<script id=\"engine\""), "{}", merged.stderr);
        !merged.stderr.contains("the sweep's own copy")
    };
    assert!(uses_file("--scenario scenario.json"));
    for command in ["merge s.jsonl --out all.jsonl", "sweep scenario.json", "catalogue scenario.json"] {
        dir.anachron(&format!("{command} --report scenario.json")).run().assert_code(2);
        dir.anachron(&format!("{command} --report figure.svg"))
            .run()
            .assert_code(2)
            .assert_stderr_has("is HTML");
    }
    let original = dir.read("scenario.json");
    dir.write("moved.json", &original).write("scenario.json", original.replace("\"leader\"", "\"any\""));
    assert!(!uses_file("--scenario scenario.json"));
    for option in ["--report", "--junit"] {
        dir.anachron(&format!("merge s.jsonl --out all.jsonl {option} scenario.json"))
            .run()
            .assert_code(2)
            .assert_stderr_has("`scenario.json`: it exists");
    }
    assert!(uses_file("--scenario moved.json"));
}

#[test]
fn a_report_has_the_caveats_of_the_terminal() {
    let dir = TestDir::new();
    write_failing_scenario(&dir, 1);
    for (command, caveat) in [
        ("sweep --strategy raft,viewstamped --faults crash --seed-count 1", "only a minority of the nodes"),
        (
            "sweep --strategy raft --set strategy.options.heartbeat_interval=2s --seed-count 1",
            "replace a healthy leader",
        ),
        ("catalogue figure-8-overwrite/counts-old-terms --max-seeds 0", "comes with a violation of"),
    ] {
        dir.anachron(&format!("{command} --report r.html")).run().assert_stderr_has(caveat);
        assert_eq!(dir.read("r.html").matches(caveat).count(), 1, "{command}");
    }
}

#[test]
fn a_report_does_not_pass_if_strict_fails() {
    let dir = TestDir::new();
    // The fourth node is on neither side of the scenario's partition, which is a warning.
    let sweep = "sweep lost-acked-write-on-failover --strategy raft --nodes 4 --seed-count 2 --out s.jsonl";
    for command in [sweep, "merge s.jsonl --out all.jsonl"] {
        for (option, code, headline) in [("--replace", 0, "<h1>✓"), ("--replace --strict", 5, "<h1>?")] {
            dir.anachron(&format!("{command} {option} --report r.html")).run().assert_code(code);
            assert!(dir.read("r.html").contains(headline), "{command} {option}");
        }
    }
}
