//! What replay commands and saved results need to know about the node program of a scenario.

use std::path::{Path, PathBuf};

use anachron_scenario::Variant;

use super::Source;

/// The strategy name under which a variant refers to a node program.
pub(crate) const PROGRAM_STRATEGY: &str = "program";

/// The program behind the strategy `program`.
#[derive(Clone)]
#[cfg_attr(not(feature = "programs"), allow(dead_code))]
pub(crate) struct ProgramInfo {
    /// The end of a command line that selects the program, with a leading space.
    pub command: String,
    /// The executable, and the files that its arguments name.
    pub files: Vec<PathBuf>,
}

impl Source {
    /// Returns the variants whose nodes are a program.
    pub fn program_variants(&self) -> impl Iterator<Item = &Variant> {
        self.scenario.variants.iter().filter(|variant| variant.strategy.name == PROGRAM_STRATEGY)
    }

    /// Returns the end of each command that runs this scenario. It is empty without a program.
    pub(crate) fn program_command(&self) -> &str {
        self.program.as_ref().map_or("", |program| &program.command)
    }

    /// Returns the files that no output may overwrite.
    pub fn input_files(&self) -> Vec<&Path> {
        let programs = self.program.iter().flat_map(|program| &program.files).map(PathBuf::as_path);
        programs.chain([self.path.as_deref().unwrap_or(self.file.as_ref())]).collect()
    }

    /// Returns the path of the program's option `name`, if one path can set it for the program alone.
    pub(super) fn program_option_path(&self, name: &str) -> Option<String> {
        let entry = self.strategies.iter().find(|entry| entry.name == PROGRAM_STRATEGY)?;
        entry.options.iter().find(|option| option.name == name)?;
        match self.program_variants().collect::<Vec<_>>()[..] {
            [only] => Some(format!("variants.{}.strategy.options.{name}", only.name)),
            ref all if all.len() == self.scenario.variants.len() => Some(format!("strategy.options.{name}")),
            _ => None,
        }
    }
}
