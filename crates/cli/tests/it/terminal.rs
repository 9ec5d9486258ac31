//! Terminal output: width, ASCII mode and colour, and the flags and environment variables that control them.

use crate::check::hard_history;
use crate::harness::{TestDir, anachron, assert_golden};

const SCENARIO: &str = "lost-acked-write-on-failover";

/// Returns the width of the widest line, ignoring suggested commands, which are never wrapped. Every
/// character that Anachron draws is one column wide.
fn max_width(text: &str) -> usize {
    let is_wrappable =
        |line: &&str| !["Replay:", "History:", "Explain:", "$"].iter().any(|prefix| line.starts_with(prefix));
    text.lines().filter(is_wrappable).map(|line| line.chars().count()).max().unwrap_or(0)
}

#[test]
fn ascii_output_matches_golden() {
    let outputs = ["", " --variant raft"]
        .map(|variant| anachron(&format!("run {SCENARIO} --ascii --full{variant}")).run());
    assert_golden("ascii", &outputs);
}

#[test]
fn utf8_or_unset_locale_gets_unicode() {
    for (name, value) in [("LANG", "de_DE.UTF-8"), ("LC_ALL", "C.utf8"), ("LANG", "")] {
        anachron(&format!("run {SCENARIO}")).env(name, value).run().assert_stdout_has("✗ NOT LINEARIZABLE");
    }
}

#[test]
fn width_flag() {
    let mut outputs = Vec::new();
    for width in [40, 60, 200] {
        let output = anachron(&format!("run {SCENARIO} --width {width}")).run().assert_code(1);
        assert!(
            max_width(&output.stdout) <= width,
            "{width}: {}\n{}",
            max_width(&output.stdout),
            output.stdout
        );
        outputs.push(output);
    }
    assert_golden("width", &outputs);
    let printed = |arguments: &str| anachron(&format!("run {SCENARIO}{arguments}")).run().stdout;
    assert_eq!(printed(""), printed(" --width 80"));
    for invalid in ["39", "1001", "x"] {
        anachron(&format!("list --width {invalid}")).run().assert_code(2);
    }
}

/// Removes ANSI colour sequences.
fn strip_colours(text: &str) -> String {
    let mut parts = text.split('\u{1b}');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |out, part| out + part.split_once('m').expect("a colour ends with m").1)
}

#[test]
fn piped_output_has_no_colour_unless_forced() {
    let args = "check - --output human";
    let check = || anachron(args).stdin("{\"client\":0,\"f\":\"read\",\"ret\":5,\"call\":0,\"return\":1}\n");
    let coloured = |output: &crate::harness::TestOutput| output.stdout.contains('\u{1b}');
    assert!(!coloured(&check().run()));
    assert!(!coloured(&check().env("TERM", "xterm-256color").run()));
    assert!(!coloured(&check().arg("--color").arg("never").env("CLICOLOR_FORCE", "1").run()));
    assert!(coloured(&check().env("CLICOLOR_FORCE", "1").run()));
    assert!(!coloured(&check().env("NO_COLOR", "1").env("CLICOLOR_FORCE", "1").run()));
    let always = check().arg("--color").arg("always").env("NO_COLOR", "1").run();
    assert!(coloured(&always));
    let first_lines = |text: &str| text.lines().take(6).map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(first_lines(&strip_colours(&always.stdout)), first_lines(&check().run().stdout));
    let json = anachron(&format!("run {SCENARIO} --color always --output jsonl")).run();
    assert!(!coloured(&json));
}

mod slow {
    use super::*;

    #[test]
    fn ascii_mode_prints_only_ascii() {
        let dir = TestDir::new();
        dir.write("hard.jsonl", hard_history()).write(
        "names.jsonl",
        "{\"client\":\"Zoë\",\"key\":\"schlüssel\",\"f\":\"read\",\"ret\":\"→ ①\",\"call\":0,\"return\":1}\n",
    );
        let mut cases = vec![
            format!("run {SCENARIO} --full --verify --self-check"),
            format!("run {SCENARIO} --variant raft"),
            format!("run {SCENARIO} -v"),
            format!("sweep {SCENARIO} --seeds 0..20 --expect linearizable"),
            "list".to_owned(),
            "list --strategies".to_owned(),
            "list --anomalies".to_owned(),
            "explain stale-read".to_owned(),
            "explain lamport-1-5-1".to_owned(),
            "check hard.jsonl --budget 10ms".to_owned(),
            "check names.jsonl".to_owned(),
            "check names.jsonl hard.jsonl naïve.jsonl --budget 10ms".to_owned(),
            "explain zoë".to_owned(),
        ];
        let listed = anachron("list --anomalies --output jsonl").run().json_objects();
        cases.extend(listed.iter().map(|kind| format!("explain {}", kind["name"].as_str().expect("a name"))));
        for args in cases {
            for output in [
                dir.anachron(&args).arg("--ascii").run(),
                dir.anachron(&args).env("LANG", "C").run(),
                dir.anachron(&args).env("LANG", "en_GB.UTF-8").env("LC_ALL", "POSIX").run(),
            ] {
                let text = format!("{}{}", output.stdout, output.stderr);
                let non_ascii: Vec<&str> = text.lines().filter(|line| !line.is_ascii()).collect();
                assert!(non_ascii.is_empty(), "{args}: {non_ascii:#?}");
            }
        }
    }

    /// Suggested commands are never wrapped, so they are exempt.
    #[test]
    fn commands_respect_width() {
        let dir = TestDir::new();
        let write = |at: u32, value: u32| {
            format!(
                "{{\"client\":\"a-client-whose-name-goes-on\",\"key\":\"x\",\"f\":\"write\",\"arg\":{value},\"call\":{at},\"return\":{}}}\n",
                at + 5
            )
        };
        let read = "{\"client\":\"B\",\"key\":\"x\",\"f\":\"read\",\"ret\":1,\"call\":40,\"return\":50}\n";
        dir.write("h.jsonl", write(0, 1) + &write(20, 2) + read);
        for args in [
            "",
            "list",
            "list --strategies",
            "list --anomalies",
            "explain",
            "explain stale-read",
            "explain lamport-1-5-1",
            &format!("run {SCENARIO} --levels"),
            &format!("run {SCENARIO} -v"),
            "explore new-old-inversion-strict-quorum",
            &format!("sweep {SCENARIO} --seeds 0..30"),
            "campaign raft-lease chain --seeds 0..2",
            "matrix abd --seeds 2",
            "catalogue lamport --max-seeds 1",
            "check h.jsonl --levels",
            "check h.jsonl h.jsonl --explain",
            "check h.jsonl --certificate proof.json",
            "verify proof.json h.jsonl",
        ] {
            for width in [40, 80] {
                let text = dir.anachron(&format!("{args} --width {width}")).run().stdout;
                let too_wide: Vec<&str> = text
                    .lines()
                    .filter(|line| !line.contains("anachron "))
                    .filter(|line| line.trim().contains(' ') && line.chars().count() > width)
                    .collect();
                assert!(too_wide.is_empty(), "{args} at {width}: {too_wide:#?}");
            }
        }
    }
}
