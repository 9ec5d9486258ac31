//! Builds the one run that `run` and `shrink` work on, from a scenario, from flags or from a sweep file.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anachron::scenarios::{Flags, Source, delay_files};
use anachron::sweeps::{self, Recorded, Results, Row};
use anachron_report::Style;
use anachron_report::notice::Notice;

use crate::args::{ChaosArg, FlagArgs, OverrideArgs, ProgramArgs, RunArgs, ShrinkArgs};
use crate::commands::sweep::saved;
use crate::exit::CliError;
use crate::output::Output;
use crate::output_target::display_path;
use crate::program::{Loaded, Placement, Request, ensure_one_strategy};
use crate::{source, study};

/// The start of a sweep file in JSON Lines.
const SWEEP_HEADER: &[u8] = br#"{"v":1,"kind":"header","#;

/// The arguments that select a run.
pub(crate) struct SingleRun<'a> {
    pub scenario: Option<&'a OsStr>,
    flags: &'a FlagArgs,
    chaos: &'a ChaosArg,
    program: &'a ProgramArgs,
    overrides: &'a OverrideArgs,
    variant: Option<&'a str>,
    seed: Option<u64>,
}

impl<'a> From<&'a RunArgs> for SingleRun<'a> {
    fn from(args: &'a RunArgs) -> Self {
        let RunArgs { scenario, flags, chaos, program, overrides, variant, seed, .. } = args;
        Self {
            scenario: scenario.as_deref(),
            flags,
            chaos,
            program,
            overrides,
            variant: variant.as_deref(),
            seed: *seed,
        }
    }
}

impl<'a> From<&'a ShrinkArgs> for SingleRun<'a> {
    fn from(args: &'a ShrinkArgs) -> Self {
        let ShrinkArgs { scenario, flags, chaos, program, overrides, variant, seed, .. } = args;
        Self {
            scenario: scenario.as_deref(),
            flags,
            chaos,
            program,
            overrides,
            variant: variant.as_deref(),
            seed: *seed,
        }
    }
}

