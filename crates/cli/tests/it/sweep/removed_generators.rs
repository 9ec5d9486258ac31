//! The files of a generator that this build does not have open, merge and plot. Their seeds are refused, and never run differently.

use std::fs;
use std::path::Path;

use serde_json::Value as Json;

use crate::harness::{TestDir, TestOutput, anachron};

/// The files in `tests/data/sweeps-by-release` with seeds 0 to 2, each with its command and its version of `--chaos`. The file of
/// the same name in `tests/data/sweeps-removed-generators` has seeds 3 and 4, from a later build.
const FILES: [(&str, &str, u32); 5] = [
    ("09d7463a-chaos.jsonl", "sweep --strategy abd", 1),
    ("09d7463a-chaos-campaign.jsonl", "campaign abd", 1),
    ("09d7463a-flags-campaign.jsonl", "campaign abd --nodes 3", 1),
    ("85231092-chaos-campaign.jsonl", "campaign lamport-one", 2),
    ("85231092-lossy-chaos.jsonl", "sweep --strategy lamport --loss 5%", 2),
];

fn data(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(path)).unwrap()
}

#[track_caller]
fn assert_refused(output: TestOutput, generator: &str) {
    output.assert_code(2).assert_stderr_has(generator).assert_stderr_has("release 2eaee26b");
}

fn merged_seeds(dir: &TestDir, arguments: &str) -> Json {
    let merged = dir.anachron(&format!("merge {arguments} --output jsonl")).run();
    assert!(merged.code < 2, "{arguments}: {}", merged.stderr);
    merged.json_objects().into_iter().find(|record| record["kind"] == "sweep").unwrap()["judged"].take()
}

#[test]
fn the_files_merge_and_plot() {
    for (name, _, version) in FILES {
        let dir = TestDir::new();
        dir.write("old.jsonl", data(&format!("sweeps-by-release/{name}")));
        dir.write("later.jsonl", data(&format!("sweeps-removed-generators/{name}")));
        assert_eq!(merged_seeds(&dir, "old.jsonl later.jsonl --out all.jsonl --plot p.svg"), 5, "{name}");
        assert!(dir.read("p.svg").contains("</svg>"));

        // The merged file still names the generator.
        let generator = format!("`--chaos={version}`");
        dir.anachron("merge all.jsonl --report r.html").run().assert_stderr_has(&generator);
        assert!(!dir.read("r.html").contains("<script id=\"engine\""), "{name}");
    }
}

#[test]
fn an_unknown_generator_is_kept_as_data() {
    for (name, subcommand, known, unknown, option) in [
        ("78a96d8f-chaos.jsonl", "sweep", r#""chaos":3"#, r#""chaos":9"#, "`--chaos=9`"),
        ("78a96d8f-chaos-campaign.jsonl", "campaign", "chaos3", "guided", "`--generator=guided`"),
    ] {
        let dir = TestDir::new();
        let text = data(&format!("sweeps-by-release/{name}")).replace(known, unknown);
        let (without_checksum, _) = text.rsplit_once(",\"checksum\"").unwrap();
        dir.write("later.jsonl", format!("{without_checksum}}}\n"));
        assert_eq!(merged_seeds(&dir, "later.jsonl --out all.jsonl"), 3);
        assert!(dir.read("all.jsonl").contains(unknown));

        for refused in ["run all.jsonl".to_owned(), format!("{subcommand} --resume all.jsonl --seeds 0..5")] {
            let output = dir.anachron(&refused).run().assert_code(2);
            output.assert_stderr_has(option).assert_stderr_has("the release that found it");
        }
    }
}

#[test]
fn the_runs_that_the_earlier_search_drew_are_refused() {
    let dir = TestDir::new();
    for (name, subcommand) in
        [("78a96d8f-chaos.jsonl", "sweep"), ("78a96d8f-chaos-campaign.jsonl", "campaign")]
    {
        dir.write(name, data(&format!("sweeps-by-release/{name}")));
        assert_eq!(merged_seeds(&dir, &format!("{name} --plot p.svg --report r.html")), 3);
        for refused in [format!("run {name} --seed 1"), format!("{subcommand} --resume {name} --seeds 0..14")]
        {
            assert_refused(dir.anachron(&refused).run(), "the earlier generator of `--chaos=3`");
        }
    }
}

#[test]
fn an_artefact_compares_the_figures_that_need_no_removed_generator() {
    let artefact = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/artefact-removed-generator");
    anachron("reproduce")
        .arg(artefact)
        .run()
        .assert_stdout_has(
            "A sweep: not compared\n    its command needs the generator `--chaos=2`, which release 2eaee26b",
        )
        .assert_stdout_has("Its merge: reproduced")
        .assert_stdout_has("One of its runs: not compared")
        .assert_stdout_has("A case: not compared")
        .assert_stdout_has("1 of 4 figures reproduced, 3 not compared")
        .assert_code(3);
}

mod slow {
    use super::*;

    #[test]
    fn their_seeds_are_refused() {
        for (name, command, version) in FILES {
            let dir = TestDir::new();
            let text = data(&format!("sweeps-by-release/{name}"));
            dir.write("old.jsonl", &text);
            let subcommand = command.split(' ').next().unwrap();
            for refused in [
                "run old.jsonl --seed 1".to_owned(),
                "shrink old.jsonl --seed 1".to_owned(),
                format!("{subcommand} --resume old.jsonl --seeds 0..5"),
                format!("{command} --chaos --resume old.jsonl --seeds 0..5"),
                format!("{command} --chaos={version}"),
            ] {
                assert_refused(dir.anachron(&refused).run(), &format!("`--chaos={version}`"));
            }

            dir.anachron(&format!("{command} --chaos --seeds 0..3 --out old.jsonl")).run().assert_code(2);
            dir.anachron(&format!("{command} --chaos --seeds 3..4 --out new.jsonl")).run();
            dir.anachron("merge old.jsonl new.jsonl").run().assert_code(2).assert_stderr_has("cannot merge");
            assert_eq!(dir.read("old.jsonl"), text);
        }
        assert_refused(anachron("run chaos1-abd-3").run(), "`--chaos=1`");
        assert_refused(anachron("shrink chaos2-abd-3+abd-writer-skips-query").run(), "`--chaos=2`");
    }
}
