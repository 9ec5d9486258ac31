//! The commands and arguments that an artefact may use.
//!
//! Anything that is not listed here is rejected. The decision is based on the parsed arguments, which makes it independent of
//! spelling: `--bin sh`, `--bin=sh` and any alias are the same option.
//!
//! Before listing an option, make sure that it cannot name a program to run, and give it the right [`Role`] if it names a
//! file.

use Role::{Input, Output, Scenario, Value};

use super::sandbox::check_path;

/// How a command uses an argument.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Role {
    /// A switch, or a value that is never used as a path.
    Value,
    /// A built-in scenario, or a scenario file, which may refer to further files.
    Scenario,
    /// A file to read.
    Input,
    /// A file or directory to write.
    Output,
}

/// Space-separated argument names, grouped by role.
type Arguments = &'static [(Role, &'static str)];

/// Output and resource options, which mean the same in every command that has them.
const COMMON: Arguments =
    &[(Value, "--output --color --ascii --width --verbose --budget --memory --threads")];

const PLOT_ROLES: &str = "--x-axis --curves --panels --heatmap";

/// The flags that describe an experiment.
const EXPERIMENT: &str = "--strategy --nodes --clients --operations --keys --model --duration --latency --loss --clock-skew --faults --jitter --clock-drift --benchmark";

const COMMANDS: [(&str, Arguments); 11] = [
    (
        "run",
        &[
            (Value, EXPERIMENT),
            (Scenario, "SCENARIO"),
            (Output, "--report --history --trace"),
            (Value, "--variant --seed --expect --expect-run --engine --set --inject-bug --metric --define"),
            (Value, "--self-check --verify --levels --full --steps --small --strict --chaos --between"),
        ],
    ),
    (
        "sweep",
        &[
            (Value, EXPERIMENT),
            (Scenario, "SCENARIO"),
            (Output, "--plot --out --resume --report --junit --cases"),
            (Value, "--seeds --variant --vary --set --against --inject-bug --metric --define --expect"),
            (
                Value,
                "--verbose --until-violation --fail-fast --replace --every-run --shard --label --axis --title",
            ),
            (Value, "--seed --seed-count --keep-going"),
            (Value, "--extra-nodes --strict --versus --chaos --distribution --plot-size"),
            (Value, PLOT_ROLES),
        ],
    ),
    (
        "compare",
        &[
            (Value, EXPERIMENT),
            (Scenario, "SCENARIO"),
            (Output, "--plot"),
            (Value, "MODE --seeds --seed --seed-count --set --strict"),
        ],
    ),
    (
        "merge",
        &[
            (Input, "FILE --scenario"),
            (Output, "--out --plot --junit"),
            (
                Value,
                "--replace --label --axis --title --strict --set --versus --metric --variant --against --distribution --plot-size",
            ),
            (Value, PLOT_ROLES),
        ],
    ),
    (
        "check",
        &[
            (Input, "FILE --mapping"),
            (Output, "--certificate --report --junit"),
            (Value, "--model --initial --lag --expect --levels --small --explain --exhaustive --verify"),
            (
                Value,
                "--input-format --keys --names --strict --print-mapping --merge --failed-cas --negative-balances",
            ),
        ],
    ),
    (
        "campaign",
        &[
            (Output, "--cases --report --out --resume --junit --plot"),
            (Value, "--strict --variant --vary --label --axis --title --versus --distribution --plot-size"),
            (Value, PLOT_ROLES),
            (Value, EXPERIMENT),
            (Scenario, "MODE"),
            (Value, "--all --inject-bug --seeds --generator --chaos --set"),
            (Value, "--seed --seed-count --keep-going --fail-fast --replace --shard"),
        ],
    ),
    ("matrix", &[(Output, "--report"), (Value, "MODE --seeds")]),
    (
        "explore",
        &[
            (Scenario, "SCENARIO"),
            (Output, "--out"),
            (
                Value,
                "--variant --strategy --timeouts --crashes --clocks --elected --in-order --only-clients --set --inject-bug",
            ),
        ],
    ),
    ("mutants", &[(Output, "--cases --report"), (Value, "BUG --seeds --max-seeds --max-runs --generator")]),
    (
        "shrink",
        &[
            (Value, EXPERIMENT),
            (Scenario, "SCENARIO"),
            (Output, "--out"),
            (
                Value,
                "--seed --variant --max-runs --set --inject-bug --chaos --any-cause --expect-run --engine",
            ),
        ],
    ),
    (
        "catalogue",
        &[
            (Scenario, "FILTER PATH|FILTER"),
            (Output, "--junit --report"),
            (Value, "--max-seeds --claims --strict"),
        ],
    ),
];

