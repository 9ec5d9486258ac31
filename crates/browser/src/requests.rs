//! Handles the requests that a report sends to its WebAssembly module when the user edits a scenario or
//! history.
//!
//! ```text
//! {"do":"run","story":"{…}","variant":"raft","seed":"7"}        ─▶ {"view":{…}}
//! {"do":"report","story":"{…}","variant":"raft","seed":"7"}     ─▶ {"view":{…}}
//! {"do":"glance","story":"{…}","variant":"raft","seed":"7"}     ─▶ {"verdict":"linearizable","said":"…",…}
//! {"do":"judge","history":"…","model":"register","initial":0}   ─▶ {"view":{…}}
//! {"do":"order","story":"{…}",…,"order":[3,1,2]}                ─▶ {"placed":1,"state":"10"}
//! {"do":"shrink","story":"{…}","variant":"raft","seed":"7"}     ─▶ {"report":{…},"after":"2 operations, …",…}
//! {"do":"example","story":"{…}","variant":"raft","seed":"7"}    ─▶ {"script":"…"}
//! {"do":"explore","story":"{…}",…,"states":20000}               ─▶ {"over":true,"said":"No violation: …",…}
//! {"do":"fork","story":"{…}","variant":"raft","seed":"7"}       ─▶ {"scenario":"{…}","operations":["read",…],…}
//! {"do":"draw","story":"{…}",…,"named":["cluster.nodes"]}       ─▶ {"scenario":"{…}"}
//! {"do":"play","story":"{…}","variant":"raft","seed":"7"}       ─▶ {"view":{…},"captions":[…],"violation":{…},…}
//! {"do":"save","story":"{…}"}                                   ─▶ {"changes":"{…}"}
//! ```
//!
//! The WebAssembly module has no clock and only one thread, so its limits count steps and bytes instead of
//! time. A run that is too large is rejected with an error message.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_analysis::investigation::with_evidence;
use anachron_analysis::views::{self, MAX_CLIENTS, MAX_NODES, MAX_STEPS};
use anachron_analysis::{ScenarioRun, node_names, tested_cause};
use anachron_checker::explain::explain_first;
use anachron_checker::{CheckOptions, HistoryVerdict, Model, Specification as _};
use anachron_experiment::assess::{AssessedRun, Assessor, Recording};
use anachron_experiment::catalogue::declare_outcomes;
use anachron_experiment::check::{Limits, check_history};
use anachron_experiment::{ENGINE, Experiment};
use anachron_formats::{Format, parse};
use anachron_history::History;
use anachron_page::data::{self, describe_operation};
use anachron_page::{Coverage, MAX_OPERATIONS, View};
use anachron_report::{ReportInput, Style, jsonl};
use anachron_scenario::{Scenario, ScenarioError, Variant};
use anachron_trace::{MAX_EVENTS, TraceLimits};
use anachron_vocabulary::{OperationId, Outcome};
use pulldown_cmark::{Options, Parser};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::explore::explore_scenario;
use crate::shrink::shrink_run;
use crate::{grid, playground, report, script};

/// The checker's memory limit in bytes, which corresponds to a few seconds of search.
const MEMORY_LIMIT: usize = 64 << 20;

