//! Searches in which the seed draws the faults of a node program, and the trial that they depend on.

use serde_json::Value as Json;

use super::{PYTHON, run_or_skip, source_path};
use crate::harness::{TestCommand, TestDir, TestOutput, cases};

fn directory() -> TestDir {
    let dir = TestDir::new();
    dir.write("owner.py", std::fs::read(source_path("owner.py")).unwrap());
    dir
}

/// Runs a command on `owner.py` with some traits and bugs. Returns `None` without the supervisor.
fn owner(dir: &TestDir, command: &str, traits: &str) -> Option<TestOutput> {
    if anachron::programs::Program::new(&*PYTHON).unwrap().command_line(anachron_report::Style::default())[0]
        .contains("--lockstep")
    {
        crate::harness::report_skip("the supervisor is unavailable");
        return None;
    }
    let command = dir.anachron(command).arg("--bin").arg(&PYTHON).arg("--").arg("-S").arg("owner.py");
    run_or_skip(traits.split_whitespace().fold(command, TestCommand::arg))
}

fn passing_campaign() -> String {
    format!("campaign --chaos --threads 1 --seed-count {}", cases(2, 40))
}

const FAILING_CAMPAIGN: &str = "campaign --chaos --threads 1 --seed-count 40 --fail-fast";

/// The results of the trial of a node without traits, for tests that need not repeat it.
const TRIAL: &str =
    "--trial startup=0ms,election=2ms,response=2ms,forwards=yes,roles=no,first=n1,restart=lost";

fn replay_command(output: &TestOutput) -> &str {
    &output.find_line("Replay: anachron ")["Replay: anachron ".len()..]
}

mod slow {
    use super::*;

    #[test]
    fn nodes_that_pass_maelstrom_pass_and_their_broken_twins_fail() {
        let dir = directory();
        // The sample combines traits, so that each occurs once.
        let sample = [
            ("slow-answer node-zero", "early-ack"),
            ("slow-read slow-start", "early-ack"),
            ("service", "early-ack"),
            ("disk", "no-sync"),
        ];
        let all = [
            ("", "early-ack"),
            ("slow-answer", "early-ack"),
            ("slow-read", "early-ack"),
            ("slow-start", "early-ack"),
            ("service", "early-ack"),
            ("node-zero", "early-ack"),
            ("disk", "no-sync"),
            ("disk slow-start", "no-sync"),
        ];
        for (traits, bug) in cases(&sample[..], &all) {
            let Some(output) = owner(&dir, &passing_campaign(), traits) else { return };
            let output = output.assert_code(0);
            let text = format!("{}{}", output.stdout, output.stderr);
            assert_eq!(text.contains("not tested: crashes"), !traits.contains("disk"), "{traits}: {text}");

            let failure = owner(&dir, FAILING_CAMPAIGN, &format!("{traits} {bug}")).unwrap().assert_code(1);
            dir.anachron(replay_command(&failure)).run().assert_code(1).assert_stdout_has("NOT LINEARIZABLE");
        }
    }

    #[test]
    fn every_kind_of_search_sends_only_integers() {
        let dir = directory();
        for command in
            ["campaign --seed-count 1", "sweep --chaos --nodes 3 --seed-count 1", "run lamport-1-5-1"]
        {
            let Some(output) = owner(&dir, command, "") else { return };
            assert!(!output.stdout.contains("AssertionError"), "{command}: {}", output.stdout);
            output.assert_code(0);
        }
        let output = owner(&dir, "run lamport-1-5-1 --set strategy.options.integers=false", "").unwrap();
        output.assert_code(6).assert_stdout_has("AssertionError");
    }

    #[test]
    fn an_unknown_result_allows_no_crashes() {
        let dir = directory();
        let trial =
            |restart| format!("{FAILING_CAMPAIGN} --trial startup=0ms,forwards=yes,restart={restart}");
        let few_seeds = trial("unknown").replace("40", "2");
        let Some(output) = owner(&dir, &few_seeds, "") else { return };
        output.assert_code(0).assert_stderr_has("did not read a write back");
        owner(&dir, &trial("1ms"), "").unwrap().assert_code(1);
        owner(&dir, &trial("perhaps"), "").unwrap().assert_code(2).assert_stderr_has("`restart=perhaps`");
    }

    #[test]
    fn named_duplicates_are_injected() {
        // The search starts at a seed that is known to fail.
        let command = format!("{FAILING_CAMPAIGN} {TRIAL} --faults delayed-duplicates")
            .replace("--seed-count 40", "--seeds 8..40");
        let Some(output) = owner(&directory(), &command, "") else { return };
        output.assert_code(1);
    }

