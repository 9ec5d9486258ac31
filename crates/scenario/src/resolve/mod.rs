//! From the file as written to a scenario that is complete and consistent.
//!
//! Errors are collected, not thrown: a builder that meets a mistake notes it and goes on with a stand-in, and the
//! scenario is handed out only if nothing was noted. So a teacher sees all mistakes at once.

mod check;
pub(crate) mod client;
mod cluster;
mod defaults;
mod fault;
mod fields;
mod latency;
mod names;
mod plan;
mod regions;
mod settings;
mod transaction;
mod variant;

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Value, VirtualDuration};

pub(crate) use self::check::is_kebab_case;
use self::check::{Check, Mistake};
use self::client::Keys;
pub(crate) use self::cluster::is_link;
pub(crate) use self::defaults::DEFAULT_ID;
pub(crate) use self::names::LEADER;
use self::names::Names;
pub(crate) use self::variant::DEFAULT_SEED;
use crate::canonical::{VARIANT_FIELDS, canonicalize};
use crate::caption::{Cast, pieces};
use crate::json::{self, Node};
use crate::path::Path;
use crate::written::{self, File};
use crate::{Afterwards, InPractice, Model, Scenario, ScenarioError, ScenarioErrors, Variant};

/// Reads a scenario file's text.
pub(crate) fn parse(text: &str, name: &str) -> Result<Scenario, ScenarioErrors> {
    read(text, name).map_err(|mistakes| {
        ScenarioErrors::new(mistakes.into_iter().map(|(error, _of_form)| error).collect())
    })
}

/// As [`parse`], and says of each mistake whether the published schema refuses it, too.
pub(crate) fn read(text: &str, name: &str) -> Result<Scenario, Vec<Mistake>> {
    // Some editors begin a file with a mark that says how it is encoded.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mistake = |(offset, path, message)| (ScenarioError::at(text, offset, &path, message), true);
    let mut tree =
        json::parse(text).map_err(|error| vec![mistake((error.offset, error.path, error.message))])?;
    let (file, errors) = json::decode_all::<File>(&mut tree, canonicalize);
    let mut mistakes: Vec<Mistake> = errors.into_iter().map(mistake).collect();
    let Some(file) = file.filter(|_| !has_invalid_declarations(&tree)) else { return Err(mistakes) };
    let mut check = Check::new(text, &tree);
    let scenario = scenario(&mut check, file, name);
    mistakes.extend(check.finish());
    if mistakes.is_empty() { Ok(scenario) } else { Err(mistakes) }
}

/// Returns whether the declaration of a node, region or client failed to decode. Validating the rest of the file would then report
/// correct references to it as errors.
fn has_invalid_declarations(tree: &Node) -> bool {
    let is_invalid = |object: &Node, fields: &[&str]| {
        object.rejected || fields.iter().filter_map(|field| object.field(field)).any(Node::has_rejections)
    };
    let is_invalid_client = |client| is_invalid(client, &["name", "count", "streams"]);
    tree.field("cluster").is_some_and(|cluster| is_invalid(cluster, &["nodes", "regions"]))
        || tree
            .field("clients")
            .is_some_and(|clients| clients.rejected || clients.children().any(is_invalid_client))
}

/// Validates the fields that do not affect the simulation.
fn metadata(check: &mut Check<'_>, top: &Path, file: &File) {
    if let Some(id) = &file.id {
        check.kebab_case(&top.field("id"), id);
    }
    for (field, text) in [
        ("title", &file.title),
        ("theme", &file.theme),
        ("lesson", &file.lesson),
        ("story", &file.story),
        ("notice", &file.notice),
        ("why", &file.why),
        ("rule", &file.rule),
        ("cure", &file.cure),
        ("question", &file.question),
        ("answer", &file.answer),
        ("source", &file.source),
    ] {
        if let Some(text) = text {
            check.not_blank(&top.field(field), text);
        }
    }
    for (field, number) in [("number", file.number), ("engine", file.engine)] {
        if number == Some(0) {
            check.form(&top.field(field), format!("`{field}` must be at least 1"));
        }
    }
}

/// Checks that the file has clients, and either a single strategy or a list of variants.
fn required_fields(check: &mut Check<'_>, top: &Path, file: &File) {
    if file.clients.is_none() {
        let message = "missing field `clients`\n\
                       hint: for example, `\"clients\": [{\"name\": \"A\", \"workload\": {\"operations\": 10}}]`";
        check.form(&top.field("clients"), message);
    }
    if check.top("variants").is_none() {
        let message = "missing field `strategy`\n\
                       hint: for example, `\"strategy\": \"raft\"`; to compare several strategies, use `variants`";
        check.form(&top.field("strategy"), message);
    }
    for field in VARIANT_FIELDS {
        if check.is_explicit("variants") && check.is_explicit(field) {
            let message = format!(
                "a top-level `{field}` cannot be combined with `variants`\nhint: move it into a variant"
            );
            check.form(&top.field(field), message);
        }
    }
}

