//! Warns about the parts of a scenario that node programs could not be subjected to.

use std::collections::BTreeMap;

use anachron_trace::Limitation;

use super::{Coverage, CoverageWarning};

pub(super) const DISK_HINT: &str = "a simulated disk needs the supervisor, and a scenario that does not set `simulation.program_disk` to false";

struct Description {
    limitation: Limitation,
    /// The name by which `allow_idle` refers to it.
    name: &'static str,
    text: &'static str,
    hint: &'static str,
}

const DESCRIPTIONS: [Description; 4] = [
    Description {
        limitation: Limitation::OutsideFiles,
        name: "outside-files",
        text: "the program may keep its data outside its disk, where no wipe or crash affects it",
        hint: "keep every file in the directory that `ANACHRON_DISK` names",
    },
    Description {
        limitation: Limitation::PowerLoss,
        name: "power-loss",
        text: "a crash only killed the program: its ordinary directory cannot lose unsynced writes",
        hint: DISK_HINT,
    },
    Description {
        limitation: Limitation::DiskLatency,
        name: "disk-latency",
        text: "`cluster.disk` had no effect: the program has an ordinary directory, whose syncs take no time",
        hint: DISK_HINT,
    },
    Description {
        limitation: Limitation::UnknownContents,
        name: "final-values",
        text: "convergence and the final values were not checked: the nodes did not report the value of every key",
        hint: r#"after each update, write a line such as `@state {"x": 1}` to standard error, with one field for each key"#,
    },
];

impl Coverage {
    /// Adds the limitations of a single run, except those that the scenario's `allow_idle` accepts.
    pub fn record_limitations(&mut self, limitations: &[Limitation], allowed: &BTreeMap<String, String>) {
        for Description { limitation, name, .. } in DESCRIPTIONS {
            if limitations.contains(&limitation) && !allowed.contains_key(name) {
                self.limitations.insert(name.to_owned());
            }
        }
    }

    pub(super) fn limitation_warnings(&self) -> impl Iterator<Item = CoverageWarning> {
        let found = DESCRIPTIONS.iter().filter(|description| self.limitations.contains(description.name));
        found.map(|&Description { name, text, hint, .. }| {
            CoverageWarning::new(name, text.to_owned(), format!("{hint}; or accept `{name}` in `allow_idle`"))
        })
    }
}
