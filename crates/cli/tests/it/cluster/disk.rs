//! What a disk holds after a crash, and how it fails.

use super::{IDLE, assert_cases_pass, client, python, servers, write_cluster};
use crate::harness::TestDir;

const POWER_LOSS: &str = "crash = { nodes = HOSTS }";
const KILL: &str = "crash = { nodes = HOSTS, unsynced = 'keep' }";
const TORN: &str = "crash = { nodes = HOSTS, unsynced = 'torn' }";

/// Runs each case of `disk.py` on its own host, and returns the log. `HOSTS` in `schedule` stands for all of them.
#[track_caller]
fn assert_under_schedule(schedule: &str, cases: &[&str]) -> Option<String> {
    let hosts: Vec<_> = (0..cases.len()).map(|index| format!("h{index}")).collect();
    let tables = hosts.iter().zip(cases).map(|(host, case)| {
        let run = format!("{}; {IDLE}", python(&format!("disk.py {case}")));
        servers(host, "setup = 'head -c 16384 /dev/zero > old'", &run)
    });
    let schedule = format!("schedule = [{}]", schedule.replace("HOSTS", &format!("{hosts:?}")));
    let dir = TestDir::new();
    let variables = format!("env.OUTSIDE = '{}'", dir.path().display());
    write_cluster(&dir, &[&schedule, &variables, &tables.collect::<String>(), &client("")]);
    assert_cases_pass(&dir, cases.len())
}

/// Like [`assert_under_schedule`], with one fault from 1 s to 2 s.
#[track_caller]
fn assert_under(fault: &str, cases: &[&str]) -> Option<String> {
    assert_under_schedule(&format!("{{ at = '1s', lasting = '1s', {fault} }}"), cases)
}

#[test]
fn a_power_loss_keeps_only_what_was_synced() {
    assert_under(
        POWER_LOSS,
        &[
            "unsynced_changes_are_lost",
            "synced_changes_survive",
            "rename_without_fsync_leaves_an_empty_file",
            "synced_file_in_a_renamed_directory",
            "msync_keeps_mapped_writes",
            "permissions_do_not_affect_durability",
            "syncs_survive_signals",
            "a_mapping_can_become_writable",
        ],
    );
}

#[test]
fn a_power_loss_undoes_random_changes() {
    assert_under(POWER_LOSS, &["random_changes_return_to_the_last_sync"; 4]);
}

#[test]
fn a_slow_disk_delays_syncs_and_synchronous_writes() {
    assert_under("slow-disk = { nodes = HOSTS, extra = '200ms' }", &["slow_disk"]);
}

#[test]
fn a_synchronous_write_to_a_mapped_file_survives() {
    assert_under(POWER_LOSS, &["dsync_write_to_a_mapped_file"]);
}

#[test]
fn msync_works_after_the_mapped_name_is_removed() {
    assert_under(POWER_LOSS, &["msync_through_a_replaced_name"]);
}

#[test]
fn a_power_loss_undoes_changes_through_symbolic_links() {
    assert_under(
        POWER_LOSS,
        &["unsynced_create_through_a_symbolic_link", "changes_through_an_outside_link_are_lost"],
    );
}

#[test]
fn a_kill_loses_nothing() {
    assert_under(KILL, &["unsynced_changes_survive"]);
}

#[test]
fn a_kill_does_not_make_changes_durable() {
    let schedule = format!(
        "{{ at = '1s', lasting = '100ms', {KILL} }}, {{ at = '1500ms', lasting = '1s', {POWER_LOSS} }}"
    );
    assert_under_schedule(&schedule, &["unsynced_changes_are_lost_later"]);
}

#[test]
fn torn_writes_end_on_sector_boundaries() {
    let Some(log) = assert_under(TORN, &["torn_write"; 6]) else { return };
    assert!(log.contains("  torn\n"), "{log}");
}

#[test]
fn a_torn_append_to_a_mapped_file_is_a_prefix() {
    assert_under(TORN, &["torn_append_to_a_mapped_file"; 6]);
}

#[test]
fn disk_faults_cause_errors_while_they_last() {
    let schedule =
        "{ at = '1s', until = '2s', disk-full = 'h0' }, { at = '1s', until = '2s', failing-write = 'h1' }";
    assert_under_schedule(schedule, &["full_disk", "failing_write"]);
}

#[test]
fn range_syncs_cover_exactly_their_pages() {
    assert_under(POWER_LOSS, &["range_syncs_cover_exactly_their_pages"]);
}

#[test]
fn a_power_loss_does_not_apply_failed_calls() {
    assert_under(TORN, &["failed_calls_change_nothing"]);
}

#[test]
fn reserved_space_outlasts_a_full_disk() {
    assert_under("disk-full = HOSTS", &["reserved_space_outlasts_a_full_disk"]);
}
