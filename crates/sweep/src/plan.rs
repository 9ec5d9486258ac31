//! Plans a sweep: validates its options, prepares its rows and opens its file.

use std::borrow::Cow;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anachron_experiment::Experiment;
use anachron_experiment::metrics::{CustomMetric, is_about_requests_to_node, statistic_names};
use anachron_files::{Outputs, display_path};
use anachron_loader::{Delays, PROGRAM_STRATEGY, Source, ensure_memory};
use anachron_report::notice::Notice;
use anachron_sorted::SortedMap;
use anachron_sweep_output::Error as ResultsError;
use anachron_sweep_output::criterion::parse_expectation;
use anachron_sweep_output::file::{StoredSweep, SweepFile};
use anachron_sweep_output::header::{Case, Header};
use anachron_sweep_output::modes::CAMPAIGN;
use anachron_sweep_output::provenance::HOST_SIMULATION;
use anachron_sweep_output::replay::Replay;
use anachron_sweep_output::saved_notes::When;
use anachron_vocabulary::Diagnostic;

use super::build_id::{build_id, is_newer_than_executable};
use super::census::{self, Census};
use super::describe::{
    ensure_known_generator, header_of_scenario, header_with_one_row, note_settings, source_of,
};
use super::drawn::DrawnRow;
use super::fixed::FixedRow;
use super::modes::ModeSettings;
use super::rerun::replay_of;
use super::rows::Cases;
use super::saved::{Loaded, Programs};
use super::{
    Criterion, Error, FileHashes, Limits, Mismatch, Options, Results, Storage, Sweep, fault_names, identity,
    measure,
};
use crate::context::{Context, StrategyMode};

impl Sweep {
    /// Plans a sweep, and loads any results that its file already holds.
    ///
    /// # Errors
    /// Fails if an option is invalid, or if the file is unusable or belongs to another sweep.
    pub fn new(source: &Source, options: &Options) -> Result<Self, Error> {
        let resumed = read_resumed(options)?;
        let mut header = header_of_scenario(source, options, resumed.as_ref().map(|stored| &stored.header))?;
        // The varied values of a resumed file may name any path, so their delays come from its copies.
        let mut source = Cow::Borrowed(source);
        if let Some(stored) = resumed.as_ref().filter(|_| options.parameters.is_empty()) {
            let copies = stored.header.replay.as_ref().map(Replay::delays);
            source.to_mut().restrict_delays(copies.unwrap_or(&Delays::new()));
        }
        let source = &*source;
        let rows = prepare_rows(source, &header)?;
        record_origin(&mut header, source, &rows, options)?;

        let notices = option_notes(&rows);
        let mut sweep = Self::from_rows(header, rows, options.limits)?;
        for notice in notices.into_iter().chain(sweep.service_time_note()) {
            sweep.results.header.add_note(notice.clone(), When::Always);
            sweep.notify(notice);
        }
        sweep.with_storage(options, resumed, None)
    }

    fn service_time_note(&self) -> Option<Notice> {
        let metrics = &self.results.header.metrics;
        let (text, hint) = self.fixed_rows().find_map(|row| row.experiment.measurement_warning(metrics))?;
        Some(Notice::note("omitted-service-time", text).with_hint(hint))
    }

    /// Plans a campaign, with a row for each mode.
    pub fn of_modes(
        context: &Context<'_>,
        modes: &[StrategyMode],
        settings: ModeSettings<'_>,
        options: &Options,
    ) -> Result<Self, Error> {
        let resumed = read_resumed(options)?;
        let has_program = !context.program_command.is_empty();
        let digest = settings.digest(context.program_command);
        let header = Header {
            host: has_program.then_some(HOST_SIMULATION),
            scripts: has_program.then(|| FileHashes::of_program(context.program_files)),
            cases: modes.iter().map(|(_, mode)| Case::new(mode.name)).collect(),
            campaign: Some(settings.to_stored()),
            criterion: Criterion::Guarantees,
            stated_criterion: Some(Criterion::Guarantees),
            build: Some(build_id(options.commit, modes.iter().any(|(entry, _)| is_linked_in(entry.name)))),
            ..header_with_one_row(CAMPAIGN, &digest, options, resumed.as_ref().map(|stored| &stored.header))?
        };
        let inputs: Vec<&Path> = context.program_files.iter().map(PathBuf::as_path).collect();
        let mut sweep = Self::from_header(header, Outputs::new(&inputs), options.limits)?;
        sweep.rows = mode_rows(modes, settings)?;
        sweep.with_storage(options, resumed, None)
    }

