//! Builds the JSON data of a report, mostly in columnar form. `web/src/data.ts` declares the matching types.

use anachron_checker::VerdictKind;
use anachron_checker::explain::Fact;
use anachron_history::{History, Record, TimeUnit, describe_unanswered};
use anachron_report::contradiction::transaction_cycle;
use anachron_report::number::{count, thousands};
use anachron_report::walkthrough::Walkthrough;
use anachron_report::{Contradiction, FailureTrace, ReportContent, ReportInput, Span, Style, text};
use anachron_vocabulary::{OperationId, Outcome, VirtualTime};
use serde_json::{Value as Json, json};

use crate::cycle::cycle_arrows;
use crate::failure::add_failure;
use crate::label::Label;
use crate::linearization::linearization_points;
use crate::message_log::log_json;
use crate::objects::{Anomalies, objects_json};
use crate::operations::Operations;
use crate::result_text::add_result_text;
use crate::sample::{Overview, sample};
use crate::source::is_custom;
use crate::threads::count_threads;
use crate::trace::TraceData;
use crate::walkthrough::{Captions, walkthrough_json};
use crate::{Coverage, Page, Source, View, walkthrough};

/// The initial time window is padded on each side by its length divided by this number.
const MARGIN_DIVISOR: i64 = 12;

/// The width at which the captions that lead to a failure are truncated.
const MAX_CAPTION_WIDTH: usize = 160;

/// Returns the data of a report. A view without an entry in `coverage` is treated as complete.
pub fn report(page: &Page<'_>, coverage: &[Coverage]) -> Json {
    let complete = Coverage::default();
    let (mut views, mut is_editable) = (Vec::new(), true);
    for (index, view) in page.views.iter().enumerate() {
        let coverage = coverage.get(index).unwrap_or(&complete);
        let input = &view.telling;
        let sample = match &coverage.overview {
            Some(overview) => Some((input.history.iter().map(|(id, _)| id).collect(), overview.clone())),
            None => sample(input, numbered(view)),
        };
        let data = ViewData::new(view, None, coverage, sample);
        // The editor identifies operations and faults by their indices in the complete lists, so none may be
        // omitted.
        is_editable &= data.overview.is_none() && data.trace.has_all_faults;
        views.push(data);
    }
    let source = page.source.filter(|source| is_editable && source.is_supported());
    let mut data = object([
        ("v", 1.into()),
        ("title", text::sanitize(page.display_title(), Style::default()).into()),
        ("open", page.open.into()),
        ("engine", engine_version().into()),
        ("source", source.as_ref().map(Source::json).into()),
        ("views", views.into_iter().map(|view| view.into_json(source.is_some())).collect()),
    ]);
    let pending = coverage.iter().flat_map(|coverage| &coverage.pending_variants);
    let pending: Vec<Json> = pending
        .map(|(name, seed, command)| json!({ "name": name, "seed": seed.to_string(), "command": command }))
        .collect();
    if source.is_some() && !pending.is_empty() {
        data["pending"] = pending.into();
    }
    data
}

/// Creates a JSON object. Unlike `json!`, this moves the values instead of copying them.
pub fn object<const N: usize>(fields: [(&str, Json); N]) -> Json {
    let mut object = serde_json::Map::with_capacity(N);
    object.extend(fields.map(|(name, value)| (name.to_owned(), value)));
    object.into()
}

/// Returns the engine version of the embedded WebAssembly module.
pub(crate) fn engine_version() -> u32 {
    let version = include_str!("../engine/engine.txt").split_whitespace().nth(1);
    version.and_then(|version| version.parse().ok()).expect("the file starts with `engine VERSION`")
}

/// Converts times to offsets from a view's origin, so that they stay exact as JavaScript numbers.
#[derive(Clone, Copy, Default)]
pub(crate) struct Timebase {
    origin: i64,
}

impl Timebase {
    fn new(input: &ReportInput<'_>, origin: Option<i64>) -> Self {
        let history = input.history;
        match history.time_unit {
            _ if origin.is_some() => Self { origin: origin.unwrap_or(0) },
            TimeUnit::Nanoseconds => Self { origin: input.origin().0 },
            _ => Self { origin: history.records.iter().map(|record| record.call.0).min().unwrap_or(0) },
        }
    }