/// The canonical name of an argument, such as `--seeds` or `SCENARIO`, and its values.
pub type Argument = (String, Vec<String>);

/// A command line as parsed by the executable.
#[derive(Clone, Debug)]
pub struct ParsedCommand {
    subcommand: String,
    arguments: Vec<Argument>,
}

impl ParsedCommand {
    /// Describes a subcommand and all the arguments that were given, including global ones.
    pub fn new(subcommand: &str, arguments: Vec<Argument>) -> Self {
        Self { subcommand: subcommand.to_owned(), arguments }
    }

    /// Applies the allow-list.
    ///
    /// # Errors
    /// Returns the reason why an artefact may not run this command.
    pub fn validate(self) -> Result<(), String> {
        approve(self).map(drop)
    }
}

/// Returns how a subcommand uses an argument, or `None` if an artefact may not use it.
pub fn role(subcommand: &str, argument: &str) -> Option<Role> {
    let (_, allowed) = COMMANDS.iter().find(|(name, _)| *name == subcommand)?;
    let mut groups = allowed.iter().chain(COMMON);
    groups.find(|(_, names)| names.split(' ').any(|name| name == argument)).map(|(role, _)| *role)
}

/// A command line that an artefact may run.
#[derive(Default)]
pub(super) struct Approved {
    pub subcommand: String,
    /// Scenario arguments. Those that name a built-in scenario are not files.
    pub scenarios: Vec<String>,
    /// The other files that the command reads.
    pub inputs: Vec<String>,
    /// The canonical names of the arguments.
    pub names: Vec<String>,
}

impl Approved {
    pub(super) fn has(&self, argument: &str) -> bool {
        self.names.iter().any(|name| name == argument)
    }
}

pub(super) fn approve(ParsedCommand { subcommand, arguments }: ParsedCommand) -> Result<Approved, String> {
    let allowed = COMMANDS.map(|(name, _)| name);
    if !allowed.contains(&subcommand.as_str()) {
        return Err(format!(
            "`anachron {subcommand}` is not allowed in an artefact\nhint: the allowed commands are {}",
            allowed.join(", ")
        ));
    }
    let mut approved = Approved { subcommand, ..Approved::default() };
    for (name, values) in arguments {
        let Some(role) = role(&approved.subcommand, &name) else {
            return Err(format!(
                "`{name}` is not allowed in an artefact\n\
                 hint: an artefact cannot start programs, or use options whose results are not reproducible"
            ));
        };
        if role != Value {
            values.iter().try_for_each(|path| check_path(path)).map_err(|error| error.to_string())?;
        }
        match role {
            Scenario => approved.scenarios.extend(values),
            Input => approved.inputs.extend(values),
            Value | Output => {}
        }
        approved.names.push(name);
    }
    Ok(approved)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inputs_are_found_by_their_role() {
        let arguments =
            [("SCENARIO", "./a.json"), ("--plot", "out/a.svg"), ("--title", "/a/.."), ("--width", "90")];
        let arguments = arguments.map(|(name, value)| (name.to_owned(), vec![value.to_owned()]));
        let approved = approve(ParsedCommand::new("sweep", arguments.into())).expect("an allowed command");
        assert_eq!(approved.scenarios, ["./a.json"]);
        assert!(approved.inputs.is_empty() && approved.has("--width"));
    }
}