    /// Plans a search by `test` or `cluster`, whose input `name` and `digest` identify. Its file must not overwrite
    /// any of `inputs`.
    pub fn with_rows(
        (name, digest): (&str, &str),
        rows: &[&str],
        inputs: &[&Path],
        programs: Option<&Programs>,
        options: &Options,
    ) -> Result<Self, Error> {
        let resumed = read_resumed(options)?;
        let header = Header {
            host: programs.map(|_| HOST_SIMULATION),
            scripts: programs.and_then(|programs| programs.scripts.clone()),
            cases: rows.iter().copied().map(Case::new).collect(),
            ..header_with_one_row(name, digest, options, resumed.as_ref().map(|stored| &stored.header))?
        };
        Self::from_header(header, Outputs::new(inputs), options.limits)?
            .with_storage(options, resumed, programs)
    }

    /// Prepares to run the seeds of a saved sweep again. `source` is its scenario, unless it is a sweep of modes.
    pub(super) fn of_saved(
        stored: &StoredSweep,
        source: Option<&Source>,
        context: &Context<'_>,
    ) -> Option<Self> {
        let header = &stored.header;
        let Some(recorded) = &header.campaign else {
            let rows = prepare_rows(source?, header).ok()?;
            return Self::from_rows(header.clone(), rows, context.limits).ok();
        };
        let modes =
            header.cases.iter().map(|case| context.find_mode(&case.variant)).collect::<Option<Vec<_>>>()?;
        let sweep = Self::from_header(header.clone(), Outputs::new(&[]), context.limits).ok()?;
        Some(Self { rows: mode_rows(&modes, ModeSettings::of_recorded(recorded).ok()?).ok()?, ..sweep })
    }

    /// Plans a sweep that has no file. `rows` has one element per case of the header.
    pub(super) fn from_rows(
        mut header: Header,
        mut rows: Vec<FixedRow>,
        limits: Limits,
    ) -> Result<Self, Error> {
        let outputs = Outputs::new(&rows[0].source.input_files());
        // The census needs only a run's own results, so even a chaos sweep can count it. A custom metric hides a part with its name.
        let is_census = |name: &String| {
            let is_custom =
                rows[0].experiment.own.iter().any(|custom| name.split('.').next() == Some(&custom.name));
            !is_custom && !census::expand(name, None).is_empty()
        };
        let (counted, measured): (Vec<_>, Vec<_>) = header.metrics.iter().cloned().partition(is_census);
        if header.chaos.is_some() && !(measured.is_empty() && header.custom_metrics.is_empty()) {
            let message = Diagnostic::new("metrics need the same environment for every seed")
                .with_hint("remove `--chaos`, or remove the metrics to plot the rate of violations");
            return Err(Error::Syntax(message));
        }
        if header.statistics.is_empty() {
            let experiments: Vec<&Experiment> = rows.iter().map(|row| &row.experiment).collect();
            header.metrics = measure::select_for_rows(&experiments, &measured)?;
            header.statistics = measure::union(&experiments, |row| statistic_names(row, &header.metrics));
            let models: Vec<_> = experiments.iter().map(|experiment| experiment.options.model).collect();
            let models = header.chaos.is_none().then_some(&models[..]);
            for name in counted.iter().flat_map(|name| census::expand(name, models)) {
                if !header.statistics.contains(&name) {
                    header.statistics.push(name);
                }
            }
            header.metrics.extend(counted);
        }
        let is_chaos = header.chaos.is_some();
        header.faults = rows.iter().map(|row| fault_names::of_row(&row.source, is_chaos)).collect();
        let is_about_node =
            |name: &String| rows.iter().any(|row| is_about_requests_to_node(&row.experiment, name));
        header.metric_version = header.current_metric_version(header.statistics.iter().any(is_about_node));
        for FixedRow { experiment, census, .. } in &mut rows {
            *census = Census::new(&header.statistics);
            ensure_memory(experiment, limits.threads.get())?;
            experiment.prepare_only_for(&header.statistics);
        }

        let to_cases = |row: FixedRow| match header.chaos {
            Some(_) => Ok(Cases::Drawn(Box::new(DrawnRow::of_scenario(row)?))),
            None => Ok(Cases::Fixed(Box::new(row))),
        };
        let rows = rows.into_iter().map(to_cases).collect::<Result<_, Error>>()?;
        Ok(Self { rows, ..Self::from_header(header, outputs, limits)? })
    }

    fn from_header(header: Header, outputs: Outputs, limits: Limits) -> Result<Self, Error> {
        header.expect.as_deref().map(parse_expectation).transpose()?;
        Ok(Self {
            criterion: header.criterion,
            results: Results::new(header, None)?,
            rows: Vec::new(),
            runner: None,
            lookahead: None,
            limits,
            time: None,
            outputs,
            file: None,
            stored: None,
            loaded: None,
            notices: Vec::new(),
            warnings: Vec::new(),
        })
    }