    pub(crate) fn offset(self, time: i64) -> i64 {
        time.saturating_sub(self.origin)
    }

    pub(crate) fn virtual_offset(self, time: VirtualTime) -> i64 {
        self.offset(i64::try_from(time.0).unwrap_or(i64::MAX))
    }
}

/// Escapes a name. A bidirectional control character would otherwise reverse the rest of its sentence.
pub(crate) fn escape_name(name: &str) -> String {
    text::escape(name, Style::default())
}

/// Returns the text below the headline: the summary and, if there is no violation, any run failures.
fn subheading(summary: &str, input: &ReportInput<'_>) -> String {
    if input.explanation.is_some() {
        return summary.to_owned();
    }
    let failures = input.run_failures.iter().map(|failure| format!(" {failure}."));
    std::iter::once(summary.to_owned()).chain(failures).collect::<String>().trim_start().to_owned()
}

/// Returns the data of a view with all of its operations. The view's times are offsets from `origin`, if it
/// is given.
pub fn view(view: &View<'_>, coverage: &Coverage, origin: Option<i64>) -> Json {
    ViewData::new(view, origin, coverage, None).into_json(true)
}

/// Returns the data of a view for the playground, and the index of each message in it. The view animates
/// `walkthrough` instead of the generated one, and has no event log.
pub fn playground_view(
    view: &View<'_>,
    coverage: &Coverage,
    walkthrough: Walkthrough,
) -> (Json, crate::trace::MessageIndices) {
    let mut data = ViewData::new(view, Some(0), coverage, None);
    data.content.moments = walkthrough;
    data.trace.events.clear();
    data.trace.changes.clear();
    let indices = data.trace.message_indices.clone();
    (data.into_json(true), indices)
}

/// Returns the operations that a view labels `op1`, `op2` and so on.
fn numbered<'a>(view: &'a View<'_>) -> &'a [OperationId] {
    view.ruling.as_ref().map_or_else(|| view.telling.marks().numbered, |property| &property.operations)
}

/// Returns the clients without a response, unless another verdict takes precedence.
fn unanswered<'a>(view: &'a View<'_>) -> &'a [String] {
    if view.ruling.is_some() { &[] } else { &view.unanswered }
}

/// Returns whether every timestamp is 0, which is how the reader represents missing times.
fn lacks_times(history: &History) -> bool {
    history.time_unit == TimeUnit::Unstated
        && history.records.iter().all(|record| record.call.0 == 0 && record.end.is_none_or(|end| end.0 == 0))
}

fn is_about_linearizability(view: &View<'_>) -> bool {
    view.ruling.is_none() && !lacks_times(view.telling.history)
}

/// Rewords the view of a passing history without times, which has no linearization.
fn reword_without_times(data: &mut Json) {
    let status = data["status"].as_str().and_then(|status| status.strip_prefix("✓ "));
    let mut headline = status.unwrap_or("no violation was found").to_owned();
    if let Some(initial) = headline.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    data["headline"] = spans_json(&[Span::plain(headline)]);
    data["judged"] = "Checked property".into();
    data["proof"] = json!(["The history has no times, so real-time order is not checked."]);
    data["footnote"] = "".into();
}

/// The parts of a view's data.
struct ViewData<'a> {
    view: &'a View<'a>,
    coverage: &'a Coverage,
    timebase: Timebase,
    contradiction: Contradiction<'a>,
    content: ReportContent,
    trace: TraceData,
    failure: Option<FailureTrace>,
    operations: Operations<'a>,
    anomalies: Anomalies,
    overview: Option<Overview>,
    /// The out-of-band messages between clients that the scenario's captions mention, or the reason that the
    /// captions do not apply.
    signals: Result<Vec<Json>, String>,
}

