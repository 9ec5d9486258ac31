//! Loads and modifies a scenario, prepares its variants to run, and builds their replay commands.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::campaign::find_mode;
use anachron_experiment::memory::memory_allowance;
use anachron_experiment::{ENGINE, Experiment, ExperimentError, campaign, matrix};
use anachron_report::Style;
use anachron_scenario::{
    Alternative, CaptionSegment, Change, Document, Scenario, ScenarioError, ScenarioErrors, Strategy,
    Variant, format_file,
};
use anachron_strategies::{Declared, StrategyEntry, built_in_strategies, option_warning};
use anachron_trace::Fingerprint;
use anachron_vocabulary::Diagnostic;
use serde_json::{Map, Value as Json};

use super::chaos::{Named, chaos_runner, is_within, named_paths, undrawable};
use super::delays::DelayFiles;
use super::error::locate_error;
use super::flag_lists::FlagLists;
use super::flags::{give_way, with_scaled_flags};
use super::operator::{add_operator_of_flags, before_changes};
use super::overrides::changed_document;
use super::{
    BuiltIn, Delays, Error, FlagList, Flags, PROGRAM_STRATEGY, ProgramInfo, Suggestion, built_in,
    catalogue_ids, closest, delays, quote, quote_path, related, scripts,
};

/// The estimated memory that a run and its check need per operation.
const BYTES_PER_OPERATION: usize = 256;

/// The ID of a scenario that has neither an `id` nor a file, and its name in errors.
const UNNAMED: &str = "scenario";

/// A scenario, the document that it comes from, and the strategies that it may name.
#[derive(Clone)]
pub struct Source {
    /// The scenario, with all changes applied.
    pub scenario: Scenario,
    /// The path of the file. For a built-in scenario, this is its path in the repository, such as
    /// `scenarios/ID.json`. For a scenario with no file, it is the ID.
    pub file: String,
    /// The ID or path that loads the scenario, quoted for a shell.
    pub name: String,
    /// The built-in scenario with the same ID, if this is a modified copy of it.
    pub original: Option<Arc<Scenario>>,
    /// The fields of the file, with all changes applied except injected bugs.
    pub document: Arc<Document>,
    /// The scenario that `document` resolves to, without injected bugs, and with the strategies' names as they are written.
    /// It is `None` if the document has not been resolved.
    pub(super) stated: Option<Arc<Scenario>>,
    /// The strategies that variants may name.
    pub strategies: &'static [StrategyEntry],
    /// The executable name used in replay commands. The default is `anachron`.
    pub executable: String,
    /// The file that the scenario was read from. Unlike `file`, it need not be UTF-8.
    pub path: Option<PathBuf>,
    /// That file before any change, with its delays inlined.
    pub file_document: Option<Arc<Document>>,
    /// A script as it was written. The text of a changed document is JSON, whose lines the user has never seen.
    pub(super) script: Option<Arc<Document>>,
    /// The options that a replay command needs, each with a leading space.
    pub options: String,
    /// The node program that the strategy `program` refers to.
    pub program: Option<ProgramInfo>,
    pub(super) named: Named,
    /// The strategy of the first variant before any change, with which other runs of a script are compared.
    pub first_strategy: Strategy,
    /// The other strategies about which a script makes statements. They can be selected like variants, and `catalogue` verifies
    /// them. There are none once a change has replaced the script's own strategy.
    pub alternatives: Vec<Alternative>,
    /// The files of delays that overrides have named.
    pub delay_files: Arc<DelayFiles>,
    /// The scenarios of a sweep's other rows, if some flags have several values.
    pub(super) flag_lists: Arc<FlagLists>,
    /// The names of the [commands](super::operator) that flags have added for manual failover.
    pub(super) added_promotions: Vec<String>,
    injected_bugs: Vec<String>,
}

impl Source {
    /// Loads a scenario that uses the built-in strategies.
    ///
    /// A name with an extension or a directory is a path. Any other name is first looked up as the ID of a built-in scenario,
    /// a campaign or a cell of the guarantee matrix, and is treated as a path if none matches. A name in braces is the
    /// scenario's JSON text, unless such a file exists.
    ///
    /// # Errors
    /// Fails if the scenario does not exist, cannot be read or is invalid.
    pub fn load(name: impl AsRef<OsStr>) -> Result<Self, Error> {
        // The caller may still set `strategies`, whose names take precedence over aliases.
        Self::open(name.as_ref(), built_in_strategies())
    }

