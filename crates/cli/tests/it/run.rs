//! `anachron run`: one story, one variant, one seed.

use anachron_experiment::ENGINE;
use anachron_scenario::strip_comments;

use crate::harness::{Folder, Ran, anachron, golden};

const STORY: &str = "lost-acked-write-on-failover";

/// Returns the fingerprint in the replay command.
fn fingerprint(ran: &Ran) -> &str {
    ran.line("Replay: ").split_once("--expect-run ").expect("a fingerprint").1
}

/// Every story, with its variants; those of the course alone, if `course`.
fn stories(course: bool) -> Vec<(String, Vec<String>)> {
    let text = |value: &serde_json::Value| value.as_str().expect("a text").to_owned();
    let listed = anachron("list --output jsonl").run().ends_with(0).objects();
    let variants = |story: &serde_json::Value| {
        let variants = story["variants"].as_array().expect("variants");
        variants.iter().map(|variant| text(&variant["name"])).collect()
    };
    let asked = listed.iter().filter(|story| !course || story["course"] == true);
    asked.map(|story| (text(&story["id"]), variants(story))).collect()
}

/// `docs/catalogue.md` holds the pictures of the rest.
#[test]
fn every_story_of_the_course_and_its_cures() {
    let stories = stories(true);
    assert!(stories.len() >= 8);
    for (story, variants) in stories {
        let mut calls = vec![anachron(&format!("run {story}")).run().ends_with(1)];
        for variant in &variants[1..] {
            calls.push(anachron(&format!("run {story} --variant {variant}")).run());
        }
        golden(&format!("run-{story}"), &calls);
    }
}

#[test]
fn course_scenarios_fit_in_about_32_lines() {
    let scenarios = stories(true);
    let mut total = 0;
    for (scenario, _) in &scenarios {
        let text = anachron(&format!("run {scenario}")).run().ends_with(1).stdout;
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines.len() <= 36, "{scenario} takes {} lines:\n{text}", lines.len());
        assert!(lines[..5].iter().any(|line| line.starts_with("✗ NOT LINEARIZABLE: ")), "{text}");
        let sections = ["\ntime (ms) ", "\nCounterexample (", "\nCause (", "\nTry ", "\nReplay: "];
        assert!(sections.map(|section| text.find(section).expect(section)).is_sorted(), "{text}");
        total += lines.len();
    }
    assert!(total <= 32 * scenarios.len(), "{total} lines for {} scenarios", scenarios.len());
}

#[test]
fn verbose_adds_the_background_and_the_details() {
    let [brief, verbose] = ["", " -v"].map(|flag| anachron(&format!("run {STORY}{flag}")).run().ends_with(1));
    for detail in [
        "Lesson:",
        "Setup:",
        "(term 2)",
        "\nlog ",
        "reads were stale",
        " messages ",
        "after healing",
        "Other variants:",
    ] {
        assert!(verbose.stdout.contains(detail) && !brief.stdout.contains(detail), "{detail}");
    }
    golden("verbose", &[verbose]);
}

#[test]
fn a_pass_is_qualified_and_other_failures_are_always_shown() {
    anachron(&format!("run {STORY} --variant raft")).run().ends_with(0).says("for this run only");
    anachron("run async-vs-consensus-leader-death")
        .run()
        .ends_with(1)
        .says("! the replicas did not converge");
}

#[test]
fn a_transactional_run_names_its_isolation_levels() {
    let ran = anachron("run two-doctors-on-call").run().ends_with(1);
    ran.says("satisfies strong snapshot isolation but violates serializability");
    anachron("run two-doctors-on-call --levels").run().ends_with(1).says("Isolation levels:");
    anachron("run two-doctors-on-call --variant serializable")
        .run()
        .ends_with(0)
        .says("Strict serializability holds");
}

#[test]
fn without_a_variant_it_is_the_first() {
    let (story, variants) = &stories(true)[0];
    let alone = anachron(&format!("run {story}")).run();
    let named = anachron(&format!("run {story} --variant {}", variants[0])).run();
    assert_eq!(fingerprint(&alone), fingerprint(&named));
}