#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "lowercase")]
enum Request {
    /// Runs a scenario and returns its view, in which only an invariant violation replaces the verdict on the history.
    Run(RunParams),
    /// Runs a scenario and returns its view, with every result and notice of `anachron run`.
    Report(RunParams),
    /// Writes a failing run as a script.
    Example(RunParams),
    /// Converts a page of the manual to HTML.
    Markdown { text: String },
    /// Runs a scenario and returns only its verdict, anomalous operation and fingerprint.
    #[serde(rename = "glance")]
    RunVerdict(RunParams),
    /// Checks a recorded history and returns its view.
    #[serde(rename = "judge")]
    Check(HistoryParams),
    /// Checks a recorded history and returns only its verdict and anomalous operation.
    #[serde(rename = "weigh")]
    CheckVerdict(HistoryParams),
    /// Replays operations in a given order and returns the length of the longest valid prefix.
    Order(OrderParams),
    /// Shrinks a failing run.
    Shrink(RunParams),
    /// Model-checks a scenario.
    Explore(ExploreParams),
    /// Converts one run of a scenario into the scenario that the playground edits.
    Fork(RunParams),
    /// Runs a scenario and returns everything that the playground shows.
    Play(RunParams),
    /// Returns the fields that a scenario needs in order to pass `catalogue` once it is saved.
    Save(RunParams),
    /// Runs a script of steps.
    Script(script::ScriptParams),
    /// Tries the lines that a menu could add to a script.
    Offers(script::OffersParams),
    /// Draws the slides of a script.
    Slides(script::ScriptParams),
    /// Tries the steps of a script in every order.
    Orders(script::ScriptParams),
    /// Returns the scenario that `--chaos` draws for a seed.
    Draw {
        #[serde(flatten)]
        run: RunParams,
        named: Vec<String>,
        generator: Option<String>,
    },
}

#[derive(Deserialize)]
pub(crate) struct RunParams {
    /// The contents of the scenario file.
    #[serde(rename = "story")]
    pub(crate) scenario: String,
    /// The first variant by default.
    pub(crate) variant: Option<String>,
    /// A string, because JavaScript numbers cannot represent all 64-bit integers. The variant's seed by default.
    seed: Option<String>,
}

impl RunParams {
    pub(crate) fn seed_of(&self, variant: &Variant) -> Result<u64, String> {
        let seed = self.seed.as_deref().map_or(Ok(variant.seed), str::parse);
        seed.map_err(|_| format!("the seed must be an integer from 0 to {}", u64::MAX))
    }
}

#[derive(Deserialize)]
struct HistoryParams {
    /// The history as native JSON Lines.
    history: String,
    model: String,
    initial: Json,
    #[serde(default)]
    any_initial: bool,
    /// The time origin: the view's times are offsets from it.
    origin: Option<String>,
}

#[derive(Deserialize)]
struct OrderParams {
    #[serde(flatten)]
    subject: Subject,
    order: Vec<u32>,
}

#[derive(Deserialize)]
struct ExploreParams {
    #[serde(flatten)]
    run: RunParams,
    /// The maximum number of states to explore.
    states: usize,
}

/// The source of the operations to replay: a run of a scenario, or a recorded history.
#[derive(Deserialize)]
#[serde(untagged)]
enum Subject {
    Run(RunParams),
    History(HistoryParams),
}

/// Handles one JSON request and returns the JSON response.
///
/// # Errors
/// Returns a message for the user if the request is invalid or too large.
pub fn handle_request(request: &[u8]) -> Result<Vec<u8>, String> {
    let request = serde_json::from_slice(request).map_err(|error| error.to_string())?;
    let response = match request {
        Request::Run(params) => run_view(&params)?,
        Request::Report(params) => report::rerun(&params)?,
        Request::Example(params) => report::example(&params)?,
        Request::Markdown { text } => json!({ "html": markdown_to_html(&text) }),
        Request::RunVerdict(params) => run_verdict(&params)?,
        Request::Shrink(params) => {
            let PreparedRun { scenario, variant, seed, .. } = PreparedRun::timed(&params)?;
            shrink_run(&scenario, &variant, seed, limits())?
        }
        Request::Explore(ExploreParams { run: params, states }) => {
            let PreparedRun { scenario, variant, .. } = PreparedRun::timed(&params)?;
            explore_scenario(&scenario, &variant, states, limits())?
        }
        Request::Fork(params) => playground::fork(&PreparedRun::timed(&params)?)?,
        Request::Play(params) => playground::play(&PreparedRun::new(&params)?)?,
        Request::Save(params) => declarations(PreparedRun::new(&params)?.scenario)?,
        Request::Draw { run, named, generator } => {
            grid::draw(&PreparedRun::new(&run)?, named, generator.as_deref())?
        }
        Request::Script(params) => script::run(&params)?,
        Request::Slides(params) => script::slides(&params)?,
        Request::Orders(params) => script::try_every_order(&params)?,
        Request::Offers(params) => script::try_offers(&params),
        Request::Check(params) => CheckedHistory::new(&params)?.view(params.origin.as_deref()),
        Request::CheckVerdict(params) => CheckedHistory::new(&params)?.with_input(|input| verdict(&input)),
        Request::Order(OrderParams { subject: Subject::Run(params), order }) => {
            let prepared = PreparedRun::new(&params)?;
            let run = prepared.experiment.run_unobserved(prepared.seed, &AtomicBool::new(false));
            replay_order(&run.history, &prepared.experiment.options, &order)?
        }
        Request::Order(OrderParams { subject: Subject::History(params), order }) => {
            let checked = CheckedHistory::new(&params)?;
            replay_order(&checked.history, &checked.options, &order)?
        }
    };
    serde_json::to_vec(&response).map_err(|error| error.to_string())
}

