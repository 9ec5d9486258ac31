//! Random journeys through the commands: a source, some options, a search, and what the search leads to.
//!
//! These laws hold for every journey:
//!
//! 1. Accepted input never panics or exits with 70. A combination that cannot work is refused before the work starts.
//! 2. Every printed command runs. A replay has the same fingerprint and findings.
//! 3. Every scenario that runs can be saved, and loads as the same run. A saved case fails as its run did, and passes
//!    `catalogue --strict`.
//! 4. The text, JSON, CSV, JUnit, plots, HTML, `merge`, the Rust library and Python agree on the findings and their counts.
//! 5. A run that was cut short never passes. Every warning can be accepted by a name that it prints.
//! 6. Changing the ID, name, directory, date or line ends of a saved file changes no result.
//! 7. Whatever one output of a command says, each of its other outputs says too.
//! 8. If a command exits with 0, no output of it reports a failure or an unmet statement, apart from an expected one, a shard's, and
//!    the data of `compare` and `mutants`.
//! 9. Every file that existed before a command is unchanged, or was that command's own earlier output.
//!
//! `ANACHRON_JOURNEYS=0..10000` selects the seeds.
//!
//! The options come from the argument parser, so a new flag of `sweep`, `campaign`, `run`, `shrink` or `merge` fails this test
//! until it has sample values in `journeys/options.rs`.

mod draw;
mod examples;
mod files;
mod laws;
mod options;
mod outputs;
mod passes;
mod released;
mod shell;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

use draw::{Journey, Step};
use laws::Ending;

use crate::harness::{TestDir, anachron, cases};

fn selected_seeds() -> Option<Range<u64>> {
    let text = std::env::var("ANACHRON_JOURNEYS").ok()?;
    let (first, end) = text.split_once("..").expect("a range such as 0..100");
    Some(first.parse().unwrap()..end.parse().unwrap())
}

/// Travels a journey in which two features meet, which a small sample of random ones could miss.
#[track_caller]
fn assert_lawful(search: &str, steps: &[Step]) {
    let journey = Journey::fixed(search, steps);
    match laws::travel(&journey) {
        Ok(ending) => assert_eq!(ending, Ending::Completed, "{search}"),
        Err(breach) => panic!("{search} breaks law {}:\n{}", breach.law, breach.text),
    }
}

#[test]
fn chaos_with_message_loss_replays_and_shrinks() {
    let search = "sweep --strategy lamport --chaos --loss 5% --clock-skew 50ms --seeds 0..3 --output jsonl";
    assert_lawful(search, &[Step::PrintedCommands, Step::OpenRun, Step::Shrink]);
}

#[test]
fn campaign_of_a_weak_mode_saves_the_counts_that_it_prints() {
    assert_lawful("campaign lamport-one --seeds 0..4", &[Step::Merge, Step::OpenRun]);
    assert_lawful("campaign lamport-one --chaos --seeds 0..4 --output jsonl", &[Step::Merge, Step::Resume]);
}

#[test]
fn broken_guarantees_are_exported_and_their_cases_pass_the_catalogue() {
    let search = "sweep --strategy raft --chaos --inject-bug raft-vote-not-persisted --operations 4 --seeds 0..2 \
                  --cases cases --output jsonl";
    assert_lawful(search, &[Step::Merge, Step::Plot]);
}

#[test]
fn a_shrunk_case_keeps_the_obligation_that_it_breaks() {
    let search = "campaign raft-log --chaos --inject-bug raft-term-not-persisted --seeds 0..12";
    assert_lawful(search, &[Step::Shrink]);
}

#[test]
fn lists_of_flags_replay_and_resume() {
    let search = "sweep --strategy single-leader-semi-synchronous --nodes 3,5 --loss 0,5% --operations 8 --seeds 0..2 \
                  --output jsonl";
    assert_lawful(search, &[Step::Merge, Step::PrintedCommands, Step::OpenRun, Step::Resume]);
}