impl<'a> ViewData<'a> {
    /// Collects the data of a view. `sample` holds the operations to show and a summary of the history, or is
    /// `None` to show all operations.
    fn new(
        view: &'a View<'a>,
        origin: Option<i64>,
        coverage: &'a Coverage,
        sample: Option<(Vec<OperationId>, Overview)>,
    ) -> Self {
        let input = &view.telling;
        let timebase = Timebase::new(input, origin);
        let (contradiction, mut content) =
            (input.contradiction(), input.content(coverage.cause.as_ref(), Style::default()));
        let failure =
            coverage.failure.as_ref().map(|failure| FailureTrace::new(input, failure, Style::default()));
        if let Some(property) = &view.ruling {
            match failure.as_ref().filter(|_| !content.moments.all.is_empty()) {
                Some(failure) => {
                    failure.redirect(&mut content.moments, MAX_CAPTION_WIDTH, Style::default());
                    content.causes.clear();
                }
                None => content.moments = Walkthrough::default(),
            }
            content.headline = vec![Span::plain(&property.headline)];
            content.proof.clone_from(&property.sentences);
        }
        content.proof.extend(failure.iter().flat_map(|failure| failure.summary.iter().cloned()));
        if input.violation().is_none()
            && let Some(read) = hidden_final_reads(input, &[]).next()
        {
            content.causes.retain(|line| line.at.0.cast_signed() < read.call.0);
        }
        content.causes.extend(failure.iter().flat_map(FailureTrace::cited_cause));
        anachron_sorted::by_key(&mut content.causes, |line| line.at);
        let signals = match coverage.captions.as_ref().filter(|_| !content.moments.all.is_empty()) {
            Some(captions) => captions.apply(input, &mut content.moments),
            None => Ok(Vec::new()),
        };
        // Mention unanswered clients in the last step, unless the scenario has its own caption for the
        // verdict. A check mark alone would suggest that the run succeeded.
        let has_caption = signals.is_ok() && coverage.captions.as_ref().is_some_and(Captions::has_verdict);
        if let Some(last) =
            content.moments.all.last_mut().filter(|_| !unanswered(view).is_empty() && !has_caption)
        {
            last.sentence = vec![Span::plain(format!("{}.", unanswered_headline(view)))];
        }
        if let Some(script) = &coverage.script {
            script.replace_steps(&mut content.moments, input.explanation.is_some());
        }
        let (steps, failure_trace) = (&content.moments, failure.as_ref());
        let trace =
            TraceData::new(view, timebase, &contradiction, steps, numbered(view), coverage, failure_trace);
        let anomalies =
            if is_about_linearizability(view) { Anomalies::find(input) } else { Anomalies::default() };
        let (operations, overview) = match sample {
            Some((selected, overview)) => {
                let mentioned = walkthrough::operations(&content.moments)
                    .chain(numbered(view).iter().copied())
                    .chain(contradiction.numbered.iter().copied())
                    .chain(contradiction.parted.into_iter().flatten().flatten())
                    .chain(anomalies.marked())
                    .chain(transaction_cycle(input));
                (Operations::subset(input.history, selected.into_iter().chain(mentioned)), Some(overview))
            }
            None => (Operations::all(input.history), None),
        };
        Self {
            view,
            coverage,
            timebase,
            contradiction,
            content,
            trace,
            failure,
            operations,
            anomalies,
            overview,
            signals,
        }
    }

