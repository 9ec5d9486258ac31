//! Anachron replaces only its own files, and writes them even if nobody reads its standard output.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use crate::harness::{TestDir, report_skip};
use crate::signals::{send_signal, spawn_piped, wait_for_exit};

const SWEEP: &str = "sweep --strategy lamport --operations 5 --threads 1";
const RUN: &str = "run lecture-7-failover";

/// Commands that write the file `out`, each with the kind of that file.
const NAMED_OUTPUTS: [(&str, &str); 14] = [
    ("html", "run lecture-7-failover --small --report out"),
    ("html", "check h.jsonl --small --report out"),
    ("html", "catalogue lecture-7-failover --report out"),
    ("history", "run lecture-7-failover --history out"),
    ("trace", "run lecture-7-failover --trace out"),
    ("certificate", "check h.jsonl --certificate out"),
    ("junit", "check h.jsonl --junit out"),
    ("junit", "sweep --strategy abd --operations 2 --seed 0 --junit out"),
    ("markdown", "campaign abd --seed 0 --report out"),
    ("markdown", "campaign abd --chaos --nodes 3 --seed 0 --report out"),
    ("sweep", "sweep --strategy abd --operations 2 --seed 0 --replace --out out"),
    ("scenario", "shrink lost-acked-write-on-failover --max-runs 3 --out out"),
    ("baseline", "catalogue lecture-7-failover --update-baseline --baseline out"),
    ("sweep", "merge sweep.jsonl --replace --out out"),
];

/// A history as Rust's recorder writes it.
const RECORDING: &str = "{\"v\":1,\"time_unit\":\"ns\",\"client\":\"c1\",\"key\":\"\",\"f\":\"write\",\"arg\":5,\"ret\":null,\"call\":0,\"return\":1}\n";

/// Files of a user, most of them in the format of some output.
const USER_FILES: [&str; 7] = [
    RECORDING,
    "A writes X=1\n",
    include_str!("../../../../scenarios/lost-acked-write-on-failover.json"),
    "<!doctype html>\n<title>My page</title>\n",
    "<?xml version=\"1.0\"?>\n<testsuites name=\"pytest\" time=\"1.5\">\n</testsuites>\n",
    "# Notes\n",
    "\u{0}\u{1}binary",
];

fn is_refusal(code: i32) -> bool {
    code == 2
}

#[test]
fn pattern_after_an_option_replaces_no_input() {
    let dir = TestDir::new();
    dir.write("a.jsonl", RECORDING).write("b.jsonl", RECORDING);
    dir.anachron("check --junit a.jsonl b.jsonl")
        .run()
        .assert_code(2)
        .assert_stderr_has("is not a JUnit file");
    assert_eq!(dir.read("a.jsonl"), RECORDING);
}

#[test]
fn extension_of_another_format_is_refused() {
    let dir = TestDir::new();
    for command in [
        "run lecture-7-failover --report sheet.md",
        "run lecture-7-failover --history sheet.csv",
        "mutants abd --report sheet.html",
        "catalogue --junit sheet.steps",
    ] {
        dir.anachron(command).run().assert_code(2).assert_stderr_has("cannot have this extension");
    }
    assert_eq!(fs::read_dir(dir.path()).expect("a directory").count(), 0);
    dir.anachron(&format!("{RUN} --small --report tmp.X4fa")).run().assert_code(1);
}

