//! Suggests a valid command line in place of one that a user has guessed.
//!
//! The line is split into options and positional words, and each is translated to what `run`, `sweep`, `shrink` or `new` would accept.
//! The result is suggested only if it passes a [trial](trial::succeeds).

mod readings;
mod trial;

use std::path::Path;

use anachron::scenarios::{Flags, built_in, quote};
use anachron_report::Style;
use clap::{Arg, CommandFactory as _};

use super::Cli;
use readings::{Reading, readings};

/// A longer command line was generated rather than guessed, and each trial of it could plan thousands of rows.
const MAX_TYPED_BYTES: usize = 1_000;

/// Returns hints, the first of which has the command that `arguments`, which follow the program name, probably mean.
pub(crate) fn suggest(arguments: &[String]) -> Option<Vec<String>> {
    let (first, rest) = arguments.split_first()?;
    if rest.iter().map(String::len).sum::<usize>() > MAX_TYPED_BYTES {
        return None;
    }
    // If the command passes the trial, then so would a suggestion that has the same error.
    if trial::succeeds(arguments) {
        return None;
    }
    let mut cli = Cli::command();
    cli.build();
    let line = |words: &[String]| {
        let quoted: Vec<String> = words.iter().map(|word| quote(word.as_ref(), Style::default())).collect();
        format!("try `{} {}`", crate::source::executable(Style::default()), quoted.join(" "))
    };
    let has_flags = rest
        .iter()
        .filter_map(|word| find_option(&cli, word.split('=').next()?))
        .any(|option| option.get_help_heading() == Some(super::flags::HEADING));
    let names_strategy =
        rest.iter().any(|word| ["--strateg", "--protocol"].iter().any(|start| word.starts_with(start)));
    let (commands, rest): (&[&str], _) = match first.as_str() {
        "scenarios" | "strategies" | "modes" | "anomalies" | "metrics" => {
            return Some(vec![line(&["list".to_owned(), first.clone()])]);
        }
        "run" | "simulate" | "sim" | "replay" => (&["run", "sweep"], rest),
        "sweep" | "fuzz" | "bench" => (&["sweep", "run"], rest),
        "new" | "init" | "create" | "generate" => (&["new"], rest),
        "shrink" | "minimize" => (&["shrink"], rest),
        "compare" if has_flags || is_strategy(rest.first()?) || rest[0] == "--all" => (&["sweep"], rest),
        "test" | "check" | "campaign" | "explore" if names_strategy => (&["sweep"], rest),
        _ if first.starts_with('-') || is_strategy(first) || is_scenario(first) => {
            (&["run", "sweep"], arguments)
        }
        _ => return None,
    };
    let (subject, guesses) = split(&cli, &join_pairs(rest), commands == ["new"]);
    let candidates = commands
        .iter()
        .filter_map(|&command| assemble([&[command.to_owned()], &subject[..]].concat(), &guesses));
    let (words, mut remarks) = candidates.min_by_key(|(_, remarks)| remarks.len())?;
    if words[0] != commands[0] {
        remarks.push(format!(
            "only `{}` has all these options; `run` simulates one seed, and `sweep` many",
            words[0]
        ));
    }
    Some([vec![line(&words)], remarks].concat())
}

fn is_strategy(list: &str) -> bool {
    list.split(',').all(|name| Flags::is_strategy(name, crate::strategies()))
}

fn is_scenario(name: &str) -> bool {
    built_in(name).is_some() || Path::new(name).is_file()
}

/// Finds an option such as `--nodes` or `-v` among those of the commands that take an experiment.
fn find_option<'c>(cli: &'c clap::Command, word: &str) -> Option<&'c Arg> {
    let commands = ["run", "sweep", "shrink", "new"].into_iter().filter_map(|name| cli.find_subcommand(name));
    commands.flat_map(clap::Command::get_arguments).find(|option| {
        let long = option.get_all_aliases().into_iter().flatten().chain(option.get_long());
        let short = option.get_all_short_aliases().into_iter().flatten().chain(option.get_short());
        long.map(|name| format!("--{name}"))
            .chain(short.map(|name| format!("-{name}")))
            .any(|name| name == word)
    })
}

/// Rewrites `--vary strategy=LIST`, `--param NAME --values LIST` and `--NAME FIRST..LAST --step STEP` as `--NAME LIST`.
fn join_pairs(words: &[String]) -> Vec<String> {
    let mut joined: Vec<String> = Vec::new();
    for word in words {
        if let (Some(flag), Some(list)) = (joined.last_mut(), word.strip_prefix("strategy="))
            && flag == "--vary"
        {
            "--strategy".clone_into(flag);
            joined.push(list.to_owned());
            continue;
        }
        joined.push(word.clone());
        let Some([first, value, second, last]) = joined.last_chunk() else { continue };
        let pair = match second.as_str() {
            "--values" | "--range" => Some([format!("--{value}"), last.clone()]),
            "--step" => steps(value, last).map(|list| [first.clone(), list]),
            _ => None,
        };
        if let Some(pair) = pair {
            joined.truncate(joined.len() - 4);
            joined.extend(pair);
        }
    }
    joined
}

