//! `anachron sweep`: runs a scenario with many seeds.

mod errors;
mod render;
pub(super) mod report;
pub(super) mod saved;
pub(super) mod search;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::ops::ControlFlow;
use std::path::{PathBuf, absolute};

use anachron::scenarios::{self, Change, Flags, Number, Source};
use anachron::sweeps::{Results, Sweep};
use anachron_report::number::{count, thousands};
use anachron_report::{Style, jsonl, text, verdict};

use crate::args::{ChaosArg, ProgramArgs, SweepArgs, VariedParameter};
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, request_stop};
use crate::output::{Output, note};
use crate::output_target::display_path;
use crate::program::{self, Loaded, Placement, Request};
use crate::progress::Progress;
use crate::{caveats, source};
pub(super) use anachron::sweeps::text::{dash, exercised};
pub(crate) use render::note_warnings;
pub(super) use render::{print_causes, print_results, print_warnings};
use report::Requested;
use search::{Examples, Search, Target, View};

pub(crate) fn sweep(args: &SweepArgs, output: &mut Output) -> Result<Exit, CliError> {
    if args.report.is_some() {
        caveats::start();
    }
    let subject = Subject {
        scenario: args.scenario.as_deref(),
        flags: args.flags.to_flags(),
        set: &args.overrides.set,
        vary: &args.vary,
        chaos: &args.chaos,
        program: &args.program,
        placement: Placement::BesideVariants,
    };
    let mut options = args.to_options();
    let mut view = View::default();
    let saved = if subject.is_unspecified() { args.search.saved()? } else { None };
    let source = match &saved {
        Some((path, results)) => {
            options.criterion = results.criterion();
            view = View::take_from(&mut options);
            saved::resume(path, results, (&args.program, subject.placement), output.style)?
        }
        None => subject.load(output.style)?,
    };
    let advice = if saved.is_none() { chaos_advice(&source, args, output.style) } else { None };
    let requested = Requested {
        command: "sweep",
        markdown: None,
        html: args.report.as_deref(),
        junit: args.junit.as_deref(),
        plot: args.plot.as_deref(),
        style: &args.style,
        is_strict: args.strict,
    };
    let examples = if !args.verbose && args.program.bin.is_none() && args.expect.is_none() {
        Examples::First
    } else if is_measurement(args) || args.expect.is_some() {
        Examples::None
    } else {
        Examples::All
    };
    Search {
        target: Target::Scenario(Box::new(source)),
        options,
        view,
        requested,
        cases: args.cases.as_deref(),
        examples,
        advice,
    }
    .run(output)
}

/// The arguments that say what a sweep or a campaign runs.
pub(super) struct Subject<'a> {
    pub scenario: Option<&'a OsStr>,
    pub flags: Flags,
    pub set: &'a [Change],
    pub vary: &'a [VariedParameter],
    pub chaos: &'a ChaosArg,
    pub program: &'a ProgramArgs,
    pub placement: Placement,
}

impl Subject<'_> {
    /// Returns whether the arguments leave the scenario to a file that is resumed.
    pub(super) fn is_unspecified(&self) -> bool {
        self.scenario.is_none()
            && self.flags == Flags::default()
            && self.set.is_empty()
            && self.vary.is_empty()
    }

    pub(super) fn load(&self, style: Style) -> Result<Source, CliError> {
        let Self { scenario, set, vary, chaos, program, placement, .. } = *self;
        if scenario.is_none() && self.flags.strategies.is_empty() && program.bin.is_none() {
            let hint = if self.is_unspecified() {
                "the file does not exist yet, so name a scenario or a `--strategy` to start it"
            } else {
                "name a scenario or a `--strategy`, or remove the flags, `--set` and `--vary` to continue what `--resume` has saved"
            };
            return Err(CliError::usage("there is no scenario to run").with_hint(hint));
        }
        ensure_distinct_values(vary, program)?;

        let changes: Vec<Change> =
            set.iter().cloned().chain(vary.iter().flat_map(VariedParameter::settings)).collect();
        let request =
            Request { scenario, flags: self.flags.clone(), chaos, program, placement, changes: &changes };
        let Loaded { source, flags, .. } = request.load(style)?;
        let source = self.with_overrides(&source, &flags)?;
        program::print_notes(&source);

        let scales_scenario = |path: &str| ["latency", "jitter", "duration", "operations"].contains(&path);
        if scenario.is_none()
            && let Some(varied) = vary.iter().find(|varied| scales_scenario(&varied.path))
        {
            let name = &varied.path;
            note(&format!(
                "note: unlike `--{name}`, `--vary {name}` does not adjust the timeouts or the workload\n\
                 hint: also pass `--{name}` with the largest value, to adjust them for all rows"
            ));
        }
        Ok(source)
    }

    /// Applies the flags and `--set`. If the result is valid only together with a varied field, also applies each field's first value,
    /// which every row then overrides.
    fn with_overrides(&self, source: &Source, flags: &Flags) -> Result<Source, scenarios::Error> {
        source.with_flags(flags, self.set).or_else(|error| {
            let first_values = self.vary.iter().filter_map(|varied| varied.changes.first());
            let changes: Vec<_> = self.set.iter().chain(first_values).cloned().collect();
            source.with_flags(flags, &changes).or(Err(error))
        })
    }
}

