//! Runs named steps, and reports their times.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{fs, slice, thread};

use crate::skips;

/// A step of `cargo xtask test` or `cargo xtask renew`.
pub(crate) struct Step {
    /// The name that is printed, and that filters are matched against.
    pub(crate) name: &'static str,
    /// The hint that is printed if the step fails.
    pub(crate) hint: &'static str,
    /// Runs the step, given the workspace root.
    pub(crate) run: fn(&Path) -> Result<(), String>,
}

/// Lists of steps that run side by side, because one list alone would leave a core idle. Each list runs in order.
pub(crate) type Stage<'a> = &'a [&'a [Step]];

/// What happens to the remaining stages after a step has failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnFailure {
    Stop,
    Continue,
}

/// The result of a step that has run.
struct Outcome {
    name: &'static str,
    seconds: f64,
    error: Option<String>,
}

/// Runs `stages` in order, then prints their times and the skipped checks. The error lists every failure.
pub(crate) fn run_all(stages: &[Stage<'_>], root: &Path, on_failure: OnFailure) -> Result<(), String> {
    let mut times = Vec::new();
    let mut errors = Vec::new();
    for (number, stage) in (1..).zip(stages) {
        let started = Instant::now();
        let cpu_before = cpu_seconds();
        let outcomes = run_stage(stage, root);

        let seconds = started.elapsed().as_secs_f64();
        let cpu =
            cpu_seconds().zip(cpu_before).map(|(now, before)| format!(" ({:.0} s of CPU)", now - before));
        times.push(format!("{seconds:>6.0} s  stage {number}{}", cpu.unwrap_or_default()));
        for Outcome { name, seconds, error } in outcomes {
            times.push(format!("{seconds:>6.0} s    {name}"));
            errors.extend(error);
        }
        if !errors.is_empty() && on_failure == OnFailure::Stop {
            break;
        }
    }

    println!("── times\n{}", times.join("\n"));
    errors.extend(skips::summarize().err());
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\nerror: ")) }
}

/// Runs the steps whose names contain one of `filters`, one at a time.
pub(crate) fn run_selected(
    steps: &[&Step],
    filters: &[&str],
    root: &Path,
    on_failure: OnFailure,
) -> Result<(), String> {
    if let Some(filter) = filters.iter().find(|filter| !steps.iter().any(|step| step.name.contains(*filter)))
    {
        let names: Vec<&str> = steps.iter().map(|step| step.name).collect();
        return Err(format!("no step matches `{filter}`\nhint: the steps are:\n  {}", names.join("\n  ")));
    }

    let selected = steps.iter().filter(|step| filters.iter().any(|filter| step.name.contains(filter)));
    let lists: Vec<&[Step]> = selected.map(|step| slice::from_ref(*step)).collect();
    run_all(&lists.chunks(1).collect::<Vec<_>>(), root, on_failure)
}

fn run_stage(stage: Stage<'_>, root: &Path) -> Vec<Outcome> {
    thread::scope(|scope| {
        let threads: Vec<_> = stage
            .iter()
            .map(|steps| scope.spawn(|| steps.iter().map(|step| run_step(step, root)).collect::<Vec<_>>()))
            .collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("a step does not panic")).collect()
    })
}

fn run_step(step: &Step, root: &Path) -> Outcome {
    println!("── {}", step.name);
    let started = Instant::now();
    let result = (step.run)(root);
    Outcome {
        name: step.name,
        seconds: started.elapsed().as_secs_f64(),
        error: result.err().map(|error| format!("step `{}` failed: {error}\nhint: {}", step.name, step.hint)),
    }
}

/// Returns the CPU time of all child processes that have exited, or `None` on systems other than Linux.
fn cpu_seconds() -> Option<f64> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // The parenthesized process name may contain spaces. `cutime` and `cstime` are the 14th and 15th fields
    // after it (proc(5)), in hundredths of a second.
    let (_, after_name) = stat.rsplit_once(')')?;
    let fields = after_name.split_whitespace().skip(13).take(2);
    fields.map(|field| field.parse::<f64>().ok()).sum::<Option<f64>>().map(|ticks| ticks / 100.0)
}

/// Runs a command to completion with inherited output, and fails unless it succeeds.
pub(crate) fn run_command(command: &mut Command) -> Result<(), String> {
    let status =
        command.status().map_err(|error| format!("cannot run `{}`: {error}", command_line(command)))?;
    if status.success() {
        Ok(())
    } else {
        Err(format!("`{}` did not succeed ({status})", command_line(command)))
    }
}

/// Runs a command to completion and returns its standard output. Fails unless the command succeeds.
pub(crate) fn command_output(command: &mut Command) -> Result<String, String> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("cannot run `{}`: {error}", command_line(command)))?;
    if !output.status.success() {
        return Err(format!("`{}` did not succeed ({})", command_line(command), output.status));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Formats a command for error messages, without the program's directory.
pub(crate) fn command_line(command: &Command) -> String {
    let program = command.get_program().to_string_lossy();
    let program = program.rsplit(['/', '\\']).next().unwrap_or("cargo").to_owned();
    let arguments = command.get_args().map(|argument| argument.to_string_lossy().into_owned());
    std::iter::once(program).chain(arguments).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const PASSES: Step = Step { name: "passes", hint: "", run: |_| Ok(()) };
    const FAILS: Step = Step { name: "fails", hint: "", run: |_| Err("broken".to_owned()) };

    fn count_failures(result: Result<(), String>) -> usize {
        result.err().unwrap_or_default().matches("broken").count()
    }

    #[test]
    fn a_failure_in_any_list_fails_the_run() {
        let stages: [Stage<'_>; 3] = [&[&[PASSES]], &[&[PASSES], &[FAILS, PASSES]], &[&[FAILS]]];
        let root = Path::new(".");
        assert_eq!(run_all(&stages[..1], root, OnFailure::Stop), Ok(()));
        assert_eq!(count_failures(run_all(&stages, root, OnFailure::Stop)), 1);
        assert_eq!(count_failures(run_all(&stages, root, OnFailure::Continue)), 2);
    }

    #[test]
    fn filters_select_steps_and_must_match_one() {
        let run =
            |filters: &[&str]| run_selected(&[&PASSES, &FAILS], filters, Path::new("."), OnFailure::Stop);
        assert_eq!(run(&["pass"]), Ok(()));
        assert_eq!(count_failures(run(&["pass", "fail"])), 1);
        assert!(run(&["pass", "other"]).unwrap_err().contains("no step matches `other`"));
    }
}