    /// Describes what the view omits.
    fn omitted(&self, is_editable: bool) -> String {
        let operations = self.overview.as_ref().map(|overview| {
            let violations = if overview.has_violations() { ", around each marked violation" } else { "" };
            format!(
                "This report shows {} of {}: those at the start{violations} and at the end. The verdict covers all of them.",
                thousands(self.operations.len() as u64),
                count(overview.operations(), "operation"),
            )
        });
        let lacks_variants = !is_editable && !self.coverage.pending_variants.is_empty();
        let variants =
            if lacks_variants { "The other variants were not run; select one with `--variant`." } else { "" };
        let captions = self
            .signals
            .as_ref()
            .err()
            .map(|reason| format!("The scenario's captions are not shown: {reason}."));
        let notes = [
            operations.as_deref().unwrap_or_default(),
            &self.trace.omitted,
            variants,
            captions.as_deref().unwrap_or_default(),
            &self.coverage.note,
        ];
        notes.into_iter().filter(|note| !note.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// Returns the fields that describe the result beyond its counterexample, and the history's threads and times.
    fn result_json(&self) -> Json {
        let Self { view, coverage, operations, anomalies, .. } = self;
        let input = &view.telling;
        let mut data = object([
            ("status", status(view).into()),
            ("anomalies", anomalies.json(operations)),
            ("threads", count_threads(input.history).into()),
            ("decimals", input.history.time_decimals.into()),
            ("clock", operations.clock(&coverage.event_times, self.timebase)),
        ]);
        // A sample of a file has no legal order, and another property has no verdict per object.
        if coverage.overview.is_none() && is_about_linearizability(view) {
            data["objects"] = objects_json(input, anomalies, operations, self.timebase);
            data["objectCount"] = input.judgement.parts.len().into();
        }
        if let Some(overview) = &self.overview {
            data["overview"] = overview.json(self.timebase);
        }
        add_result_text(&mut data, coverage);
        data
    }

    fn into_json(self, is_editable: bool) -> Json {
        let input = &self.view.telling;
        let passes_without_times =
            self.view.ruling.is_none() && lacks_times(input.history) && verdict(input) == "linearizable";
        let result = self.result_json();
        let script = self.coverage.script.as_ref();
        let mut data = self.into_timeline_json(is_editable);
        if let (Json::Object(data), Json::Object(result)) = (&mut data, result) {
            data.extend(result);
        }
        if passes_without_times {
            reword_without_times(&mut data);
        }
        if let Some(script) = script {
            script.add_to(&mut data);
        }
        data
    }

    fn into_timeline_json(self, is_editable: bool) -> Json {
        let omitted = self.omitted(is_editable);
        let Self {
            view,
            coverage,
            timebase,
            contradiction,
            content,
            trace,
            failure,
            operations,
            signals,
            ..
        } = self;
        let (input, numbered) = (&view.telling, numbered(view));
        let history = input.history;
        let end =
            history.records.iter().map(|record| timebase.offset(record.end.unwrap_or(record.call).0)).max();
        let end = end.unwrap_or(0).max(0);
        let end = end.saturating_add(end / 50 + 1);
        let (labels, columns) = operations.json(timebase);
        let unanswered: Vec<String> = unanswered(view).iter().map(|name| escape_name(name)).collect();
        let headline = match &*unanswered {
            [] => spans_json(&content.headline),
            _ => spans_json(&[Span::plain(unanswered_headline(view))]),
        };
        let (verdict, heading, footnote) = verdict_fields(view, &content);
        // The messages of a run may involve any client.
        let clients = match view.run {
            Some(_) => history.clients.iter().map(escape_name).collect(),
            None => operations.names(&history.clients, |record| record.client.0),
        };
        let nodes = input.nodes.iter().map(|node| {
            json!({ "name": escape_name(&node.name), "note": node.note.as_deref().unwrap_or_default() })
        });
        let pairs = real_time_pairs(input, &contradiction);
        let mut walkthrough =
            walkthrough_json(input, timebase, &content, &trace, &operations, &coverage.clock_drifts);
        if let Some(signals) = signals.ok().filter(|signals| !signals.is_empty()) {
            walkthrough["signals"] = signals.into();
        }
        let mut data = object([
            ("name", escape_name(&view.name).into()),
            ("title", text::sanitize(&view.title, Style::default()).into()),
            ("verdict", verdict.into()),
            ("judged", heading.into()),
            ("headline", headline),
            ("unanswered", unanswered.into()),
            (
                "deck",
                subheading(if trace.summary.is_empty() { &view.summary } else { &trace.summary }, input)
                    .into(),
            ),
            ("unit", unit_name(history.time_unit).into()),
            ("origin", timebase.origin.to_string().into()),
            ("window", window(input, &operations, timebase, numbered, end).into()),
            ("end", end.into()),
            ("clients", clients),
            ("keys", operations.names(&history.keys, |record| record.key.0)),
            ("nodes", nodes.collect()),
            ("labels", labels),
            ("operations", columns),
            ("numbered", operations.indices(numbered)),
            ("tones", numbered.iter().map(|&id| contradiction.tone(id).name()).collect()),
            ("points", numbered_points(input, timebase, contradiction.numbered).into()),
            ("later", pairs.iter().map(|pair| operations.indices(pair)).collect()),
            ("cycle", cycle_arrows(input, &operations).into()),
            ("proof", content.proof.clone().into()),
            ("footnote", footnote.into()),
            ("bars", trace.bars.into()),
            ("legend", trace.legend.into()),
            ("faults", trace.faults.into()),
            ("messages", trace.messages),
            ("texts", trace.texts.into()),
            ("changes", trace.changes.into()),
            ("events", trace.events.into()),
            ("cause", cause(input, &content, coverage).into()),
            ("command", view.command.clone().into()),
            ("seed", view.run.map(|(seed, _)| seed.to_string()).into()),
            ("fingerprint", view.run.map(|(_, fingerprint)| fingerprint.to_string()).into()),
            ("omitted", omitted.into()),
            ("stage", walkthrough),
        ]);
        if !trace.term_names.is_empty() {
            data["terms"] = trace.term_names.into();
        }
        add_cited_faults(&mut data, view, coverage);
        add_log_and_isolation(&mut data, coverage, timebase);
        if let Some((failure, trace)) = coverage.failure.as_ref().zip(failure.as_ref()) {
            add_failure(&mut data, view, failure, trace, timebase);
        }
        if let Some(hosts) = &coverage.hosts {
            hosts.add_to(&mut data, view, &operations, timebase);
        }
        if let Some(interval) = trace.detail_interval {
            data["traced"] =
                <[VirtualTime; 2]>::from(interval).map(|time| timebase.virtual_offset(time)).into();
        }
        data
    }
}

/// Returns a view's verdict, the heading of its explanation unless that follows from the verdict, and its footnote.
fn verdict_fields(view: &View<'_>, content: &ReportContent) -> (&'static str, Option<&'static str>, String) {
    let input = &view.telling;
    let (verdict, heading, mut footnote) = match &view.ruling {
        None => (verdict(input), None, footnote(input, content)),
        Some(property) => {
            let (verdict, heading) = match property.is_right {
                Some(true) => ("linearizable", "Checked property"),
                Some(false) => ("not-linearizable", "Violations"),
                None => ("undecided", "Checked property"),
            };
            let footnote = response_summary(input).map(|summary| format!("{summary}."));
            (verdict, Some(heading), footnote.unwrap_or_default())
        }
    };
    let has_counts = footnote.contains(|c: char| c.is_ascii_digit());
    if has_counts && hidden_final_reads(input, numbered(view)).next().is_some() {
        footnote += " Counts include the final reads, which follow the workload.";
    }
    (verdict, heading, footnote)
}

/// States the verdict and names the anomaly, for a view that has no text from the terminal.
fn status(view: &View<'_>) -> String {
    match (&view.ruling, view.telling.explanation) {
        (None, Some(explanation)) => violation_headline(explanation),
        (None, None) if lacks_times(view.telling.history) => String::new(),
        (None, None) if view.unanswered.is_empty() && verdict(&view.telling) == "linearizable" => {
            "✓ LINEARIZABLE".to_owned()
        }
        _ => String::new(),
    }
}

/// Returns the headline of a history that is not linearizable, as the terminal has it.
pub fn violation_headline(explanation: &anachron_checker::explain::Explanation) -> String {
    format!("✗ {}: {}", anachron_report::verdict::NOT_LINEARIZABLE, explanation.title().to_lowercase())
}

/// Summarizes the responses of a run. The run's own summary leaves out final reads and expiries, which the timeline shows.
fn response_summary(input: &ReportInput<'_>) -> Option<String> {
    let records = &input.history.records;
    if input.responses?.called == records.len() {
        return input.response_summary();
    }
    let succeeded = records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_))).count();
    let silence = input.responses_stopped_at().map(|time| format!(", none of the workload's after {time}"));
    let total = count(records.len() as u64, "operation");
    Some(format!("{total}, {} succeeded{}", thousands(succeeded as u64), silence.unwrap_or_default()))
}

