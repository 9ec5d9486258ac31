//! Adds a program to the table of strategies, and to the variants of a scenario.

use anachron_experiment::campaign::ProgramTrial;
use anachron_loader::{PROGRAM_STRATEGY, ProgramInfo, Source};
use anachron_report::Style;
use anachron_scenario::{Model, Scenario, Variant};
use anachron_strategies::mode::{Convergence, Retries};
use anachron_strategies::{Configure, Mode, OptionDoc, OptionError, Options, Strategy, StrategyEntry};
use anachron_studies::Evaluator;
use anachron_vocabulary::{Diagnostic, Operation};
use serde_json::{Value as Json, json};

use super::caveats::scripted;
use super::strategy::{OPTIONS, ProgramStrategy};
use super::timing::Measurements;
use super::{Error, Program, Topology, Workload, arguments};
use crate::runtime::Recording;

impl Program {
    /// Configures a scenario to run this program on its nodes, for use with [`Runner`](anachron_run::Runner).
    ///
    /// If no variant uses the strategy `program`, the variants are replaced with the one that [`add_to`](Self::add_to) adds.
    ///
    /// # Errors
    /// Fails if the program does not start, or if Maelstrom's protocol cannot express the scenario's model or initial values.
    pub fn configure(&self, source: &mut Source, style: Style) -> Result<(), Error> {
        self.install(source, false, style)
    }

    /// Makes this program one of a scenario's strategies, for a [sweep](anachron_sweep::Sweep) or a comparison.
    ///
    /// Unless a variant already uses the strategy `program`, this adds a variant of that name. A trial run determines whether it
    /// needs time to elect a leader, or faster clocks. Each call permanently allocates a few kilobytes.
    ///
    /// # Errors
    /// See [`configure`](Self::configure).
    pub fn add_to(&self, source: &mut Source, style: Style) -> Result<(), Error> {
        self.install(source, true, style)
    }

    fn install(&self, source: &mut Source, keeps_variants: bool, style: Style) -> Result<(), Error> {
        source
            .refuse_steps("a node program", "its timers and its start take time that no step gives it")
            .map_err(|error| Error::Invalid(error.diagnostic()))?;
        let invalid = |reason: Diagnostic| Error::Invalid(reason.within(&source.name));
        let workload = workload_of(&source.scenario).map_err(invalid)?;
        self.node_config(&source.scenario, workload, Topology::Grid, None)
            .map_err(|problem| invalid(problem.into()))?;
        let startup = match self.saved_trial(source) {
            Some(search) => Measurements::of_search(search),
            None => self.measurements(workload)?,
        };
        source.strategies = self.table(source.strategies, startup);
        source.program = Some(self.info(style));
        let own = source.program_variants().next().map(|variant| source.variant_index(variant));
        if own.is_some() && !source.is_from_flags() {
            return Ok(());
        }
        let file = source.document.fields();
        let mut variants = file["variants"].as_array().cloned().unwrap_or_default();
        let mut variant = json!({
            "name": PROGRAM_STRATEGY, "title": self.title(), "result": anachron_scenario::DEPENDS_ON_PROGRAM, "seed": source.scenario.variants[0].seed,
            "strategy": {"name": PROGRAM_STRATEGY, "options": startup.scenario_options(&source.scenario)},
        });
        if let Some(routing) = file["variants"][0].get("client_nodes") {
            variant["client_nodes"] = routing.clone();
        }
        match own {
            Some(index) => variants[index] = variant,
            None if keeps_variants => variants.push(variant),
            None => variants = vec![variant],
        }
        source.replace_variants(variants).map_err(|error| Error::Invalid(error.diagnostic()))
    }

    /// Returns whether a scenario needs the results of a trial. A drawn or shrunk case has them already.
    pub fn needs_trial(&self, source: &Source) -> bool {
        self.saved_trial(source).is_none()
    }

    /// Returns the results that a scenario carries, unless the program has its own.
    fn saved_trial(&self, source: &Source) -> Option<ProgramTrial> {
        if self.measured.is_some() || source.is_from_flags() {
            return None;
        }
        let option = source.program_variants().next()?.strategy.options.get(ProgramTrial::OPTION)?;
        option.as_str()?.parse().ok()
    }

