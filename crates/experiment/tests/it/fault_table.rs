//! Injects every fault of the table, scheduled and in each group of a plan, and finds its documented effect in the trace.
//!
//! Each fault lasts from 100 ms to 200 ms. A message takes 2 ms, and a node writes at 100.3 ms and completes a sync at 100.8 ms.

mod probe;

use std::ops::Range;

use anachron_scenario::Change;
use anachron_sim::plan::{FAULTS, FaultType, Scope};
use anachron_trace::Loss;
use serde_json::{Value as Json, json};

use probe::{Observation, Process, Transit};

const START: u64 = 100_000;
const END: u64 = 200_000;
const DURING: Range<u64> = START + 1..END;
const LATENCY: u64 = 2_000;
const EXTRA: u64 = 50_000;

/// Recognizes the links or the processes that a fault has struck.
#[derive(Clone, Copy)]
enum Effect {
    Link(fn(&[Transit]) -> bool),
    Process(fn(&Process) -> bool),
}

impl Effect {
    fn targets(self, run: &Observation) -> Vec<&str> {
        match self {
            Self::Link(shows) => {
                run.links.iter().filter(|(_, link)| shows(link)).map(|(name, _)| &**name).collect()
            }
            Self::Process(shows) => {
                run.processes.iter().filter(|(_, process)| shows(process)).map(|(name, _)| &**name).collect()
            }
        }
    }
}

fn delay(message: &Transit) -> u64 {
    message.ended - message.sent
}

fn sent_during(link: &[Transit]) -> impl Iterator<Item = &Transit> {
    link.iter().filter(|message| DURING.contains(&message.sent))
}

fn count_during(times: &[u64]) -> usize {
    times.iter().filter(|time| DURING.contains(time)).count()
}

/// Returns whether a link has cut exactly the messages that arrived from the start until `end`.
fn is_cut_until(link: &[Transit], end: u64) -> bool {
    let is_right =
        |message: &Transit| (message.loss == Some(Loss::Cut)) == (START..end).contains(&message.ended);
    link.iter().any(|message| message.loss.is_some()) && link.iter().all(is_right)
}

fn is_some_but_not_all(link: &[Transit], is_match: impl Fn(&Transit) -> bool) -> bool {
    sent_during(link).any(&is_match) && !sent_during(link).all(is_match)
}

fn has_duplicate(link: &[Transit], is_match: fn(&Transit) -> bool) -> bool {
    sent_during(link).filter(|copy| is_match(copy)).any(|copy| {
        link.iter().filter(|other| (other.sent, &other.kind) == (copy.sent, &copy.kind)).count() == 2
    })
}

fn is_down(process: &Process, since: u64, lost_records: u64) -> bool {
    process.crash == Some((since, lost_records)) && process.last_boot == END
}

fn is_silent(process: &Process) -> bool {
    process.crash.is_none() && count_during(&process.ticks) == 0 && process.ticks.last() > Some(&END)
}