    /// Like [`load`](Self::load), but looks up each variant's strategy in `strategies`.
    ///
    /// # Errors
    /// Fails if the scenario does not exist, cannot be read or is invalid.
    pub fn load_with(name: impl AsRef<OsStr>, strategies: &'static [StrategyEntry]) -> Result<Self, Error> {
        let mut source = Self::open(name.as_ref(), strategies)?;
        source.resolve_strategy_names();
        Ok(source)
    }

    fn open(name: &OsStr, strategies: &'static [StrategyEntry]) -> Result<Self, Error> {
        let path = Path::new(name);
        let is_path = path.extension().is_some() || path.components().count() > 1;
        let id = path.to_str().filter(|_| !is_path);
        let generate = |id| {
            campaign::scenario_text(strategies, id)
                .or_else(|| matrix::MatrixScenario::parse(id).map(|scenario| scenario.text(strategies)))
        };
        let inline =
            path.to_str().filter(|text| text.starts_with('{') && text.ends_with('}') && !path.exists());
        let source = if let Some(built_in_scenario) = id.and_then(built_in) {
            Self { file: built_in_scenario.repository_path(), ..Self::parse(built_in_scenario.text)? }
        } else if let Some(text) = inline.map(str::to_owned).or_else(|| id.and_then(generate)) {
            // Unlike the scenario's ID, the name includes any injected bug.
            Self { name: quote(name, Style::default()), ..Self::parse(text)? }
        } else if is_path || path.exists() {
            Self::read(path)?
        } else if let Some(script) = id.and_then(scripts::find) {
            Self::of_script(script)?
        } else if let Some(missing) = id.and_then(super::MissingGenerator::of_case) {
            return Err(missing.into());
        } else {
            let name = path.to_string_lossy().into_owned();
            return Err(Error::NotFound { suggestion: suggest(path, &name, strategies), name });
        };
        Ok(Self { strategies, ..source })
    }

    /// Replaces the names of modes and aliases in the variants, but not in the text, with the strategies that they stand for.
    pub(super) fn resolve_strategy_names(&mut self) {
        let mut variants = std::mem::take(&mut self.scenario.variants);
        for written in
            variants.iter_mut().map(|variant| &mut variant.strategy).chain([&mut self.first_strategy])
        {
            if let Some(resolved) = Experiment::resolve_strategy(self.strategies, written, &self.scenario) {
                *written = resolved;
            }
        }
        self.scenario.variants = variants;

        self.alternatives.clear();
        if self.scenario.variants[0].strategy == self.first_strategy {
            self.alternatives =
                Experiment::alternatives(self.strategies, &self.scenario, &self.first_strategy);
        }
    }

    /// Makes each of the [`alternatives`](Self::alternatives) a variant of the scenario.
    pub fn add_alternatives(&mut self) {
        for Alternative { variant, .. } in &self.alternatives {
            if self.scenario.variant(&variant.name).is_none() {
                self.scenario.variants.push(variant.clone());
            }
        }
    }

    /// Parses a scenario that is not in a file. It is named after its ID.
    ///
    /// # Errors
    /// Fails if the scenario is invalid.
    pub fn parse(text: impl Into<String>) -> Result<Self, Error> {
        Self::from_text(text.into(), UNNAMED, UNNAMED)
    }

    /// Parses a text that errors call `name`.
    fn from_text(text: String, name: &str, default_id: &str) -> Result<Self, Error> {
        let (document, scenario) =
            Document::parse(text, default_id).map_err(|errors| invalid(name, &errors))?;
        let errors = document.ignored_lines();
        if !errors.is_empty() {
            return Err(Error::Invalid { name: name.to_owned(), errors });
        }
        Ok(Self { stated: Some(Arc::new(scenario.clone())), ..Self::new(scenario, document) })
    }

    /// Resolves fields that were built in code.
    pub(super) fn from_json(fields: Json) -> Result<Self, Error> {
        let document = Document::from_json(fields);
        let scenario = document.resolve(UNNAMED).map_err(|errors| invalid(UNNAMED, &errors))?;
        Ok(Self { stated: Some(Arc::new(scenario.clone())), ..Self::new(scenario, document) })
    }

