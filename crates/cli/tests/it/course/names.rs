//! Checks that the binary knows every command, flag, mode and scenario that the docs name.
//!
//! Only the `console` blocks are run, so a name in a sentence, a table or a workflow could be wrong without anyone noticing. For
//! example, "pass `--strategy raft-pipelined`" names a mode that does not exist. These tests find such names in every piece of code
//! on a page, and ask the binary about each.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::{TESTED_ELSEWHERE, markdown_files, pages, root};
use crate::harness::anachron;

/// The flags that the docs name on their own, but that belong to Docker, pytest, a database, an example or a benchmark.
const FOREIGN_FLAGS: &str = "--cap-add --privileged --tmpfs --pdb --lab-simulate --advertise-client-urls --listen-client-urls \
    --initial-advertise-peer-urls --listen-peer-urls --experimental-snapshot-catchup-entries --local-reads --classic --silent \
    --features --no-default-features --undeclared --weak --workarounds";

/// The commands whose first argument is a scenario.
const TAKE_A_SCENARIO: [&str; 5] = ["run", "sweep", "compare", "shrink", "explore"];

/// Something that a page says exists.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Name {
    Command(String),
    /// A flag of this command, or of any command if the page does not say which.
    Flag(Option<String>, String),
    /// A mode, or anything else that `--strategy` takes.
    Mode(String),
    Scenario(String),
}

/// The long help of each command.
struct Help(BTreeMap<String, String>);

impl Help {
    fn load() -> Self {
        let overview = anachron("--output jsonl").run().json_objects();
        let names =
            overview[0]["commands"].as_array().expect("a list").iter().filter_map(|name| name.as_str());
        Self(names.map(|name| (name.to_owned(), anachron(&format!("help {name}")).run().stdout)).collect())
    }

    fn knows(&self, name: &Name) -> bool {
        match name {
            Name::Command(command) => command == "help" || self.0.contains_key(command),
            Name::Flag(Some(command), flag) => self.lists(command, flag) || accepts(command, flag),
            Name::Flag(None, flag) => {
                FOREIGN_FLAGS.split(' ').any(|foreign| foreign == flag)
                    || self.0.keys().any(|command| self.lists(command, flag))
                    || self.0.keys().map(String::as_str).chain([""]).any(|command| accepts(command, flag))
            }
            Name::Mode(mode) => {
                // A sweep without seeds only loads its scenario, and exit code 2 means that it could not.
                anachron(&format!("sweep --strategy {mode} --seeds 0..0")).run().code != 2
            }
            Name::Scenario(id) => anachron(&format!("sweep {id} --seeds 0..0")).run().code != 2,
        }
    }

    fn lists(&self, command: &str, flag: &str) -> bool {
        let defines = |line: &str| {
            line.split([' ', '[']).filter(|word| !word.is_empty()).take(2).any(|word| word == flag)
        };
        self.0
            .get(command)
            .is_some_and(|help| help.lines().filter(|line| line.trim_start().starts_with('-')).any(defines))
    }
}

/// Returns whether a command has a flag, which may be hidden or an alias. `--help` keeps the command from running.
fn accepts(command: &str, flag: &str) -> bool {
    !anachron(&format!("{command} {flag} --help")).run().stderr.contains("unexpected argument")
}

/// Returns whether a word is in kebab case, and so is neither a path nor a placeholder such as `FILE`.
fn is_plain_name(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_lowercase())
        && word.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
}

/// Returns the names in the arguments of a command. Those after `--` or a shell's operator belong to another program.
fn names_in_arguments(command: Option<&str>, arguments: &[&str]) -> Vec<Name> {
    let mut names = Vec::new();
    let own = arguments.iter().take_while(|word| !["--", "|", "\\|", "&&", "||", "#"].contains(word));
    for (index, word) in own.enumerate() {
        let flag = word.split(['=', ')']).next().unwrap_or(word);
        let is_first = index == 0 && is_plain_name(word);
        if flag.strip_prefix("--").is_some_and(is_plain_name) {
            names.push(Name::Flag(command.map(str::to_owned), flag.to_owned()));
        } else if index > 0 && arguments[index - 1] == "--strategy" || is_first && command == Some("campaign")
        {
            names.extend(
                word.split(',').filter(|mode| is_plain_name(mode)).map(|mode| Name::Mode(mode.to_owned())),
            );
        } else if is_first && command.is_some_and(|command| TAKE_A_SCENARIO.contains(&command)) {
            names.push(Name::Scenario((*word).to_owned()));
        }
    }
    names
}