fn unit_name(unit: TimeUnit) -> &'static str {
    match unit {
        TimeUnit::Nanoseconds => "ns",
        TimeUnit::EventIndex => "events",
        TimeUnit::Unstated => "units",
    }
}

/// Adds the faults that the cause of a violation cites, if the view is about one.
fn add_cited_faults(data: &mut Json, view: &View<'_>, coverage: &Coverage) {
    if let (Some(cause), None) = (&coverage.cause, &view.ruling)
        && !cause.lines.is_empty()
    {
        data["cited"] = cause.fault_numbers.clone().into();
    }
}

/// Adds the message log and the isolation levels to a view's data, if it has any.
fn add_log_and_isolation(data: &mut Json, coverage: &Coverage, timebase: Timebase) {
    if !coverage.messages.is_empty() {
        data["log"] = log_json(&coverage.messages, timebase);
    }
    if !coverage.isolation_levels.is_empty() {
        data["isolation"] = json!(coverage.isolation_levels);
    }
}

/// Returns the headline of a run that is linearizable but leaves clients without a response.
fn unanswered_headline(view: &View<'_>) -> String {
    let names: Vec<String> = view.unanswered.iter().map(|name| escape_name(name)).collect();
    format!("Linearizable, but {}", describe_unanswered(&names))
}

