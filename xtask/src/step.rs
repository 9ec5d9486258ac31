//! Runs named steps, and collects their timings and test counts.

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;
use std::time::Instant;
use std::{env, fs, io, thread};

use crate::{binary, skips};

/// A step of `cargo xtask test` or `cargo xtask renew`.
pub(crate) struct Step {
    /// The name that is printed, and that filters are matched against.
    pub(crate) name: &'static str,
    /// The hint that is printed if the step fails.
    pub(crate) hint: &'static str,
    /// Runs the step, given the workspace root.
    pub(crate) run: fn(&Path, &mut Counts) -> Result<(), String>,
}

/// The numbers of tests that passed, failed and were skipped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) passed: u64,
    pub(crate) failed: u64,
    pub(crate) skipped: u64,
}

impl std::ops::AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
    }
}

impl Counts {
    /// Counts a check that cannot run on this machine as one skipped test, and records the reason.
    pub(crate) fn skip(&mut self, reason: &str) {
        self.skipped += 1;
        skips::record_skip(reason);
    }
}

/// The path of this program. It is read once, because Linux reports another path after a build replaces the file.
static EXECUTABLE: LazyLock<PathBuf> = LazyLock::new(|| env::current_exe().expect("the program has a path"));

/// A group of steps. `steps` run in order, while a child process runs the `background` steps concurrently.
pub(crate) struct Phase<'a> {
    pub(crate) steps: Vec<&'a Step>,
    pub(crate) background: Vec<&'a Step>,
}

impl<'a> Phase<'a> {
    pub(crate) fn new(steps: impl IntoIterator<Item = &'a Step>) -> Self {
        Self { steps: steps.into_iter().collect(), background: Vec::new() }
    }

    pub(crate) fn with_background(self, background: &'a [Step]) -> Self {
        Self { background: background.iter().collect(), ..self }
    }
}

/// What happens to the remaining steps after one has failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnFailure {
    Stop,
    Continue,
}

/// Runs `phases`, then prints the timings and the skipped checks. The error lists every failure.
///
/// `idle_steps` run alongside all phases, on Unix at the lowest priority, and so on the CPU time that the others leave unused. Their output
/// is printed last, and that of a phase's background steps at the end of the phase.
pub(crate) fn run_all(
    phases: &[Phase<'_>],
    idle_steps: &[Step],
    root: &Path,
    on_failure: OnFailure,
) -> (Counts, Result<(), String>) {
    // A step may rebuild this program.
    LazyLock::force(&EXECUTABLE);
    let mut counts = Counts::default();
    let (mut times, mut errors) = (Vec::new(), Vec::new());
    let may_continue = |errors: &[String]| errors.is_empty() || on_failure == OnFailure::Continue;
    let idle = (!idle_steps.is_empty()).then(|| spawn_background(lowest_priority(), idle_steps));
    for phase in phases {
        let has_background = !phase.background.is_empty() && may_continue(&errors);
        let background = has_background
            .then(|| spawn_background(Command::new(&*EXECUTABLE), phase.background.iter().copied()));
        for step in &phase.steps {
            if may_continue(&errors) {
                errors.extend(run_step(step, root, &mut counts, &mut times).err());
            }
        }
        errors.extend(background.and_then(|handle| join_background(handle, &mut counts).err()));
    }
    errors.extend(idle.and_then(|handle| join_background(handle, &mut counts).err()));
    println!("── timings\n{}", times.join("\n"));
    errors.extend(skips::summarize().err());
    (counts, if errors.is_empty() { Ok(()) } else { Err(errors.join("\nerror: ")) })
}

fn run_step(step: &Step, root: &Path, counts: &mut Counts, times: &mut Vec<String>) -> Result<(), String> {
    println!("── {}", step.name);
    let (started, cpu_before) = (Instant::now(), cpu_seconds());
    let result = (step.run)(root, counts);
    let seconds = started.elapsed().as_secs_f64();
    let cpu = cpu_seconds()
        .zip(cpu_before)
        .map_or(String::new(), |(now, before)| format!("{:>8.1} s CPU", now - before));
    times.push(format!("{seconds:>8.1} s{cpu}  {}", step.name));
    result.map_err(|error| format!("step `{}` failed: {error}\nhint: {}", step.name, step.hint))
}

/// Returns a command that runs this program, on Unix at the lowest priority.
fn lowest_priority() -> Command {
    if !cfg!(unix) {
        return Command::new(&*EXECUTABLE);
    }
    let mut command = Command::new("nice");
    command.args(["-n", "19"]).arg(&*EXECUTABLE);
    command
}

/// Runs `steps` in a child process that `xtask` starts, and captures its standard output.
fn spawn_background<'a>(
    mut xtask: Command,
    steps: impl IntoIterator<Item = &'a Step>,
) -> thread::JoinHandle<io::Result<Output>> {
    xtask.envs(binary::selected().map(|path| (binary::PROGRAM_VAR, path)));
    xtask.arg("test").args(steps.into_iter().map(|step| step.name)).stderr(Stdio::inherit());
    thread::spawn(move || xtask.output())
}

/// Waits for the background steps, prints their output, and adds their results to `counts`.
fn join_background(
    handle: thread::JoinHandle<io::Result<Output>>,
    counts: &mut Counts,
) -> Result<(), String> {
    let output = handle.join().expect("the waiting thread does not panic");
    let output = output.map_err(|error| format!("cannot start the background steps: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    print!("{stdout}");
    *counts += parse_totals(&stdout);
    skips::record_from_child(&stdout);
    if output.status.success() {
        Ok(())
    } else {
        Err("a background step failed\nhint: see its output above".to_owned())
    }
}

/// Parses the last line of `cargo xtask test`: `101 passed, 0 failed, 2 skipped`.
fn parse_totals(stdout: &str) -> Counts {
    let last = stdout.lines().last().unwrap_or_default();
    let mut numbers = last.split_whitespace().filter_map(|word| word.parse().ok());
    let mut next = || numbers.next().unwrap_or(0);
    Counts { passed: next(), failed: next(), skipped: next() }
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

    #[test]
    fn parses_background_step_totals() {
        let totals = parse_totals("── Python package\n100 passed, 1 failed, 2 skipped\n");
        assert_eq!(totals, Counts { passed: 100, failed: 1, skipped: 2 });
        assert_eq!(parse_totals(""), Counts::default());
    }
}
