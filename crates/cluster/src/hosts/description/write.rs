//! Writes a cluster file that has an explicit schedule.

use std::path::{Path, PathBuf};

use super::file::ClusterFile;
use super::plan::Plan;
use super::schedule;

/// The fields that an explicit schedule replaces.
const FAULT_FIELDS: [&str; 4] = ["faults", "background", "max_down", "schedule"];

impl Plan {
    /// Returns the faults as the value of a cluster file's `schedule`.
    ///
    /// # Errors
    /// Fails if TOML cannot represent them.
    pub(crate) fn schedule(&self) -> Result<String, String> {
        // One fault per line is easier to read than an array of tables.
        Ok(schedule::write(self)?
            .iter()
            .fold("[\n".to_owned(), |lines, entry| format!("{lines}  {entry},\n"))
            + "]")
    }
}

impl ClusterFile {
    /// Returns the text of this file with the seed, duration and faults of `plan`, and the current values of its
    /// variables. Its `directory` is adjusted for a file saved at `path`.
    ///
    /// # Errors
    /// Fails if TOML cannot represent the plan.
    pub(crate) fn with_plan(&self, plan: &Plan, path: &Path) -> Result<String, String> {
        let scenario = &plan.scenario;
        let seed = i64::try_from(scenario.variants[0].seed).map_err(|_| "the seed is too large for TOML")?;
        let mut head = toml::Table::new();
        let target = std::path::absolute(path).ok().and_then(|path| path.parent()?.canonicalize().ok());
        if let Some(directory) =
            target.map(|target| relative_path(&target, &self.directory)).filter(|path| path != Path::new(""))
        {
            head.insert("directory".to_owned(), directory.to_string_lossy().into_owned().into());
        }
        head.insert("seed".to_owned(), seed.into());
        head.insert("duration".to_owned(), schedule::format_duration(scenario.duration).into());
        head.insert(
            "background".to_owned(),
            Vec::from_iter(plan.splits_sends.then_some("split-sends")).into(),
        );
        let mut rest = self.table.clone();
        rest.retain(|key, _| {
            !["directory", "seed", "duration"].contains(&key) && !FAULT_FIELDS.contains(&key)
        });
        if !self.variables.is_empty() {
            rest.insert("env".to_owned(), self.variables.clone().into());
        }
        Ok(format!("{head}schedule = {}\n\n{rest}", plan.schedule()?))
    }

    /// Returns the plan of a seed whose faults are replaced by the [schedule](Plan::schedule) of another plan.
    ///
    /// # Errors
    /// Fails if the schedule is not valid for this file.
    pub(crate) fn plan_with_schedule(&self, seed: u64, schedule: &str) -> Result<Plan, String> {
        let mut table = self.table.clone();
        table.retain(|key, _| key != "directory" && !FAULT_FIELDS.contains(&key));
        table.insert(
            "schedule".to_owned(),
            schedule.parse().map_err(|error: toml::de::Error| error.to_string())?,
        );
        let file = Self::parse(&table.to_string(), &self.directory)
            .map_err(|errors| errors[0].diagnostic.to_string())?;
        Ok(Plan { splits_sends: self.plan(seed).splits_sends, ..file.plan(seed) })
    }

    /// Like [`with_plan`](Self::with_plan), but takes only the seed from `plan`, and keeps the file's own faults.
    ///
    /// # Errors
    /// Fails if TOML cannot represent the seed.
    pub(crate) fn with_seed(&self, plan: &Plan, path: &Path) -> Result<String, String> {
        let text = self.with_plan(
            &Plan { faults: Vec::new(), scenario: plan.scenario.clone(), splits_sends: false },
            path,
        )?;
        let mut table: toml::Table = text.parse().map_err(|error: toml::de::Error| error.to_string())?;
        table.retain(|key, _| !FAULT_FIELDS.contains(&key));
        let own = self.table.iter().filter(|(key, _)| FAULT_FIELDS.contains(&key.as_str()));
        table.extend(own.map(|(key, value)| (key.clone(), value.clone())));
        if !self.faults.has_random_faults() && !plan.splits_sends {
            table.entry("background").or_insert(toml::Value::Array(Vec::new()));
        }
        Ok(table.to_string())
    }
}

/// Returns the relative path from one absolute directory to another, or `to` itself if they share at most the root.
fn relative_path(from: &Path, to: &Path) -> PathBuf {
    let shared = from.components().zip(to.components()).take_while(|(left, right)| left == right).count();
    if shared <= 1 {
        return to.to_owned();
    }
    from.components()
        .skip(shared)
        .map(|_| std::path::Component::ParentDir)
        .chain(to.components().skip(shared))
        .collect()
}
