//! The options that set the environment of a node program.

use anachron_report::notice::Notice;
use clap::Args;

use super::program::HEADING;
use crate::program::Program;

#[derive(Args, Debug)]
pub(crate) struct EnvironmentArgs {
    /// Give the program a fixed environment, so that its runs replay in any shell
    ///
    /// It then inherits only PATH, LD_LIBRARY_PATH, PYTHONPATH, JAVA_HOME and NODE_PATH.
    #[arg(long, requires = "bin", help_heading = HEADING)]
    clean_env: bool,
    /// Set an environment variable of the program
    ///
    /// May be repeated. Without a value, the program inherits the variable, and the value is never saved.
    #[arg(long, value_name = "NAME[=VALUE]", requires = "bin", value_parser = parse_variable, help_heading = HEADING)]
    env: Vec<Variable>,
}

#[derive(Clone, Debug)]
struct Variable {
    name: String,
    value: Option<String>,
}

fn parse_variable(text: &str) -> Result<Variable, String> {
    let (name, value) = text.split_once('=').map_or((text, None), |(name, value)| (name, Some(value)));
    if name.is_empty() || name.starts_with('-') || name.contains(char::is_whitespace) {
        return Err("expected `NAME=VALUE`, or the name of a variable to inherit".to_owned());
    }
    if name.starts_with("ANACHRON_") {
        return Err("names that start with `ANACHRON_` are reserved".to_owned());
    }
    if value.is_none() && std::env::var_os(name).is_none() {
        return Err(format!("the variable is not set; export it, or pass `{name}=VALUE`"));
    }
    Ok(Variable { name: name.to_owned(), value: value.map(str::to_owned) })
}

#[cfg(feature = "programs")]
impl EnvironmentArgs {
    pub(crate) fn apply(&self, mut program: Program) -> Program {
        for Variable { name, value } in &self.env {
            program = program.env(name, value.as_deref());
        }
        program.clean_env(self.clean_env)
    }
}

impl super::ProgramArgs {
    /// Adds a hint to the failure of a replay that differs, if the environment may be the cause.
    pub(crate) fn explain_divergence(&self, notice: Notice) -> Notice {
        if self.bin.is_none() || self.environment.clean_env {
            return notice;
        }
        notice.with_hint(
            "any inherited variable can change a program's run; repeat the original test with `--clean-env`",
        )
    }
}
