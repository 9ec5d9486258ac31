//! The settings of a check, and its entry points.

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_checker::{CheckOptions, normalize};
use anachron_formats::{Clock, Notation, Note, Parsed, Workload, propose_mapping};
use anachron_history::{Record, Successes};
use anachron_report::notice::Notice;
use anachron_vocabulary::Diagnostic;

use super::account::reader_notices;
use super::ambiguity::check_readings;
use super::inference::{infer_model, widen_model};
use super::report::Conclusion;
use super::{
    ConsistencyLevel, Error, Expected, FailedCas, Format, Guarantee, History, Input, IsolationLevel, Limits,
    Model, Naming, ReadOptions, Report, Setting, Syntax, Value, Verdict, caveats, pipeline, usual_words,
};

static NEVER_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// What has been inferred about a history before it is checked.
struct Settings {
    options: CheckOptions,
    /// The notes that go with any verdict.
    notes: Vec<Notice>,
    /// The history as registers, if it is checked as transactions but also gets the textbook's levels.
    registers: Option<Parsed>,
    /// The history with its fencing tokens. An inferred model must not ignore them, so they get a check of their own.
    with_tokens: Option<Input>,
}

/// A builder for checks. One checker can check any number of histories.
///
/// ```
/// # use anachron_history_check as anachron;
/// use anachron::check::{Checker, Model};
///
/// let history = r#"{"client": "A", "f": "read", "ret": 7, "call": 0, "return": 10}"#;
/// Checker::new().model(Model::Register).initial(7).check_str(history)?.assert();
/// # Ok::<(), anachron::check::Error>(())
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Checker {
    pub(crate) model: Option<Model>,
    pub(crate) initial: Option<Initial>,
    pub(crate) guarantee: Option<Guarantee>,
    pub(crate) expected: Option<Expected>,
    pub(crate) all_levels: bool,
    pub(crate) read_options: ReadOptions,
    pub(crate) limits: Limits,
    pub(crate) interrupt: &'static AtomicBool,
    pub(crate) certify: bool,
    pub(crate) verify: bool,
    pub(crate) detail: Detail,
    pub(crate) pace: Pace,
    pub(crate) syntax: Syntax,
    pub(crate) model_file: Option<std::path::PathBuf>,
    observer: Option<Observer>,
}

/// An initial value that the caller chose.
#[derive(Clone, Debug)]
pub(crate) enum Initial {
    Value(Value),
    Any,
}

/// The analysis to perform on a transactional history in addition to its isolation levels. Each variant includes the
/// previous one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
#[non_exhaustive]
pub enum Detail {
    /// Only what the text of the report shows.
    #[default]
    Summary,
    /// Also the verdict on strict serializability, even if a large history is checked against a weaker level.
    Verdict,
    /// Also the number of anomalous results, which the JSON and HTML reports show.
    Full,
}

/// How much work may follow the verdict.
#[doc(hidden)] // internal, but `anachron` re-exports the module
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Pace {
    /// Anomalies are counted and weaker levels are searched for until the time limit, and a violation does not end the check of
    /// other objects.
    Exhaustive,
    /// Weaker levels are searched for until the time limit. Anomalies are counted until that becomes expensive.
    Full,
    /// Both get a number of steps that is proportional to the verdict's, and only the counterexample that the text shows is
    /// minimized. The report is then fit only for text.
    Brief,
    /// Like `Brief`, and the weaker levels of a large history wait for [`Report::finish_levels`].
    VerdictFirst,
}

/// A phase of a check, for progress displays.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Phase {
    /// Deciding the verdict.
    Verdict,
    /// Explaining the verdict.
    Explanation,
    /// Checking a weaker consistency level.
    Level(ConsistencyLevel),
}

#[derive(Clone)]
struct Observer(Arc<dyn Fn(Phase) + Send + Sync>);

impl fmt::Debug for Observer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Observer")
    }
}

impl Default for Checker {
    fn default() -> Self {
        Self {
            model: None,
            initial: None,
            guarantee: None,
            expected: None,
            all_levels: false,
            read_options: ReadOptions::default(),
            limits: Limits::default(),
            interrupt: &NEVER_INTERRUPTED,
            certify: false,
            verify: false,
            detail: Detail::default(),
            pace: Pace::Full,
            syntax: Syntax::default(),
            model_file: None,
            observer: None,
        }
        .inform_reader()
    }
}

