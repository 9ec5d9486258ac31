//! Tests that operations complete under a permanent partial partition, as long as the links that a mode
//! requires are up (Howard and Abraham 2020, "Raft does not guarantee liveness in the face of network
//! faults"; Ng, Haridi and Carbone 2023, "Omni-Paxos").
//!
//! With three nodes, every set of directed links is tried. With four and five, the sets are sampled.
//! `PARTITIONS=1000 cargo test --release -p anachron-experiment --test it partial_partitions` samples more.

use anachron_experiment::Experiment;
use anachron_node::Random;
use anachron_scenario::Scenario;
use anachron_strategies::mode::{Mode, Object, RequiredLinks};
use anachron_strategies::{StrategyEntry, modes};
use anachron_vocabulary::Outcome;
use serde_json::{Value as Json, json};

/// The directed links that are down, as (from, to).
type DownLinks = Vec<(u16, u16)>;

/// The time at which the links go down.
const PARTITION_AT_MS: i64 = 500;
/// The time allowed for elections after the links go down.
const ELECTIONS_MS: i64 = 2_500;
/// The longest allowed gap between successful writes. A client may try four unresponsive nodes per request,
/// and some of its requests are reads.
const MAX_STALL_MS: i64 = 1_600;
const END_MS: i64 = 5_000;

fn links(nodes: u16) -> Vec<(u16, u16)> {
    (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to))).filter(|(from, to)| from != to).collect()
}

/// Returns whether the remaining links meet a mode's requirement.
fn has_required_links(required: RequiredLinks, nodes: u16, down_links: &DownLinks) -> bool {
    let connected = |from: u16, to: u16| {
        from == to || !down_links.contains(&(from, to)) && !down_links.contains(&(to, from))
    };
    let majority = u32::from(nodes / 2 + 1);
    match required {
        RequiredLinks::All => down_links.is_empty(),
        RequiredLinks::Hub => {
            (0..nodes).any(|hub| (0..nodes).filter(|&node| connected(hub, node)).count() >= majority as usize)
        }
        RequiredLinks::Keeper => (0..nodes - 1).any(|member| connected(member, nodes - 1)),
        RequiredLinks::Majority => {
            (0_u32..1 << nodes).filter(|set| set.count_ones() >= majority).any(|set| {
                let members: Vec<u16> = (0..nodes).filter(|node| set & 1 << node != 0).collect();
                members.iter().all(|&from| members.iter().all(|&to| connected(from, to)))
            })
        }
    }
}

fn scenario_json(entry: &StrategyEntry, mode: &Mode, nodes: u16, down_links: &DownLinks) -> Json {
    let names = mode.cluster.names(nodes);
    let faults: Vec<Json> = down_links
        .iter()
        .map(|&(from, to)| {
            let cut =
                json!({"from": names[usize::from(from)], "to": names[usize::from(to)], "both_ways": false});
            json!({"at": format!("{PARTITION_AT_MS}ms"), "cut": cut})
        })
        .collect();
    json!({
        "id": "partial-partition", "title": "Permanent partial partition", "story": "Some links fail permanently.",
        "notice": "Operations still complete.", "source": mode.source, "model": "register", "initial": 0,
        "duration": format!("{END_MS}ms"),
        "cluster": {"nodes": names, "network": {"latency": "2ms", "clients": {"latency": "1ms"}}, "disk": {"sync": "1ms"}},
        "clients": [{
            "name": "c", "count": 2, "node": {"sticky": names}, "timeout": "100ms",
            "retry": {"attempts": 200, "backoff": "10ms", "after_timeout": "same-request"},
            "workload": {"operations": 1000, "think_time": "10ms", "keys": ["x"], "mix": {"write": 1, "read": 1}},
        }],
        "faults": faults,
        "variants": [{
            "name": "v", "title": entry.summary, "expect": {"verdict": "linearizable"},
            "strategy": {"name": entry.name, "options": mode_options(mode, nodes)},
        }],
    })
}

fn mode_options(mode: &Mode, nodes: u16) -> Json {
    let options = mode.options.replace("$minority", &(nodes / 2).to_string());
    serde_json::from_str(&options).expect("a mode's options are JSON")
}

/// Returns the longest gap between successful writes, after the time allowed for elections.
fn longest_stall_ms(
    entry: &StrategyEntry,
    mode: &Mode,
    nodes: u16,
    down_links: &DownLinks,
    seed: u64,
) -> i64 {
    let text = scenario_json(entry, mode, nodes, down_links).to_string();
    let scenario = Scenario::parse(&text).unwrap_or_else(|errors| panic!("{}: {errors}", mode.name));
    let experiment = Experiment::new(&scenario, &scenario.variants[0]).expect("the mode is valid");
    let run = experiment.strategy.run(&experiment.environment(seed));
    let writes = run
        .history
        .records
        .iter()
        .filter(|record| matches!(record.outcome, Outcome::Ok(_)) && record.operation.name() == "write");
    let begin = PARTITION_AT_MS + ELECTIONS_MS;
    let mut times: Vec<i64> =
        writes.filter_map(|record| Some(record.end?.0 / 1_000_000)).filter(|&end| end > begin).collect();
    times.extend([begin, END_MS]);
    times.sort_unstable();
    times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(END_MS)
}

fn find_stalls(nodes: u16, down_link_sets: &[DownLinks]) -> Vec<String> {
    let mut failures = Vec::new();
    for (entry, mode) in modes().filter(|(_, mode)| mode.object == Object::Register) {
        let Some(required) = mode.required_links() else { continue };
        for (seed, down_links) in down_link_sets
            .iter()
            .enumerate()
            .filter(|(_, down_links)| has_required_links(required, nodes, down_links))
        {
            let stall = longest_stall_ms(entry, mode, nodes, down_links, seed as u64);
            if stall > MAX_STALL_MS {
                let describe_link = |&(from, to): &(u16, u16)| format!("n{}→n{}", from + 1, to + 1);
                let link_names: Vec<String> = down_links.iter().map(describe_link).collect();
                failures.push(format!(
                    "{} stalls for {stall} ms: {} are cut, seed {seed}",
                    mode.name,
                    link_names.join(", ")
                ));
            }
        }
    }
    failures
}

mod slow {
    use super::*;

    #[test]
    fn three_nodes_stay_live_with_required_links() {
        let links = links(3);
        let sets = (0_u32..1 << links.len()).map(|set| {
            let down = links.iter().enumerate().filter(|(index, _)| set & 1 << index != 0);
            down.map(|(_, link)| *link).collect::<DownLinks>()
        });
        let failures = find_stalls(3, &sets.collect::<Vec<_>>());
        assert!(failures.is_empty(), "{}", failures.join("\n"));
    }

    #[test]
    fn four_and_five_nodes_stay_live_with_required_links() {
        let sample_count =
            std::env::var("PARTITIONS").map_or(12, |text| text.parse().expect("PARTITIONS is a number"));
        for nodes in [4, 5] {
            let mut rng = Random::new(u64::from(nodes), 0);
            let mut sample = || {
                let percent = 10 + rng.below(60);
                links(nodes).into_iter().filter(|_| rng.below(100) < percent).collect::<DownLinks>()
            };
            // Keep only the samples in which some node can reach a majority.
            let down_link_sets: Vec<DownLinks> = std::iter::repeat_with(&mut sample)
                .filter(|down_links| has_required_links(RequiredLinks::Hub, nodes, down_links))
                .take(sample_count)
                .collect();
            let failures = find_stalls(nodes, &down_link_sets);
            assert!(failures.is_empty(), "{nodes} nodes:\n{}", failures.join("\n"));
        }
    }
}
