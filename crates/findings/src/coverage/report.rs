//! Formats the account of a scenario's runs as a sentence and as JSON.

use anachron_trace::Idle;
use anachron_vocabulary::VirtualTime;
use serde_json::{Value as Json, json};

use super::Coverage;
use super::checklist::Kind;
use super::warnings::reason_name;

impl Coverage {
    /// Counts the faults and commands that acted and the operations that succeeded, over all runs: `2 of 2 faults, 0 of 1 read,
    /// 2 of 2 writes`.
    pub fn summary(&self) -> String {
        let mut faults = [0, 0];
        let mut commands = [0, 0];
        let mut bugs = Vec::new();
        for (subject, counts) in self.entries() {
            let examined = counts.acted + counts.idle_runs();
            match subject.kind {
                Kind::Fault | Kind::RandomFault => super::add_pair(&mut faults, counts.instances),
                Kind::Command => super::add_pair(&mut commands, [examined, counts.acted]),
                Kind::Bug if examined > 0 => bugs.push(match (self.runs, counts.acted) {
                    (1, 0) => format!("{} did not change the run", subject.title()),
                    (1, _) => format!("{} changed the run", subject.title()),
                    (_, acted) => {
                        format!("{} changed {}", subject.title(), fraction([examined, acted], "sampled run"))
                    }
                }),
                _ => {}
            }
        }
        let mut parts = vec![if faults[0] == 0 { "no faults".to_owned() } else { fraction(faults, "fault") }];
        if self.late_faults > 0 {
            parts[0] = format!("{} ({} only after the workload)", parts[0], self.late_faults);
        }
        let limited: u64 = self.counts.iter().map(|counts| counts.shortfalls.limited).sum();
        if limited > 0 {
            parts[0] = format!("{} (the plan's limits cut {limited})", parts[0]);
        }
        if self.dropped_messages > 0 {
            // Beside lost messages, "no faults" would mislead.
            if faults[0] == 0 && limited == 0 {
                parts.clear();
            }
            let noun = if self.dropped_messages == 1 { "message" } else { "messages" };
            parts.push(format!("{} {noun} lost at random", self.dropped_messages));
        }
        parts.extend((commands[0] > 0).then(|| fraction(commands, "command")));
        parts.extend(self.operations.iter().map(|(name, &counts)| fraction(counts, name)));
        parts.extend(self.final_reads().map(|counts| fraction(counts, "final read")));
        bugs.iter().fold(parts.join(", "), |line, bug| line + "; " + bug)
    }

    /// Returns whether one of the scenario's faults has acted in some run.
    pub fn has_faults(&self) -> bool {
        self.entries().any(|(subject, counts)| subject.is_fault() && counts.acted > 0)
    }

    /// Returns the names of the scenario's faults that have acted in some run.
    pub fn acting_faults(&self) -> impl Iterator<Item = &str> {
        let acting = self.entries().filter(|(subject, counts)| subject.is_fault() && counts.acted > 0);
        acting.map(|(subject, _)| &*subject.name)
    }

    /// Returns whether a fault, command or operation with this name has had an effect in some run.
    pub fn has_exercised(&self, name: &str) -> bool {
        self.entries().any(|(subject, counts)| subject.name == name && counts.acted > 0)
    }

    /// Returns the start times of the scenario's scheduled faults that were idle for `reason` in some run.
    pub fn times_of_idle_faults(&self, reason: Idle) -> Vec<VirtualTime> {
        let idle = self.entries().filter(|(subject, counts)| {
            subject.kind == Kind::Fault && counts.idle.contains_key(reason_name(reason))
        });
        idle.filter_map(|(subject, _)| subject.at_ns.map(VirtualTime)).collect()
    }

    /// Returns the `coverage` object of the JSON output.
    pub fn to_json(&self) -> Json {
        let list = |kind| {
            let entries =
                self.entries().filter(|(subject, _)| subject.kind == kind).map(|(subject, counts)| {
                    let idle: Json = counts.idle.iter().map(|(&reason, &runs)| (reason, runs)).collect();
                    let mut entry = json!({ "name": subject.name, "acted": counts.acted, "idle": idle });
                    match kind {
                        Kind::RandomFault => {
                            entry["instances"] =
                                json!({ "scheduled": counts.instances[0], "acted": counts.instances[1] });
                            if counts.shortfalls.limited > 0 {
                                entry["limited"] = counts.shortfalls.limited.into();
                            }
                        }
                        Kind::Option | Kind::Bug => entry["can_act"] = subject.defect.is_none().into(),
                        _ => entry["at_ns"] = subject.at_ns.into(),
                    }
                    if let Some(reason) = &subject.allowed {
                        entry["allowed_idle"] = reason.as_str().into();
                    }
                    entry
                });
            entries.collect::<Json>()
        };
        json!({
            "runs": self.runs, "operations": self.operations_json(),
            "final_reads": self.final_reads().map(|[called, succeeded]| json!({ "called": called, "succeeded": succeeded })),
            "faults_after_workload": self.late_faults, "dropped_messages": self.dropped_messages,
            "faults": list(Kind::Fault), "random_faults": list(Kind::RandomFault), "commands": list(Kind::Command),
            "options": list(Kind::Option), "injected_bugs": list(Kind::Bug), "warnings": self.warnings(),
        })
    }

    /// Returns the numbers of final reads that were called and that succeeded, if the scenario has any.
    fn final_reads(&self) -> Option<[u64; 2]> {
        self.entries()
            .find(|(subject, _)| subject.kind == Kind::FinalReads)
            .map(|(_, counts)| counts.instances)
    }

    /// Maps the name of each operation to its numbers of calls and of successes.
    pub fn operations_json(&self) -> Json {
        let counts = |(name, called, succeeded)| (name, json!({ "called": called, "succeeded": succeeded }));
        self.operations().map(counts).collect()
    }
}

/// Returns a phrase such as `2 of 3 reads`.
fn fraction([total, part]: [u64; 2], noun: &str) -> String {
    let plural = if total == 1 || noun.ends_with('s') { "" } else { "s" };
    format!("{part} of {total} {noun}{plural}")
}