/// Returns the values that make a scenario state what its runs do, by the paths of the page's edits.
fn declarations(mut scenario: Scenario) -> Result<Json, String> {
    let declared = declare_outcomes(&Experiment::new, &mut scenario, limits(), &AtomicBool::new(false))
        .map_err(|error| error.message())?;
    let changes: Json =
        declared.changes.into_iter().map(|change| (change.path.replace('.', "/"), change.value)).collect();
    // As text, the seeds keep their precision in JavaScript.
    Ok(json!({ "changes": changes.to_string() }))
}

fn markdown_to_html(markdown: &str) -> String {
    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, Parser::new_ext(markdown, Options::ENABLE_TABLES));
    html
}

pub(crate) fn limits() -> Limits {
    Limits { time: None, memory: MEMORY_LIMIT, threads: NonZeroUsize::MIN }
}

/// What a request shows of a run.
#[derive(Clone, Copy)]
pub(crate) enum Detail {
    /// The verdict and its explanation.
    Verdict,
    /// Also the trace, and the extent of a violation.
    Trace,
}

/// Runs a seed and applies every check, within the browser's limits.
pub(crate) fn assess(experiment: &Experiment, seed: u64, detail: Detail) -> AssessedRun {
    let never_interrupted = AtomicBool::new(false);
    let mut assessor = Assessor::new(experiment, limits(), &never_interrupted);
    match detail {
        Detail::Verdict => assessor.explain = Some(&Experiment::explain),
        Detail::Trace => {
            assessor.explain = Some(&Experiment::explain_with_extent);
            assessor.recording =
                Recording::Trace(TraceLimits { events: MAX_EVENTS, bytes: usize::MAX, in_words: true });
        }
    }
    assessor.run(experiment, seed)
}

/// A variant that is ready to run.
pub(crate) struct PreparedRun {
    pub(crate) scenario: Scenario,
    pub(crate) variant: Variant,
    pub(crate) experiment: Experiment,
    pub(crate) seed: u64,
}

impl PreparedRun {
    /// Prepares a scenario whose clients and faults the request changes.
    fn timed(params: &RunParams) -> Result<Self, String> {
        let prepared = Self::new(params)?;
        if prepared.scenario.has_steps() {
            return Err("this needs a timed scenario, because the steps of a script fix the order of events"
                .to_owned());
        }
        Ok(prepared)
    }

    fn new(params: &RunParams) -> Result<Self, String> {
        let scenario = Scenario::parse(&params.scenario).map_err(|errors| describe_errors(errors.iter()))?;
        check_size(&scenario)?;
        let variant = match &params.variant {
            Some(name) => scenario.variant(name).ok_or_else(|| format!("variant `{name}` not found"))?,
            None => scenario.variants.first().ok_or("the scenario has no variant")?,
        };
        let variant = variant.clone();
        let mut experiment = Experiment::new(&scenario, &variant).map_err(|error| error.message())?;
        experiment.world.step_limit = MAX_STEPS;
        let seed = params.seed_of(&variant)?;
        Ok(Self { scenario, variant, experiment, seed })
    }

