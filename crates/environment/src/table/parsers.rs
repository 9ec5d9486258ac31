//! Reads the targets and the parameters that several types of fault have in common.

use anachron_vocabulary::{ClientId, Diagnostic, Endpoint, NodeId, Ratio};

use crate::{Fault, Fields, UnsyncedTail};

/// Builds one fault for each node listed in `fields`.
pub(super) fn on_nodes(fields: &mut dyn Fields, fault: &dyn Fn(NodeId) -> Fault) -> Fault {
    Fault::together(fields.nodes().into_iter().map(fault))
}

/// Builds one fault for each client listed in `fields`.
pub(super) fn on_clients(fields: &mut dyn Fields, fault: &dyn Fn(ClientId) -> Fault) -> Fault {
    let endpoints = fields.endpoints();
    let clients = endpoints
        .iter()
        .filter_map(|endpoint| if let Endpoint::Client(client) = endpoint { Some(*client) } else { None });
    let faults: Vec<Fault> = clients.map(fault).collect();
    if faults.len() < endpoints.len() {
        fields.wrong("", "expected clients, found a node".into());
    }
    Fault::together(faults)
}

/// Builds a fault on the links listed in `fields`, in one or both directions.
pub(super) fn on_links(
    fields: &mut dyn Fields,
    fault: &dyn Fn(Vec<Endpoint>, Vec<Endpoint>) -> Fault,
) -> Fault {
    Fault::together(fields.links().into_iter().map(|(from, to)| fault(from, to)))
}

/// Parses a probability or fraction that must be greater than zero.
pub(super) fn nonzero_probability(fields: &mut dyn Fields, field: &'static str) -> Ratio {
    let ratio = fields.probability(field);
    if ratio.is_zero() {
        fields.wrong(field, "the value must be greater than zero".into());
    }
    ratio
}

/// Reads `unsynced` and `wipe`.
pub(super) fn crash_parameters(fields: &mut dyn Fields) -> (Option<UnsyncedTail>, bool) {
    let unsynced = fields.unsynced();
    let wipe = fields.flag("wipe");
    if wipe && unsynced.is_some() {
        fields.wrong(
            "unsynced",
            Diagnostic::new("`unsynced` cannot be used with `wipe`, which erases the entire disk")
                .with_hint("remove `unsynced`"),
        );
    }
    (unsynced, wipe)
}

/// Cuts the links between two groups.
pub(super) fn bridge(fields: &mut dyn Fields) -> Fault {
    match &fields.groups()[..] {
        [first, second] if !other_nodes(fields, &[&first[..], second].concat()).is_empty() => {
            Fault::together([
                Fault::Cut { from: first.clone(), to: second.clone() },
                Fault::Cut { from: second.clone(), to: first.clone() },
            ])
        }
        _ => {
            fields.wrong("", "a bridge requires two groups, and a node that is in neither".into());
            Fault::Together(Vec::new())
        }
    }
}

/// Cuts the links to the listed nodes from all others.
pub(super) fn deaf(fields: &mut dyn Fields) -> Fault {
    let to: Vec<Endpoint> = fields.nodes().into_iter().map(Endpoint::Node).collect();
    let from = other_nodes(fields, &to);
    if from.is_empty() {
        fields.wrong(
            "",
            Diagnostic::new("no other node is left to send to these")
                .with_hint("use `cut` to take all links down"),
        );
    }
    Fault::Cut { from, to }
}

fn other_nodes(fields: &dyn Fields, listed: &[Endpoint]) -> Vec<Endpoint> {
    fields.all_nodes().into_iter().map(Endpoint::Node).filter(|node| !listed.contains(node)).collect()
}
