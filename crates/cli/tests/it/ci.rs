//! What a CI system reads: annotations, a summary, JUnit, and no command that a file has made up.

use anachron_scenario::strip_comments;
use serde_json::json;

use crate::harness::{Call, Folder};

/// A story of one's own with so many variants whose expectation is missed.
fn missed(folder: &Folder, variants: usize) {
    folder.anachron("new story").run().ends_with(0);
    let mut story: serde_json::Value =
        serde_json::from_str(&strip_comments(&folder.read("story.json"))).expect("JSON");
    let fields = story.as_object_mut().expect("an object");
    fields.remove("expect");
    let mut strategy = fields.remove("strategy").expect("a strategy");
    strategy["options"]["reads"] = "leader".into();
    let wrong = (0..variants).map(|number| {
        let name = format!("wrong-{number}");
        json!({ "name": name, "strategy": strategy, "expect": { "verdict": "not-linearizable" } })
    });
    let variants: Vec<serde_json::Value> = wrong.collect();
    story["variants"] = variants.into();
    story["title"] = "Reads from the leader".into();
    folder.file("story.json", format!("\u{feff}{story:#}"));
}

fn in_github(call: Call) -> Call {
    call.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "summary.md")
}

/// GitHub shows ten annotations of a step, and swallows the rest.
#[test]
fn github_gets_as_many_annotations_as_it_shows_and_a_summary() {
    for (missing, annotations, more) in
        [(3, 3, ""), (10, 10, ""), (12, 10, "::error::3 more errors are listed in the log")]
    {
        let folder = Folder::new();
        missed(&folder, missing);
        folder.file("summary.md", "before\n");
        std::fs::create_dir(folder.path().join("below")).expect("a folder");
        let call = Call::in_folder(&folder.path().join("below"), "catalogue ../story.json --junit out.xml");
        let ran = in_github(call).env("GITHUB_STEP_SUMMARY", "../summary.md").run().ends_with(1);
        let commands: Vec<&str> = ran.stderr.lines().filter(|line| line.starts_with("::")).collect();
        assert_eq!(commands.len(), annotations, "{}", ran.stderr);
        let file = folder.path().canonicalize().expect("the folder").join("story.json");
        let start = format!("::error file={},line=", file.display());
        assert!(
            commands[0].starts_with(&start) && commands[0].contains(",title=story wrong-0::verdict"),
            "{commands:#?}"
        );
        assert!(more.is_empty() || commands.last() == Some(&more), "{commands:#?}");
        let summary = folder.read("summary.md");
        assert!(summary.starts_with("before\n### anachron catalogue\n"), "{summary}");
        assert!(summary.contains(&format!("| ✗ | story | {missing} | ")), "{summary}");
        assert_eq!(summary.lines().filter(|line| line.starts_with("| story | wrong-")).count(), missing);
    }
}

/// Each of these is a command for a CI system, at the start of a line or anywhere in it.
const COMMANDS: &str = "::error::x ##[error]x ##vso[task.complete]x";

#[test]
fn no_line_has_a_command_in_it_that_came_from_a_file() {
    let folder = Folder::new();
    missed(&folder, 1);
    let with = |from: &str, to: &str| {
        let story = folder.read("story.json");
        assert!(story.contains(from), "{from}: {story}");
        story.replace(from, to)
    };
    let long =
        format!("{} {COMMANDS}", "a title that goes on until the line is full, and so on and on and on");
    let title = with("\"title\": \"", &format!("\"title\": \"{COMMANDS} {long} "));
    let name = with("\"name\": \"A\"", "\"name\": \"A\\n::error::y\\r::error::z\"");
    let kind = with("\"not-linearizable\"", "\"\\n::error::verdict\"");
    let event = |client: &str, f: &str, value: &str, at: u32| {
        format!(
            "{{\"client\":\"{client}\",\"key\":\"{COMMANDS}\",\"f\":\"{f}\",{value}:\"\\n{COMMANDS}\",\"call\":{at},\"return\":{}}}\n",
            at + 1
        )
    };
    let history = event(COMMANDS, "write", "\"arg\"", 0)
        + &event("\\r::error::", "read", "\"ret\"", 5)
        + &event("c", "write", "\"arg\"", 7);
    folder.file("title.json", title).file("name.json", name).file("kind.json", kind);
    folder.file("history.jsonl", history).file("::error::.jsonl", "{").file("a\n::error::b.json", "{");
    for call in [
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
            let (command, file) = call.split_once(' ').expect("a command");
            let call = folder.anachron(command);
            let call =
                if file.contains('\n') { call.arg(file) } else { file.split(' ').fold(call, Call::arg) };
            let ran = in_github(call).arg("--output").arg(format).run();
            for line in ran.stdout.lines().chain(ran.stderr.lines()) {
                let is_ours = line.starts_with("::error file=/");
                assert!(is_ours || !line.trim_start().starts_with("::"), "{command} {file}: {line}");
                assert!(!line.contains("##[") && !line.contains("##vso["), "{command} {file}: {line}");
            }
        }
    }
}
