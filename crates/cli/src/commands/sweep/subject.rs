//! Builds the scenario of a sweep or a campaign from its arguments.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::Path;

use anachron::scenarios::{
    Change, FlagList, Flags, Number, Source, is_list_overridden, source_of_flag_lists,
    varies_program_argument,
};

use crate::args::{ChaosArg, ProgramArgs, SweepArgs, VariedParameter};
use crate::exit::CliError;
use crate::output::Output;
use crate::program::{Loaded, Placement, Program, Request};
use crate::source;

/// The field of a scenario that accepts warnings.
const ALLOW_IDLE: &str = "allow_idle";

/// The arguments that say what a sweep or a campaign runs.
pub(crate) struct Subject<'a> {
    pub scenario: Option<&'a OsStr>,
    pub flags: Flags,
    /// The flags that have several values.
    pub lists: Vec<FlagList>,
    pub set: &'a [Change],
    pub vary: &'a [VariedParameter],
    pub chaos: &'a ChaosArg,
    pub program: &'a ProgramArgs,
    pub placement: Placement,
}

impl<'a> From<&'a SweepArgs> for Subject<'a> {
    fn from(args: &'a SweepArgs) -> Self {
        Self {
            scenario: args.scenario.as_deref(),
            flags: args.flags.to_flags(),
            lists: args.flags.lists(),
            set: &args.overrides.set,
            vary: &args.vary,
            chaos: &args.chaos,
            program: &args.program,
            placement: Placement::BesideVariants,
        }
    }
}

impl Subject<'_> {
    /// Returns whether the arguments leave the scenario to a file that is resumed, or to the generator of a campaign.
    pub(crate) fn is_unspecified(&self) -> bool {
        self.scenario.is_none()
            && self.flags == Flags::default()
            && self.set.iter().all(|change| !accepted_by(change).is_empty())
            && self.vary.is_empty()
    }

    /// Returns the names of the warnings that `--set` accepts. They also apply to a search that has no scenario to change.
    pub(crate) fn accepted_warnings(&self) -> Vec<String> {
        self.set.iter().flat_map(accepted_by).collect()
    }

    pub(crate) fn load(&self, output: &Output) -> Result<Source, CliError> {
        self.scenario.map_or(Ok(()), refuse_strategy_name)?;
        let source = self.load_with(output, &|_| {})?;
        let lists: Vec<VariedParameter> = self.lists.iter().map(VariedParameter::from).collect();
        // A program gets its arguments as they were typed.
        let fields = self.vary.iter().filter(|varied| !varies_program_argument(&source, &varied.path));
        lists.iter().chain(fields).try_for_each(refuse_mixed_percentages)?;
        Ok(source)
    }

    /// Like [`load`](Self::load), but calls `rename` before any flag or change is applied to a scenario.
    pub(super) fn load_with(
        &self,
        output: &Output,
        rename: &dyn Fn(&mut Source),
    ) -> Result<Source, CliError> {
        if self.scenario.is_none() && self.flags.strategies.is_empty() && self.program.bin.is_none() {
            let hint = if self.is_unspecified() {
                "the file does not exist yet, so name a scenario or a `--strategy` to start it"
            } else {
                "name a scenario or a `--strategy`, or remove the flags, `--set` and `--vary` to continue what `--resume` has saved"
            };
            return Err(CliError::usage("there is no scenario to run").with_hint(hint));
        }
        ensure_distinct_values(self.vary, self.program)?;
        ensure_distinct_values(
            &self.lists.iter().map(VariedParameter::from).collect::<Vec<_>>(),
            self.program,
        )?;

        // The other combinations would repeat the notes of the first.
        let mut is_first = true;
        source_of_flag_lists(&self.flags, &self.lists, |flags| {
            if std::mem::take(&mut is_first) {
                self.load_combination(flags, rename, output)
            } else {
                self.load_combination(flags, rename, &Output::silent(output.style))
            }
        })
    }

    /// Builds the scenario for one value of each flag.
    fn load_combination(
        &self,
        all_flags: &Flags,
        rename: &dyn Fn(&mut Source),
        output: &Output,
    ) -> Result<Source, CliError> {
        let Self { scenario, set, vary, chaos, program, placement, .. } = *self;
        let changes: Vec<Change> =
            set.iter().cloned().chain(vary.iter().flat_map(VariedParameter::settings)).collect();
        let request =
            Request { scenario, flags: all_flags.clone(), chaos, program, placement, changes: &changes };
        let Loaded { mut source, flags, .. } = request.load(output)?;
        rename(&mut source);
        self.ensure_lists_apply(&source)?;

        // If the result is valid only together with a varied field, also apply its first value, which every row overrides.
        let source = source.with_flags(&flags, set).or_else(|error| {
            let first_values = vary.iter().filter_map(|varied| varied.changes.first());
            let changes: Vec<_> = set.iter().chain(first_values).cloned().collect();
            source.with_flags(&flags, &changes).or(Err(error))
        })?;
        output.notify_all(Program::clock_notes(&source));
        Ok(source)
    }

    /// Fails if `--set` overrides a flag that has a list, because its rows would be mislabelled.
    fn ensure_lists_apply(&self, source: &Source) -> Result<(), CliError> {
        match self.lists.iter().find(|list| is_list_overridden(source, list, self.set)) {
            Some(list) => Err(CliError::usage(format!("`--set` overrides the values of `--{}`", list.flag))
                .with_hint("remove one of them")),
            None => Ok(()),
        }
    }
}