    pub(crate) fn of_script(script: &BuiltIn) -> Result<Self, Error> {
        let file = format!("scenarios/steps/{}.steps", script.id);
        Ok(Self { file, ..Self::from_text(script.text.to_owned(), script.id, script.id)? })
    }

    /// Wraps a scenario that has no document. It cannot be changed by path, and its errors have no location.
    pub fn of_scenario(scenario: Scenario) -> Self {
        Self::new(scenario, Document::default())
    }

    fn new(scenario: Scenario, document: Document) -> Self {
        let document = Arc::new(document);
        Self {
            file: scenario.id.clone(),
            name: scenario.id.clone(),
            original: original_if_modified(&scenario.id, &document, None),
            first_strategy: scenario.variants[0].strategy.clone(),
            alternatives: Experiment::alternatives(
                built_in_strategies(),
                &scenario,
                &scenario.variants[0].strategy,
            ),
            script: (scenario.has_steps() && scenario.variants.len() == 1).then(|| Arc::clone(&document)),
            scenario,
            document,
            stated: None,
            strategies: built_in_strategies(),
            executable: "anachron".to_owned(),
            path: None,
            file_document: None,
            options: String::new(),
            program: None,
            named: Named::default(),
            delay_files: Arc::default(),
            flag_lists: Arc::default(),
            added_promotions: Vec::new(),
            injected_bugs: Vec::new(),
        }
    }

    fn read(path: &Path) -> Result<Self, Error> {
        let name = quote_path(path, Style::default());
        let bytes = anachron_files::text_file::read_bytes(path)
            .map_err(|source| Error::Read { path: path.to_owned(), source })?;
        let bytes = anachron_files::text_file::decode(bytes);
        let text = str::from_utf8(&bytes).map_err(|error| {
            let before = String::from_utf8_lossy(&bytes[..error.valid_up_to()]);
            let line = before.matches('\n').count() + 1;
            let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
            Error::Encoding { name: name.clone(), line, column }
        })?;
        // Positions count line feeds, but some editors end lines with only a carriage return.
        let text = &if text.contains('\n') { text.to_owned() } else { text.replace('\r', "\n") };
        // A sweep file may be untrusted, so the delay files that it names must not be read.
        if is_sweep_text(text) {
            return Err(Error::Flag(
                Diagnostic::new(format!("{name} is a sweep file, not a scenario")).with_hint(
                    "open one of its runs with `run`, read it with `merge`, or continue it with `--resume`",
                ),
            ));
        }
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        Self::from_file(path, delays::inline(text, path)?, &stem)
    }

    /// Parses the copy of a scenario that the sweep file at `path` holds. `id` applies unless the text has one.
    pub fn from_copy(
        path: &Path,
        text: String,
        id: &str,
        strategies: &'static [StrategyEntry],
    ) -> Result<Self, Error> {
        let mut source = Self { strategies, ..Self::from_file(path, text, id)? };
        source.resolve_strategy_names();
        Ok(source)
    }

    fn from_file(path: &Path, text: String, default_id: &str) -> Result<Self, Error> {
        let name = quote_path(path, Style::default());
        let source = Self::from_text(text, &name, default_id)?;
        Ok(Self {
            file: path.display().to_string(),
            path: Some(path.to_owned()),
            file_document: Some(Arc::clone(&source.document)),
            name,
            ..source
        })
    }

    /// Returns the text of the file. After a change by path, it is compact JSON. It never has the injected bugs.
    pub fn text(&self) -> &str {
        self.document.text()
    }

    /// Returns the same text as strict JSON in canonical form.
    pub fn canonical_text(&self) -> String {
        self.document.canonical_text()
    }

    /// Returns the text as a formatted file, without comments.
    pub fn formatted_text(&self) -> String {
        format_file(self.document.fields())
    }