/// Returns the names in a line of code, if it calls `anachron` or starts with one of its commands or with a flag.
fn names_in_code(code: &str, help: &Help) -> Vec<Name> {
    let words: Vec<&str> = code.split_whitespace().collect();
    let starts_a_command = |index: usize| index == 0 || ["$", "run:", "script:"].contains(&words[index - 1]);
    let call = (0..words.len()).find(|&index| words[index] == "anachron" && starts_a_command(index));
    match (call.map(|index| &words[index + 1..]), words.as_slice()) {
        (Some([command, arguments @ ..]), _) if is_plain_name(command) => {
            let mut names = vec![Name::Command((*command).to_owned())];
            names.extend(names_in_arguments(Some(command), arguments));
            names
        }
        (Some(arguments), _) => names_in_arguments(None, arguments),
        (None, [command, flag, ..]) if help.0.contains_key(*command) && flag.starts_with("--") => {
            names_in_arguments(Some(command), &words[1..])
        }
        (None, [flag, ..]) if flag.starts_with("--") => names_in_arguments(None, &words),
        _ => Vec::new(),
    }
}

/// Returns the names in a page's code blocks and inline code, and those that it calls a mode or a scenario.
fn names_in_page(page: &str, help: &Help) -> BTreeSet<Name> {
    let mut names = BTreeSet::new();
    for (index, part) in page.split("\n```").enumerate() {
        if index % 2 == 1 {
            // The output in a block may start with a flag too, so only calls count.
            let block = part.replace("\\\n", " ");
            let calls = block.lines().filter(|line| line.split_whitespace().any(|word| word == "anachron"));
            names.extend(calls.flat_map(|line| names_in_code(line, help)));
            continue;
        }
        let pieces: Vec<&str> = part.split('`').collect();
        for pair in pieces.chunks_exact(2) {
            let (before, code) = (pair[0].trim_end(), pair[1]);
            names.extend(names_in_code(code, help));
            let is_called = |noun: &str| is_plain_name(code) && before.to_lowercase().ends_with(noun);
            if is_called("the mode") {
                names.insert(Name::Mode(code.to_owned()));
            } else if is_called(" scenario") && code.contains('-') {
                names.insert(Name::Scenario(code.to_owned()));
            }
        }
    }
    names
}

#[test]
fn a_wrong_name_is_reported() {
    let help = Help::load();
    let page = "Run `anachron swep`, `anachron run lecture-7-failovr --seed 1` or `merge --chaos`, with `--strcit` or \
                `--strategy raft,raft-x`. Try the mode `raft-pipelined`, but not the mode `raft-lease`.\n\
                ```yaml\n- run: anachron catalogue . \\\n  --junit a.xml --unit\n```\n";
    let unknown: Vec<Name> =
        names_in_page(page, &help).into_iter().filter(|name| !help.knows(name)).collect();
    let expected = [
        Name::Command("swep".into()),
        Name::Flag(None, "--strcit".into()),
        Name::Flag(Some("catalogue".into()), "--unit".into()),
        Name::Flag(Some("merge".into()), "--chaos".into()),
        Name::Mode("raft-pipelined".into()),
        Name::Mode("raft-x".into()),
        Name::Scenario("lecture-7-failovr".into()),
    ];
    assert_eq!(unknown, expected);
}

mod slow {
    use super::*;

    #[test]
    fn the_binary_knows_every_name() {
        let help = Help::load();
        // That page describes a command with further strategies, and its own tests run it.
        let paths = pages()
            .into_iter()
            .filter(|path| !path.ends_with(TESTED_ELSEWHERE))
            .chain(markdown_files(&["reports"]));
        let mut first_use = BTreeMap::new();
        for path in paths {
            let page = fs::read_to_string(root().join(&path)).expect("a page");
            for name in names_in_page(&page, &help) {
                first_use.entry(name).or_insert_with(|| path.clone());
            }
        }
        assert!(first_use.len() > 200, "only {} names were found", first_use.len());
        first_use.retain(|name, _| !help.knows(name));
        assert!(first_use.is_empty(), "the binary does not know these names: {first_use:#?}");
    }
}
