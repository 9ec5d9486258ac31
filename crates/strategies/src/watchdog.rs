//! Names a replica that does not return from a step.
//!
//! ```text
//! warning: seed 17: node 2 has not finished step 412 after 3 s, so its replica probably loops
//! ```
//!
//! A thread cannot be stopped, and a slow step is no violation, so the run gets no verdict. Time is counted in ticks of the
//! watchdog's own thread, which a debugger or a suspended machine stops too.

use std::fmt;
use std::io::Write as _;
use std::sync::{Once, OnceLock};
use std::time::Duration;

use anachron_sim::{RunningStep, running_steps};

const WARNING_SECONDS: u64 = 3;
const GIVE_UP_SECONDS: u64 = 20;

static GIVE_UP: OnceLock<fn(&StalledStep)> = OnceLock::new();

/// A step that has lasted for some time.
#[derive(Clone, Copy, Debug)]
pub struct StalledStep {
    step: RunningStep,
    seconds: u64,
}

impl fmt::Display for StalledStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RunningStep { seed, step, node, .. } = self.step;
        write!(
            f,
            "seed {seed}: node {} has not finished step {step} after {} s, so its replica probably loops",
            node.index() + 1,
            self.seconds
        )
    }
}

/// Sets the function that is called once a step has lasted far too long. Without one, the watchdog only warns.
pub fn on_give_up(handler: fn(&StalledStep)) {
    GIVE_UP.get_or_init(|| handler);
}

/// Starts the watchdog, unless it is running. On a platform without threads, simulations go unwatched.
pub(super) fn start() {
    static STARTED: Once = Once::new();
    if cfg!(not(target_family = "wasm")) {
        STARTED.call_once(|| drop(std::thread::Builder::new().name("watchdog".to_owned()).spawn(watch)));
    }
}

fn watch() {
    let mut stalled = Vec::new();
    loop {
        std::thread::sleep(Duration::from_secs(1));
        stalled = tick(&stalled);

        for step in &stalled {
            if step.seconds == WARNING_SECONDS {
                // `eprintln!` would be captured by a test harness, which prints nothing until the test ends.
                let _ = writeln!(std::io::stderr(), "warning: {step}");
            } else if step.seconds == GIVE_UP_SECONDS
                && let Some(give_up) = GIVE_UP.get()
            {
                give_up(step);
            }
        }
    }
}

/// Returns the running steps, each one second older if it is among `previous`.
fn tick(previous: &[StalledStep]) -> Vec<StalledStep> {
    let mut current = Vec::new();
    for step in running_steps() {
        let known = previous.iter().find(|known| known.step == step);
        current.push(StalledStep { step, seconds: known.map_or(0, |known| known.seconds + 1) });
    }
    current
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;
    use std::sync::{Arc, Barrier};

    use anachron_node::{Context, Disk, Replica, Request, View};
    use anachron_scenario::Scenario;
    use anachron_sim::Environment;
    use anachron_trace::NoopObserver;
    use anachron_vocabulary::{Key, NodeId, Value};

    use super::*;
    use crate::{Configured, Strategy};

    /// A seed that no other test uses.
    const SEED: u64 = 987_654_321;

    /// A replica whose second node stays in its boot between two meetings with the test. Without a barrier, it sends for ever.
    struct Stuck;

    impl Replica for Stuck {
        type Config = Option<Arc<Barrier>>;
        type Message = ();
        type Timer = ();
        type Record = ();

        fn boot(barrier: &Self::Config, _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
            match barrier {
                _ if cx.me() != NodeId(1) => {}
                Some(barrier) => {
                    barrier.wait();
                    barrier.wait();
                }
                None => loop {
                    cx.send(NodeId(0), ());
                },
            }
            Self
        }

        fn on_client(&mut self, _: Request, _: &mut Context<'_, Self>) {}
        fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
        fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

        fn view(&self) -> View {
            View::default()
        }

        fn contents(&self) -> Vec<(Key, Value)> {
            Vec::new()
        }
    }

    fn environment(seed: u64) -> Environment {
        let text = r#"{"strategy": "abd", "cluster": {"nodes": 2}, "clients": [{"name": "c", "workload": {"operations": 1}}]}"#;
        let scenario = Scenario::parse(text).unwrap();
        Environment { seed, ..scenario.environment(&scenario.variants[0]) }
    }

    #[test]
    fn a_step_ages_until_it_returns() {
        let barrier = Arc::new(Barrier::new(2));
        let strategy = Configured::<Stuck>(Some(Arc::clone(&barrier)));
        let run = std::thread::spawn(move || {
            strategy.simulate(&environment(SEED), &mut NoopObserver, &AtomicBool::new(false))
        });

        barrier.wait();
        let steps = tick(&tick(&tick(&[])));
        barrier.wait();
        run.join().unwrap();

        let text = steps.iter().find(|stalled| stalled.step.seed == SEED).unwrap().to_string();
        assert!(
            text.starts_with("seed 987654321: node 2 has not finished step ") && text.contains("after 2 s"),
            "{text}"
        );
        assert!(tick(&steps).iter().all(|stalled| stalled.step.seed != SEED));
    }

    #[test]
    fn a_step_that_keeps_sending_fails_its_run() {
        let (_, events) = Configured::<Stuck>(None).run_observed(&environment(0));
        assert!(format!("{events:?}").contains("the replica probably loops"));
    }
}