    /// Returns a copy with some fields changed, and with `bugs` injected into every variant.
    ///
    /// # Errors
    /// Fails if a change does not apply, or if the scenario is invalid after the last one. [`experiment`](Self::experiment) validates the bugs.
    pub fn with_changes(&self, changes: &[Change], bugs: &[String]) -> Result<Self, Error> {
        let mut new = before_changes(self, changes);
        give_way(&mut new, changes);
        new.apply(changes)?;
        new.record_changes(changes);
        if changes.iter().any(|change| change.path.starts_with("steps")) {
            new.script = None;
        }
        add_operator_of_flags(&mut new)?;
        for bug in bugs {
            new.options = format!("{} --inject-bug {}", new.options, quote(bug.as_ref(), Style::default()));
        }
        // Bugs injected by earlier calls are not in the document, so they are all injected here.
        new.injected_bugs.extend_from_slice(bugs);
        if !new.injected_bugs.is_empty() {
            new.alternatives.clear();
        }
        for bug in &new.injected_bugs {
            for variant in new.scenario.variants.iter_mut().filter(|v| !v.strategy.weakenings.contains(bug)) {
                variant.strategy.weakenings.push(bug.clone());
                variant.title = format!("{}, with injected bug {bug}", variant.title);
                variant.result = Some(format!(
                    "This run has the injected bug {bug}, so it may differ from the scenario's description."
                ));
            }
        }
        Ok(new)
    }

    /// Returns a copy to which `flags` and then `changes` have been applied.
    ///
    /// Strategies replace the variants. A variant of the same name is kept, and so are the options of one that names the strategy. Faults are added to the fault plan, and
    /// `none` removes the scenario's own faults.
    ///
    /// # Errors
    /// Fails if a name is unknown, or if the result is invalid.
    pub fn with_flags(&self, flags: &Flags, changes: &[Change]) -> Result<Self, Error> {
        with_scaled_flags(self, flags, changes, 1)
    }

    /// Returns the scenario that a seed draws for a variant, as `--chaos` does. Whatever the file, the flags and the changes name is kept.
    ///
    /// The result has only that variant, with that seed. It may differ between releases.
    ///
    /// ```
    /// # mod anachron { pub use anachron_loader as scenarios; pub use anachron_strategies as strategy; }
    /// use anachron::scenarios::Flags;
    ///
    /// let mut flags = Flags::default();
    /// flags.strategies = vec!["raft".into()];
    /// flags.nodes = Some(5);
    /// let source = flags.to_source(anachron::strategy::built_in_strategies())?;
    /// let drawn = source.with_chaos(source.variant(None)?, 7)?;
    /// assert_eq!(drawn.scenario.cluster.nodes.len(), 5);
    /// # Ok::<(), anachron::scenarios::Error>(())
    /// ```
    ///
    /// # Errors
    /// Fails if the variant is invalid, or rejects what the seed has drawn.
    pub fn with_chaos(&self, variant: &Variant, seed: u64) -> Result<Self, Error> {
        let runner = chaos_runner(self, variant)?;
        let case = runner.generated_case(seed).map_err(|error| undrawable(seed, error.diagnostic()))?;
        let mut drawn = self.clone();
        drawn.options = self.options_with_chaos();
        drawn.set_document(
            Document::of_scenario(&case.scenario).map_err(|error| undrawable(seed, error.into()))?,
            None,
        );
        drawn.scenario.clone_from(&case.scenario);
        drawn.original = None;
        drawn.named = Named::default();
        Ok(drawn)
    }

    /// Makes overrides use the [copies](Flags::saved_delays) of delay files, if `flags` have any.
    pub fn use_saved_delays(&mut self, flags: &Flags) {
        if let Some(saved) = &flags.saved_delays {
            self.delay_files = Arc::new(DelayFiles::Saved(saved.clone()));
        }
    }

    /// Stops further overrides from reading delay files. They may name only those already read, and the `copies`.
    pub fn restrict_delays(&mut self, copies: &Delays) {
        let mut delays = copies.clone();
        delays.extend(self.delay_files.contents());
        self.delay_files = Arc::new(DelayFiles::Saved(delays));

        let mut sources = self.flag_lists.sources.clone();
        for source in &mut sources {
            source.restrict_delays(copies);
        }
        self.flag_lists = Arc::new(FlagLists { lists: self.flag_lists.lists.clone(), sources });
    }