/// Returns the names of the warnings that a change accepts.
pub(crate) fn accepted_by(Change { path, value }: &Change) -> Vec<String> {
    match path.strip_prefix(ALLOW_IDLE) {
        Some("") => value.as_object().into_iter().flat_map(|reasons| reasons.keys().cloned()).collect(),
        Some(rest) => rest.strip_prefix('.').map(str::to_owned).into_iter().collect(),
        None => Vec::new(),
    }
}

/// Fails for the name of a built-in script that is also a strategy. All its seeds have one run, which would pass for a search.
fn refuse_strategy_name(name: &OsStr) -> Result<(), CliError> {
    match crate::strategies().iter().find(|entry| name == entry.name) {
        Some(entry) if !Path::new(name).exists() && Source::load(name).is_ok() => Err(CliError::usage(
            format!("`{}` is a strategy, and a script that has only one run", entry.name),
        )
        .with_hint(format!("to test the strategy, pass `--strategy {}`", entry.name))),
        _ => Ok(()),
    }
}

/// Fails for a list such as `0,1,5%`, whose `1` would mean 100%.
fn refuse_mixed_percentages(VariedParameter { path, changes }: &VariedParameter) -> Result<(), CliError> {
    let text =
        |Change { value, .. }: &Change| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let values: Vec<String> = changes.iter().map(text).collect();
    let is_bare = |value: &String| value.parse::<f64>().is_ok_and(|number| number > 0.0);
    if !values.iter().any(is_bare) || !values.iter().any(|value| value.ends_with('%')) {
        return Ok(());
    }

    let path = source::backticked(path.as_ref());
    Err(CliError::usage(format!(
        "the values of {path} mix percentages with bare numbers, and a bare 1 is 100%"
    ))
    .with_hint("write every value as a percentage, as in `0,1%,5%`, or as a fraction, as in `0,0.01,0.05`"))
}

/// Fails if two values of a field are the same number, such as `0.01` and `1/100`. Data files could not tell their rows apart.
fn ensure_distinct_values(vary: &[VariedParameter], program: &ProgramArgs) -> Result<(), CliError> {
    let number = |change: &Change| {
        // A program may distinguish `1.1` from `1.10`.
        let is_text = change.value.as_str().is_some_and(|text| text.parse::<f64>().is_ok());
        Number::parse(change.value.to_string().trim_matches('"'))
            .filter(|_| !is_text || program.bin.is_none())
    };
    for changes in vary.iter().map(|varied| &varied.changes) {
        let mut seen = BTreeMap::new();
        for change in changes {
            let Some(number) = number(change) else { continue };
            // Adding zero gives -0 the bits of 0.
            if let Some(earlier) = seen.insert(((number.value + 0.0).to_bits(), number.is_duration), change) {
                let [earlier, change] =
                    [earlier, change].map(|change| source::backticked(change.to_string().as_ref()));
                return Err(CliError::usage(format!("duplicate value: {change} is the same as {earlier}")));
            }
        }
    }
    Ok(())
}