    /// Opens the sweep's file, and loads the results that it holds.
    fn with_storage(
        mut self,
        options: &Options,
        resumed: Option<StoredSweep>,
        programs: Option<&Programs>,
    ) -> Result<Self, Error> {
        self.time = options.time;
        for note in &options.notes {
            self.results.header.add_note(note.clone(), When::Always);
        }
        self.file =
            options.storage.path().map(|path| SweepFile::open(path, &mut self.outputs)).transpose()?;
        self.stored = match &options.storage {
            Storage::Create(path) => read_finished(path, &self.results.header).map_err(Error::occupied)?,
            _ => resumed.map(|stored| self.validate_resumed(stored)).transpose()?,
        };
        let Some(stored) = &self.stored else { return Ok(self) };

        let Results { header, progress, .. } = &mut self.results;
        if let Some(saved) = &stored.progress {
            progress.clone_from(saved);
        }
        for (row, tally) in self.rows.iter().zip(&mut progress.tallies) {
            if let Some(own) = row.own() {
                own.experiment.update_coverage(&mut tally.coverage);
            }
        }
        // A commit determines the runs of strategies, unless they were edited and rebuilt after the sweep.
        let is_current = options.commit.is_some()
            && header.host.is_none()
            && header.build == stored.header.build
            && is_newer_than_executable(&stored.path);
        self.loaded = match programs {
            Some(programs) => Loaded::of_programs(stored, programs)?,
            None if is_current && stored.is_complete() => None,
            None => Loaded::of_strategies(stored, header.build.as_deref()),
        };

        header.keep_origin(&stored.header);
        for notice in self.loaded.as_ref().map(|loaded| loaded.notices.clone()).unwrap_or_default() {
            self.notify(notice);
        }
        Ok(self)
    }

    fn validate_resumed(&mut self, mut stored: StoredSweep) -> Result<StoredSweep, Error> {
        let adds_seeds = adds_seeds(&self.results.header, &stored, self.time.is_some());
        if adds_seeds && let Some(progress) = &mut stored.progress {
            progress.is_complete = false;
        }
        // No run is added to a complete sweep, so it keeps its definitions.
        if stored.is_complete() {
            self.results.header.metric_version = stored.header.metric_version;
        }
        let (header, path) = (&self.results.header, stored.path.clone());
        let seeds = stored.header.seeds();
        let seed_mismatch =
            (seeds != header.seeds() && !adds_seeds).then(|| Mismatch::Seeds(covered_seeds(&stored)));
        if let Some(mismatch) = seed_mismatch.or_else(|| header.mismatch(&stored.header)) {
            return Err(Error::ResumeMismatch { path, mismatch });
        }
        if header.is_unlimited() && self.time.is_none() && header.stop_at.is_none() && !stored.is_complete() {
            return Err(Error::Endless(path));
        }
        if let Some(reason) = stored.corruption.clone() {
            let Some(progress) = &stored.progress else {
                return Err(Error::ResumeCorrupted { path, reason });
            };
            let (path, seed) = (display_path(&path), progress.next_seed);
            self.notify(Notice::note("damaged-file", format!("{path}: {reason}; resuming from seed {seed}")));
        }
        // The columns of the file cannot change.
        self.results.header.statistics.clone_from(&stored.header.statistics);
        Ok(stored)
    }
}

/// Records what a merge or a replay needs to know about the rows, and the build that runs them.
fn record_origin(
    header: &mut Header,
    source: &Source,
    rows: &[FixedRow],
    options: &Options,
) -> Result<(), Error> {
    for row in rows {
        let faults = &row.source.scenario.fault_plan;
        header.crashes_all |=
            faults.max_down.is_none() && faults.recurring().any(|fault| fault.kind.name() == "crash-all");
    }
    header.delay_hash = identity::delay_hash(source, &header.cases)?;
    header.replay = replay_of(source, rows);
    header.state_criterion(options.criterion);
    note_settings(header, &rows[0].source, &options.variants);
    header.build =
        Some(build_id(options.commit, rows.iter().any(|row| is_linked_in(&row.variant.strategy.name))));
    Ok(())
}

/// Returns a note for each row whose strategy has doubtful options.
fn option_notes(rows: &[FixedRow]) -> Vec<Notice> {
    let warnings = rows.iter().filter_map(|FixedRow { source, variant, .. }| {
        source
            .strategies
            .iter()
            .find(|entry| entry.name == variant.strategy.name)?
            .option_warning(&variant.strategy)
    });
    warnings.map(|text| Notice::note("doubtful-options", text)).collect()
}