/// Lists the values of an inclusive range such as `0..500ms`, if it has the unit of `step` and at most 50 steps.
fn steps(range: &str, step: &str) -> Option<String> {
    let unit = step.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let number = |text: &str| text.strip_suffix(unit).unwrap_or(text).parse::<f64>().ok();
    let (first, last) = range.split_once("..")?;
    let (first, last, step) = (number(first)?, number(last)?, number(step)?);
    let values = (0..=50).map(|index| ((first + f64::from(index) * step) * 1e9).round() / 1e9);
    let values: Vec<String> =
        values.take_while(|value| *value <= last).map(|value| format!("{value}{unit}")).collect();
    (first + 50.0 * step >= last).then(|| values.join(","))
}

/// An option as it was typed.
struct Guess {
    text: String,
    is_known: bool,
    /// Its possible meanings, with the most faithful first.
    readings: Vec<Reading>,
}

/// Returns the words that select the scenario or the strategies, and the other options.
fn split(cli: &clap::Command, arguments: &[String], needs_name: bool) -> (Vec<String>, Vec<Guess>) {
    let mut subject = Vec::new();
    let mut strategies = Vec::new();
    let mut guesses = Vec::new();
    let mut words = arguments.iter().map(String::as_str).peekable();
    while let Some(word) = words.next() {
        if !word.starts_with('-') {
            match word {
                "vs" | "versus" | "and" => {}
                _ if is_strategy(word) && !is_scenario(word) => strategies.push(word),
                _ if Flags::is_fault(word) && !guesses.is_empty() => {
                    guesses.push(Guess {
                        text: word.to_owned(),
                        is_known: false,
                        readings: readings(word, None, false),
                    });
                }
                _ => subject.push(word.to_owned()),
            }
            continue;
        }
        let (word, attached) = word.split_once('=').map_or((word, None), |(word, value)| (word, Some(value)));
        let word = word.replace('_', "-").to_lowercase();
        let known = find_option(cli, &word);
        let takes_value = known.is_none_or(|option| option.get_action().takes_values());
        let value = attached.or_else(|| words.next_if(|next| takes_value && !next.starts_with('-')));
        let name = known.and_then(Arg::get_long).unwrap_or(word.trim_start_matches('-'));
        match (name, value) {
            ("strategy" | "compare" | "vs", Some(list)) => strategies.push(list),
            (_, Some(list)) if known.is_none() && strategies.is_empty() && is_strategy(list) => {
                strategies.push(list);
            }
            (_, Some(kind)) if known.is_none() && strategies == ["leaderless"] && is_strategy(kind) => {
                strategies = vec![kind];
            }
            ("all" | "all-strategies", None) => {
                strategies.push("single-leader,multi-leader,lamport,version-vectors,raft,paxos");
            }
            ("scenario" | "file" | "config" | "name", Some(scenario)) => subject.push(scenario.to_owned()),
            ("out" | "output", Some(file)) if needs_name && subject.is_empty() => {
                subject.push(file.to_owned());
            }
            _ => {
                let text = value.map_or_else(|| word.clone(), |value| format!("{word} {value}"));
                guesses.push(Guess {
                    text,
                    is_known: known.is_some(),
                    readings: readings(name, value, known.is_some()),
                });
            }
        }
    }
    if subject.is_empty() {
        subject.extend(needs_name.then(|| "my-scenario".to_owned()));
        strategies.extend((strategies.is_empty() && !needs_name).then_some("raft"));
    }
    if !strategies.is_empty() {
        subject.extend(["--strategy".to_owned(), strategies.join(",")]);
    }
    (subject, guesses)
}

/// Extends a valid command line with the first valid reading of each guess. Also returns a remark on each guess that it does not
/// express in full. Returns `None` if a known option has no valid reading, because the error about that option is more useful.
fn assemble(mut words: Vec<String>, guesses: &[Guess]) -> Option<(Vec<String>, Vec<String>)> {
    if !trial::succeeds(&words) {
        return None;
    }
    let mut remarks = Vec::new();
    let mut remaining: Vec<&Guess> = guesses.iter().collect();
    // A second schedule would replace the first.
    let has_schedule = |words: &[String]| words.iter().any(|word| word.starts_with("faults="));
    // An option may need a later one, as a quorum needs enough nodes.
    for _ in 0..2 {
        remaining.retain(|guess| {
            let is_valid = |reading: &&Reading| !(has_schedule(&words) && has_schedule(&reading.words)) && trial::succeeds(&[&words[..], &reading.words].concat());
            let Some(reading) = guess.readings.iter().find(is_valid) else { return true };
            words.extend_from_slice(&reading.words);
            if reading.is_approximate {
                remarks.push(format!("it has random faults in place of `{}`; a scenario file can say more (see `anachron new`)", guess.text));
            }
            false
        });
    }
    // With a scenario, an unknown option is more likely a typo.
    let may_omit = words.iter().any(|word| word == "--strategy");
    if remaining.iter().any(|guess| guess.is_known || !may_omit) {
        return None;
    }
    remarks
        .extend(remaining.iter().map(|guess| format!("it omits `{}`, which was not understood", guess.text)));
    Some((words, remarks))
}