    /// Returns a table in which flags can name the program. Pass their scenario to [`add_to`](Self::add_to).
    pub fn provisional_table(&self, others: &[StrategyEntry]) -> &'static [StrategyEntry] {
        self.table(others, Measurements::default())
    }

    /// Returns an evaluator that also has the mode `program`, for a campaign of a key-value store.
    ///
    /// # Errors
    /// Fails if the program does not start.
    pub fn evaluator<'a>(&self, base: &Evaluator<'a>, style: Style) -> Result<Evaluator<'a>, Error> {
        let tried = self.clone().run_trial(Workload::LinKv, None, true, base.interrupted, &|_| {})?;
        let mut evaluator = *base;
        evaluator.strategies = tried.table(base.strategies, tried.measurements(Workload::LinKv)?);
        evaluator.program_command = tried.info(style).command.leak();
        evaluator.program_files = self.info(style).files.leak();
        Ok(evaluator)
    }

    fn table(&self, others: &[StrategyEntry], startup: Measurements) -> &'static [StrategyEntry] {
        let program = self.clone();
        let configure = move |options: &Options<'_>| -> Result<Box<dyn Strategy>, OptionError> {
            let scenario = options.scenario();
            let error = |message| options.error("name", message);
            let workload = workload_of(scenario).map_err(error)?;
            // A campaign tries every model on a custom strategy, but a program implements one workload, which cannot delete keys.
            let is_register = matches!(scenario.model, Model::Register | Model::CasRegister);
            if scenario.checked_against() == anachron_scenario::Against::Mode && !is_register {
                return Err(error("a campaign tests a program only on registers".into()));
            }
            let config = program
                .node_config(scenario, workload, Topology::Grid, None)
                .map_err(|problem| error(problem.into()))?;
            Ok(Box::new(ProgramStrategy::new(&program, config, options)?))
        };
        // Maelstrom's protocol requires neither deduplication nor that every node has a copy.
        let mode = Mode {
            name: PROGRAM_STRATEGY,
            options: Json::Object(startup.campaign_options()).to_string().leak(),
            retries: Retries::GiveUp,
            at_rest: Convergence::MayDiffer,
            ..Mode::BASE
        };
        let entry = StrategyEntry {
            name: PROGRAM_STRATEGY,
            family: PROGRAM_STRATEGY,
            summary: self.title().leak(),
            options: self.options(),
            modes: vec![mode].leak(),
            weakenings: Vec::new,
            configure: Configure::Closure(Box::leak(Box::new(configure))),
        };
        let others = others.iter().copied().filter(|other| other.name != PROGRAM_STRATEGY);
        others.chain([entry]).collect::<Vec<_>>().leak()
    }

    fn options(&self) -> &'static [OptionDoc] {
        self.options.get_or_init(|| {
            let named = arguments::named(&self.arguments).map(|argument| OptionDoc {
                name: argument.name.to_owned().leak(),
                values: if argument.value.is_some() { "any value" } else { "true or false" },
                default: argument.value.unwrap_or("true").to_owned().leak(),
                meaning: anachron_loader::PROGRAM_ARGUMENT,
            });
            OPTIONS.into_iter().chain(named).collect::<Vec<_>>().leak()
        })
    }

    /// Returns the strategy of a variant, for a workload that its model need not determine.
    pub(super) fn strategy(
        &self,
        scenario: &Scenario,
        variant: &Variant,
        workload: Workload,
        topology: Topology,
        recording: Option<Recording>,
    ) -> Result<ProgramStrategy, Error> {
        let config = self
            .node_config(scenario, workload, topology, recording)
            .map_err(|problem| Error::Invalid(problem.into()))?;
        let entry = StrategyEntry {
            options: self.options(),
            ..StrategyEntry::new(PROGRAM_STRATEGY, |_| unreachable!("this entry only validates options"))
        };
        Options::new(&entry, scenario, &variant.strategy)
            .and_then(|options| ProgramStrategy::new(self, config, &options))
            .map_err(|error| Error::Invalid(error.diagnostic()))
    }

    pub(super) fn info(&self, style: Style) -> ProgramInfo {
        ProgramInfo {
            command: self.command_line(style).concat(),
            files: self.files().map(Into::into).chain(self.interpreter()).collect(),
        }
    }

    /// Returns the file name of the script or the executable.
    fn title(&self) -> String {
        let path = if self.name.exists() && !self.files().any(anachron_sweep::is_script) {
            &self.name
        } else {
            self.files().next().unwrap_or(&self.name)
        };
        path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }
}

/// Returns the workload whose requests express a scenario's operations.
fn workload_of(scenario: &Scenario) -> Result<Workload, Diagnostic> {
    match scenario.model {
        Model::Transactions if scripted(scenario).any(|scripted| matches!(scripted.operation, Operation::Interactive(_))) => Err(
            Diagnostic::new("this scenario's transactions are interactive, but a node program receives a transaction in one request").with_hint("set `one_shot` in each transaction, or generate some with `anachron test -w txn-rw-register`"),
        ),
        model => Workload::for_model(model).ok_or_else(|| {
            format!("node programs do not support the `{model}` model: Maelstrom's protocol has no workload for it").into()
        }),
    }
}
