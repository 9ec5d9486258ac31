//! Gives all the ways to write a step one text, so that two scripts can be compared by what they mean.
//!
//! The echo of a step already has one word for each verb. The canonical echo also has one form for the rest:
//!
//! | Written | Canonical |
//! |-|-|
//! | `wait 1000ms` | `wait 1s` |
//! | `partition n3 n2 / n1`, `isolate n1` | `partition n1 \| n2 n3` |
//! | `timeout n1 reaching n3`, `timeout n1 reaching n3 n1` | `timeout n1 reaching n1 n3` |
//! | `A reads X reaching all` | `A reads X` |

use anachron_environment::script::{Script, StepAction};
use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration};

use super::compile::Compiler;
use crate::Scenario;

impl Scenario {
    /// Reads `steps` in place of the script's own steps and `expect` lines, and returns them with canonical texts.
    /// Returns `None` if the scenario is not a script, or if `steps` do not fit its setup.
    ///
    /// Only a run shows where a request without `at` goes. `receivers` has that node for each step, if it is known.
    pub fn canonical_script(&self, steps: &[String], receivers: Vec<Option<NodeId>>) -> Option<Script> {
        let mut setup = self.steps.clone()?;
        let own = Compiler::run(setup.iter().map(String::as_str), &self.cluster.nodes);
        let statements = own.script.expectations.iter().map(|stated| stated.line);
        let of_alternatives = own.alternatives.iter().flat_map(|other| other.lines.iter().copied());
        for line in own.script.steps.iter().map(|step| step.line).chain(statements).chain(of_alternatives) {
            setup[line].clear();
        }

        let mut compiler = Compiler::new(&self.cluster.nodes);
        compiler.is_canonical = true;
        compiler.receivers = receivers;
        let compiler = compiler.read(setup.iter().chain(steps).map(String::as_str));
        compiler.errors.is_empty().then_some(compiler.script)
    }
}

impl Compiler<'_> {
    /// Returns a list whose order has no meaning, in the order for its echo.
    pub(super) fn in_echo_order<T: Ord>(&self, mut items: Vec<T>) -> Vec<T> {
        if self.is_canonical {
            anachron_sorted::ascending(&mut items);
        }
        items
    }

    pub(super) fn echo_duration(&self, duration: VirtualDuration, typed: String) -> String {
        if self.is_canonical { crate::serialize::quantity::duration(duration) } else { typed }
    }

    /// Returns the `reaching` clause of a step, with a leading space.
    pub(super) fn echo_reach(&self, nodes: &[NodeId], action: &StepAction) -> String {
        if !self.is_canonical {
            return format!(" reaching {}", self.echo_nodes(nodes));
        }

        // A step always reaches the nodes at which it starts.
        let receiver = self.receivers.get(self.script.steps.len()).copied().flatten();
        let is_start = |node: &NodeId| match action {
            StepAction::Call(attempt) | StepAction::Retry(attempt) => {
                attempt.node.or(receiver) == Some(*node)
            }
            StepAction::Promote(start)
            | StepAction::Timeout(start)
            | StepAction::Sync(start)
            | StepAction::Fire(start, _) => start == node,
            StepAction::Deliver(links) => links.to.contains(&Endpoint::Node(*node)),
            _ => false,
        };
        let (reached, unreached): (Vec<_>, Vec<_>) =
            self.all_nodes().partition(|node| nodes.contains(node) || is_start(node));
        if unreached.is_empty() { String::new() } else { format!(" reaching {}", self.echo_nodes(&reached)) }
    }
}