impl SingleRun<'_> {
    /// Returns the scenario with all arguments applied, and the seed unless that is the variant's own.
    pub(crate) fn load(&self, output: &Output) -> Result<(Loaded, Option<u64>), CliError> {
        if let Some(path) = self.scenario.map(Path::new).filter(|path| is_sweep_file(path)) {
            return self.load_saved(path, output);
        }
        let loaded = self.request(self.scenario, self.flags.to_flags()).load(output)?;
        Ok((loaded.select(self.overrides, self.chaos, self.variant, self.seed, output)?, self.seed))
    }

    /// Returns the files that no output may overwrite: those of the loaded `source`, and a sweep file.
    pub(crate) fn input_files<'a>(&'a self, source: &'a Source) -> Vec<&'a Path> {
        let mut files = source.input_files();
        files.extend(self.scenario.map(Path::new).filter(|path| is_sweep_file(path)));
        files
    }

    fn request<'a>(&'a self, scenario: Option<&'a OsStr>, flags: Flags) -> Request<'a> {
        let Self { chaos, program, overrides, .. } = self;
        Request { scenario, flags, chaos, program, placement: Placement::Alone, changes: &overrides.set }
    }

    /// Loads a run of a sweep file. A flag that the sweep has varied selects a row.
    fn load_saved(&self, path: &Path, output: &Output) -> Result<(Loaded, Option<u64>), CliError> {
        let all = Results::open(path)?;
        let first = all.rows().next().expect("a sweep has a row");
        let (mut flags, mut selectors) = self.flags.split(&|name| first.parameters().contains_key(name));
        let lists_strategies = !flags.strategies.is_empty();
        selectors.append(&mut flags.strategies);
        // The scenario may have variants that the file has no rows of, and hints name those too.
        let is_scenario = !matches!(all.recorded(), Recorded::Modes(_));
        let unswept = self.variant.filter(|&name| {
            is_scenario && !name.contains('=') && all.select(&[name.to_owned()], &[]).is_err()
        });
        selectors.extend(self.variant.filter(|_| unswept.is_none()).map(str::to_owned));
        let selected = all.select(&selectors, &[])?;
        if lists_strategies && self.variant.is_none() {
            ensure_one_strategy(&selected.variants())?;
        }

        let row = choose_row(&selected, unswept, output);
        let seed = self.seed.or(row.example_seed()).unwrap_or(all.seeds().start);
        if let Err(missing) = sweeps::ensure_generator(&all) {
            return Ok((self.load_kept(path, row, seed, output)?.ok_or(missing)?, Some(seed)));
        }
        if self.chaos.is_set() && all.rows().all(|row| row.broken_guarantees().is_none()) {
            return Err(CliError::usage(format!(
                "the sweep in `{}` did not use `--chaos`",
                display_path(path)
            ))
            .with_hint("remove the flag; a sweep file records how its runs were made"));
        }

        let loaded = if let Recorded::Modes(_) = all.recorded() {
            let name = self.case_name(row, seed, output.style)?;
            self.request(Some(&name), flags).load(output)?
        } else {
            if flags != Flags::default() {
                let (flags, path) = (flags.to_string(), display_path(path));
                let message = format!(
                    "`{}` selects no row of `{path}`, whose sweep had no list for that flag",
                    flags.trim_start()
                );
                return Err(CliError::usage(message).with_hint(
                    "select a row by its label with `--variant`, or change a field with `--set`",
                ));
            }
            // A sweep adds a program to the scenario's variants, and a campaign runs it alone.
            let load =
                |placement| saved::require(path, &all, "open a run of", (self.program, placement), output);
            let swept = load(Placement::BesideVariants).or_else(|_| load(Placement::Alone))?;
            Loaded::of_row(sweeps::row_source(row, &swept)?, row.variant(), self.program.to_program()?)
        };
        let chaos = ChaosArg::new(row.chaos_version().is_some());
        Ok((loaded.select(self.overrides, &chaos, unswept, Some(seed), output)?, Some(seed)))
    }

    /// Loads the scenario of a seed that this build would draw differently, if the sweep file has kept it.
    fn load_kept(
        &self,
        path: &Path,
        row: Row<'_>,
        seed: u64,
        output: &Output,
    ) -> Result<Option<Loaded>, CliError> {
        // The file may be untrusted, so its text must not be taken for a path, or name one.
        let is_inline = |text: &String| {
            text.starts_with('{')
                && text.ends_with('}')
                && !Path::new(text).exists()
                && delay_files(text).is_empty()
        };
        let Some(text) = row.kept_scenario(seed).filter(is_inline) else { return Ok(None) };

        let mut loaded = self.request(Some(text.as_ref()), Flags::default()).load(output)?;
        loaded.source.name = source::quote_path(path, output.style);
        let note =
            format!("this build draws another scenario for seed {seed}, so the one in the file is used");
        output.notify(Notice::note("saved-scenario", note));
        loaded.select(self.overrides, &ChaosArg::default(), None, Some(seed), output).map(Some)
    }

    /// Returns the name of the scenario that a seed draws for the mode of a campaign's row.
    fn case_name(&self, row: Row<'_>, seed: u64, style: Style) -> Result<OsString, CliError> {
        let mut evaluator = study::evaluator();
        if let Some(program) = self.program.to_program()? {
            evaluator = program.evaluator(&evaluator, style)?;
        }
        sweeps::case_name(row, seed, &evaluator.context()).map(OsString::from).ok_or_else(|| {
            CliError::usage(format!("this executable cannot run the mode `{}`", row.label()))
                .with_hint("use the one that ran the campaign, and repeat its `--bin` if it had one")
        })
    }
}

/// Returns the first row, and says so if there are others or if the run has a variant that is `unswept`.
fn choose_row<'a>(selected: &'a Results, unswept: Option<&str>, output: &Output) -> Row<'a> {
    let mut rows = selected.rows();
    let first = rows.next().expect("a selection has a row");
    if let Some(variant) = unswept {
        let text =
            format!("the sweep has no row of `{variant}`, so the settings are those of `{}`", first.label());
        output.notify(Notice::note("selected-row", text));
    } else if let Some(other) = rows.next() {
        let label = source::quote(other.label().as_ref(), output.style);
        output.notify(
            Notice::note("selected-row", format!("this is a run of the row `{}`", first.label()))
                .with_hint(format!("select another by its label, as in `--variant {label}`")),
        );
    }
    first
}

/// Only a regular file is examined, because a pipe cannot be read twice.
fn is_sweep_file(path: &Path) -> bool {
    if !path.is_file() {
        return false;
    }
    let mut start = [0; SWEEP_HEADER.len()];
    let has_header =
        File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == SWEEP_HEADER;
    has_header || path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("csv"))
}
