//! A sweep file opens whether its search is finished, was limited by time, was interrupted or is still running.

use serde_json::Value as Json;

use crate::harness::{TestDir, TestOutput};

const SWEEP: &str = "sweep --strategy abd,raft --operations 4 --faults none --metric messages --threads 1";

fn summaries(output: &TestOutput) -> Vec<Json> {
    output.json_objects().into_iter().filter(|object| object["kind"] == "sweep").collect()
}

/// Returns the number of seeds that each row of a file has.
fn seeds_in(dir: &TestDir, file: &str) -> u64 {
    let rows = summaries(&dir.anachron(&format!("merge {file} --output jsonl")).run());
    assert!(rows.iter().all(|row| row["judged"] == rows[0]["judged"]), "{rows:?}");
    rows[0]["judged"].as_u64().expect("a count")
}

#[test]
fn search_with_only_a_time_is_complete_when_the_time_is_up() {
    let campaign = "campaign abd --threads 1";
    for search in [SWEEP, campaign] {
        let (dir, command) = (TestDir::new(), search.split(' ').next().expect("a command"));
        dir.anachron(&format!("{search} --time 1ms --out timed.jsonl")).run().assert_code(0);
        let seeds = seeds_in(&dir, "timed.jsonl");

        // It is the sweep of the seeds that it has reached.
        let outputs = "--plot p.svg --report r.html --out copy.jsonl";
        let merged = dir.anachron(&format!("merge timed.jsonl {outputs}")).run().assert_code(0);
        assert!(!merged.stderr.contains("unfinished"), "{}", merged.stderr);
        let counted =
            dir.anachron(&format!("{search} --seed-count {seeds} --out counted.jsonl --strict")).run();
        assert_eq!(dir.read("copy.jsonl"), dir.read("counted.jsonl"));
        dir.anachron("merge timed.jsonl --strict").run().assert_code(counted.code);

        dir.anachron(&format!("{command} --resume timed.jsonl")).run().assert_code(0);
        assert_eq!(seeds_in(&dir, "timed.jsonl"), seeds);
        dir.anachron(&format!("{command} --resume timed.jsonl --time 1ms --threads 1")).run().assert_code(0);
        let more = seeds_in(&dir, "timed.jsonl");
        assert!(more > seeds);

        for file in ["timed.jsonl", "counted.jsonl"] {
            dir.anachron(&format!("{command} --resume {file} --seed-count {}", more + 1))
                .run()
                .assert_code(0);
        }
        assert_eq!(dir.read("timed.jsonl"), dir.read("counted.jsonl"));
    }
}

#[test]
fn unfinished_file_has_the_results_of_its_finished_seeds() {
    for file in ["part.jsonl", "part.csv"] {
        let dir = TestDir::new();
        dir.anachron(&format!("{SWEEP} --seed-count 100000 --time 1ms --out {file}")).run().assert_code(0);
        let seeds = seeds_in(&dir, file);
        dir.anachron(&format!("{SWEEP} --seed-count {seeds} --plot whole.svg --strict")).run().assert_code(0);

        let warning = format!("unfinished, so the results cover only {seeds} of 100,000 seeds");
        let outputs = "--plot p.svg --report r.html --out copy.csv";
        dir.anachron(&format!("merge {file} {outputs}")).run().assert_code(3).assert_stderr_has(&warning);
        assert_eq!(dir.read("p.csv"), dir.read("whole.csv"));
        assert!(dir.read("p.svg").contains("unfinished"));

        // A copy is as unfinished as its original.
        for file in [file, "copy.csv"] {
            dir.anachron(&format!("merge {file} --junit j.xml")).run().assert_code(3);
            assert!(dir.read("j.xml").contains("<error"), "{}", dir.read("j.xml"));
        }
    }
}