fn effect(name: &str) -> Effect {
    use Effect::{Link, Process};
    match name {
        "partition" | "cut" | "isolate" | "bridge" | "deaf" => Link(|link| is_cut_until(link, END)),
        "flapping" => Link(|link| is_cut_until(link, START.midpoint(END))),
        "lossy" => Link(|link| is_some_but_not_all(link, |message| message.loss == Some(Loss::Dropped))),
        "reordering" => Link(|link| is_some_but_not_all(link, |message| delay(message) == 2 * LATENCY)),
        "slow-link" => Link(|link| sent_during(link).all(|message| delay(message) == LATENCY + EXTRA)),
        "slow-messages" => Link(|link| {
            let is_slow = |message: &Transit| delay(message) == LATENCY + EXTRA;
            sent_during(link).any(is_slow)
                && sent_during(link).all(|message| is_slow(message) == (message.kind == "Pong"))
        }),
        "duplicating" => Link(|link| has_duplicate(link, |copy| delay(copy) == LATENCY)),
        "delayed-duplicates" => Link(|link| has_duplicate(link, |copy| copy.ended == END)),
        "narrow-link" => Link(|link| {
            sent_during(link).all(|message| delay(message) > LATENCY && message.ended <= END + LATENCY)
        }),
        // A sync takes 3.5 ms, so three or four records are unsynced.
        "crash" | "crash-all" => Process(|node| is_down(node, START, 3)),
        "kill" => Process(|node| is_down(node, START, 0)),
        "crash-writing" => Process(|node| is_down(node, 100_300, 4)),
        "disk-full" => Process(|node| is_down(node, 100_300, 1)),
        "crash-syncing" => Process(|node| is_down(node, 100_800, 4)),
        "failing-write" => Process(|node| is_down(node, 100_800, 1)),
        "lying-sync" => Process(|node| node.crash == Some((150_000, 53))),
        "rot" => Process(|node| is_down(node, 150_000, 3)),
        "slow-disk" => Process(|node| node.syncs.windows(2).any(|pair| pair[1] - pair[0] == EXTRA + 1_000)),
        "busy" => {
            Process(|node| !node.syncs.is_empty() && (1..=20).contains(&count_during(&node.deliveries)))
        }
        "pause" => Process(|process| {
            is_silent(process) && count_during(&process.deliveries) == 0 && process.deliveries.contains(&END)
        }),
        "clock-step" => Process(|node| node.wall_error != 0 && node.monotonic_error == 0),
        "clock-drift" => Process(|node| {
            (1..=1_000).contains(&node.wall_error.abs()) && node.monotonic_error == node.wall_error
        }),
        "clock-freeze" => {
            Process(|node| is_silent(node) && [node.monotonic_error, node.wall_error] == [-100_000; 2])
        }
        "client-crash" => Process(|client| client.unknown_outcomes == 1 && is_silent(client)),
        "session-expiry" => Process(|client| client.unknown_outcomes == 1 && !is_silent(client)),
        _ => panic!("describe the effect of `{name}` here"),
    }
}

fn base(fault: &FaultType) -> Json {
    // These act only when their node restarts.
    let needs_restart = matches!(fault.name, "lying-sync" | "rot");
    json!({
        "strategy": "probe", "duration": "260ms", "recovery": {"heal": false},
        "cluster": {"regions": {"east": ["n1"], "west": ["n2", "n3", "A"]}, "disk": {"sync": "3500us"}, "network": {"fifo": false}},
        "clients": [{"name": "A", "node": "round-robin", "timeout": "9ms",
            "workload": {"start": "100us", "operations": 100, "think_time": "0ms", "mix": {"read": 1}}}],
        "faults": if needs_restart { json!([{"at": "150ms", "crash-all": {"restart": "160ms"}}]) } else { json!([]) },
    })
}

fn with_parameters(fault: &FaultType, mut fields: Json) -> Json {
    for (name, value) in fault.typical.iter().chain(&[("unsynced", "lose"), ("messages", "Pong")]) {
        if fault.parameters.contains(name) || fault.typical.contains(&(name, value)) {
            fields[name] = Change::new(name, value).value;
        }
    }
    fields
}

/// Returns a scheduled fault's value, and what it must strike.
fn scheduled(fault: &FaultType) -> (Json, &'static str) {
    match (fault.name, effect(fault.name)) {
        ("partition", _) => (json!([["n1"], ["n2", "n3"]]), LINKS_OF_N1),
        ("bridge", _) => (json!([["n1"], ["n3"]]), "n1>n3 n3>n1"),
        ("isolate", _) => (json!("n1"), "A>n1 n1>A n1>n2 n1>n3 n2>n1 n3>n1"),
        ("deaf", _) => (json!("n1"), "n2>n1 n3>n1"),
        ("crash-all", _) => (json!({}), "n1 n2 n3"),
        ("pause", _) => (json!(["n2", "A"]), "A n2"),
        ("client-crash" | "session-expiry", _) => (json!("A"), "A"),
        ("clock-step", _) => (json!({"nodes": "n1", "by": "5ms"}), "n1"),
        ("clock-drift", _) => (json!({"nodes": "n1", "drift_ppm": 5_000}), "n1"),
        (_, Effect::Link(_)) => (with_parameters(fault, json!({"from": "n1", "to": "n2"})), "n1>n2"),
        (_, Effect::Process(_)) => (with_parameters(fault, json!({"nodes": "n1"})), "n1"),
    }
}