#[test]
fn expectations() {
    for (arguments, code) in [
        ("", 1),
        ("--expect not-linearizable", 0),
        ("--expect not-linearizable:stale-read", 0),
        ("--expect not-linearizable:flip-flop", 1),
        ("--expect linearizable", 1),
        ("--expect undecided", 1),
        ("--variant raft", 0),
        ("--variant raft --expect linearizable", 0),
        ("--variant raft --expect not-linearizable", 1),
    ] {
        anachron(&format!("run {STORY} {arguments}")).run().ends_with(code);
    }
}

#[test]
fn a_replay_line_replays() {
    let first = anachron(&format!("run {STORY} --seed 7")).run().ends_with(1);
    let replay = first.line("Replay: anachron ").strip_prefix("Replay: anachron ").expect("the start");
    let second = anachron(replay).run().ends_with(1);
    assert_eq!(fingerprint(&first), fingerprint(&second));
    assert_eq!(first.stdout.lines().last(), Some(first.line("Replay: ")));
    assert_eq!(first.stdout.matches(fingerprint(&first)).count(), 1);
}

#[test]
fn another_fingerprint_is_a_divergence() {
    let wrong = "0123456789abcdef0123456789abcdef";
    let ran = anachron(&format!("run {STORY} --engine {ENGINE} --expect-run {wrong}")).run().ends_with(4);
    ran.notes(&format!("fingerprint mismatch: expected {wrong}"));
}

#[test]
fn a_run_of_another_engine_says_so() {
    let wrong = "0123456789abcdef0123456789abcdef";
    let other = ENGINE + 1;
    for fingerprint in [String::new(), format!("--expect-run {wrong}")] {
        let ran = anachron(&format!("run {STORY} --engine {other} {fingerprint}")).run().ends_with(4);
        ran.notes(&format!("engine version {other}: this build has version {ENGINE}"));
    }
    // If the fingerprint is the same, so is the run.
    let found = anachron(&format!("run {STORY}")).run();
    let found = fingerprint(&found);
    anachron(&format!("run {STORY} --engine {other} --expect-run {found}")).run().ends_with(1);
}

#[test]
fn a_run_checks_itself() {
    anachron(&format!("run {STORY} --self-check --verify"))
        .run()
        .ends_with(1)
        .notes("certificates ")
        .notes("self-check passed");
}

#[test]
fn the_seed_is_said_before_anything_else() {
    let ran = anachron(&format!("run {STORY} --seed 18446744073709551615")).run();
    let head = ran.stdout.split("\n\n").next().expect("the head");
    assert!(head.contains("seed 18446744073709551615"), "{}", ran.stdout);
    assert!(ran.line("Replay: ").contains("--seed 18446744073709551615"));
}

/// What `run --history` writes, `check` reads, and finds the same.
#[test]
fn the_history_of_every_run_is_judged_as_the_run_was() {
    for (story, variants) in stories(false) {
        for variant in &variants {
            let folder = Folder::new();
            let run = folder.anachron(&format!("run {story} --variant {variant} --history seen.jsonl")).run();
            let check = run.line("History: anachron ").strip_prefix("History: anachron ").expect("the start");
            // No argument of these lines has a space in it, so a shell would only take the quotes away.
            let arguments = check.replace('\'', "");
            let checked = folder.anachron(&format!("{arguments} --verify")).run().ends_with(run.code);
            let verdict = |text: &str| {
                text.lines()
                    .find(|line| line.starts_with(['✗', '✓', '○']))
                    .map(str::to_owned)
                    .expect("a verdict")
            };
            let (ran, read) = (verdict(&run.stdout), verdict(&checked.stdout));
            // For transactions, `check` starts with an isolation level and names the same anomaly.
            let is_level = match ran.split_once("NOT LINEARIZABLE: ") {
                Some((_, anomaly)) => read.contains(&format!("is violated: {}", anomaly.to_lowercase())),
                None => read == "✓ strict serializability holds" && ran == "✓ LINEARIZABLE",
            };
            // That a client got no answer concerns the story; what was answered has an order.
            let is_silent = ran.starts_with('○') && read.starts_with('✓');
            assert!(ran == read || is_level || is_silent, "{story} {variant}: {ran}\n{read}");
        }
    }
}