#[test]
fn file_opens_at_every_length_that_a_running_sweep_leaves() {
    let dir = TestDir::new();
    dir.anachron(&format!("{SWEEP} --seed-count 100000 --time 1ms --every-run --out all.jsonl")).run();
    let first = seeds_in(&dir, "all.jsonl");
    let checkpoint = dir.read("all.jsonl").len();
    dir.anachron("sweep --resume all.jsonl --time 1ms --threads 1").run().assert_code(0);

    let text = dir.read("all.jsonl");
    let header = text.find('\n').expect("a header") + 1;
    for (length, seeds) in [(header, 0), (header + 9, 0), (checkpoint, first), (text.len() - 9, first)] {
        dir.write("cut.jsonl", &text[..length]);
        assert_eq!(seeds_in(&dir, "cut.jsonl"), seeds, "{length}");
        dir.anachron("merge cut.jsonl --plot p.svg --report r.html").run().assert_code(3);
    }

    // Fewer seeds must not replace more.
    dir.anachron("merge cut.jsonl --out all.jsonl").run().assert_code(2);
    assert_eq!(dir.read("all.jsonl"), text);
}

#[test]
fn unfinished_search_without_a_last_seed_needs_a_limit_to_resume() {
    let dir = TestDir::new();
    dir.anachron(&format!("{SWEEP} --time 1ms --out all.jsonl")).run().assert_code(0);
    dir.write("all.jsonl", dir.read("all.jsonl").split_inclusive('\n').next().expect("a header"));

    dir.anachron("merge all.jsonl").run().assert_code(3).assert_stderr_has("`--resume` and `--time`");
    dir.anachron("sweep --resume all.jsonl").run().assert_code(2).assert_stderr_has("add `--time`");
    dir.anachron("sweep --resume all.jsonl --seed-count 2").run().assert_code(0);
    dir.anachron("merge all.jsonl --strict").run().assert_code(0);
}

#[test]
fn unfinished_shards_are_added_up_but_not_saved() {
    let dir = TestDir::new();
    let mut seeds = 0;
    for shard in 1..=2 {
        let options =
            format!("--seed-count 100000 --time 1ms --shard {shard}/2 --out {shard}.jsonl --output jsonl");
        let rows = summaries(&dir.anachron(&format!("{SWEEP} {options}")).run().assert_code(3));
        seeds += rows[0]["judged"].as_u64().expect("a count");
    }

    assert_eq!(seeds_in(&dir, "1.jsonl 2.jsonl"), seeds);
    dir.anachron("merge 1.jsonl 2.jsonl --plot p.svg").run().assert_code(3);
    for output in ["--out all.jsonl", "--report r.html"] {
        dir.anachron(&format!("merge 1.jsonl 2.jsonl {output}"))
            .run()
            .assert_code(2)
            .assert_stderr_has("unfinished");
    }
    dir.anachron("merge 1.jsonl").run().assert_code(2).assert_stderr_has("are missing");
}

#[test]
fn part_of_a_search_never_stands_for_the_whole() {
    let dir = TestDir::new();
    let search = "sweep --strategy abd --operations 4 --faults none --threads 1";
    dir.anachron(&format!("{search} --seed-count 1000000 --time 1ms --out part.jsonl")).run();
    assert_eq!(summaries(&dir.anachron("merge part.jsonl --output jsonl").run())[0]["unfinished"], true);

    dir.anachron(&format!("{search} --time 1ms --out timed.jsonl")).run();
    assert!(summaries(&dir.anachron("merge timed.jsonl --output jsonl").run())[0]["unfinished"].is_null());
    dir.anachron(&format!("{search} --time 2s --out timed.jsonl"))
        .run()
        .assert_code(2)
        .assert_stderr_has("`--resume`");
}

#[test]
fn sweep_that_a_violation_has_stopped_opens() {
    let dir = TestDir::new();
    dir.anachron("sweep lost-acked-write-on-failover --until-violation --out all.jsonl").run().assert_code(1);
    dir.anachron("merge all.jsonl --strict --plot p.svg")
        .run()
        .assert_code(1)
        .assert_stdout_has("merged 1 seed ");
}