/// Returns the lines of the report's Cause section, followed by any run failures if there is a violation.
fn cause(input: &ReportInput<'_>, content: &ReportContent, coverage: &Coverage) -> Vec<Json> {
    let mut lines: Vec<Json> =
        content.causes.iter().map(|line| json!({ "at": line.at.0, "text": line.text })).collect();
    if input.explanation.is_some() {
        let mut cause = coverage.cause.clone().unwrap_or_default();
        // The timeline draws an operator's command as a fault.
        let has_command =
            input.events.iter().any(|event| matches!(event.what, anachron_trace::EventKind::Operator { .. }));
        if has_command {
            cause.omit_absence_of_faults();
        }
        let replays = cause.replays.iter();
        lines.extend(replays.chain(input.run_failures).map(|text| json!({ "at": null, "text": text })));
    }
    lines
}

/// Formats an operation with its client: `C: read 5`.
pub fn describe_operation(history: &History, id: OperationId) -> String {
    let record = history.record(id);
    let Label { verb, value, .. } = Label::new(record);
    let client = text::escape(history.client_name(record.client), Style::default());
    format!("{client}: {verb} {value}").trim_end().to_owned()
}

/// Returns the name of the verdict, or `nothing-observed` if no operation succeeded.
pub fn verdict(input: &ReportInput<'_>) -> &'static str {
    let any_succeeded = input.history.records.iter().any(|record| matches!(record.outcome, Outcome::Ok(_)));
    match input.judgement.kind() {
        _ if !any_succeeded => "nothing-observed",
        kind => kind.name(),
    }
}

/// Serializes the spans of a sentence, each with its tone.
pub(crate) fn spans_json(spans: &[Span]) -> Json {
    spans.iter().map(|span| json!({ "text": span.text, "tone": span.tone.name() })).collect()
}

fn is_final_read(input: &ReportInput<'_>, record: &Record) -> bool {
    !input.events.is_empty() && input.history.client_name(record.client) == "final"
}

/// Returns the final reads that the initial window omits. They come much later, and matter only in a counterexample.
fn hidden_final_reads<'a>(
    input: &'a ReportInput<'_>,
    numbered: &[OperationId],
) -> impl Iterator<Item = &'a Record> {
    let is_needed = input.violation().is_some()
        && numbered.iter().any(|&id| is_final_read(input, input.history.record(id)));
    input.history.records.iter().filter(move |record| !is_needed && is_final_read(input, record))
}

