//! What the searches inside a Rust test share: the variables that replay one seed, and a time limit.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{env, thread};

use anachron_experiment::campaign::Generator;

/// The environment variable that selects a single seed.
const SEED_VARIABLE: &str = "ANACHRON_SEED";
/// The environment variable that names the generator of that seed.
const GENERATOR_VARIABLE: &str = "ANACHRON_GENERATOR";

/// The interval at which the watchdog checks for an interrupt and for its timeout.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Returns the generator that `ANACHRON_GENERATOR` names, or `None` if it is unset or empty. Fails if there is no such generator.
pub fn replayed_generator() -> Result<Option<Generator>, String> {
    let Some(text) = env::var_os(GENERATOR_VARIABLE).filter(|text| !text.is_empty()) else { return Ok(None) };
    if let Some(missing) = text.to_str().and_then(anachron_loader::MissingGenerator::of_case) {
        return Err(missing.to_string());
    }
    text.to_str().and_then(Generator::from_name).map(Some).ok_or_else(|| {
        let names = Generator::NAMED.map(|(name, _)| name).join(", ");
        format!("{GENERATOR_VARIABLE} must be one of {names}, but is `{}`", text.display())
    })
}

/// Returns the seed in `ANACHRON_SEED`, or `None` if it is unset or empty. Fails if it is not a valid seed.
pub fn replayed_seed() -> Result<Option<u64>, String> {
    let Some(text) = env::var_os(SEED_VARIABLE).filter(|text| !text.is_empty()) else { return Ok(None) };
    let seed = text.to_str().and_then(|text| text.parse().ok()).filter(|&seed| seed < u64::MAX);
    seed.map(Some)
        .ok_or_else(|| format!("{SEED_VARIABLE} must be a seed such as 161, but is `{}`", text.display()))
}

/// Returns the command that reruns the current test with one seed.
pub fn replay_command(generator: Generator, seed: u64) -> String {
    // The test harness names each thread after its test.
    let thread = thread::current();
    let filter =
        thread.name().filter(|&name| name != "main").map_or(String::new(), |name| format!(" {name}"));
    format!("{GENERATOR_VARIABLE}={} {SEED_VARIABLE}={seed} cargo test{filter}", generator.name())
}

/// Calls `work`, and sets `stop` if `interrupt` is set or `timeout` expires before it returns.
pub fn with_watchdog<T>(
    stop: &AtomicBool,
    interrupt: &AtomicBool,
    timeout: Duration,
    work: impl FnOnce() -> T,
) -> T {
    let start = Instant::now();
    thread::scope(|scope| {
        // Dropping the sender ends the thread, even if `work` panics.
        let (_running, finished) = mpsc::channel::<()>();
        scope.spawn(move || {
            loop {
                if interrupt.load(Ordering::Relaxed) || start.elapsed() >= timeout {
                    return stop.store(true, Ordering::Relaxed);
                }
                if finished.recv_timeout(POLL_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        });
        work()
    })
}