impl Checker {
    /// Creates a checker with the same defaults as `anachron check`.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the data type of the objects. By default, it is inferred from the operations and their results.
    ///
    /// A test should name its model. Otherwise, a set that returns duplicates would be checked as a multiset.
    pub fn model(self, model: Model) -> Self {
        Self { model: Some(model), ..self }.inform_reader()
    }

    /// Lets the model decide the meaning of results that the reader would otherwise guess, and passes on the threads.
    fn inform_reader(mut self) -> Self {
        self.read_options.has_tokens = self.model == Some(Model::FencingLock);
        self.read_options.has_strings = self.model == Some(Model::KeyValue);
        self.read_options.set_model_words(self.model.map_or(&[], usual_words::of));
        self.read_options.reads_ahead = self.limits.threads.get() > 1;
        self
    }

    /// Returns the options with which to read an [`Input`] for this checker. They depend on its model.
    pub fn input_options(&self) -> &ReadOptions {
        &self.read_options
    }

    /// Sets the initial value of every object. The default is the value that the file format implies, or else the
    /// model's default.
    ///
    /// A JSON object whose names are keys of the history, as a [`Value::Literal`], gives each key its own value.
    pub fn initial(self, value: impl Into<Value>) -> Self {
        Self { initial: Some(Initial::Value(value.into())), ..self }
    }

    /// Lets each object start with whichever value explains its operations.
    pub fn any_initial(self) -> Self {
        Self { initial: Some(Initial::Any), ..self }
    }

    /// Checks transactions against an isolation level instead of strict serializability.
    pub fn level(self, level: IsolationLevel) -> Self {
        self.expect(level)
    }

    /// Requires a guarantee instead of linearizability, such as [`Guarantee::AT_LEAST_ONCE`] or a [`ConsistencyLevel`].
    pub fn expect(self, guarantee: impl Into<Guarantee>) -> Self {
        Self { guarantee: Some(guarantee.into()), ..self }
    }

    /// Sets the result that counts as a pass in [`Report::account`], as `--expect` does.
    ///
    /// A history without times is then undecided, unless it has a violation or a weaker guarantee is expected.
    pub fn expected(self, expected: Expected) -> Self {
        let guarantee = if let Expected::Guarantee(guarantee) = expected { Some(guarantee) } else { None };
        Self { guarantee, expected: Some(expected), ..self }
    }

    /// Also checks every weaker consistency or isolation level.
    pub fn all_levels(self, all_levels: bool) -> Self {
        Self { all_levels, ..self }
    }

    /// Sets the file format. By default, it is detected from the content.
    pub fn format(mut self, format: Format) -> Self {
        self.read_options.format = Some(format);
        self
    }

    /// Sets the meaning of a compare-and-set that failed without a reason.
    pub fn failed_cas(mut self, meaning: FailedCas) -> Self {
        self.read_options.failed_cas = meaning;
        self
    }