    /// Runs and checks the variant. Fails if the run is too large for the browser.
    pub(crate) fn finish(self, detail: Detail) -> Result<FinishedRun, String> {
        let assessed = assess(&self.experiment, self.seed, detail);
        check_step_limit(assessed.result.run.step_limit_reached)?;
        Ok(FinishedRun { prepared: self, assessed })
    }
}

/// A variant that has been run and checked.
pub(crate) struct FinishedRun {
    pub(crate) prepared: PreparedRun,
    pub(crate) assessed: AssessedRun,
}

impl FinishedRun {
    pub(crate) fn scenario_run(&self) -> ScenarioRun<'_> {
        ScenarioRun {
            scenario: &self.prepared.scenario,
            variant: &self.prepared.variant,
            options: &self.prepared.experiment.options,
            trial: &self.assessed.result,
            events: &self.assessed.observed.trace.events,
            explanation: self.assessed.explanation.as_ref(),
            original: None,
        }
    }
}

/// Returns a line for each error. It names the field, because the user has never seen the text.
pub(crate) fn describe_errors<'a>(errors: impl IntoIterator<Item = &'a ScenarioError>) -> String {
    let lines = errors.into_iter().map(|error| format!("{}: {}", error.path, error.diagnostic));
    lines.collect::<Vec<_>>().join("\n")
}

pub(crate) fn check_size(scenario: &Scenario) -> Result<(), String> {
    let sizes = [
        ("nodes", scenario.cluster.nodes.len(), MAX_NODES),
        ("clients", scenario.clients.len(), MAX_CLIENTS),
    ];
    match sizes.into_iter().find(|(_, count, limit)| count > limit) {
        Some((noun, count, limit)) => Err(format!(
            "Too large for the browser: {count} {noun}, but the limit is {limit}. Use the command line instead."
        )),
        None => Ok(()),
    }
}

pub(crate) fn check_step_limit(limit_reached: bool) -> Result<(), String> {
    if limit_reached {
        let steps = anachron_report::number::thousands(MAX_STEPS);
        return Err(format!(
            "Too large for the browser: this run takes more than {steps} steps. Use the command line instead."
        ));
    }
    Ok(())
}

fn run_view(params: &RunParams) -> Result<Json, String> {
    let finished = PreparedRun::new(params)?.finish(Detail::Trace)?;
    let experiment = &finished.prepared.experiment;
    let run = finished.scenario_run();
    let nodes = node_names(&run.scenario.cluster);
    // The scenario's description of the result applies only to the unedited run.
    let mut view =
        View { summary: String::new(), ..views::view(&run, &nodes, run.unanswered().clients, String::new()) };
    let mut coverage = views::coverage(&run);
    coverage.cause = tested_cause(&run, &view.telling, experiment, true, Style::default());
    let account = &finished.assessed.observed.account;
    coverage.note = views::coverage_note(&run, account, &account.warnings());
    if coverage.failure.take_if(|failure| failure.time().is_none()).is_some() {
        // Exercises and the playground often make a cluster unavailable on purpose.
        view.ruling = None;
    }
    coverage.failure = coverage.failure.map(|failure| with_evidence(&run, failure, experiment));
    Ok(json!({ "engine": ENGINE, "view": data::view(&view, &coverage, None) }))
}

fn run_verdict(params: &RunParams) -> Result<Json, String> {
    let finished = PreparedRun::new(params)?.finish(Detail::Verdict)?;
    let mut response = verdict(&finished.scenario_run().report_input(&[]));
    response["fingerprint"] = finished.assessed.result.run.fingerprint.to_string().into();
    Ok(response)
}

/// Returns the verdict and a description of the anomalous operation: `not-linearizable`, `C: read 5`.
fn verdict(input: &ReportInput<'_>) -> Json {
    let description = input.anomalous_operation().map(|id| describe_operation(input.history, id));
    json!({ "verdict": data::verdict(input), "said": description.unwrap_or_default() })
}

