//! What replay commands and saved results need to know about the node program of a scenario.

use std::path::PathBuf;

use super::Source;

/// The strategy name under which a variant refers to a node program.
pub const PROGRAM_STRATEGY: &str = "program";

/// The program behind the strategy `program`.
#[derive(Clone)]
pub struct ProgramInfo {
    /// The end of a command line that selects the program, with a leading space.
    pub command: String,
    /// The executable, and the files that its arguments name.
    pub files: Vec<PathBuf>,
}

/// Returns the path of the program's option `name`, if one path can set it for the program alone.
pub(super) fn program_option_path(source: &Source, name: &str) -> Option<String> {
    let entry = source.strategies.iter().find(|entry| entry.name == PROGRAM_STRATEGY)?;
    entry.options.iter().find(|option| option.name == name)?;
    match source.program_variants().collect::<Vec<_>>()[..] {
        [only] => Some(format!("variants.{}.strategy.options.{name}", only.name)),
        ref all if all.len() == source.scenario.variants.len() => Some(format!("strategy.options.{name}")),
        _ => None,
    }
}