    /// Sets the mapping from the file's fields and values to those of a history.
    ///
    /// ```
    /// # use anachron_history_check as anachron;
    /// use anachron::check::Checker;
    ///
    /// let history = r#"{"op": 1, "args": ["x", 7], "start": 0, "end": 5, "lane": 3}"#;
    /// let mapping = "f = op, write = 1, key = args[0], write.arg = args[1], ignore = lane".parse()?;
    /// let report = Checker::new().mapping(mapping).strict(true).check_str(history)?;
    /// assert_eq!(report.ignored_fields(), ["lane"]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn mapping(mut self, mapping: Naming) -> Self {
        self.read_options.names = mapping;
        self.inform_reader()
    }

    /// Sets whether a field that is neither used nor declared as ignored is an error.
    pub fn strict(mut self, strict: bool) -> Self {
        self.read_options.strict = strict;
        self
    }

    /// Returns the text of the mapping with which this checker reads a file. It includes what is inferred, and declares
    /// every ignored field. A comment says if the file is truncated.
    ///
    /// # Errors
    /// Fails if the bytes cannot be parsed. With a [`model_file`](Self::model_file), also fails if the check does, because
    /// only the check shows which fields the model reads.
    pub fn infer_mapping(&self, bytes: &[u8]) -> Result<String, Error> {
        let report =
            self.model_file.as_ref().map(|_| self.clone().strict(false).check_bytes(bytes)).transpose()?;
        let unread = report.as_ref().map_or(&[][..], Report::undeclared_fields);
        let mapping = propose_mapping(bytes, &self.read_options, unread)?;

        let input = Input::parse(bytes, &self.clone().strict(false).read_options)?;
        let truncations = input.0.parsed.notes.iter().filter(|note| note.is_truncation());
        Ok(truncations.fold(mapping, |text, note| format!("{text}\n# note: {note}\n")))
    }

    /// Returns a checker for a further check, with the time that is left after `elapsed`.
    pub(super) fn after(&self, elapsed: Duration) -> Self {
        let time = self.limits.time.map(|time| time.saturating_sub(elapsed));
        self.clone().limits(Limits { time, ..self.limits })
    }

    /// Turns off the work that a check does beyond its verdict, and any expectation of what that verdict is.
    pub(super) fn only_verdict(self) -> Self {
        Self { expected: None, ..self }.certify(false).verify(false).all_levels(false).detail(Detail::Summary)
    }

    /// Replaces all of the parser's options, including [`format`](Self::format) and [`mapping`](Self::mapping).
    pub fn read_options(self, mut read_options: ReadOptions) -> Self {
        read_options.raw = self.model_file.is_some();
        Self { read_options, ..self }.inform_reader()
    }

    /// Sets the time limit for each history, which excludes reading it. The default is one minute.
    ///
    /// A check returns within 110% of the budget, provided that the budget is at least 20 ms and the process gets CPU time.
    /// Work that overruns is abandoned: its thread stops when it next tests the deadline, which may be after the check
    /// has returned.
    pub fn budget(mut self, time: Duration) -> Self {
        self.limits.time = Some(time);
        self
    }

    /// Sets the search's memory limit in bytes. The default is half of the free memory.
    pub fn memory(mut self, bytes: usize) -> Self {
        self.limits.memory = bytes;
        self
    }

    /// Sets the time limit, the memory limit and the number of threads together.
    pub fn limits(self, limits: Limits) -> Self {
        Self { limits, ..self }.inform_reader()
    }

    /// Stops a check soon after `flag` is set. Whatever has not been decided by then is undecided.
    pub fn interrupt(self, flag: &'static AtomicBool) -> Self {
        Self { interrupt: flag, ..self }
    }

    /// Sets whether to compute the evidence that [`Report::certificate`] needs, even for a large history.
    pub fn certify(self, certify: bool) -> Self {
        Self { certify, ..self }
    }

    /// Sets whether to verify each object's certificate as part of the check. See [`Report::verification`].
    pub fn verify(self, verify: bool) -> Self {
        Self { verify, ..self }
    }

    /// Sets the level of detail of the analysis of transactions.
    pub fn detail(self, detail: Detail) -> Self {
        Self { detail, ..self }
    }

    /// Sets how much work may follow the verdict.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn pace(self, pace: Pace) -> Self {
        Self { pace, ..self }
    }

    /// Sets how hints and errors refer to settings, for example as command-line flags or as method calls.
    pub fn syntax(self, syntax: Syntax) -> Self {
        Self { syntax, ..self }
    }

    /// Calls `observer`, possibly from another thread, at the start of each phase.
    pub fn on_phase(self, observer: impl Fn(Phase) + Send + Sync + 'static) -> Self {
        Self { observer: Some(Observer(Arc::new(observer))), ..self }
    }

    /// Checks a file in any supported format, which may be compressed with gzip.
    ///
    /// A large file is checked without holding it in memory where possible; see [`check_large_file`](Self::check_large_file).
    /// Its report then has no certificate and at most an excerpt of the history, unless [`certify`](Self::certify) is set.
    ///
    /// # Errors
    /// Fails if the file cannot be read or parsed, and for the same reasons as [`check_input`](Self::check_input).
    pub fn check_file(&self, path: impl AsRef<Path>) -> Result<Report, Error> {
        let path = path.as_ref();
        let report = match self.check_large_file(path) {
            Some(file) => Report::from_large_file(self, file),
            None => self.check_input(Input::read(path, &self.read_options)?)?,
        };
        Ok(report.named(path.display().to_string()))
    }

    /// Checks the contents of a file.
    ///
    /// # Errors
    /// Fails if the bytes cannot be parsed, and for the same reasons as [`check_input`](Self::check_input).
    pub fn check_bytes(&self, bytes: &[u8]) -> Result<Report, Error> {
        self.check_input(Input::parse(bytes, &self.read_options)?)
    }

    /// Checks the text of a file.
    ///
    /// # Errors
    /// The same as [`check_bytes`](Self::check_bytes).
    pub fn check_str(&self, text: &str) -> Result<Report, Error> {
        self.check_bytes(text.as_bytes())
    }

    /// Checks a history that was built in memory.
    ///
    /// # Errors
    /// Fails if the history is malformed, and for the same reasons as [`check_input`](Self::check_input).
    pub fn check(&self, history: History) -> Result<Report, Error> {
        self.check_input(Input::new(history)?)
    }

    /// Checks a history that has already been read.
    ///
    /// # Errors
    /// Fails if the model cannot be inferred, or does not support the operations, the initial value or the guarantee, and if the
    /// verdict depends on an ambiguous field. With [`verify`](Self::verify), also fails if the verifier rejects a certificate.
    pub fn check_input(&self, input: Input) -> Result<Report, Error> {
        let is_truncated = input.0.parsed.facts.is_truncated;
        let mut report = check_readings(self, input)?;
        if self.expected.is_some() {
            report.require_more_than_total()?;
        }

        let is_withheld = is_truncated && report.verdict() == Verdict::Pass;
        report.needs_real_time = matches!(self.expected, Some(Expected::Verdict(..)))
            || self.guarantee == Some(Guarantee::LINEARIZABLE);
        Ok(report.concluded(is_withheld.then(Conclusion::truncated)))
    }

    /// Checks a history as it was read, without regard to other readings.
    pub(super) fn check_reading(&self, mut input: Input) -> Result<Report, Error> {
        input.0.number_events();
        let event_times = std::mem::take(&mut input.0.event_times);
        let notes = reader_notices(&input.0.parsed.notes);

        let mut report =
            self.in_textbook_terms(&input.0.parsed).as_ref().unwrap_or(self).check_numbered(input)?;
        if !report.has_finer_times {
            report.event_times = event_times;
        }
        report.notes.splice(..0, notes);
        Ok(report)
    }

    /// Checks a history whose events are numbered. The stages are those of ARCHITECTURE.md.
    fn check_numbered(&self, Input(reading, _): Input) -> Result<Report, Error> {
        let versions = if self.guarantee.is_none() { reading.version_counters() } else { None };
        let mut parsed = reading.parsed;
        // A history with no successful operations is trivially linearizable, but usually indicates a broken test.
        if parsed.history.is_vacuous() {
            return Ok(Report::empty(self, parsed));
        }
        let examples = parsed.history.examples();
        let successes = Successes::of_examples(&examples);
        let mut assumptions =
            reader_notices(successes.never_succeeded().map(Note::NeverSucceeded).as_slice());
        let unchecked = parsed.facts.unchecked.clone();
        if self.is_raw(&parsed.history) {
            return self.confirm_pass(
                self.check_raw(parsed)?.qualify_pass(assumptions),
                unchecked,
                None,
                None,
            );
        }

        caveats::require_compatible_reading(&parsed, self)?;
        let model = self.model_for(&parsed, &examples);
        let Settings { options, notes, registers, with_tokens } =
            self.infer_settings(&mut parsed, model, &successes, &mut assumptions)?;
        let lacks_read = caveats::lacks_successful_read(&parsed.history);
        let report = if parsed.facts.clock == Clock::ProgramOrder {
            self.check_without_times(parsed, options, notes, u64::MAX)?
        } else {
            self.add_answers(pipeline::run(self.clone(), parsed, options, notes, false)?, registers)?
        };

        let is_empty = lacks_read && unchecked.is_none() && report.verdict() != Verdict::Violation;
        let report = report
            .concluded(is_empty.then(Conclusion::no_read))
            .qualify_pass(assumptions)
            .with_eventual_hint();
        if self.guarantee.is_some() {
            report.require_more_than_total()?;
        }
        self.confirm_pass(report, unchecked, versions, with_tokens)
    }

    /// Settles the model and the initial value, and normalizes the history for them. Adds what a pass rests on to `assumptions`.
    fn infer_settings(
        &self,
        parsed: &mut Parsed,
        model_as_read: Result<Model, Error>,
        successes: &Successes,
        assumptions: &mut Vec<Notice>,
    ) -> Result<Settings, Error> {
        let registers = self.restore_registers(parsed);
        let may_be_rewritten = parsed.facts.clock == Clock::ProgramOrder;
        let model = if may_be_rewritten { self.resolve_model(parsed)? } else { model_as_read? };

        // Normalization strips the tokens unless the model uses them.
        let has_grants = successes.contains("acquire") || successes.contains("acquire-as");
        let tokens = if has_grants { caveats::count_fencing_tokens(&parsed.history) } else { 0 };
        let has_ignored_tokens = tokens > 0 && self.model.is_none() && model == Model::OwnedLock;
        let with_tokens = has_ignored_tokens.then(|| Input(parsed.clone().into(), None));

        let options = self.prepare_keys_as(model, parsed)?;
        let mut notes = Vec::new();
        if !has_ignored_tokens {
            notes.extend(caveats::ignored_fencing_tokens(tokens, options.model, self.syntax));
        }
        if self.initial.is_none() {
            // Textbooks differ on the initial value, so a violation states it too.
            let list =
                if parsed.facts.notation == Notation::Textbook { &mut notes } else { &mut *assumptions };
            list.extend(caveats::assumed_initial(parsed, &options, self.syntax));
        }
        if !parsed.facts.is_truncated {
            assumptions.extend(caveats::never_observed(&parsed.history));
        }
        Ok(Settings { options, notes, registers, with_tokens })
    }

    /// Lets a pass stand only if it covers the whole file. `unchecked` says why it does not, in which case the file's `versions`
    /// may still show a violation.
    fn confirm_pass(
        &self,
        report: Report,
        unchecked: Option<Diagnostic>,
        versions: Option<Parsed>,
        with_tokens: Option<Input>,
    ) -> Result<Report, Error> {
        match (report.verdict(), unchecked, with_tokens) {
            (Verdict::Pass, Some(reason), _) => {
                let counted = versions.map(|counters| self.check_versions(counters, &report)).transpose()?;
                counted
                    .filter(|report| report.verdict() == Verdict::Violation)
                    .ok_or(Error::Unchecked(reason))
            }
            (Verdict::Pass, None, Some(input)) => {
                let fenced = self.after(report.elapsed()).model(Model::FencingLock).check_numbered(input)?;
                Ok(if fenced.verdict() == Verdict::Pass { report } else { fenced })
            }
            _ => Ok(report),
        }
    }

    /// Checks the versions of registers whose values have passed with `report`.
    fn check_versions(&self, mut counters: Parsed, report: &Report) -> Result<Report, Error> {
        let checker = self.after(report.elapsed()).model(Model::Counter).any_initial().all_levels(false);
        let options = checker.prepare(&mut counters)?;
        let note = "versions are checked as a counter: each update increments it, and each read returns it";
        let notes = report.notes.iter().cloned().chain([Notice::note("reading", note)]).collect();
        pipeline::run(checker, counters, options, notes, false)
    }

    /// Explains a violation from a normalized excerpt of a larger input, within `limits`.
    ///
    /// Hints and the number of anomalous results are claims about the entire input, so the report has neither.
    pub(crate) fn check_excerpt(
        &self,
        excerpt: Parsed,
        options: CheckOptions,
        limits: Limits,
    ) -> Result<Report, Error> {
        pipeline::run(self.clone().limits(limits), excerpt, options, Vec::new(), true)
    }

    /// Determines the model and the initial state, and normalizes the history for that model.
    pub(crate) fn prepare(&self, parsed: &mut Parsed) -> Result<CheckOptions, Error> {
        self.prepare_as(self.resolve_model(parsed)?, parsed)
    }

    pub(super) fn prepare_as(&self, model: Model, parsed: &mut Parsed) -> Result<CheckOptions, Error> {
        normalize(&mut parsed.history, model);
        if self.initial.is_some() || !matches!(parsed.initial_hint, Some(Value::Integer(0..))) {
            self.validate_initial(model)?;
        }
        if let Some(guarantee) = self.guarantee.filter(|guarantee| !guarantee.applies_to(model)) {
            return Err(match guarantee.isolation_level() {
                Some(level) if guarantee.consistency_level().is_none() => {
                    Error::NotTransactions { level, model }
                }
                _ => Error::Guarantee(
                    Diagnostic::new(format!(
                        "{} does not apply to the `{model}` model",
                        guarantee.title(model)
                    ))
                    .with_hint(format!(
                        "it applies to: {}",
                        guarantee.models().map(Model::name).collect::<Vec<_>>().join(", ")
                    )),
                ),
            });
        }
        let options = CheckOptions::new(model);
        // Ignore the format's initial value if the model has a fixed initial state, or if the value is a
        // string and the model is a counter or a list.
        let implied = parsed.initial_hint.clone().filter(|hint| {
            model.has_initial() && !matches!((model, hint), (Model::Counter | Model::List, Value::Text(_)))
        });
        // Ignore `Initial::Any` for a bank history. Its total balance is already inferred, and an arbitrary initial
        // state would also admit a read of a negative balance.
        let is_bank = parsed.facts.workload == Workload::Bank;
        let initial = self.initial.as_ref().filter(|initial| !(is_bank && matches!(initial, Initial::Any)));
        Ok(match (initial, implied) {
            (Some(Initial::Any), _) => options.any_initial(),
            (Some(Initial::Value(initial)), _) => options.initial(parsed.spell_initial(initial)),
            (None, Some(initial)) => options.initial(initial),
            (None, None) => options,
        })
    }

    /// Returns the chosen model, or infers one.
    pub(crate) fn resolve_model(&self, parsed: &Parsed) -> Result<Model, Error> {
        if self.is_raw(&parsed.history) {
            return Err(Error::Model("this history must be checked as a file".into()));
        }
        self.model_for(parsed, &parsed.history.examples())
    }

    fn model_for(&self, parsed: &Parsed, examples: &[&Record]) -> Result<Model, Error> {
        let infer = || {
            infer_model(parsed, examples, self.initial.is_some(), self.syntax).map_err(Error::UnknownModel)
        };
        self.model.map_or_else(infer, |model| Ok(widen_model(examples, model)))
    }

    pub(crate) fn notify_phase(&self, phase: Phase) {
        if let Some(Observer(observer)) = &self.observer {
            observer(phase);
        }
    }

    pub(super) fn validate_initial(&self, model: Model) -> Result<(), Error> {
        self.initial_problem(model).map_or(Ok(()), |(problem, hint)| {
            Err(Error::InvalidInitial(Diagnostic::new(problem).with_hint(hint)))
        })
    }

    /// Returns an error message and a hint if the initial value does not suit the model.
    fn initial_problem(&self, model: Model) -> Option<(String, String)> {
        let initial = |value| self.syntax.quote(Setting::Initial, value);
        let requires =
            |requirement, hint| Some((format!("the `{model}` model requires {requirement}"), hint));
        let example = |value| format!("for example, pass {}", initial(value));
        let excludes = |value, other: String, hint| {
            Some((format!("{} cannot be used with {other}", initial(value)), hint))
        };
        match (model, &self.initial) {
            (Model::Transactions, Some(Initial::Any)) => None,
            (_, Some(Initial::Any)) if self.all_levels => excludes(
                "any",
                self.syntax.quote(Setting::AllLevels, ""),
                format!("pass the initial value, for example {}", initial("0")),
            ),
            (_, Some(_)) if !model.has_initial() => excludes(
                "",
                format!("the `{model}` model"),
                format!("this model always starts in the same state; remove {}", initial("")),
            ),
            (Model::MultiRegister, Some(Initial::Any)) => excludes(
                "any",
                format!("the `{model}` model"),
                format!("pass the value that every register starts with, for example {}", initial("0")),
            ),
            (_, Some(Initial::Any))
            | (Model::Counter, Some(Initial::Value(Value::Integer(_))))
            | (Model::List, Some(Initial::Value(Value::List(_))))
            | (Model::Semaphore, Some(Initial::Value(Value::Integer(0..)))) => None,
            (Model::Semaphore, _) => requires(
                "an initial number of permits",
                format!("pass {}, for example {}", initial("<PERMITS>"), initial("2")),
            ),
            (Model::Counter, Some(_)) => requires("an integer as its initial value", example("0")),
            (Model::List, Some(_)) => requires("a list as its initial value", example("[]")),
            _ => None,
        }
    }
}