#[test]
fn a_trace_has_everything_in_order() {
    let folder = Folder::new();
    let run = folder.anachron(&format!("run {STORY} --trace events.jsonl")).run().ends_with(1);
    run.says("Trace: events.jsonl");
    let trace = folder.read("events.jsonl");
    let events: Vec<serde_json::Value> =
        trace.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let places: Vec<(u64, u64)> = events
        .iter()
        .map(|event| {
            assert!(event["v"] == 1 && event["kind"] == "event", "{event}");
            (event["at_ns"].as_u64().expect("a time"), event["step"].as_u64().expect("a step"))
        })
        .collect();
    assert!(places.len() > 50 && places.is_sorted(), "{trace}");
    let of = |what: &str| events.iter().filter(|event| event["what"] == what).collect::<Vec<_>>();
    let sent = of("sent");
    assert!(sent.iter().all(|event| event["from"].is_string() && event["label"].is_string()), "{trace}");
    assert!(of("delivered").len() <= sent.len() && !of("crashed").is_empty(), "{trace}");
    let facts = of("facts");
    assert!(facts.iter().all(|event| event["changed"].as_object().is_some_and(|facts| !facts.is_empty())));
    assert!(facts.iter().any(|event| event["changed"]["log"].is_string()), "{trace}");
    let calls = of("call");
    assert!(calls.len() > 2 && calls.iter().any(|event| event["f"] == "write" && event["arg"].is_number()));
    assert!(of("return").iter().any(|event| event["outcome"] == "ok" && event["ret"].is_number()));
}

#[test]
fn the_whole_run_is_drawn_on_request() {
    let calls = ["", " --whole"].map(|whole| {
        anachron(&format!("run back-in-time-two-followers --width 100{whole}")).run().ends_with(1)
    });
    golden("whole", &calls);
}

#[test]
fn a_file_of_ones_own_runs_like_a_story() {
    let folder = Folder::new();
    let text = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    folder.file("my own.json", text).file("--help.json", text);
    let own = folder.anachron("run").arg("my own.json").run().ends_with(1);
    assert!(
        own.line("Replay: ").starts_with("Replay: anachron run 'my own.json' --variant "),
        "{}",
        own.stdout
    );
    let flag = folder.anachron("run -- --help.json").run().ends_with(1);
    assert!(flag.line("Replay: ").starts_with("Replay: anachron run ./--help.json --variant "));
    assert_eq!(fingerprint(&own), fingerprint(&flag));
    assert_eq!(fingerprint(&own), fingerprint(&anachron(&format!("run {STORY}")).run()));
}

#[test]
fn a_broken_scenario_is_shown_where_it_is_broken() {
    let text = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    let folder = Folder::new();
    folder
        .file("cut-off.json", &text[..200])
        .file("misspelt.json", text.replacen("\"nodes\"", "\"noods\"", 1))
        .file("no-strategy.json", text.replacen("\"single-leader\"", "\"single-laeder\"", 1))
        .file("binary.json", [0xff, 0xfe, 0, 1])
        .file("empty.json", "");
    std::fs::create_dir(folder.path().join("folder.json")).expect("a folder");
    let files = ["cut-off", "misspelt", "no-strategy", "binary", "empty", "folder"];
    let calls = files.map(|file| folder.anachron(&format!("run {file}.json")).run().ends_with(2));
    golden("broken-scenarios", &calls);
}