    /// Applies changes to the document, and replaces the scenario with the one that it states, which has no injected bugs.
    /// A document is resolved again only if it has changed, or if the ID has, from which a title may follow.
    pub(super) fn apply(&mut self, changes: &[Change]) -> Result<(), Error> {
        if !changes.is_empty() {
            let (document, stated) = changed_document(self, changes)?;
            self.set_document(document, Some(stated));
        } else if self.stated.as_ref().is_none_or(|stated| stated.id != self.scenario.id) {
            let stated =
                self.document.resolve(&self.scenario.id).map_err(|errors| invalid(&self.name, &errors))?;
            self.stated = Some(Arc::new(stated));
        }
        if let Some(stated) = &self.stated {
            self.scenario = Scenario::clone(stated);
        }
        self.original = original_if_modified(&self.scenario.id, &self.document, self.original.take());
        self.resolve_strategy_names();
        Ok(())
    }

    /// Replaces the document, and what it resolves to if that is known. The scenario stays as it is.
    pub(super) fn set_document(&mut self, document: Document, stated: Option<Scenario>) {
        if built_in(&self.scenario.id).is_some_and(|file| file.text == self.text()) {
            self.original = self.stated.take();
        }
        self.document = Arc::new(document);
        self.stated = stated.map(Arc::new);
        self.named.forget_document();
    }

    /// Replaces the variants without adding to the replay commands.
    pub fn replace_variants(&mut self, variants: Vec<Json>) -> Result<(), Error> {
        let new =
            self.with_changes(&[Change { path: "variants".to_owned(), value: variants.into() }], &[])?;
        self.document = new.document;
        self.stated = new.stated;
        self.named.forget_document();
        self.added_promotions = new.added_promotions;
        self.scenario.variants = new.scenario.variants;
        Ok(())
    }

    /// Adds changes to the replay commands.
    pub(super) fn record_changes(&mut self, changes: &[Change]) {
        for change in changes {
            self.named.add_change(change);
            self.options =
                format!("{} --set {}", self.options, quote(change.to_string().as_ref(), Style::default()));
        }
    }

    /// Returns whether flags alone have built the scenario.
    pub fn is_from_flags(&self) -> bool {
        self.named.ignores_document
    }

    /// Returns whether `--chaos` would choose the kinds of fault, because the user has named none.
    pub fn leaves_faults_open(&self) -> bool {
        let named = named_paths(self, &self.scenario.variants[0]);
        !named.iter().any(|path| ["faults", "fault_plan"].iter().any(|field| is_within(path, field)))
    }

    /// Returns whether the user has set an option of some variant's strategy.
    pub fn names_option(&self, name: &str) -> bool {
        self.named.includes(&format!("strategy.options.{name}"))
    }

    /// Returns the paths of the fields that the user has set.
    pub fn overridden_paths(&self) -> &BTreeSet<String> {
        &self.named.paths
    }

    /// Returns the flags that were given several values.
    pub fn flag_lists(&self) -> &[FlagList] {
        &self.flag_lists.lists
    }

    /// Returns the scenario of the row that has these values, or `self` if they are not in its lists.
    pub fn for_flag_values(&self, values: &Map<String, Json>) -> &Self {
        let index = self.flag_lists().iter().try_fold(0, |index, list| {
            let position = list.values.iter().position(|value| values.get(&list.flag) == Some(value))?;
            Some(index * list.values.len() + position)
        });
        index.and_then(|index| self.flag_lists.sources.get(index)).unwrap_or(self)
    }

    /// Returns whether the scenario's ID, title or theme contains a word, in any case. The word `course` instead describes
    /// the scenarios that the course uses.
    pub fn is_described_by(&self, word: &str) -> bool {
        let scenario = &self.scenario;
        let word = word.to_lowercase();
        if word == "course" {
            return scenario.course;
        }
        let mut texts = [&scenario.id, &scenario.title].into_iter().chain(&scenario.theme);
        texts.any(|text| text.to_lowercase().contains(&word))
    }

    /// Returns the files that no output may overwrite.
    pub fn input_files(&self) -> Vec<&Path> {
        let programs = self.program.iter().flat_map(|program| &program.files).map(PathBuf::as_path);
        programs.chain([self.path.as_deref().unwrap_or(self.file.as_ref())]).collect()
    }

    /// Returns the variants whose nodes are a program.
    pub fn program_variants(&self) -> impl Iterator<Item = &Variant> {
        self.scenario.variants.iter().filter(|variant| variant.strategy.name == PROGRAM_STRATEGY)
    }