fn scenario(check: &mut Check<'_>, file: File, name: &str) -> Scenario {
    let top = Path::default();
    metadata(check, &top, &file);
    required_fields(check, &top, &file);
    let id = file.id.unwrap_or_else(|| defaults::id(name));
    let (story, notice) = (file.story.unwrap_or_default(), file.notice.unwrap_or_default());
    let has_clients = file.clients.is_some();
    let clients = file.clients.unwrap_or_default();
    if has_clients && clients.is_empty() {
        check.form(&top.field("clients"), "expected at least one client");
    }
    let model = file.model.unwrap_or_else(|| defaults::model(check, &clients));
    let in_practice = in_practice(check, &top.field("in_practice"), file.in_practice);
    if file.initial.is_some() && !model.has_initial() {
        let message = format!("the `{model}` model has a fixed initial state\nhint: remove `initial`");
        check.form(&top.field("initial"), message);
    }
    let duration = file.duration.map_or_else(|| defaults::duration(check), |duration| duration.0);
    check.positive(&top.field("duration"), duration);

    let mut names = Names::default();
    let nodes = names.add_nodes(check, &top.field("cluster").field("nodes"), file.cluster.nodes.as_ref());
    names.add_clients(check, &top.field("clients"), &clients);

    let regions = regions::resolve(check, &top.field("cluster"), &mut names, &file.cluster);
    let cluster = cluster::resolve(check, &top.field("cluster"), &names, nodes, regions, &file.cluster);
    let mut keys = Keys::new(check, &top.field("keys"), model, &file.keys);
    let clients = client::resolve(check, &top.field("clients"), &names, &mut keys, duration, clients);
    let (initial, own_initial) = initial(check, &top.field("initial"), model, &keys, file.initial);
    let faults = fault::resolve(check, &top.field("faults"), &names, duration);
    let fault_plan = plan::resolve(check, &top.field("fault_plan"), &names, duration);
    let operator = variant::operator(check, &top.field("operator"), &names, duration, &file.operator);
    let afterwards = afterwards(check, &top.field("afterwards"), &file.afterwards);
    ends_in_time(check, &top, duration, &afterwards);
    let variants = file
        .variants
        .map(|written| variant::resolve(check, &top.field("variants"), &names, duration, written));
    let variants = variants.unwrap_or_default();
    settings::check(check, &top.field("settings"), &file.settings);
    let cast = Cast { clients: &clients, nodes: &cluster.nodes };
    if !check.is_incomplete("clients") {
        captions(check, &top, cast, &story, &notice, &variants);
    }

    Scenario {
        title: file.title.unwrap_or_else(|| id.clone()),
        id,
        engine: file.engine,
        number: file.number,
        course: file.course,
        theme: file.theme,
        lesson: file.lesson,
        story,
        notice,
        why: file.why,
        rule: file.rule,
        cure: file.cure,
        in_practice,
        question: file.question,
        answer: file.answer,
        source: file.source.unwrap_or_default(),
        model,
        initial,
        own_initial,
        keys: keys.into_names(),
        cluster,
        clients,
        faults,
        fault_plan,
        operator,
        duration,
        afterwards,
        variants,
        settings: file.settings,
    }
}

/// What objects hold at first, and those that hold something else.
fn initial(
    check: &mut Check<'_>,
    path: &Path,
    model: Model,
    keys: &Keys,
    written: Option<written::Initial>,
) -> (Value, BTreeMap<Key, Value>) {
    let each = match written {
        None => return (model.default_initial(), BTreeMap::new()),
        Some(written::Initial::Same(value)) => return (value, BTreeMap::new()),
        Some(written::Initial::Each(each)) => each,
    };
    if model == Model::Transactions {
        check.error(path, "the `transactions` model does not support per-key initial values\nhint: specify a single value for all keys");
    }
    let mut own = BTreeMap::new();
    for (name, value) in each {
        match keys.find(&name) {
            Ok(key) if value == model.default_initial() => drop(own.remove(&key)),
            Ok(key) => drop(own.insert(key, value)),
            Err(_) if check.is_incomplete("clients") => {}
            Err(message) => check.error(&path.field(&name), message),
        }
    }
    (model.default_initial(), own)
}

/// Placeholders name clients and nodes that are there.
fn captions(
    check: &mut Check<'_>,
    top: &Path,
    cast: Cast<'_>,
    story: &str,
    notice: &str,
    variants: &[Variant],
) {
    let own = variants.iter().enumerate().filter_map(|(index, variant)| {
        Some((top.field("variants").index(index).field("notice"), variant.notice.as_deref()?))
    });
    for (path, text) in [(top.field("story"), story), (top.field("notice"), notice)].into_iter().chain(own) {
        for (range, piece) in pieces(text, cast) {
            if let Err(message) = piece {
                check.error_within(&path, range.start, message);
            }
        }
    }
}

/// Time is counted in 63 bits, that of the two questions after the run included.
fn ends_in_time(check: &mut Check<'_>, top: &Path, duration: VirtualDuration, afterwards: &Afterwards) {
    let settle = if afterwards.heal { u128::from(afterwards.settle.0) } else { 0 };
    let most = u128::from(i64::MAX.unsigned_abs());
    if u128::from(duration.0) + 2 * settle > most {
        let field =
            if 2 * settle > most { top.field("afterwards").field("settle") } else { top.field("duration") };
        let message = "the run is too long: `duration` plus twice `settle` must not exceed 292 years";
        check.error(&field, message);
    }
}

fn in_practice(check: &mut Check<'_>, path: &Path, written: Vec<written::InPractice>) -> Vec<InPractice> {
    let mut told = Vec::with_capacity(written.len());
    for (index, written::InPractice { system, what, source }) in written.into_iter().enumerate() {
        let path = path.index(index);
        for (field, text) in [("system", &system), ("what", &what), ("source", &source)] {
            check.not_blank(&path.field(field), text);
        }
        told.push(InPractice { system, what, source });
    }
    told
}

fn afterwards(check: &mut Check<'_>, path: &Path, written: &written::Afterwards) -> Afterwards {
    let default = Afterwards::default();
    let settle = written.settle.map_or(default.settle, |settle| settle.0);
    let heal = written.heal.unwrap_or(default.heal);
    if heal && settle == VirtualDuration::ZERO {
        check.form(
            &path.field("settle"),
            "`settle` must be greater than zero\nhint: to skip the recovery phase, set `heal` to `false`",
        );
    }
    Afterwards { heal, settle }
}
