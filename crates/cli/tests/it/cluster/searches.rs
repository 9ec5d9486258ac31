//! The failures of a search can be replayed after a merge, an interrupt or a kill.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use super::{IDLE, assert_replays, client, cluster, run, run_file, servers};
use crate::harness::TestDir;

/// Returns a cluster whose server fails at the given boot.
fn fails_at_boot(boot: u32) -> TestDir {
    let server =
        format!("n=0; [ -s n ] && read n < n; echo $((n += 1)) > n; [ $n = $BOOT ] && exit 1; {IDLE}");
    cluster(&[
        &format!("duration = '3s'\nfaults = ['kill']\nenv.BOOT = {boot}"),
        &servers("a", "", &server),
        &client(""),
    ])
}

fn saved_file(dir: &TestDir) -> Option<String> {
    let mut paths = fs::read_dir(dir.path().join("cluster-runs")).ok()?.flatten().map(|entry| entry.path());
    paths
        .find(|path| path.extension().is_some_and(|extension| extension == "toml"))
        .map(|path| path.display().to_string())
}

#[test]
fn a_merged_random_search_replays_without_its_saved_files() {
    let dir = fails_at_boot(2);
    let Some(shard) = run(&dir, "--seeds 0..3 --shard 1/1 --out a.jsonl") else { return };
    shard.assert_code(0);
    fs::remove_dir_all(dir.path().join("cluster-runs")).unwrap();
    let merged = dir.anachron("merge a.jsonl --out all.jsonl --strict").run().assert_code(6);
    let (_, options) = merged.find_line("Replay: ").split_once(" cluster ").unwrap();
    assert!(options.contains("--expect-run"), "{options}");
    run(&dir, options.trim_end_matches(" ARGUMENTS")).unwrap().assert_code(6);
}

#[test]
fn a_failure_is_saved_alike_in_a_new_and_in_an_existing_directory() {
    let dir = fails_at_boot(2);
    let mut texts = Vec::new();
    for out in ["a.jsonl", "b.jsonl"] {
        let Some(search) = run(&dir, &format!("--seeds 0..3 --threads 1 --out {out}")) else { return };
        search.assert_code(6);
        let path = saved_file(&dir).unwrap();
        texts.push(fs::read_to_string(&path).unwrap());
        fs::remove_file(path).unwrap();
        assert_eq!(saved_file(&dir), None, "the failure was saved twice");
    }
    assert!(texts[0].contains("directory = "), "{}", texts[0]);
    assert_eq!(texts[0], texts[1]);
}

#[test]
fn a_search_that_a_signal_ends_leaves_its_failure() {
    for (signal, flags) in
        [("INT", "--guided"), ("KILL", "--guided"), ("INT", "--seeds=0..99999"), ("KILL", "--seeds=0..99999")]
    {
        let dir = fails_at_boot(2);
        let Some(_) = run(&dir, "") else { return };
        let mut search = Command::new(env!("CARGO_BIN_EXE_anachron"));
        search.args([
            "cluster",
            "test.toml",
            "--keep-going",
            "--threads=1",
            "--time=2m",
            "--output=jsonl",
            flags,
        ]);
        let mut search = search
            .current_dir(dir.path())
            .env("TMPDIR", dir.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        while saved_file(&dir).is_none() && search.try_wait().unwrap().is_none() {
            std::thread::sleep(Duration::from_millis(50));
        }
        assert!(
            Command::new("sh")
                .arg("-c")
                .arg(format!("kill -{signal} {}", search.id()))
                .status()
                .unwrap()
                .success()
        );
        let stderr = String::from_utf8(search.wait_with_output().unwrap().stderr).unwrap();
        assert!(signal == "KILL" || stderr.contains("is saved as cluster-runs/"), "{stderr}");
        run_file(&dir, &saved_file(&dir).unwrap(), "").unwrap().assert_code(6);
    }
}

#[test]
fn a_failure_that_cannot_be_saved_keeps_its_summary() {
    let dir = fails_at_boot(2);
    dir.write("cluster-runs", "a file");
    let Some(output) = run(&dir, "--seed-count 2 --keep-going") else { return };
    output.assert_code(70).assert_stderr_has("error: cannot save").assert_stdout_has("Replay: ");
}

mod slow {
    use super::*;

    #[test]
    fn a_merged_guided_search_replays_a_branch_on_another_machine() {
        // Only a branch has this many kills.
        let dir = fails_at_boot(6);
        let Some(first) = run(&dir, "--guided --seeds 0..4 --out a.jsonl") else { return };
        first.assert_code(0);
        run(&dir, "--guided --seeds 4..34 --out b.jsonl").unwrap().assert_code(6);
        fs::remove_dir_all(dir.path().join("cluster-runs")).unwrap();
        let merged = dir.anachron("merge a.jsonl b.jsonl --out all.jsonl --strict").run().assert_code(6);
        let merged = merged.assert_stderr_has("`--resume`");
        assert_replays(
            &dir,
            &run(&dir, "--guided --resume all.jsonl --output jsonl").unwrap().assert_code(6),
        );
        let (_, file) = merged.find_line("Replay of seed").rsplit_once(' ').unwrap();
        run_file(&dir, file, "").unwrap().assert_code(6);
        run_file(&dir, file, "--env BOOT=0").unwrap().assert_code(0);
    }
}