    /// Returns the variant with this name, or the first variant if `name` is `None`.
    ///
    /// # Errors
    /// Fails if the scenario has no such variant.
    pub fn variant(&self, name: Option<&str>) -> Result<&Variant, Error> {
        let Scenario { id, variants, .. } = &self.scenario;
        let Some(name) = name else { return Ok(&variants[0]) };
        let all = || variants.iter().chain(self.alternatives.iter().map(|other| &other.variant));
        all().find(|variant| variant.name == name).ok_or_else(|| Error::UnknownVariant {
            scenario: id.clone(),
            name: name.to_owned(),
            available: all().map(|variant| variant.name.clone()).collect(),
        })
    }

    /// Prepares a variant to run with any seed.
    ///
    /// # Errors
    /// Fails if the variant's strategy, options or bugs are invalid, or if a run would not fit in memory.
    pub fn experiment(&self, variant: &Variant) -> Result<Experiment, Error> {
        let strategy = &variant.strategy.name;
        let bugs = match self.strategies.iter().find(|entry| entry.name == strategy) {
            Some(entry) => Some(entry.injectable_bugs().iter().map(|bug| bug.name).collect::<Vec<_>>()),
            None if strategy == PROGRAM_STRATEGY => {
                return Err(Error::ProgramRequired { name: self.name.clone() });
            }
            None => None,
        };
        // Injected bugs are checked here because they have no location in the text.
        if let Some(available) = bugs
            && let Some(name) = self.injected_bugs.iter().find(|bug| !available.contains(&bug.as_str()))
        {
            return Err(Error::UnknownBug { strategy: strategy.clone(), name: name.clone(), available });
        }
        let experiment = self.prepare(&self.scenario, variant);
        let mut experiment = experiment.map_err(|error| self.invalid_variant(variant, &error))?;
        self.validate_checks()?;
        for Alternative { variant, .. } in &self.alternatives {
            self.prepare(&self.scenario, variant).map_err(|error| self.invalid_variant(variant, &error))?;
        }
        experiment.select_statements(
            self.strategies,
            &self.scenario,
            [&variant.strategy, &self.first_strategy],
        );
        if self.document.omits_duration() {
            experiment.ignore_duration();
        }
        ensure_memory(&experiment, 1)?;
        Ok(experiment)
    }

    /// Fails if the scenario's `checks` name an unknown mode, which would leave them unchecked.
    pub(super) fn validate_checks(&self) -> Result<(), Error> {
        match self.scenario.checks.clone().filter(|checks| !checks.mode.is_empty()) {
            Some(checks) if find_mode(self.strategies, &checks.mode).is_none() => Err(Error::Flag(
                Diagnostic::new(format!("checks.mode: unknown mode `{}`", checks.mode.escape_debug()))
                    .with_hint("run `anachron list --modes` to see them"),
            )),
            _ => Ok(()),
        }
    }

    /// Checks that the scenario's claims and known failures name its own variants and faults, without testing them.
    ///
    /// # Errors
    /// Fails with the location of each unknown name.
    pub fn validate_names(&self) -> Result<(), Error> {
        let errors = self.document.unknown_claims(&self.scenario);
        if !errors.is_empty() {
            return Err(Error::Invalid { name: self.name.clone(), errors });
        }
        match self.scenario.known_failures.keys().find(|name| self.scenario.variant(name).is_none()) {
            Some(name) => {
                let names: Vec<&str> = self.scenario.variants.iter().map(|variant| &*variant.name).collect();
                Err(Error::Flag(
                    Diagnostic::new(format!(
                        "{}: known_failures: no variant has the name `{}`",
                        self.name,
                        name.escape_debug()
                    ))
                    .with_hint(format!("the variants are {}", names.join(", "))),
                ))
            }
            None => Ok(()),
        }
    }

    /// Locates the reason why a variant cannot run.
    fn invalid_variant(&self, variant: &Variant, error: &ExperimentError) -> Error {
        let written = self.script.as_ref().unwrap_or(&self.document).text();
        let at_step =
            Declared::locate_string_list(&self.scenario, written).filter(|_| error.fields().is_empty());

        // No line of a script is to blame for a strategy that replaces its own.
        if at_step.is_none()
            && written != self.text()
            && variant.strategy != self.first_strategy
            && self.alternative(variant).is_none()
        {
            return Error::Flag(error.problem());
        }
        let located = at_step.unwrap_or_else(|| self.locate(variant, &error.fields(), error.problem()));
        Error::Invalid { name: self.name.clone(), errors: vec![located] }
    }

