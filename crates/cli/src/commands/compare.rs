//! `anachron compare`: the price of linearizability. Every strategy under the same operations and faults.
//!
//! The story gives the cluster, the clients and the faults. In the place of its variants stand the modes of the strategies
//! (`anachron list --strategies`), each with its promise.

use anachron_experiment::campaign;
use anachron_experiment::measure::{Statistic, names};
use anachron_experiment::strategy::mode::{Cluster, Object, Retries};
use anachron_experiment::strategy::{Mode, StrategyEntry, modes};
use anachron_experiment::{ENGINE, Experiment};
use anachron_report::number::count;
use anachron_report::plot::{Chart, Panel, Plot, svg};
use anachron_scenario::{Change, Model};
use serde_json::{Value as Json, json};

use super::sweep::file::{Header, State};
use super::sweep::plot::scaled;
use super::sweep::{self, Row, Tally};
use super::{measures, table};
use crate::args::{CompareArgs, Seeds};
use crate::exit::{Exit, Failure};
use crate::image::Image;
use crate::output::{Output, note};
use crate::source::{self, Source};
use crate::target::Outputs;

/// What is compared, and what it is called in the picture.
const COMPARED: [(&str, &str); 6] = [
    ("latency.read.ok.p50", "median read (ms)"),
    ("latency.write.ok.p50", "median write (ms)"),
    ("messages", "messages per operation"),
    ("completed", "availability (%)"),
    ("completed.minority", "minority availability (%)"),
    ("stale-reads", "stale reads (%)"),
];

const NO_REGISTER: &str =
    "use a scenario whose clients read and write registers, such as `lost-acked-write-on-failover`";

/// Sweeps every strategy, and shows what each costs.
pub(crate) fn compare(args: &CompareArgs, output: &mut Output) -> Result<Exit, Failure> {
    let source = source::load(&args.story, output.style)?;
    let mut outputs = Outputs::apart_from(&[args.story.as_ref()]);
    let picture = args.plot.as_deref().map(|path| Image::open(path, &mut outputs)).transpose()?;
    let Seeds { first, end } = args.seeds;
    if first >= end {
        return Err(sweep::empty_range(first, end));
    }
    if !matches!(source.scenario.model, Model::Register | Model::CasRegister | Model::KeyValue) {
        return Err(Failure::usage(format!(
            "`compare` does not support the `{}` model",
            source.scenario.model
        ))
        .with_hint(NO_REGISTER));
    }
    let (mut worlds, mut compared) = (Vec::new(), Vec::new());
    for (entry, mode) in chosen(args, output)? {
        match world(&source, entry, mode) {
            Ok(world) => {
                worlds.push(world);
                compared.push(mode);
            }
            Err(why) => note(&format!("warning: skipping `{}`: {why}", mode.name)),
        }
    }
    let Some((_, experiment)) = worlds.first() else {
        return Err(Failure::usage(format!("none of the selected modes can run `{}`", source.name))
            .with_hint(NO_REGISTER));
    };
    let wanted: Vec<String> = COMPARED.iter().map(|(name, _)| (*name).to_owned()).collect();
    let header = Header {
        engine: ENGINE,
        scenario: source.scenario.id.clone(),
        digest: sweep::digest::digest(&source),
        first_seed: first,
        end_seed: end,
        shard: None,
        every_run: false,
        expect: None,
        until: None,
        weakened: Vec::new(),
        numbers: names(experiment, &wanted),
        measures: wanted,
        defined: Vec::new(),
        against: Vec::new(),
        arms: compared.iter().map(|mode| sweep::arm(mode.name)).collect(),
    };
    for (_, experiment) in &mut worlds {
        experiment.weighs_messages = true;
    }
    sweep::announce(&header, output)?;
    let mut state =
        State { complete: false, next_seed: first, tallies: vec![Tally::default(); header.arms.len()] };
    sweep::run(&header, &worlds, None, args.budget, &mut state, None, output)?;
    let rows: Vec<Row<'_>> = header.arms.iter().zip(&state.tallies).collect();
    sweep::table::objects(&header, &rows, output)?;
    let numbers: Vec<Vec<Statistic>> =
        state.tallies.iter().map(|tally| tally.statistics(&header.measures)).collect();
    output.text(&as_table(&compared, &numbers, output))?;
    output.finish()?;
    if !state.complete {
        return Ok(Exit::Interrupted);
    }
    if let Some(image) = picture {
        let plot = as_plot(&source, end - first, &compared, &numbers);
        image.write(&svg(&plot))?;
    }
    Ok(Exit::Fine)
}

