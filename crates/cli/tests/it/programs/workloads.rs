//! `anachron test` gives Maelstrom's verdict on nodes that have one quirk or bug each.

use super::{source_path, test_python};
use crate::harness::runs_all_cases;

/// Runs `quirks.py` and asserts the exit code and a part of the output.
#[track_caller]
fn assert_verdict(flags: &str, quirk: &str, code: i32, text: &str) {
    if let Some(output) = test_python(&source_path("quirks.py"), flags, quirk) {
        output.assert_code(code).assert_stdout_has(text);
    }
}

const BROADCAST: &str = "-w broadcast --node-count 2 --time-limit 1";
const KAFKA: &str = "-w kafka --node-count 1 --concurrency 2 --time-limit 1";

#[test]
fn clients_wait_for_init_and_topology() {
    assert_verdict(&format!("{BROADCAST} --availability total"), "slow-setup", 0, "✓");
    assert_verdict("-w echo --node-count 2 --time-limit 1 --nemesis partition", "slow-setup", 0, "✓");
}

#[test]
fn rejected_topology_ends_the_test() {
    assert_verdict(BROADCAST, "rejects-topology", 6, "responded to `topology` with");
}

#[test]
fn nodes_start_at_different_times() {
    assert_verdict("-w unique-ids --node-count 3 --time-limit 1", "seeded-by-clock", 0, "✓");
}

#[test]
fn large_integers_are_exact() {
    assert_verdict("-w unique-ids --node-count 1 --time-limit 1", "large-numbers", 0, "✓");
}

#[test]
fn stale_responses_are_ignored() {
    assert_verdict(&format!("{KAFKA} --availability total"), "repeats-responses", 0, "✓");
}

#[test]
fn final_polls_wait_for_late_messages() {
    assert_verdict(KAFKA, "late-polls", 0, "✓");
}

#[test]
fn final_polls_stop_at_the_last_known_offset() {
    assert_verdict(KAFKA, "null-polls", 0, "✓");
    assert_verdict(KAFKA, "rejects-empty-polls", 0, "✓");
}

#[test]
fn offsets_must_fit_in_64_bits() {
    assert_verdict(KAFKA, "huge-offsets", 1, "9223372036854775808");
}

#[test]
fn clients_poll_empty_logs() {
    assert_verdict(KAFKA, "needs-known-logs", 6, "KeyError");
}

#[test]
fn poll_may_return_logs_that_were_not_requested() {
    assert_verdict(&format!("{KAFKA} --max-writes-per-key 2"), "returns-all-logs", 0, "✓");
}

#[test]
fn commits_must_succeed() {
    assert_verdict(KAFKA, "rejects-commits", 3, "none of the final reads succeeded");
    assert_verdict(KAFKA, "ignores-commits", 6, "No `poll` operation succeeded");
}

#[test]
fn read_uncommitted_forbids_dirty_writes() {
    let flags = "-w txn-rw-register --node-count 1 --concurrency 4 --time-limit 2 --key-count 1 \
                 --consistency-models read-uncommitted";
    assert_verdict(flags, "", 1, "Dirty write (G0)");
    // PRAM is undecided for this history, and does not itself forbid dirty writes.
    assert_verdict(&format!("{flags},PRAM"), "", 1, "Dirty write (G0)");
    assert_verdict(&flags.replace("read-uncommitted", "PRAM"), "", 3, "is not checked directly");
    // A transaction with one step cannot both read and overwrite a value.
    assert_verdict(&format!("{flags} --max-txn-length 1"), "", 0, "✓");
}

#[test]
fn constant_latency_keeps_order() {
    assert_verdict(BROADCAST, "", 0, "✓");
    assert_verdict(&format!("{BROADCAST} --latency 20"), "", 0, "✓");
    assert_verdict(&format!("{BROADCAST} --latency 20 --latency-dist uniform"), "", 6, "KeyError");
}

#[test]
fn read_may_repeat_values() {
    assert_verdict(BROADCAST, "repeats-values", 0, "✓");
}

#[test]
fn values_start_at_zero() {
    assert_verdict(BROADCAST, "drops-zero", 1, "0 is missing");
}

#[test]
fn write_may_lower_a_register() {
    let flags = "-w lin-kv --node-count 1 --time-limit 2 --operations read,write";
    assert_verdict(flags, "keeps-maximum", 1, "NOT LINEARIZABLE");
}

#[test]
fn each_kind_of_operation_must_succeed() {
    let flags = "-w lin-kv --node-count 1 --concurrency 2 --time-limit 1";
    assert_verdict(flags, "", 0, "✓");
    assert_verdict(flags, "rejects-writes", 6, "No `write` operation succeeded");
}

#[test]
fn silent_nodes_fail() {
    let flags = "-w unique-ids --node-count 3 --time-limit 6";
    assert_verdict(flags, "only-n0-answers", 6, "n2 never responded to a client");
}

#[test]
fn every_echo_must_be_answered_unless_its_node_is_down() {
    assert_verdict("-w echo --node-count 1 --time-limit 1", "drops-echoes", 6, "n0 did not echo");
    assert_verdict("-w echo --node-count 1 --time-limit 2 --nemesis kill", "", 0, "✓");
}

#[test]
fn malformed_responses_fail_only_if_no_other_is_valid() {
    assert_verdict(BROADCAST, "extra-field", 6, "`broadcast` with the unexpected field");
    assert_verdict(BROADCAST, "extra-field-once", 0, "✓");
}

#[test]
fn services_ignore_responses() {
    assert_verdict("-w echo --node-count 1 --time-limit 1", "rejects-responses", 0, "✓");
}

#[test]
fn requests_arrive_together() {
    let flags = "-w unique-ids --node-count 1 --concurrency 4 --time-limit 1";
    assert_verdict(flags, "needs-serial-requests", 1, "Duplicate ID 0");
}

mod slow {
    use super::*;

    #[test]
    fn endless_loops_are_reported() {
        let flags = "-w echo --node-count 2 --time-limit 60";
        assert_verdict(flags, "retries-forever", 6, "endless loop of `read` messages");
        // `endless_loop_is_reported_in_a_threaded_node` also has a loop between two nodes.
        if runs_all_cases() {
            assert_verdict(flags, "ping-pong", 6, "endless loop of `ping` messages");
        }
    }
}