    /// Checks that the scenario is not a script, for a command that cannot use one. `reason` continues "because".
    ///
    /// # Errors
    /// Fails if the scenario has steps.
    pub fn refuse_steps(&self, command: &str, reason: &str) -> Result<(), Error> {
        if !self.scenario.has_steps() {
            return Ok(());
        }
        let Self { name, executable, .. } = self;
        Err(Error::Flag(Diagnostic::new(format!("{command} cannot use a script of steps, because {reason}")).with_hint(format!("run the script with `{executable} run {name}`, or create a timed scenario with `{executable} new`"))))
    }

    /// Returns whether a variant's strategy has every injected bug, so that the variant can run.
    pub fn has_injected_bugs(&self, variant: &Variant) -> bool {
        self.injected_bugs.is_empty() || !matches!(self.experiment(variant), Err(Error::UnknownBug { .. }))
    }

    /// Returns the shell command that runs a variant with a seed.
    pub fn run_command(&self, variant: &Variant, seed: u64) -> String {
        let Self { executable, name, options, .. } = self;
        let program_args = self.program_command();
        format!(
            "{executable} run {name} --variant {}{options} --seed {seed}{program_args}",
            quote(variant.name.as_ref(), Style::default())
        )
    }

    /// Returns the shell command that replays a run and compares its fingerprint.
    pub fn replay_command(&self, variant: &Variant, seed: u64, fingerprint: Fingerprint) -> String {
        self.replay_command_with(&self.options, variant, seed, fingerprint)
    }

    pub(super) fn replay_command_with(
        &self,
        options: &str,
        variant: &Variant,
        seed: u64,
        fingerprint: Fingerprint,
    ) -> String {
        let Self { executable, name, .. } = self;
        let program_args = self.program_command();
        let variant = &variant.name;
        let engine = self.scenario.engine_version();
        format!(
            "{executable} run {name} --variant {variant}{options} --seed {seed} --engine {engine} \
             --expect-run {fingerprint}{program_args}"
        )
    }

    /// Returns the command that replays a seed of `--chaos`.
    pub fn chaos_replay_command(&self, variant: &Variant, seed: u64, fingerprint: Fingerprint) -> String {
        self.replay_command_with(&self.options_with_chaos(), variant, seed, fingerprint)
    }

    /// Returns the shell command that sweeps this scenario with `--chaos`.
    pub fn chaos_command(&self) -> String {
        format!("{} sweep {}{} --chaos", self.executable, self.name, self.options)
    }

    fn options_with_chaos(&self) -> String {
        format!("{} --chaos", self.options)
    }

    /// Returns the end of each command that runs this scenario. It is empty without a program.
    pub fn program_command(&self) -> &str {
        self.program.as_ref().map_or("", |program| &program.command)
    }

    /// Returns a warning if the scenario was written for an engine version that this build does not have.
    pub fn engine_warning(&self) -> Option<String> {
        let engine = self.scenario.engine.filter(|&engine| engine < ENGINE)?;
        Some(format!(
            "{} was written for engine version {engine}, but runs with version {ENGINE}; the same seed may produce a \
             different run",
            self.name
        ))
    }

    /// Lists the captions that hard-code a result instead of using a placeholder, each with its file, line
    /// and column.
    pub fn lint_captions(&self) -> Vec<String> {
        self.document
            .lint_captions(&self.scenario)
            .iter()
            .map(|warning| locate_error(&self.file, warning).to_string())
            .collect()
    }

    /// Returns whether any caption has a placeholder that is filled in from the run.
    pub fn has_placeholders(&self) -> bool {
        let scenario = &self.scenario;
        let notices = scenario.variants.iter().filter_map(|variant| variant.result.as_ref());
        let mut captions = notices.chain([&scenario.setup, &scenario.result]);
        captions.any(|text| {
            scenario.caption(text).iter().any(|segment| matches!(segment, CaptionSegment::Blank(_)))
        })
    }