fn is_measurement(args: &SweepArgs) -> bool {
    !args.metrics.is_empty() || !args.define.is_empty() || args.plot.is_some()
}

/// Returns what a search with a random workload holds fixed, and the command that draws it.
fn chaos_advice(source: &Source, args: &SweepArgs, style: Style) -> Option<String> {
    // A measurement or a comparison holds its environment fixed on purpose.
    if is_measurement(args) || !args.vary.is_empty() || !args.extra_nodes.is_empty() || args.expect.is_some()
    {
        return None;
    }
    let source = source.with_changes(&[], &args.overrides.bugs).ok()?;
    let fixed = source.held_fixed()?;
    let variants =
        args.variant.iter().map(|name| format!(" --variant {}", source::quote(name.as_ref(), style)));
    let command = variants.fold(source.chaos_command(), |command, variant| command + &variant)
        + source.program_command();
    Some(format!("{}Vary them: {command}\n", text::paragraph("Held fixed: ", &fixed, style)))
}

/// Fails if two values of a field are the same number, such as `0.01` and `1/100`. Data files could not tell their rows apart.
pub(crate) fn ensure_distinct_values(
    vary: &[VariedParameter],
    program: &ProgramArgs,
) -> Result<(), CliError> {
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

/// Fails if the file for a search's results is also named as another output.
pub(super) fn ensure_distinct<const N: usize>(
    file: Option<&PathBuf>,
    others: [&Option<PathBuf>; N],
) -> Result<(), CliError> {
    let resolve = |path: &PathBuf| path.canonicalize().or_else(|_| absolute(path)).ok();
    match file.filter(|file| others.into_iter().flatten().any(|other| resolve(other) == resolve(file))) {
        Some(file) => {
            Err(CliError::usage(format!("`{}` is named as two different outputs", display_path(file))))
        }
        None => Ok(()),
    }
}

/// Shows the progress of the remaining seeds of a search.
pub(super) fn show_progress(task: &str, sweep: &Sweep, output: &Output) -> Progress {
    match sweep.remaining_seeds() {
        seeds if seeds.end == u64::MAX => Progress::start(task, output.style),
        seeds => Progress::for_seeds(task, seeds.end - seeds.start, output.style),
    }
}

/// Prints a heading and runs a sweep, showing its progress.
pub(super) fn run(sweep: &mut Sweep, output: &mut Output) -> Result<Results, CliError> {
    print_heading(sweep.results(), output)?;
    let progress = show_progress(sweep.results().scenario(), sweep, output);
    let mut printed = Ok(());
    let results = sweep.search(&INTERRUPTED, &mut |runs| {
        progress.advance();
        if runs.iter().any(|run| run.has_failed()) {
            progress.record_violation();
        }
        printed = runs.iter().try_for_each(|run| output.json_line(|| run.to_json()));
        if printed.is_ok() {
            return ControlFlow::Continue(());
        }
        request_stop();
        ControlFlow::Break(())
    });
    printed?;
    Ok(results?)
}

fn print_heading(results: &Results, output: &mut Output) -> Result<(), CliError> {
    let (version, scenario, seeds) = (env!("CARGO_PKG_VERSION"), results.scenario(), results.seeds());
    let start = jsonl::Start {
        command: "sweep",
        version,
        scenario: Some(scenario),
        variant: None,
        seed: Some(seeds.start),
    };
    output.json_line(|| jsonl::start(&start))?;
    let variants = results.variants().len() as u64;
    let mut parts = vec![scenario.to_owned(), count(variants, "variant")];
    if results.rows().any(|row| !row.parameters().is_empty()) {
        parts.push(count(results.rows().len() as u64 / variants, "configuration"));
    }
    parts.push(match seeds.end - seeds.start {
        0 => "no seeds".to_owned(),
        1 => format!("seed {}", seeds.start),
        u64::MAX => "seeds from 0".to_owned(),
        length => format!("{} seeds ({} to {})", thousands(length), seeds.start, seeds.end - 1),
    });
    parts.push(format!("anachron {version}"));
    output.text(&verdict::footer(&parts, output.style))?;
    Ok(output.flush()?)
}
