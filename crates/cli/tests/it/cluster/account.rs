//! A pass says what it has exercised, and its warnings survive sweeps and merges.

use super::{IDLE, client, cluster, command, python, run, servers, summary};

#[test]
fn a_sweep_and_its_merged_shards_give_each_warning_once() {
    let dir = cluster(&[
        "duration = '3s'\nfaults = ['kill', 'compact']\nactions.compact.run = '$COMPACT'\nenv = { COMPACT = 'true', DIR = '.' }",
        &servers("a", "", &format!("echo >> $DIR/records; {IDLE}")),
        &client(""),
    ]);
    let Some(sound) = run(&dir, "--seed-count 6 --strict") else { return };
    assert!(!sound.assert_code(0).stderr.contains("warning"));
    let flawed = |flags: &str| {
        let flags = format!("cluster test.toml --seed-count 6 --env COMPACT=false {flags} --env");
        command(&dir, &flags).arg(&format!("DIR={}", dir.path().display())).run()
    };
    for shard in [1, 2] {
        flawed(&format!("--strict --shard {shard}/2 --out {shard}.jsonl")).assert_code(0);
    }
    let merged = dir.anachron("merge 1.jsonl 2.jsonl --out all.jsonl --strict").run().assert_code(5);
    let records = flawed("--strict --output jsonl").assert_code(5).json_objects();
    let texts = [
        flawed("").assert_code(0).stderr,
        records.iter().find(|record| record["kind"] == "sweep").unwrap()["notices"].to_string(),
        merged.stderr,
    ];
    for text in texts {
        for warning in ["the action never succeeded", "outside their hosts' disks"] {
            assert_eq!(text.matches(warning).count(), 1, "{text}");
        }
    }
}

#[test]
fn a_sweep_that_reaches_no_listed_fault_is_inconclusive() {
    let dir = cluster(&[
        "duration = '2s'\nschedule = [{ at = '1s', lasting = '100ms', pause = 'a' }]\nknown.old.failure = 'exited'\nenv.LIFE = 0.3",
        &servers("a", "", "sleep $LIFE; exit 1"),
        &client(""),
    ]);
    let Some(early) = run(&dir, "--seed-count 2") else { return };
    early.assert_code(5).assert_stdout_has("INCONCLUSIVE").assert_stderr_has("ended before its start");
    run(&dir, "--seed-count 2 --env LIFE=1.5").unwrap().assert_code(0);
}

#[test]
fn random_crashes_reach_a_server_that_makes_no_system_calls() {
    let server = servers("a", "", &format!("[ -e lock ] && exit 1; : > lock; {IDLE}"));
    let dir = cluster(&["duration = '3s'\nsettle = '1s'\nfaults = ['power-loss']", &server, &client("")]);
    let Some(output) = run(&dir, "--seed-count 8 --keep-going") else { return };
    output.assert_code(6).assert_stdout_has("in 8 of 8 runs");
}

#[test]
fn split_sends_are_listed_and_can_be_turned_off() {
    let server = servers("a", "", &format!("exec {}", python("one_recv.py serve")));
    let test = format!("[clients]\ntest = '{}'", python("one_recv.py test"));
    for (settings, splits) in [
        ("", true),
        ("schedule = []", false),
        ("seed = 0\nschedule = []", true),
        ("background = ['stall']", false),
        ("schedule = []\nbackground = ['split-sends']", true),
    ] {
        let dir = cluster(&[settings, &server, &test]);
        let Some(output) = run(&dir, "--output jsonl --shrink small.toml") else { return };
        let output = output.assert_code(if splits { 6 } else { 0 });
        assert_eq!(summary(&output)["faults"].to_string().contains("split-sends"), splits);
        assert!(!splits || dir.read("small.toml").contains("split-sends"));
    }
}

#[test]
fn an_unknown_exception_of_a_driver_gets_one_traceback_and_a_hint_that_works() {
    let source = "class DriverError(Exception): pass\nclass Store:\n  values = {}\n  def __init__(self, index): pass\n  \
        def read(self, key): return self.values.get(key)\n  def write(self, key, value):\n    self.values[key] = value\n    \
        try: 1 / (value - 3)\n    except ArithmeticError as error: raise DriverError('lost') from error\n";
    let dir = crate::harness::TestDir::new();
    dir.write("test.toml", "duration = '1s'\nclients.python = 'client.py:Store'").write("client.py", source);
    let Some(output) = run(&dir, "") else { return };
    let output = output.assert_code(2);
    let text = output.stdout + &output.stderr;
    // A note quotes the error too, as that of an operation whose outcome is unknown.
    assert_eq!(text.matches("DriverError: lost\n").count(), 1, "{text}");
    assert!(text.contains("`unknown = (DriverError,)`") && !text.contains("assertion failed"), "{text}");
    dir.write("client.py", format!("{source}  unknown = (DriverError,)\n"));
    run(&dir, "").unwrap().assert_code(0);
}