#[test]
fn data_of_a_plot_has_no_formula() {
    let dir = TestDir::new();
    let command =
        dir.anachron("sweep lost-acked-write-on-failover --variant raft --seed 1 --plot p.svg --vary");
    command.arg(r#"title="=1+1","b""#).run().assert_code(0);
    assert!(dir.read("p.dat").contains("\n'=1+1\t"), "{}", dir.read("p.dat"));
}

#[test]
fn counterexample_never_replaces_another_file() {
    let dir = TestDir::new();
    dir.write("back-in-time-two-followers-found.json", "mine");
    dir.anachron("explore back-in-time-two-followers")
        .run()
        .assert_code(1)
        .assert_stdout_has("run back-in-time-two-followers-found-2.json");
    assert_eq!(dir.read("back-in-time-two-followers-found.json"), "mine");
    dir.anachron("run back-in-time-two-followers-found-2.json").run().assert_code(1);
}

#[test]
fn directory_keeps_edited_and_foreign_files() {
    let dir = TestDir::new();
    let slides = |value: u32| {
        dir.write("a.steps", format!("A writes X={value}\nB reads X\n"));
        dir.anachron("run a.steps --slides slides").run()
    };
    slides(1).assert_code(0);
    let first = dir.read("slides/step-01.svg");
    slides(2).assert_code(0);
    let second = dir.read("slides/step-01.svg");
    assert_ne!(first, second);

    let edited = dir.read("slides/verdict.svg") + "<!-- mine -->";
    dir.write("slides/verdict.svg", &edited);
    slides(3).assert_code(2).assert_stderr_has("verdict.svg");
    assert_eq!((dir.read("slides/verdict.svg"), dir.read("slides/step-01.svg")), (edited, second));

    dir.write("anachron.1", "mine");
    dir.anachron("man --dir .").run().assert_code(2);
    assert_eq!(dir.read("anachron.1"), "mine");
}

#[test]
fn running_sweep_is_not_replaced_and_notices_if_it_is() {
    let dir = TestDir::new();
    dir.anachron("sweep --strategy abd --operations 2 --seed 0 --out other.jsonl").run().assert_code(0);
    let live = dir.path().join("live.jsonl");
    let child =
        spawn_piped(dir.anachron(&format!("{SWEEP} --seeds 0..100_000_000 --out live.jsonl")).into_command());
    while !live.exists() {
        std::thread::sleep(Duration::from_millis(10));
    }
    let merged = dir.anachron("merge other.jsonl --out live.jsonl --replace").run();

    let other = dir.read("other.jsonl");
    fs::rename(dir.path().join("other.jsonl"), &live).expect("the file is replaced");
    send_signal(&child, "TERM");
    let (code, _, stderr) = wait_for_exit(child);
    merged.assert_code(2).assert_stderr_has("another process is writing to it");
    assert!(code == Some(70) && stderr.contains("removed or replaced"), "{code:?}: {stderr}");
    assert_eq!(dir.read("live.jsonl"), other);
}

#[test]
fn interrupt_leaves_no_earlier_junit_file() {
    let dir = TestDir::new();
    dir.anachron("sweep --strategy abd --operations 2 --seed 0 --junit a.xml --report a.html")
        .run()
        .assert_code(0);
    let command = format!("{SWEEP} --seeds 0..100_000_000 --out live.jsonl --junit a.xml --report a.html");
    let child = spawn_piped(dir.anachron(&command).into_command());
    while !dir.path().join("live.jsonl").exists() {
        std::thread::sleep(Duration::from_millis(10));
    }
    // A signal during the planning would end the process at once.
    std::thread::sleep(Duration::from_millis(500));
    send_signal(&child, "TERM");
    assert_eq!(wait_for_exit(child).0, Some(130));
    assert!(!dir.path().join("a.xml").exists() && dir.path().join("a.html").exists());
}

#[test]
fn artefact_names_no_user_and_grants_only_a_requested_licence() {
    let dir = TestDir::new();
    dir.write("figures.txt", format!("anachron {SWEEP} --seeds 0..2 --plot a.svg --out a.jsonl\n"));
    dir.anachron("artefact plain figures.txt").run().assert_code(0).assert_stdout_has("no licence");
    dir.anachron("artefact open figures.txt --license MIT").run().assert_code(0).assert_stdout_has("MIT");
    assert!(!dir.path().join("plain/LICENSE-DATA").exists() && dir.read("open/LICENSE-DATA").contains("MIT"));

    let clone = env!("CARGO_MANIFEST_DIR");
    for line in dir.read("plain/SHA256SUMS").lines() {
        let (_, name) = line.split_once("  ").expect("a checksum and a name");
        let bytes = fs::read(dir.path().join("plain").join(name)).expect("the file exists");
        let text = String::from_utf8_lossy(&bytes);
        assert!(!text.contains(clone) && !text.contains(&*dir.path().to_string_lossy()), "{name}");
    }
    assert!(dir.read("plain/Containerfile").contains("reproduce"));
}

mod slow {
    use super::*;

    #[test]
    fn named_output_replaces_only_its_own_kind() {
        let dir = TestDir::new();
        dir.write("h.jsonl", RECORDING);
        dir.anachron("sweep --strategy abd --operations 2 --seed 0 --out sweep.jsonl").run().assert_code(0);

        let mut files: Vec<(&str, String)> =
            USER_FILES.iter().map(|&text| ("user", text.to_owned())).collect();
        for (kind, command) in NAMED_OUTPUTS {
            // `mktemp` leaves an empty file.
            dir.write("out", "");
            let output = dir.anachron(command).run();
            assert!(!is_refusal(output.code), "{command}: {}", output.stderr);
            files.push((kind, dir.read("out")));
        }

        for (kind, command) in NAMED_OUTPUTS {
            for (other_kind, text) in &files {
                dir.write("out", text);
                let output = dir.anachron(command).run();
                assert_eq!(
                    is_refusal(output.code),
                    kind != *other_kind,
                    "{command} on {text:.99}: {}",
                    output.stderr
                );
                assert!(kind == *other_kind || dir.read("out") == *text, "{command} on {text:.99}");
            }
        }
    }

    #[test]
    fn plot_replaces_only_its_unedited_data() {
        let dir = TestDir::new();
        let plot =
            |seeds: u32, name: &str| dir.anachron(&format!("{SWEEP} --seeds 0..{seeds} --plot {name}")).run();
        for data in ["p.dat", "p.csv"] {
            dir.write(data, "1.5\n2.5\n");
            plot(2, "p.svg").assert_code(2).assert_stderr_has(data);
            assert_eq!(dir.read(data), "1.5\n2.5\n");
            fs::remove_file(dir.path().join(data)).expect("the file exists");
        }

        assert!(!is_refusal(plot(2, "p.svg").code));
        let first = dir.read("p.dat");
        assert!(!is_refusal(plot(3, "p.svg").code));
        assert_ne!(dir.read("p.dat"), first);
        for data in ["p.dat", "p.csv"] {
            let original = dir.read(data);
            dir.write(data, original.clone() + "my note\n");
            plot(4, "p.svg").assert_code(2).assert_stderr_has(data);
            assert!(dir.read(data).ends_with("my note\n"));
            // Git may convert the line ends.
            dir.write(data, original.replace('\n', "\r\n"));
        }
        assert!(!is_refusal(plot(4, "p.svg").code));

        // Without the image, nothing shows that other data is unedited.
        fs::remove_file(dir.path().join("p.svg")).expect("the file exists");
        plot(5, "p.svg").assert_code(2);
        assert!(!is_refusal(plot(4, "p.svg").code));

        dir.write("logo.svg", "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"1\"/>");
        plot(2, "logo.svg").assert_code(2);
    }

    #[test]
    fn plot_in_any_format_replaces_the_earlier_one() {
        let path = std::env::var("PATH").unwrap_or_default();
        if !std::env::split_paths(&path).any(|directory| directory.join("rsvg-convert").is_file()) {
            return report_skip("rsvg-convert is not installed");
        }
        let dir = TestDir::new();
        let plot = |seeds, name| {
            dir.anachron(&format!("{SWEEP} --seeds 0..{seeds} --plot {name}")).env("PATH", &path).run()
        };
        for (seeds, name) in (2..).zip(["p.pdf", "p.pdf", "p.png", "p.png", "p.svg"]) {
            let output = plot(seeds, name);
            assert!(!is_refusal(output.code), "{name}: {}", output.stderr);
        }
        dir.write("paper.pdf", "%PDF-1.7\nstartxref\n0\n%%EOF\n");
        plot(2, "paper.pdf").assert_code(2);
    }

    #[test]
    fn edited_case_gets_a_numbered_neighbour() {
        let dir = TestDir::new();
        let save = || dir.anachron("sweep --strategy lamport --seed 0 --cases cases").run().assert_code(1);
        let count = || fs::read_dir(dir.path().join("cases")).expect("a directory").count();
        let output = save();
        let name = output.stderr.lines().find_map(|line| line.strip_prefix("Wrote ")).expect("a case");
        let cases = count();
        save();
        assert_eq!(count(), cases);

        let edited = format!("// My note\n{}", dir.read(name));
        dir.write(name, &edited);
        for _ in 0..2 {
            save().assert_stderr_has(&format!("Wrote {}", name.replace(".json", "-2.json")));
            assert_eq!((dir.read(name), count()), (edited.clone(), cases + 1));
        }
        dir.anachron("catalogue cases").run().assert_code(0);
    }

    #[test]
    fn site_keeps_a_foreign_index_and_includes_every_scenario() {
        let dir = TestDir::new();
        for directory in ["public", "class", "class/old.json"] {
            fs::create_dir(dir.path().join(directory)).expect("a directory");
        }
        dir.anachron("new class/commented.jsonc").run().assert_code(0);
        // Entries that are not scenarios are ignored.
        dir.anachron("new class/stale --schema").run().assert_code(0);
        dir.write("class/notes.txt", "for the lecture");
        dir.write("class/script.steps", "A writes X=1\nB reads X\n").write("public/index.html", "mine");
        let site = || dir.anachron("site public --course none --scenarios class").run();
        site().assert_code(2).assert_stderr_has("index.html");
        assert_eq!(fs::read_dir(dir.path().join("public")).expect("a directory").count(), 1);

        fs::rename(dir.path().join("public/index.html"), dir.path().join("public/CNAME"))
            .expect("the file exists");
        site().assert_code(0).assert_stdout_has("--bind 127.0.0.1");
        assert_eq!(dir.read("public/CNAME"), "mine");
        assert!(dir.read("public/index.html").contains("stories/stale.html"));
        assert!(dir.read("public/frames/stale.html").contains("class=\"run\""));
        assert!(dir.read("public/stories/commented.html").contains("commented.json"));
        assert!(dir.read("public/stories/script.html").contains("script.steps"));
        dir.anachron("run public/scenarios/script.steps").run().assert_code(0);
    }

    #[test]
    fn closed_pipe_does_not_cancel_the_files() {
        for (command, files) in [
            ("catalogue lecture-7 --baseline b.txt --update-baseline --junit a.xml", "b.txt a.xml"),
            (
                "sweep --strategy lamport --seeds 0..3 --report a.html --plot a.svg --junit a.xml",
                "a.html a.svg a.xml",
            ),
            ("sweep --strategy abd --seeds 0..3 --out a.jsonl", "a.jsonl"),
            ("campaign abd --seeds 0..2 --report a.md", "a.md"),
            ("compare --strategy abd,lamport --seeds 0..1 --plot a.svg", "a.svg"),
            ("run lecture-7-failover --history a.jsonl", "a.jsonl"),
        ] {
            for format in ["human", "jsonl"] {
                let (open, closed) = (TestDir::new(), TestDir::new());
                let command = format!("{command} --output {format}");
                open.anachron(&command).run();

                let (reader, writer) = std::io::pipe().expect("a pipe");
                drop(reader);
                let status =
                    closed.anachron(&command).into_command().stdout(writer).stderr(Stdio::null()).status();
                assert_eq!(status.expect("the command runs").code(), Some(141), "{command}");
                for file in files.split(' ') {
                    assert!(closed.read(file) == open.read(file), "{command}: {file}");
                }
            }
        }
    }
}

#[test]
fn the_ledger_of_a_directory_only_grows() {
    let dir = TestDir::new();
    dir.anachron("run lecture-7-failover --slides slides").run().assert_code(1);
    let first = dir.read("slides/.anachron-files");

    dir.anachron("run lecture-7-failover --strategy raft --slides slides").run().assert_code(0);
    let second = dir.read("slides/.anachron-files");
    assert!(second.starts_with(&first) && second.len() > first.len(), "{first}\n{second}");
}