/// A recorded history with its verdict.
struct CheckedHistory {
    history: History,
    options: CheckOptions,
    verdict: HistoryVerdict,
}

impl CheckedHistory {
    fn new(params: &HistoryParams) -> Result<Self, String> {
        let parsed =
            parse(params.history.as_bytes(), Some(Format::JsonLines)).map_err(|error| error.to_string())?;
        let history = parsed.history;
        if history.records.len() > MAX_OPERATIONS {
            return Err(format!(
                "Too large for the browser: more than {MAX_OPERATIONS} operations. Use the command line instead."
            ));
        }
        let model =
            Model::from_name(&params.model).ok_or_else(|| format!("unknown model `{}`", params.model))?;
        let mut options = CheckOptions::new(model).initial(jsonl::value(&params.initial)?);
        options.any_initial = params.any_initial;
        let verdict = check_history(&history, &options, limits(), &AtomicBool::new(false))
            .map_err(|error| error.to_string())?;
        Ok(Self { history, options, verdict })
    }

    fn with_input<T>(&self, render: impl FnOnce(ReportInput<'_>) -> T) -> T {
        let explanation = explain_first(&self.history, &self.options, &self.verdict);
        render(ReportInput {
            history: &self.history,
            events: &[],
            nodes: &[],
            options: &self.options,
            judgement: &self.verdict,
            explanation: explanation.as_ref(),
            responses: None,
            run_failures: &[],
        })
    }

    fn view(&self, origin: Option<&str>) -> Json {
        self.with_input(|input| {
            let view = View {
                name: String::new(),
                title: String::new(),
                summary: String::new(),
                telling: input,
                unanswered: Vec::new(),
                command: String::new(),
                run: None,
                ruling: None,
                invariant_titles: &[],
            };
            let origin = origin.and_then(|origin| origin.parse().ok());
            json!({ "engine": ENGINE, "view": data::view(&view, &Coverage::default(), origin) })
        })
    }
}

/// Applies operations in the given order, stopping at the first one whose result is invalid. Returns the
/// length of the valid prefix, the state after it, and a description of the invalid operation, if any.
/// Fails if an ID is not in the history.
fn replay_order(history: &History, options: &CheckOptions, order: &[u32]) -> Result<Json, String> {
    if let Some(id) = order.iter().find(|&&id| id as usize >= history.records.len()) {
        return Err(format!("the history has no operation with ID {id}"));
    }
    let first = order.first().and_then(|&id| history.records.get(id as usize));
    let object = first.map_or_else(|| options.object(), |record| options.object_of(record.key));
    let mut state = object.initial();
    for (placed, &id) in order.iter().enumerate() {
        let record = history.record(OperationId(id));
        let reply = match &record.outcome {
            Outcome::Ok(reply) => Some(reply),
            Outcome::Unknown => None,
            Outcome::Failed => continue,
        };
        match object.step(&state, &record.operation, reply) {
            Some(next) => state = next,
            None => {
                return Ok(json!({
                    "placed": placed,
                    "state": state.to_string(),
                    "said": describe_operation(history, OperationId(id)),
                }));
            }
        }
    }
    Ok(json!({ "placed": order.len(), "state": state.to_string(), "said": "" }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCENARIO: &str = include_str!("../../../scenarios/lost-acked-write-on-failover.json");

    fn send(action: &str, variant: &str) -> Result<Json, String> {
        let request = json!({ "do": action, "story": SCENARIO, "variant": variant, "seed": "1" });
        handle_request(request.to_string().as_bytes())
            .map(|bytes| serde_json::from_slice(&bytes).expect("valid JSON"))
    }

    #[test]
    fn order_with_unknown_operation_is_rejected() {
        let result = replay_order(&History::default(), &CheckOptions::new(Model::Register), &[7]);
        assert_eq!(result, Err("the history has no operation with ID 7".to_owned()));
    }

    #[test]
    fn shrunk_run_is_reproducible() {
        let shrunk = send("shrink", "asynchronous").expect("this run fails");
        let report = &shrunk["report"];
        assert_eq!(report["views"][0]["verdict"], "not-linearizable");
        let before = send("run", "asynchronous").expect("the scenario runs");
        let count = |view: &Json| view["operations"]["call"].as_array().map_or(0, Vec::len);
        assert!(count(&report["views"][0]) < count(&before["view"]));
        let view = &report["views"][0];
        let rerun = json!({ "do": "glance", "story": report["source"]["text"], "variant": view["name"], "seed": view["seed"] });
        let rerun = handle_request(rerun.to_string().as_bytes()).expect("the scenario runs");
        let rerun: Json = serde_json::from_slice(&rerun).expect("valid JSON");
        assert_eq!(rerun["fingerprint"], view["fingerprint"]);
    }

    #[test]
    fn explore_reports_failing_interleaving() {
        const SCENARIO: &str = include_str!("../../../scenarios/new-old-inversion-strict-quorum.json");
        let explore = |variant: &str, states: usize| {
            let request = json!({ "do": "explore", "story": SCENARIO, "variant": variant, "seed": "1", "states": states });
            let response = handle_request(request.to_string().as_bytes()).expect("the model is small enough");
            serde_json::from_slice::<Json>(&response).expect("valid JSON")
        };
        let passing = explore("abd", 1_000_000);
        assert_eq!((&passing["over"], &passing["report"]), (&json!(true), &Json::Null));
        assert!(passing["said"].as_str().is_some_and(|message| {
            message.starts_with("No violation: explored every interleaving of 3 operations")
        }));
        let partial = explore("abd", 100);
        assert_eq!(partial["over"], false);
        assert!(partial["depth"].as_u64() < passing["depth"].as_u64());
        let failing = explore("quorums", 1_000_000);
        assert_eq!(failing["report"]["views"][0]["verdict"], "not-linearizable", "{}", failing["said"]);
    }

    #[test]
    fn view_lists_clients_without_response() {
        const MINORITY: &str = include_str!("../../../scenarios/cp-minority-unavailable.json");
        let view = |variant: &str| {
            let request = json!({ "do": "run", "story": MINORITY, "variant": variant, "seed": "1" });
            let response = handle_request(request.to_string().as_bytes()).expect("the scenario runs");
            serde_json::from_slice::<Json>(&response).expect("valid JSON")["view"].clone()
        };
        let unavailable = view("raft");
        assert_eq!(
            (&unavailable["verdict"], &unavailable["unanswered"]),
            (&json!("linearizable"), &json!(["M", "N"]))
        );
        let headline = unavailable["headline"][0]["text"].as_str().expect("a headline");
        assert!(headline.starts_with("Linearizable, but ") && headline.contains("M and N"), "{headline}");
        assert_eq!(view("ask-the-majority")["unanswered"], json!([]));
    }

    #[test]
    fn initial_value_keeps_its_type() {
        let verdict = |initial: &Json, returned: &Json| {
            let history = json!({ "client": "A", "f": "read", "ret": returned, "call": 0, "return": 10 });
            let request = json!({
                "do": "weigh", "history": history.to_string(), "model": "register", "initial": initial,
            });
            let response = handle_request(request.to_string().as_bytes()).expect("the history is valid");
            serde_json::from_slice::<Json>(&response).expect("valid JSON")["verdict"].clone()
        };
        for initial in [Json::Null, json!(7), json!("x"), json!(true), json!(1.5), json!([1, 2])] {
            assert_eq!(verdict(&initial, &initial), "linearizable", "{initial}");
            assert_eq!(verdict(&initial, &json!(initial.to_string())), "not-linearizable", "{initial}");
        }
    }

    #[test]
    fn shrink_rejects_passing_run() {
        assert_eq!(send("shrink", "raft"), Err(anachron_experiment::shrink::ShrinkError::Sound.to_string()));
    }
}