/// The modes that were asked for; without any, all that read and write registers.
fn chosen(
    args: &CompareArgs,
    output: &Output,
) -> Result<Vec<(&'static StrategyEntry, &'static Mode)>, Failure> {
    if !args.mode.is_empty() {
        return super::campaign::named(&args.mode, output.style);
    }
    let fits = |(_, mode): &(_, &Mode)| mode.object == Object::Register && mode.cluster == Cluster::Alike;
    let mut all: Vec<_> = modes().filter(fits).collect();
    // What keeps the promise comes first.
    anachron_sorted::by_key(&mut all, |(_, mode)| !mode.is_linearizable());
    Ok(all)
}

/// The story under one mode alone. Clients stay with a node where any can answer; else they look for the leader.
fn world(source: &Source, entry: &StrategyEntry, mode: &Mode) -> Result<(Source, Experiment), String> {
    let nodes =
        u16::try_from(source.scenario.cluster.nodes.len()).map_err(|_| "too many nodes".to_owned())?;
    let has_leader = mode.is_linearizable() && entry.family != "leaderless";
    let choice = if has_leader { json!({"leader": "nodes"}) } else { json!({"sticky": "nodes"}) };
    let options = campaign::options_of(mode, nodes);
    let verdict = if mode.is_linearizable() { "linearizable" } else { "not-linearizable" };
    let variant = json!([{
        "name": mode.name, "title": entry.summary,
        "strategy": {"name": entry.name, "options": with_own_names(options, &source.scenario.cluster.nodes)},
        "client_nodes": {"clients": choice},
        "expect": {"verdict": verdict},
    }]);
    let say = |failure| match failure {
        Failure::Told(_, why) => why,
        Failure::NobodyReads => String::new(),
    };
    let change = |path: &str, value| Change { path: path.to_owned(), value };
    // An operator knows one strategy only.
    let mut changes = vec![change("variants", variant), change("operator", json!([]))];
    if mode.retries == Retries::GiveUp {
        // Asked again, such a strategy would carry out a second operation.
        changes.push(change("clients.*.retry", json!({"attempts": 1})));
    }
    let source = source.changed(&changes, &[]).map_err(say)?;
    let experiment = Experiment::new(&source.scenario, &source.scenario.variants[0]);
    let experiment = experiment.map_err(|error| error.message())?;
    Ok((source, experiment))
}

/// The options of a mode call nodes `n1`, `n2`, …; the story's nodes may have other names.
fn with_own_names(options: Json, nodes: &[String]) -> Json {
    match options {
        Json::String(text) => {
            let number = text.strip_prefix('n').and_then(|number| number.parse::<usize>().ok());
            let own = number.and_then(|number| nodes.get(number.checked_sub(1)?));
            Json::String(own.cloned().unwrap_or(text))
        }
        Json::Array(items) => items.into_iter().map(|item| with_own_names(item, nodes)).collect(),
        Json::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, with_own_names(value, nodes))).collect()
        }
        other => other,
    }
}

fn as_table(compared: &[&Mode], numbers: &[Vec<Statistic>], output: &Output) -> String {
    let dash = if output.style.ascii { "-" } else { "–" };
    let mut rows = vec![
        ["mode", "guarantee", "read", "write", "msgs/op", "success", "minority", "stale"].map(str::to_owned),
    ];
    for (mode, numbers) in compared.iter().zip(numbers) {
        let cell = |name: &str| {
            let found = numbers.iter().find(|one| one.name == name);
            found.map_or(dash.to_owned(), |one| {
                measures::shown(one.unit, one.estimate.without_interval(), dash)
            })
        };
        let [read, write, messages, completed, minority, stale] = COMPARED.map(|(name, _)| cell(name));
        rows.push([
            mode.name.to_owned(),
            mode.promise.label().to_owned(),
            read,
            write,
            messages,
            completed,
            minority,
            stale,
        ]);
    }
    let legend = "(read, write: median latency; success: operations that succeeded; minority: success rate on the \
                  minority side of a partition; stale: stale reads)";
    table::table(&rows, output.style) + &super::paragraph("", legend, output.style)
}

fn as_plot(source: &Source, seeds: u64, compared: &[&Mode], numbers: &[Vec<Statistic>]) -> Plot {
    let column = |(name, title): (&str, &str)| {
        let value = |numbers: &Vec<Statistic>| numbers.iter().find(|one| one.name == name).map(scaled);
        (title.to_owned(), numbers.iter().map(value).collect())
    };
    let names = compared.iter().map(|mode| (mode.name.to_owned(), usize::from(!mode.is_linearizable())));
    let chart = Chart::Rows { names: names.collect(), columns: COMPARED.map(column).into() };
    Plot {
        title: format!("The cost of linearizability: {}", source.scenario.id),
        notes: vec![format!(
            "Circles are linearizable modes, and squares have weaker guarantees. Every mode runs the same operations and faults \
             ({}). Intervals show 95% confidence.",
            count(seeds, "seed")
        )],
        panels: vec![Panel { title: String::new(), chart }],
    }
}
