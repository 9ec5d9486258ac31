//! The system call trace, the packet capture and the debugger, none of which may change a run.

use std::process::Command;

use super::{cluster, command, run, servers, summary};
use crate::harness::{TestDir, report_skip};

/// A server that stores one message and echoes it, and a client that sends it during a partition.
fn echo_cluster() -> TestDir {
    let with_socket =
        |code: &str| format!("{} -Sc 'import os, socket, time; {code}'", super::PYTHON.display());
    let server = "peer, _ = socket.create_server((\"\", 7000)).accept(); data = peer.recv(99); \
        fd = os.open(\"saved\", os.O_CREAT | os.O_WRONLY); os.write(fd, data); os.fsync(fd); peer.sendall(data * 20000); time.sleep(99)";
    let client = "time.sleep(0.5); peer = socket.create_connection((\"db\", 7000)); time.sleep(0.6); peer.send(b\"hello\"); \
        peer.recv(100000, socket.MSG_WAITALL)";
    cluster(&[
        "duration = '2s'\nschedule = [{ at = '1s', until = '1200ms', isolate = 'db' }]",
        &servers("db", "", &format!("exec {}", with_socket(server))),
        &super::client(&with_socket(client)),
    ])
}

fn is_installed(program: &str) -> bool {
    let is_found = Command::new(program).arg("--version").output().is_ok();
    if !is_found {
        report_skip(&format!("{program} not found"));
    }
    is_found
}

#[test]
fn tracing_shows_calls_and_keeps_the_fingerprint() {
    let dir = echo_cluster();
    let Some(plain) = run(&dir, "--output jsonl") else { return };
    let traced = run(&dir, "--output jsonl --strace calls --pcap packets").unwrap().assert_code(0);
    assert_eq!(summary(&traced)["fingerprint"], summary(&plain)["fingerprint"]);
    let calls = std::fs::read_to_string(dir.path().join("calls")).unwrap();
    let on_server: Vec<&str> = calls.lines().filter(|line| line.contains(" db ")).collect();
    for call in ["<$DATA/saved>, \"hello\", 5) = 5", "fsync(", "<10.0.0.1:7000->10.0.0.2:"] {
        assert!(on_server.iter().any(|line| line.contains(call)), "no {call} in:\n{}", on_server.join("\n"));
    }
}

#[test]
fn tshark_reassembles_a_captured_stream() {
    let dir = echo_cluster();
    if !is_installed("tshark") || run(&dir, "--pcap packets").is_none() {
        return;
    }
    let tshark = |arguments: &[&str]| {
        let output = Command::new("tshark")
            .current_dir(dir.path())
            .args(["-r", "packets"])
            .args(arguments)
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let stream = tshark(&["-q", "-z", "follow,tcp,raw,0"]);
    let hex: String = stream
        .lines()
        .map(str::trim)
        .filter(|line| line.bytes().all(|byte| byte.is_ascii_hexdigit()))
        .collect();
    assert!(hex == "68656c6c6f".repeat(20_001), "{} digits", hex.len());
    let filter = "tcp.analysis.retransmission && ip.checksum.status == 1 && tcp.dstport == 7000";
    assert_ne!(tshark(&["-o", "ip.check_checksum:TRUE", "-Y", filter]), "");
}

#[test]
fn gdb_takes_a_stack_and_a_core_file() {
    let dir = echo_cluster();
    let Some(plain) = run(&dir, "--output jsonl").filter(|_| is_installed("gdb")) else { return };
    let attach = |time: &str, debugger: &str| {
        command(&dir, &format!("cluster test.toml --output jsonl --attach {time} --debugger"))
            .arg(debugger)
            .run()
    };
    let output = attach("db@800ms", "gdb -batch -p $PID -ex bt -ex 'gcore core' > stack 2>&1").assert_code(0);
    assert_eq!(summary(&output)["fingerprint"], summary(&plain)["fingerprint"]);
    let stack = std::fs::read_to_string(dir.path().join("stack")).unwrap();
    assert!(stack.lines().any(|line| line.starts_with("#0") && line.contains("recv")), "{stack}");
    assert!(dir.path().join("core").exists());
    attach("dv@1s", "true").assert_code(2).assert_stderr_has("unknown host `dv`");
}

#[test]
fn attaching_to_a_crashed_host_is_an_error() {
    let server = servers("db", "", super::IDLE);
    let dir =
        cluster(&["duration = '2s'\nschedule = [{ at = '1s', crash = 'db' }]", &server, &super::client("")]);
    let Some(output) = run(&dir, "--attach db@1500ms --debugger true") else { return };
    output.assert_code(2).assert_stderr_has("nothing is running on `db`");
}