/// Applies the settings of each case of a header to `source`.
pub(super) fn sources_of_rows(
    source: &Source,
    header: &Header,
) -> impl Iterator<Item = Result<Arc<Source>, Error>> {
    // A scenario holds all its variants, so a copy for each would take quadratic time and memory.
    let mut sources: SortedMap<String, Arc<Source>> = SortedMap::new();
    header.cases.iter().map(move |case| {
        let settings = serde_json::json!([case.parameters, case.extra_nodes]).to_string();
        let source = match sources.get(&settings) {
            Some(shared) => Arc::clone(shared),
            None => Arc::new(source_of(header, case, source)?),
        };
        sources.insert(settings, Arc::clone(&source));
        Ok(source)
    })
}

/// Prepares the scenario of each case of a header.
fn prepare_rows(source: &Source, header: &Header) -> Result<Vec<FixedRow>, Error> {
    let custom = header.custom_metrics.iter().map(|text| CustomMetric::parse(text).map_err(Error::Syntax));
    let custom = custom.collect::<Result<Vec<_>, _>>()?;

    let rows = header.cases.iter().zip(sources_of_rows(source, header)).map(|(case, source)| {
        let source = source?;
        let variant = source.variant(Some(&case.variant))?.clone();
        let mut experiment = source.experiment(&variant)?;
        experiment.own.clone_from(&custom);
        Ok(FixedRow::new(source, variant, experiment))
    });
    rows.collect()
}

fn mode_rows(modes: &[StrategyMode], settings: ModeSettings<'_>) -> Result<Vec<Cases>, Error> {
    modes.iter().map(|&mode| Ok(Cases::Drawn(Box::new(DrawnRow::of_mode(mode, settings)?)))).collect()
}

/// Returns whether a strategy is the user's own, and part of this executable.
fn is_linked_in(strategy: &str) -> bool {
    strategy != PROGRAM_STRATEGY && !anachron_strategies::is_built_in(strategy)
}

/// Returns whether a sweep can continue a stored one beyond its last seed.
fn adds_seeds(new: &Header, stored: &StoredSweep, has_time: bool) -> bool {
    let old = &stored.header;
    let complete = stored.progress.iter().filter(|progress| progress.is_complete);
    let has_stopped =
        complete.flat_map(|progress| &progress.tallies).any(|tally| tally.has_met_stop_condition(old));
    let goes_further = match (old.is_unlimited(), new.is_unlimited()) {
        (true, true) => has_time,
        (true, false) => covered_seeds(stored).end <= new.end_seed,
        (false, _) => old.end_seed < new.end_seed,
    };
    old.shard.is_none()
        && new.shard.is_none()
        && old.first_seed == new.first_seed
        && goes_further
        && !has_stopped
}

/// Returns the seeds of a stored sweep. Those of an unlimited one are the seeds that it has run.
pub(super) fn covered_seeds(stored: &StoredSweep) -> Range<u64> {
    if stored.header.is_unlimited() { finished_seeds(stored) } else { stored.header.seeds() }
}

/// Returns the seeds whose results a file holds.
pub(super) fn finished_seeds(stored: &StoredSweep) -> Range<u64> {
    let first = stored.header.first_seed;
    first..stored.progress.as_ref().map_or(first, |progress| progress.next_seed)
}

/// Reads the file to resume, if there is one. Fails if this build does not have its generator.
fn read_resumed(options: &Options) -> Result<Option<StoredSweep>, Error> {
    let Storage::Resume(path) = &options.storage else { return Ok(None) };
    let stored = StoredSweep::read(path)?;
    if let Some(stored) = &stored {
        ensure_known_generator(&stored.header)?;
    }
    Ok(stored)
}

/// Reads the file at `path` if it holds this sweep in full, and fails if it holds anything else. Returns `None`
/// unless `path` is a non-empty regular file.
fn read_finished(path: &Path, header: &Header) -> Result<Option<StoredSweep>, Error> {
    let Some(stored) = StoredSweep::read_existing_output(path)? else { return Ok(None) };
    let (old, path) = (&stored.header, path.to_owned());
    let same_seeds = (old.seeds(), old.shard) == (header.seeds(), header.shard);
    if let Some(mismatch) =
        header.mismatch(old).or((!same_seeds).then(|| Mismatch::Seeds(covered_seeds(&stored))))
    {
        return Err(Error::DifferentSweep { path, mismatch });
    }
    match (&stored.progress, &stored.corruption) {
        // The file does not record its time, so a longer search would pass on the seeds of a shorter one.
        (Some(progress), _) if progress.is_complete && old.is_unlimited() => {
            let reason = Diagnostic::new("it already holds a search that was limited by time")
                .with_hint("add seeds with `--resume` and `--time`");
            Err(ResultsError::Invalid { path, reason }.into())
        }
        (Some(progress), _) if progress.is_complete => Ok(Some(stored)),
        (None, Some(reason)) => Err(ResultsError::Invalid {
            path,
            reason: Diagnostic::new(reason).with_hint("restore the file from a backup"),
        }
        .into()),
        _ => Err(Error::Unfinished(path)),
    }
}
