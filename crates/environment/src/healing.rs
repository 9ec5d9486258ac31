//! Continues a script until its cluster has recovered.

use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::Environment;
use crate::script::{Links, Reach, ScriptStep, StepAction};

impl Environment {
    /// Appends steps that end every fault, deliver the messages in flight and wait for `settle`. The earlier steps run as before.
    /// Does nothing if there is no script.
    pub fn extend_script_to_heal(&mut self, settle: VirtualDuration) {
        let Some(script) = &mut self.settings.script else { return };
        let mut at = VirtualTime::ZERO + self.duration;
        for scheduled in self.faults.iter_mut().filter(|scheduled| !scheduled.fault.is_instantaneous()) {
            scheduled.until.get_or_insert(at);
        }

        let all_links = Links::default();
        let actions = [
            (StepAction::Fault, ScriptStep::LENGTH),
            (StepAction::Deliver(all_links), ScriptStep::LENGTH),
            (StepAction::Wait(settle), settle + ScriptStep::LENGTH),
        ];
        let line = script.steps.last().map_or(0, |step| step.line);
        for (action, length) in actions {
            let end = at + length;
            script.steps.push(ScriptStep {
                text: String::new(),
                line,
                at,
                end,
                action,
                reach: Reach::default(),
            });
            at = end;
        }
        self.duration = at.since(VirtualTime::ZERO);
    }
}
