//! Defaults that depend on the file's name or contents: the ID, the model and the duration.

use anachron_vocabulary::{Diagnostic, VirtualDuration};

use super::client::DEFAULT_TIMEOUT;
use super::context::Context;
use crate::json::{Kind, Node};
use crate::path::Path;
use crate::raw::Client;
use crate::{Model, parse_duration};

/// The ID of a scenario that has neither an `id` nor a file name.
pub(crate) const DEFAULT_ID: &str = "scenario";

/// The maximum length of an ID derived from a file name. It leaves room for the suffixes that `shrink` and
/// `explore` append.
const MAX_DERIVED_ID_LEN: usize = 60;

/// Time for elections and retries, added to an inferred duration.
const MARGIN: VirtualDuration = VirtualDuration::secs(1);

/// The models in order of preference.
pub(crate) const MODELS: [Model; 10] = [
    Model::Register,
    Model::CasRegister,
    Model::List,
    Model::KeyValue,
    Model::Mutex,
    Model::Queue,
    Model::Set,
    Model::Counter,
    Model::LeaderRegister,
    Model::Transactions,
];

/// Converts a file stem to a kebab-case ID.
pub(super) fn id_from_file_stem(stem: &str) -> String {
    let words: Vec<&str> =
        stem.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let mut id = words.join("-").to_ascii_lowercase();
    id.truncate(MAX_DERIVED_ID_LEN);
    if id.is_empty() { DEFAULT_ID.to_owned() } else { id.trim_end_matches('-').to_owned() }
}

/// Infers the model from the clients' operations: the first model that supports as many of them as possible.
///
/// Records an error if that model is `list`, because `key-value` also supports all of its operations.
pub(super) fn infer_model(cx: &mut Context<'_>, clients: &[Client]) -> Model {
    let scripted = clients.iter().flat_map(|client| client.operations.iter().flatten()).map(|step| step.f.0);
    let mixes = clients.iter().filter_map(|client| client.workload.as_ref()?.mix.as_ref());
    let sequences = clients.iter().filter_map(|client| client.workload.as_ref()?.sequence.as_ref());
    let mut used: Vec<_> =
        scripted.chain(mixes.flat_map(|mix| mix.weights().map(|(_, kind)| kind))).collect();
    used.extend(sequences.flatten().map(|kind| kind.0));
    let unsupported = |model: &Model| used.iter().filter(|kind| !model.operations().contains(kind)).count();
    let model = MODELS.into_iter().min_by_key(unsupported).unwrap_or(Model::Register);
    if model == Model::List {
        let message = Diagnostic::new("cannot infer the model: both `list` and `key-value` support `append`")
            .with_hint("add `\"model\": \"list\"` or `\"model\": \"key-value\"`");
        cx.error(&Path::default().field("model"), message);
    }
    model
}

/// Estimates how long the clients need to finish: the latest time in the file, plus one timeout and any
/// specified think time for each operation of the slowest client, plus [`MARGIN`].
pub(super) fn infer_duration(cx: &Context<'_>) -> VirtualDuration {
    let timed = ["clients", "faults", "fault_plan", "operator", "variants"];
    let latest =
        timed.into_iter().filter_map(|field| cx.root_field(field)).map(latest_time).max().unwrap_or(0);
    let clients = cx.root_field("clients").into_iter().flat_map(Node::children);
    let slowest = clients.map(client_time).max().unwrap_or(0);
    VirtualDuration(latest.saturating_add(slowest).saturating_add(MARGIN.0))
}

/// Returns the latest point in time that `node` mentions, in nanoseconds.
fn latest_time(node: &Node) -> u64 {
    let time = |field| node.field(field).map_or(0, max_duration);
    // `by` is a deadline only in an entry of `expect.available`, which has a `completes` field. Elsewhere it
    // is an offset.
    let deadline = if node.field("completes").is_some() { time("by") } else { 0 };
    let end = time("at").saturating_add(time("lasting"));
    let times = ["start", "from", "until", "restart"].map(time).into_iter().chain([deadline, end]);
    times.chain(node.children().map(latest_time)).max().unwrap_or(0)
}

/// Estimates how long a client needs for all of its operations, in nanoseconds.
fn client_time(client: &Node) -> u64 {
    let timeout = client.field("timeout").map_or(DEFAULT_TIMEOUT.0, max_duration);
    let Some(workload) = client.field("workload") else {
        let count = client.field("operations").map_or(0, |script| script.children().count());
        return timeout.saturating_mul(count as u64);
    };
    let count = match workload.field("operations").map(|count| &count.kind) {
        Some(Kind::Number(count)) => count.as_u64().unwrap_or(0),
        _ => 0,
    };
    if let Some(Kind::Number(rate)) = workload.field("rate").map(|rate| &rate.kind) {
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // saturates
        let mean_gap = rate.as_f64().filter(|rate| *rate > 0.0).map_or(0, |rate| (1e9 / rate) as u64);
        // Even unusually long gaps add up to less than this many mean gaps.
        let gaps = count.saturating_mul(2).saturating_add(20);
        return mean_gap.saturating_mul(gaps).saturating_add(timeout.saturating_mul(count));
    }
    timeout.saturating_add(workload.field("think_time").map_or(0, max_duration)).saturating_mul(count)
}

/// Returns the value of a duration, or the largest parameter of a distribution, in nanoseconds.
fn max_duration(node: &Node) -> u64 {
    let nanos = node.as_str().and_then(|text| parse_duration(text).ok()).map(|duration| duration.0);
    nanos.or_else(|| node.children().map(max_duration).max()).unwrap_or(0)
}