#[test]
fn warnings_are_accepted_by_their_names() {
    for search in [
        "campaign --strategy raft --chaos --set strategy.options.snapshot_after=1000000 --seeds 0..1",
        "sweep --strategy raft-lease --chaos --clock-drift 30% --seeds 0..2",
    ] {
        anachron(&format!("{search} --strict")).run().assert_code(5);
        assert_lawful(search, &[Step::Strict]);
    }
    assert_lawful("sweep lossy.json --chaos --seeds 0..2", &[Step::Strict]);
}

#[test]
fn sweep_file_is_enough_without_its_scenario_and_delays() {
    let search = "sweep timed.json --vary cluster.network.latency={\"empirical\":{\"file\":\"delays.txt\"}},3ms \
                  --seeds 0..2 --output jsonl";
    assert_lawful(search, &[Step::Resume, Step::OpenRun]);
    assert_lawful("sweep timed.json --faults pause --seeds 0..2", &[Step::Resume]);
    assert_lawful(
        "sweep lecture-7-failover.steps --strategy raft --seeds 0..1 --output jsonl",
        &[Step::OpenRun],
    );
}

#[test]
fn false_statement_and_manual_failover_fail_every_command_that_shows_them() {
    let steps = [Step::Merge, Step::Html, Step::PrintedCommands, Step::OpenRun, Step::Outputs];
    assert_lawful("sweep false-statement.steps --seeds 2", &steps);
    assert_lawful("sweep manual.json --seeds 2", &steps);
}

#[test]
fn outputs_that_meet_files_of_the_user_leave_them_alone() {
    assert_lawful("sweep --strategy abd --operations 2 --seeds 1", &[Step::Collide]);
}

#[test]
fn cases_of_a_script_are_refused_before_the_sweep() {
    let journey = Journey::fixed("sweep lecture-7-failover.steps --seeds 1..2 --cases cases", &[]);
    assert_eq!(laws::travel(&journey).map_err(|breach| breach.text), Ok(Ending::Refused));
}

mod slow {
    use super::*;

    #[test]
    fn random_journeys_break_no_law() {
        let seeds = selected_seeds().unwrap_or(0..cases(8, 2_000));
        let total = seeds.end - seeds.start;
        let remaining = Mutex::new(seeds);
        let endings = Mutex::new(BTreeMap::<&str, u64>::new());
        let work = || {
            while let Some(seed) = { || remaining.lock().unwrap().next() }() {
                let journey = Journey::draw(seed);
                let ending = match laws::travel(&journey) {
                    Ok(Ending::Completed) => "accepted",
                    Ok(Ending::Refused) => "refused",
                    Ok(Ending::Unavailable) => "unavailable",
                    Err(breach) => {
                        println!(
                            "journey {seed} breaks law {}: {}\n{}\n",
                            breach.law, journey.search, breach.text
                        );
                        "broken"
                    }
                };
                *endings.lock().unwrap().entry(ending).or_default() += 1;
            }
        };
        std::thread::scope(|scope| {
            for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
                scope.spawn(work);
            }
        });

        let endings = endings.into_inner().unwrap();
        println!("{endings:?} in {} commands", shell::COMMANDS_RUN.load(Ordering::Relaxed));
        assert_eq!(endings.values().sum::<u64>(), total);
        assert_eq!(endings.get("broken"), None, "the messages above name the journeys");
        // A small sample varies more.
        let least_percent = if total < 200 { 60 } else { 80 };
        assert!(endings["accepted"] * 100 >= total * least_percent, "{endings:?}");
    }

    #[test]
    fn saved_cases_of_every_generator_keep_their_result_when_moved() {
        // Saving a case takes seconds. The sample of `verdicts::saved_cases` has the other generators.
        let generators = ["--generator classic", "--chaos=3", "--generator swarm", "--generator full"];
        for generator in cases(&generators[..2], &generators) {
            let search = format!(
                "campaign abd --inject-bug abd-writer-skips-query {generator} --seeds 0..{} --cases cases",
                cases(2, 6)
            );
            let output = TestDir::new().anachron(&search).run().assert_code(1);
            assert!(output.stderr.contains("cases/"), "{search} saves no case: {}", output.stderr);
            assert_lawful(&search, &[Step::Move]);
        }
    }
}