/// Every node is down before anybody asks. That is no pass, whoever looks at it.
#[test]
fn where_nothing_is_answered_there_is_no_verdict() {
    let folder = Folder::new();
    folder.anachron("new quiet").run().ends_with(0);
    let mut story: serde_json::Value =
        serde_json::from_str(&strip_comments(&folder.read("quiet.json"))).expect("JSON");
    story["faults"] = serde_json::json!([{ "at": "1ms", "crash": ["n1", "n2", "n3"] }]);
    story["expect"] = serde_json::json!({ "verdict": "linearizable" });
    folder.file("quiet.json", story.to_string());
    folder.anachron("run quiet.json").run().ends_with(5).says("? NO SUCCESSFUL OPERATIONS");
    folder
        .anachron("sweep quiet.json --seeds 0..3")
        .run()
        .ends_with(5)
        .says("? No successful operations in 3 of 3 runs");
    folder
        .anachron("catalogue quiet.json")
        .run()
        .ends_with(5)
        .says("expected at least one successful operation, found none");
    for call in ["run quiet.json", "sweep quiet.json --seeds 7"] {
        let objects = folder.anachron(&format!("{call} --output jsonl")).run().ends_with(5).objects();
        assert!(objects.iter().any(|object| object["verdict"] == "nothing-observed"), "{call}");
    }
}

/// The story of a leader that is cut off, after a hundred seconds in which nothing happened but heartbeats.
fn late_story() -> String {
    let late = |time: &mut serde_json::Value| {
        let millis = time.as_str().and_then(|time| time.strip_suffix("ms")?.parse::<u64>().ok());
        *time = format!("{}ms", millis.expect("a time in milliseconds") + 100_000).into();
    };
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/deposed-leader-reads.json");
    let text = std::fs::read_to_string(file).expect("a story of the course");
    let mut story: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    late(&mut story["duration"]);
    for fault in story["faults"].as_array_mut().expect("faults") {
        late(&mut fault["at"]);
        late(&mut fault["until"]);
    }
    for client in story["clients"].as_array_mut().expect("clients") {
        client["operations"]
            .as_array_mut()
            .expect("operations")
            .iter_mut()
            .for_each(|one| late(&mut one["at"]));
    }
    story.to_string()
}

#[test]
fn of_a_long_run_the_part_is_kept_that_its_story_is_about() {
    let folder = Folder::new();
    folder.file("late.json", late_story());
    // What the servers were doing: the same as when the whole run is kept.
    let cause = |arguments: &str, code: i32, is_whole: bool| {
        let ran = folder.anachron(&format!("run late.json -v {arguments}")).run().ends_with(code);
        assert_eq!(ran.stdout.contains("The trace was truncated"), !is_whole, "{}", ran.stdout);
        let told = ran.stdout.split_once("(from the trace):").expect("a cause").1;
        told.split_once("\n\n").expect("a footer").0.to_owned()
    };
    for (seed, code) in [(1, 0), (2, 1)] {
        let part = cause(&format!("--seed {seed}"), code, false);
        assert_eq!(part, cause(&format!("--seed {seed} --trace trace.jsonl"), code, true));
        assert!(part.lines().count() > 3, "{part}");
    }
}

#[test]
#[cfg(unix)]
fn an_hour_of_heartbeats_fits_a_small_memory() {
    let folder = Folder::new();
    let story = r#"{"id": "hour", "title": "t", "story": "s", "notice": "n", "source": "-", "model": "register", "duration": "3600s",
        "cluster": {"nodes": 3, "network": {"latency": "5ms"}},
        "clients": [{"name": "c", "node": {"leader": "nodes"}, "timeout": "1s",
            "workload": {"operations": 50, "mix": {"read": 1, "write": 1}, "think_time": "60s"}}],
        "variants": [{"name": "raft", "title": "t", "strategy": {"name": "raft"}, "expect": {"verdict": "linearizable"}}]}"#;
    folder.file("hour.json", story);
    let call = "ulimit -v 400000 && exec \"$0\" run hour.json";
    let program = folder.anachron("").command().get_program().to_owned();
    let ran = std::process::Command::new("sh")
        .args(["-c", call])
        .arg(program)
        .current_dir(folder.path())
        .output()
        .expect("a shell");
    let said = String::from_utf8_lossy(&ran.stdout);
    assert_eq!(ran.status.code(), Some(0), "{said}{}", String::from_utf8_lossy(&ran.stderr));
    assert!(said.contains("The trace was truncated"), "{said}");
}