/// Returns the initial time window. It covers the numbered operations or, if there are none or the history is
/// small, the first 200 operations.
fn window(
    input: &ReportInput<'_>,
    operations: &Operations<'_>,
    timebase: Timebase,
    numbered: &[OperationId],
    end: i64,
) -> [i64; 2] {
    let history = input.history;
    let is_small = operations.len() <= 30;
    let mut visible: Vec<_> = if is_small || numbered.is_empty() {
        operations.records().take(200).collect()
    } else {
        numbered.iter().map(|&id| history.record(id)).collect()
    };
    if hidden_final_reads(input, numbered).next().is_some()
        && !visible.iter().all(|record| is_final_read(input, record))
    {
        visible.retain(|record| !is_final_read(input, record));
    }

    let from = visible.iter().map(|record| timebase.offset(record.call.0)).min().unwrap_or(0);
    let to = visible
        .iter()
        .map(|record| timebase.offset(record.returned().unwrap_or(record.call).0))
        .max()
        .unwrap_or(end);
    let margin = ((to - from) / MARGIN_DIVISOR).max(1);
    [(from - margin).max(0), (to + margin).min(end.max(to + 1))]
}

/// Returns the linearization points of the numbered operations, if the history is linearizable.
fn numbered_points(input: &ReportInput<'_>, timebase: Timebase, order: &[OperationId]) -> Vec<f64> {
    if input.judgement.kind() != VerdictKind::Linearizable || lacks_times(input.history) {
        return Vec::new();
    }
    linearization_points(input.history, order, None, timebase)
}

/// Returns the pairs of operations whose real-time order the explanation relies on, such as the missed
/// operation and the anomalous one.
fn real_time_pairs(input: &ReportInput<'_>, contradiction: &Contradiction<'_>) -> Vec<[OperationId; 2]> {
    if let Some(orders) = contradiction.parted {
        return orders.to_vec();
    }
    let (Some(missed), Some(anomalous), Some(explanation)) =
        (contradiction.missed, contradiction.wrong, input.explanation)
    else {
        return Vec::new();
    };
    let facts = explanation.sentences.iter().flat_map(|sentence| &sentence.facts);
    let is_stated = facts.into_iter().any(|fact| match fact {
        Fact::FinishedBefore { earlier, later } => (*earlier, *later) == (missed, anomalous),
        Fact::InTurn(sequence) => {
            let position = |id| sequence.iter().position(|(other, _)| *other == id);
            position(missed).is_some() && position(missed) < position(anomalous)
        }
        _ => false,
    });
    if is_stated { vec![[missed, anomalous]] } else { Vec::new() }
}

/// Returns the note below the explanation: a remark on the counterexample or the linearization, followed by a
/// summary of the clients' responses.
fn footnote(input: &ReportInput<'_>, content: &ReportContent) -> String {
    let text = match input.violation() {
        Some((subhistory, counterexample)) => {
            let (used, total) = (
                counterexample.operations.len(),
                count(subhistory.operations as u64, "operation") + &input.counted_object(),
            );
            // Only operations that the explanation names are numbered, so give the count only if it matches
            // the timeline.
            let statement = if is_custom(input.history) {
                // The verifier knows only the built-in models.
                format!("The counterexample uses {} of {total}.", input.marks().numbered.len())
            } else if input.contradiction().numbered.len() == used {
                format!("The counterexample uses {used} of {total} and has been verified.")
            } else {
                "The counterexample has been verified.".to_owned()
            };
            statement + &content.extent.as_ref().map(|extent| format!(" {extent}")).unwrap_or_default()
        }
        None if input.judgement.kind() == VerdictKind::Linearizable => {
            let has_unknown = input.history.records.iter().any(|record| record.outcome == Outcome::Unknown);
            let unknown_clause =
                if has_unknown { ", or at any later time if its outcome is unknown" } else { "" };
            format!(
                "Each operation takes effect at a single instant between its call and its return{unknown_clause}."
            )
        }
        None => String::new(),
    };
    if input.history.records.iter().all(|record| matches!(record.outcome, Outcome::Ok(_))) {
        return text;
    }
    let responses = response_summary(input).map(|summary| format!(" {summary}.")).unwrap_or_default();
    format!("{text}{responses}").trim_start().to_owned()
}
