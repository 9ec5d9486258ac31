//! Keeps the values that `--set` and `--vary` give to a program's arguments as they were typed.
//!
//! Those values are JSON, in which `1.10` and `1.1` are one number. A value that would change is rewritten as a JSON string before
//! the command line is parsed, so labels, saved files and replay commands all have the typed text.

use std::ffi::OsString;

use super::values::split_values;
use crate::program::Program;

/// The options whose value is `PATH=VALUE` or `PATH=VALUES`.
const OPTIONS: [&str; 3] = ["--set", "--vary", "--against"];

/// Rewrites a command line in which the words after `--` have become `--arg` options.
pub(super) fn protect(mut words: Vec<OsString>) -> Vec<OsString> {
    let arguments = program_arguments(&words);
    let mut previous = String::new();
    for word in &mut words {
        let text = word.to_str().unwrap_or_default().to_owned();
        let (prefix, option, assignment) = match text.split_once('=') {
            Some((option, rest)) if OPTIONS.contains(&option) => (&text[..=option.len()], option, rest),
            _ => ("", &*previous, &*text),
        };

        if OPTIONS.contains(&option)
            && let Some((path, values)) = assignment.split_once('=')
        {
            let values = if option == "--vary" { split_values(values) } else { vec![values.to_owned()] };
            let protect = |value: &String| {
                let typed = if option == "--vary" { value.trim() } else { value };
                Program::protected_value(&arguments, path, typed).unwrap_or_else(|| value.clone())
            };
            let values: Vec<String> = values.iter().map(protect).collect();
            *word = format!("{prefix}{path}={}", values.join(",")).into();
        }
        previous = text;
    }
    words
}

fn program_arguments(words: &[OsString]) -> Vec<OsString> {
    let mut arguments = Vec::new();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        if word == "--arg" {
            arguments.extend(words.next().cloned());
        } else if let Some(argument) = word.to_str().and_then(|word| word.strip_prefix("--arg=")) {
            arguments.push(argument.into());
        }
    }
    arguments
}
