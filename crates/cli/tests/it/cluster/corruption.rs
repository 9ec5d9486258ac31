//! File corruption: what it does to a disk, and which reactions of a server are failures.

use super::{IDLE, client, cluster, planted_bug, run, run_file, servers};

#[test]
fn a_log_that_truncates_at_a_bad_record_fails_and_its_twin_passes() {
    let Some(dir) = planted_bug("replicated_log") else { return };
    let Some(output) = run(&dir, "--seed-count 100 --shrink small.toml") else { return };
    output.assert_code(1).assert_stdout_has("Damaged files:");
    assert!(dir.read("small.toml").contains("corrupt = \"log1\""));
    run_file(&dir, "small.toml", "").unwrap().assert_code(1);
    run_file(&dir, "small.toml", "--env BUG=0").unwrap().assert_code(0);
}

#[test]
fn each_damage_changes_only_the_data_of_the_chosen_file() {
    let server = format!(
        "[ -e other ] || {{ echo intact > other; printf old > data; truncate -s 1M data; sleep 1; printf new-data 1<> data; }}\n{IDLE}"
    );
    let mut original = b"new-data".to_vec();
    original.resize(1 << 20, 0);
    for damage in ["bit-flip", "truncation", "stale-block"] {
        let head = format!(
            "duration = '2s'\nsettle = '200ms'\nschedule = [{{ at = '1500ms', corrupt = 'a', damage = '{damage}', file = 'dat' }}]"
        );
        let dir = cluster(&[&head, &servers("a", "", &server), &client("")]);
        let Some(output) = run(&dir, "--data disks") else { return };
        output.assert_code(0).assert_stdout_has(&format!("1 {damage}"));
        let data = std::fs::read(dir.path().join("disks/a/data")).unwrap();
        let flips = |length| {
            data.iter().zip(&original).take(length).map(|(new, old)| (new ^ old).count_ones()).sum::<u32>()
        };
        match damage {
            "bit-flip" => assert_eq!((flips(8), flips(usize::MAX), data.len()), (1, 1, original.len())),
            "truncation" => assert!(data.len() < 8 && original.starts_with(&data)),
            _ => assert_eq!((&data[..8], data.len()), (&b"old\0\0\0\0\0"[..], original.len())),
        }
        assert_eq!(dir.read("disks/a/other"), "intact\n");
    }
}

#[test]
fn only_a_damaged_server_may_refuse_to_start() {
    let server = format!("[ -e data ] && exit 1; echo value > data; {IDLE}");
    for (file, code) in [("data", 0), ("missing", 6)] {
        let head = format!(
            "duration = '2s'\nschedule = [{{ at = '500ms', until = '1s', corrupt = 'a', file = '{file}' }}]"
        );
        let dir = cluster(&[&head, &servers("a", "", &server), &client("")]);
        let Some(output) = run(&dir, "") else { return };
        assert_eq!(output.assert_code(code).stderr.contains("no data to damage"), file == "missing");
        // A sweep reports its coverage only if it passes.
        dir.write("idle.toml", dir.read("test.toml").replace("exit 1", "true"));
        let damages = format!("Corruptions that damaged a file: {} of 2", if file == "data" { 2 } else { 0 });
        run_file(&dir, "idle.toml", "--seed-count 2").unwrap().assert_stdout_has(&damages);
    }
}
