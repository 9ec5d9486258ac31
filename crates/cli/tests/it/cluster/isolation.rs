//! A simulation exchanges nothing with the real machine's sockets, and leaves no process behind.

use std::fs;
use std::io::ErrorKind;
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::unix::net::UnixListener;
use std::process::Child;
use std::time::{Duration, Instant};

use super::{IDLE, assert_cases_pass, client, command, python, run, servers, write_cluster};
use crate::harness::TestDir;
use crate::signals::{send_signal, spawn_piped, wait_for_exit};

const LOOPBACK: &str = "127.0.0.1:0";

/// Opens real sockets, runs a case of `isolation.py` on two hosts, and asserts that the sockets have received nothing.
#[track_caller]
fn assert_isolated(case: &str) {
    let dir = TestDir::new();
    let path = dir.path().join("real.sock");
    let (tcp, udp) = (TcpListener::bind(LOOPBACK).unwrap(), UdpSocket::bind(LOOPBACK).unwrap());
    let unix = UnixListener::bind(&path).unwrap();
    let variables = format!(
        "env = {{ TCP_PORT = {}, UDP_PORT = {}, UNIX_PATH = '{}' }}",
        tcp.local_addr().unwrap().port(),
        udp.local_addr().unwrap().port(),
        path.display()
    );
    let script = format!("{}; {IDLE}", python(&format!("isolation.py {case}")));
    write_cluster(&dir, &[&variables, &servers("a", "count = 2", &script), &client("")]);
    assert_cases_pass(&dir, 2);

    tcp.set_nonblocking(true).and(udp.set_nonblocking(true)).and(unix.set_nonblocking(true)).unwrap();
    for result in [tcp.accept().map(drop), udp.recv(&mut [0]).map(drop), unix.accept().map(drop)] {
        assert_eq!(result.map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
    }
    assert!(path.exists(), "the real socket's file was deleted");
}

#[test]
fn no_packet_reaches_a_real_socket() {
    assert_isolated("real_sockets_are_unreachable");
}

#[test]
fn loopback_and_unix_sockets_are_private_to_a_host() {
    assert_isolated("names_are_private");
}

#[test]
fn a_symbolic_link_does_not_reach_a_real_socket() {
    assert_isolated("link_to_a_real_socket");
}

#[track_caller]
fn wait_until(condition: impl Fn() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < Duration::from_secs(20), "the condition did not become true");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Starts a simulation that listens on `port` until the file `ready` is deleted, and waits for that file.
fn start_listener(dir: &TestDir, port: u16) -> Option<Child> {
    write_cluster(dir, &[&client("")]);
    run(dir, "")?.assert_code(0);
    let ready = dir.path().join("ready");
    // The first process leaves its session and ignores the signals that a terminal sends.
    let script = format!(
        "(trap '' HUP INT TERM; exec setsid sleep 99999) & {}; {IDLE}",
        python("isolation.py listen_until_released")
    );
    let variables =
        format!("duration = '3600s'\nenv = {{ FREE_PORT = {port}, READY = '{}' }}", ready.display());
    write_cluster(dir, &[&variables, &servers("a", "", &script), &client("")]);
    let command = command(dir, "cluster test.toml").env("TMPDIR", &dir.path().to_string_lossy());
    let child = spawn_piped(command.into_command());
    wait_until(|| ready.exists());
    Some(child)
}

/// Returns the IDs of the descendants of a process.
fn descendants(id: u32) -> Vec<u32> {
    let threads = fs::read_dir(format!("/proc/{id}/task")).into_iter().flatten().flatten();
    let lists: Vec<_> =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
    let children = lists.iter().flat_map(|list| list.split_whitespace()).map(|child| child.parse().unwrap());
    children.flat_map(|child| descendants(child).into_iter().chain([child])).collect()
}

fn is_running(id: u32) -> bool {
    fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

#[test]
fn the_real_machine_cannot_reach_a_simulated_listener() {
    let (dir, address) = (TestDir::new(), TcpListener::bind(LOOPBACK).unwrap().local_addr().unwrap());
    let Some(child) = start_listener(&dir, address.port()) else { return };
    let result = TcpStream::connect(address).map(drop).map_err(|error| error.kind());
    fs::remove_file(dir.path().join("ready")).unwrap();
    assert_eq!(wait_for_exit(child).0, Some(0));
    assert_eq!(result, Err(ErrorKind::ConnectionRefused));
}

#[test]
fn no_process_survives_an_interrupt_or_a_kill() {
    for (signal, code) in [("INT", 130), ("KILL", 137)] {
        let dir = TestDir::new();
        let Some(child) = start_listener(&dir, 0) else { return };
        let processes = descendants(child.id());
        send_signal(&child, signal);
        assert_eq!(wait_for_exit(child).0, Some(code));
        assert!(processes.len() >= 4, "{processes:?}");
        wait_until(|| !processes.iter().copied().any(is_running));
        // Only the cluster file and `ready` remain, unless there was no chance to delete the disks.
        assert!(signal == "KILL" || fs::read_dir(dir.path()).unwrap().count() == 2);
    }
}

#[test]
fn a_spinning_server_can_be_interrupted() {
    let dir = TestDir::new();
    write_cluster(&dir, &[&client("")]);
    let Some(_) = run(&dir, "") else { return };
    // The second file shows that the server was left to spin.
    let script = format!(
        "cd '{}'; : > ready; i=0; while [ $i != 2000000 ]; do i=$((i + 1)); done; : > done",
        dir.path().display()
    );
    write_cluster(&dir, &[&servers("a", "", &script), &client("")]);
    let child = spawn_piped(command(&dir, "cluster test.toml").into_command());
    wait_until(|| dir.path().join("ready").exists());
    send_signal(&child, "INT");
    assert_eq!(wait_for_exit(child).0, Some(130));
    assert!(!dir.path().join("done").exists());
}