    /// Creates an error located at a field of a variant. `fields` is the path to it, such as `["expect", "anomaly"]`.
    pub fn locate(
        &self,
        variant: &Variant,
        fields: &[&str],
        message: impl Into<Diagnostic>,
    ) -> ScenarioError {
        if let Some(alternative) = self.alternative(variant) {
            return self.locate_line(alternative.line, message);
        }
        match &self.script {
            Some(script) => ScenarioError::in_variant(script.text(), 0, fields, message),
            None => ScenarioError::in_variant(self.text(), self.variant_index(variant), fields, message),
        }
    }

    /// Creates an error located at one of the lines of a script, by its index.
    pub fn locate_line(&self, line: usize, message: impl Into<Diagnostic>) -> ScenarioError {
        ScenarioError::in_steps(self.script.as_ref().unwrap_or(&self.document).text(), line, message)
    }

    /// Returns what a script states about a variant, if that is one of its [`alternatives`](Self::alternatives).
    pub fn alternative(&self, variant: &Variant) -> Option<&Alternative> {
        self.alternatives.iter().find(|other| other.variant.name == variant.name)
    }

    /// Returns the position of a variant in the scenario.
    pub fn variant_index(&self, variant: &Variant) -> usize {
        self.scenario.variants.iter().position(|other| other.name == variant.name).unwrap_or(0)
    }

    /// Builds an experiment for this scenario or one derived from it, such as a candidate during shrinking.
    pub fn prepare(&self, scenario: &Scenario, variant: &Variant) -> Result<Experiment, ExperimentError> {
        Experiment::with_strategies(self.strategies, scenario, variant)
    }

    /// Returns whether a variant was generated for a node program, so that its expected verdict is only a default.
    pub fn has_default_expectation(variant: &Variant) -> bool {
        variant.result.as_deref() == Some(anachron_scenario::DEPENDS_ON_PROGRAM)
    }
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Source")
            .field("name", &self.name)
            .field("options", &self.options)
            .finish_non_exhaustive()
    }
}

/// Returns a warning if a variant's strategy options are valid but probably a mistake.
pub fn strategy_warning(variant: &Variant) -> Option<String> {
    option_warning(&variant.strategy)
}

/// Checks that the histories of `runs` concurrent runs fit in memory.
///
/// # Errors
/// Returns [`Error::OutOfMemory`] if they do not.
pub fn ensure_memory(experiment: &Experiment, runs: usize) -> Result<(), Error> {
    let operations: usize = experiment.world.clients.iter().map(|client| client.workload.operations()).sum();
    let bytes = operations.saturating_mul(BYTES_PER_OPERATION).saturating_mul(runs);
    if bytes <= memory_allowance() { Ok(()) } else { Err(Error::OutOfMemory { runs, operations, bytes }) }
}

fn suggest(path: &Path, name: &str, strategies: &[StrategyEntry]) -> Option<Suggestion> {
    let file = ["json", "steps"]
        .map(|extension| path.with_extension(extension))
        .into_iter()
        .find(|file| file.is_file());
    file.map(Suggestion::File)
        .or_else(|| AnomalyKind::from_name(name).map(|kind| Suggestion::Anomaly(kind.name())))
        .or_else(|| {
            strategies.iter().find(|entry| entry.name == name).map(|entry| Suggestion::Strategy(entry.name))
        })
        .or_else(|| {
            closest(name, &catalogue_ids())
                .or_else(|| closest(name, &scripts::all().map(|script| script.id).collect::<Vec<_>>()))
                .or_else(|| related(name).first().copied())
                .map(Suggestion::Scenario)
        })
}

/// Returns whether a text starts with the header of a sweep file.
fn is_sweep_text(text: &str) -> bool {
    let first_line = text.trim_start_matches(['\u{feff}', '#']).lines().next().unwrap_or_default();
    serde_json::from_str::<Json>(first_line).is_ok_and(|record| record["kind"] == "header")
}

/// Returns the built-in scenario with this ID, if `document` differs from it. It is parsed only if it is not the `known` one.
fn original_if_modified(
    id: &str,
    document: &Document,
    known: Option<Arc<Scenario>>,
) -> Option<Arc<Scenario>> {
    let file = built_in(id).filter(|file| file.text != document.text())?;
    known.filter(|known| known.id == id).or_else(|| file.scenario().ok().map(Arc::new))
}

fn invalid(name: &str, errors: &ScenarioErrors) -> Error {
    Error::Invalid { name: name.to_owned(), errors: errors.iter().cloned().collect() }
}