const LINKS_OF_N1: &str = "n1>n2 n1>n3 n2>n1 n3>n1";

/// Returns whether a random fault has struck what its group promises. The leader is n1, to which independent faults are confined.
fn is_in_scope(fault: &FaultType, scope: Scope, struck: &[&str]) -> bool {
    let count = match fault.name {
        "lossy" | "duplicating" | "reordering" | "delayed-duplicates" => 6,
        "partition" | "isolate" => 4,
        "crash-all" => 3,
        "bridge" | "deaf" | "flapping" => 2,
        _ => 1,
    };
    match scope {
        Scope::Any => struck.len() == count && struck.iter().all(|target| !target.contains('A')),
        Scope::Leader | Scope::PerNode => {
            struck.len() == count && struck.iter().all(|target| target.contains("n1"))
        }
        Scope::Clients => struck.iter().any(|target| target.contains('A')),
        Scope::PerLink => struck.join(" ") == LINKS_OF_N1,
        Scope::PerRegion if fault.name == "isolate" => struck.join(" ") == scheduled(fault).1,
        Scope::PerRegion => struck == ["n1"],
    }
}

#[test]
fn narrow_link_drains_in_order_at_the_remaining_limit() {
    let narrow = |until: &str, rate: u32| json!({"at": "100ms", "until": until, "narrow-link": {"from": "n1", "to": "n2", "bytes_per_second": rate}});
    let mut file = base(&FAULTS[0]);
    file["cluster"]["network"] =
        json!({"latency": {"uniform": {"low": "1ms", "high": "2ms"}}, "duplicate": 0.2});
    file["faults"] = json!([narrow("150ms", 1), narrow("200ms", 8_000)]);
    let link = &Observation::of(&file).links["n1>n2"];
    assert!(link.is_sorted_by_key(|message| message.sent));
    // A message has 8 bytes, so one departs per millisecond from 150 ms, and two were sent in each.
    for message in sent_during(link) {
        let departure = (150_000 + 2 * (message.sent - 100_300)).min(END);
        assert!(
            (departure..=departure + 4_000).contains(&message.ended),
            "{} to {}",
            message.sent,
            message.ended
        );
    }
    assert!(sent_during(link).count() > 200);
}

mod slow {
    use super::*;

    #[test]
    fn every_fault_has_its_documented_effect() {
        let mut failures = Vec::new();
        let mut runs = 0;
        for fault in FAULTS {
            let mut check = |form: &str, file: &Json, is_right: &dyn Fn(&[&str]) -> bool| {
                let observation = Observation::of(file);
                let struck = effect(fault.name).targets(&observation);
                if !is_right(&struck) || !observation.idle.is_empty() {
                    failures.push(format!(
                        "{} ({form}) struck {struck:?}; idle: {:?}",
                        fault.name, observation.idle
                    ));
                }
                runs += 1;
            };
            let mut file = base(fault);
            check("absent", &file, &|struck| struck.is_empty());

            let (value, expected) = scheduled(fault);
            let mut entry = json!({"at": "100ms", fault.name: value});
            let mut random = with_parameters(fault, json!({"uptime": {"constant": "100ms"}}));
            if !fault.is_instantaneous {
                entry["lasting"] = json!("100ms");
                random["lasting"] = json!({"constant": "100ms"});
            }
            file["faults"].as_array_mut().unwrap().push(entry);
            check("scheduled", &file, &|struck| struck.join(" ") == expected);

            assert!(!fault.scopes.is_empty(), "`{}` cannot be random", fault.name);
            for &scope in fault.scopes {
                let mut file = base(fault);
                file["fault_plan"] = json!({"until": "200ms", scope.field(): {fault.name: random}});
                if scope.is_independent() {
                    file["fault_plan"][scope.field()][fault.name]["nodes"] = json!("n1");
                }
                check(scope.field(), &file, &|struck| is_in_scope(fault, scope, struck));
            }
        }
        assert!(failures.is_empty(), "{}", failures.join("\n"));
        assert!(runs > 150, "{runs}");
    }
}
