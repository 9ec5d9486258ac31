//! Chooses the tests that accompany the run of a seed: one of the strategy's drills, or a general test that its nodes answer.
//!
//! A client's retry at another node hides a request that is stuck. The general test has no retries:
//!
//! ```text
//! lose half of the messages; send a write and a read to each node; heal; then a request gets no response
//! ```

use anachron_scenario::{Against, Scenario, Variant};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::Declared;
use super::description::Subject;
use super::drill::{Drill, DrillStep};
use crate::rng::{Rng, Stream};

/// A longer period would take too many heartbeats to simulate.
const MAX_PERIOD: VirtualDuration = VirtualDuration::secs(30);

/// The share of seeds that test the answers of a built-in strategy, instead of running one of its own drills.
const ANSWERS_PERCENT: u64 = 25;

/// The probability of each optional step in the test of answers.
const STEP_PERCENT: u64 = 60;

/// The least period of that test, which leaves room for timers that no option sets.
const MIN_PERIOD: VirtualDuration = VirtualDuration::millis(500);

/// The tests that accompany the run of a seed, each on a new cluster.
#[derive(Clone, Default)]
#[allow(missing_docs)] // the names document the fields
pub struct SeparateTests {
    pub drill: Option<Drill>,
    /// Whether `drill` is the test of answers, and not one of the strategy's own.
    pub tests_answers: bool,
    /// Whether some seeds run the test of answers.
    pub may_test_answers: bool,
    /// Whether the costs that the mode declares are checked.
    pub checks_costs: bool,
}

impl SeparateTests {
    /// Returns the tests that a variant's seed selects. There are none unless its scenario is checked against its options.
    pub fn choose(declared: Declared, scenario: &Scenario, variant: &Variant) -> Self {
        // A drill that fails whatever happens in the run would hide the failure that an injected bug is meant to show.
        let applies = variant.strategy.weakenings.is_empty()
            && scenario.checked_against() == Against::Options
            && !scenario.has_steps();
        let mut tests = Self { checks_costs: applies, ..Self::default() };
        let Some(subject) = declared.subject(scenario, variant).filter(|_| applies) else { return tests };

        let mut rng = Rng::unscaled(subject.variant.seed, Stream::Drill);
        let mut nodes: Vec<NodeId> = subject.scenario.node_ids().collect();
        rng.shuffle(&mut nodes);
        let mut drills = subject.description.drills.map_or_else(Vec::new, |list| list(subject, &nodes));
        drills.retain(|drill| drill.period <= MAX_PERIOD);
        tests.drill = (!drills.is_empty()).then(|| rng.pick(&drills));

        // Another protocol may rightly leave a lost request to its client's retry.
        tests.may_test_answers = declared.built_in_name().is_some();
        if tests.may_test_answers && rng.percent(ANSWERS_PERCENT) {
            let answers = answers_after_healing(subject, &nodes, &mut rng);
            if answers.period <= MAX_PERIOD {
                tests.drill = Some(answers);
                tests.tests_answers = true;
            }
        }
        tests
    }
}

/// Returns a test that a node which was asked gives some answer after healing, even a refusal. No client retries, and no node
/// crashes. `nodes` are in a random order.
fn answers_after_healing(subject: Subject<'_>, nodes: &[NodeId], rng: &mut Rng) -> Drill {
    // No recovery waits longer than for each of the strategy's timers in turn. Options of other types count as zero.
    let options: Vec<&str> = subject.description.options.iter().map(|row| row.name).collect();
    let mut drill = Drill::new(subject.total_duration(&options).saturating_mul(2).max(MIN_PERIOD));

    let promises = subject.promises();
    let ask = DrillStep::AskEveryNode { reads: promises.answers_reads };
    let loses_messages = rng.percent(STEP_PERCENT);
    if loses_messages {
        drill.steps.push(DrillStep::LoseMessages);
    }
    if !loses_messages || rng.percent(STEP_PERCENT) {
        drill = drill.isolate(nodes[0]);
    }
    drill.steps.push(ask.clone());

    // A fault that outlasts the timeouts makes the nodes change their roles while the requests are open.
    if rng.percent(STEP_PERCENT) {
        drill.steps.extend([DrillStep::Wait, ask]);
    }
    drill = drill.heal();
    drill.steps.push(if promises.answers_across_role_changes {
        DrillStep::ExpectResponse
    } else {
        DrillStep::ExpectResponseOrNewRole
    });
    drill
}