    #[test]
    fn clients_wait_for_a_slow_node() {
        let dir = directory();
        let share = |traits| {
            let output = owner(&dir, &format!("{} --output jsonl", passing_campaign()), traits)?;
            let totals: Json =
                output.json_objects().into_iter().find(|record| record["kind"] == "campaign")?;
            Some(totals["answered"].as_f64()? / totals["called"].as_f64()?)
        };
        let Some(fast) = share("") else { return };
        let slow = share("slow-answer").unwrap();
        assert!(slow > 0.75 * fast, "{slow} against {fast}");
    }

    #[test]
    fn a_replay_starts_only_the_nodes_of_its_run() {
        let dir = directory();
        let log = dir.path().join("starts");
        dir.write(
            "owner.py",
            format!("print(file=open({log:?}, 'a'), flush=True)\n{}", dir.read("owner.py")),
        );
        for command in
            [format!("{FAILING_CAMPAIGN} --cases cases"), FAILING_CAMPAIGN.replace("campaign", "sweep")]
        {
            let Some(failure) = owner(&dir, &command, "early-ack") else { return };
            dir.write("starts", "");
            dir.anachron(replay_command(&failure)).run().assert_code(1);
            assert!(dir.read("starts").len() <= 5, "{command}: {}", dir.read("starts").len());
        }

        let case = std::fs::read_dir(dir.path().join("cases")).unwrap().next().unwrap().unwrap().path();
        let scenario = anachron::scenarios::Source::load(&case).unwrap().scenario;
        assert!(anachron::runs::Size::of(&scenario).operations <= 20);
        dir.write("starts", "");
        let name = case.file_name().unwrap().to_str().unwrap();
        owner(&dir, &format!("run cases/{name}"), "early-ack").unwrap().assert_code(1);
        assert_eq!(dir.read("starts").len(), scenario.cluster.nodes.len());
    }

    #[test]
    fn an_exit_is_reported_with_its_stack_trace() {
        let dir = directory();
        let trace = "\n        raise RuntimeError(\"the 30th request\")\n";
        for command in [FAILING_CAMPAIGN.to_owned(), FAILING_CAMPAIGN.replace("campaign", "sweep")] {
            let Some(output) = owner(&dir, &format!("{command} {TRIAL}"), "exits") else { return };
            let output = output.assert_stdout_has("n1 exited unexpectedly").assert_stdout_has(trace);
            assert!(
                !output.stdout.contains("\\n") && !output.stdout.contains("after healing"),
                "{}",
                output.stdout
            );

            let replay = dir.anachron(replay_command(&output)).run().assert_code(6).assert_stdout_has(trace);
            assert!(
                !replay.stdout.contains("timer") && !replay.stdout.contains("after healing"),
                "{}",
                replay.stdout
            );
        }
    }

    #[test]
    fn a_stall_is_explained_by_responses() {
        let dir = directory();
        let Some(failure) = owner(&dir, &format!("campaign --seed 1 {TRIAL}"), "stalls") else { return };
        let replay = dir.anachron(replay_command(&failure)).run().assert_code(6);
        let replay =
            replay.assert_stdout_has("n1 stopped responding after").assert_stdout_has("n1's last response");
        assert!(!replay.stdout.contains("timer") && !replay.stdout.contains("State at"), "{}", replay.stdout);
    }

    #[test]
    fn a_loop_during_a_fault_is_named() {
        let dir = directory();
        let scenario = r#"{
        "strategy": "program", "duration": "2500ms", "recovery": {"heal": false},
        "cluster": {"nodes": 2, "network": {"latency": "200us"}},
        "faults": [{"at": "100ms", "until": "2s", "partition": [["n1"], ["n2"]]}],
        "clients": [{"name": "A", "node": "n2", "timeout": "2s", "operations": [{"at": "1s", "f": "write", "key": "0", "arg": 1}]}]
    }"#;
        dir.write("loop.json", scenario);
        let name = "loop of `relay` messages from n2 to n2";
        let Some(output) = owner(&dir, "test --no-store --scenario loop.json", "loops") else { return };
        output.assert_code(0).assert_stdout_has(name);
        owner(&dir, "run loop.json", "loops").unwrap().assert_code(0).assert_stderr_has(name);
        assert!(!owner(&dir, "run loop.json", "").unwrap().stderr.contains("loop of"));
    }
}
