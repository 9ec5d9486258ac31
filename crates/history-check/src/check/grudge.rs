//! Describes a Jepsen grudge, which maps each node to those whose messages it drops.
//!
//! ```text
//! [:isolated {"n1" #{"n2" "n3"}, "n2" #{"n1"}, "n3" #{"n1"}}]   ─▶   partition n1 | n2 n3
//! ```

type Grudge<'a> = SortedMap<&'a str, SortedSet<&'a str>>;

use anachron_sorted::{SortedMap, SortedSet};

/// Describes the partition in the value of a nemesis event, if it has one.
pub(super) fn describe_partition(value: &str) -> Option<String> {
    let grudge = parse(value)?;
    let mut sides: Vec<(&SortedSet<&str>, Vec<&str>)> = Vec::new();
    for (node, dropped) in grudge.iter().filter(|(_, dropped)| !dropped.is_empty()) {
        match sides.iter_mut().find(|(other, _)| *other == dropped) {
            Some((_, side)) => side.push(node),
            None => sides.push((dropped, vec![node])),
        }
    }
    sides.first()?;
    // In a bridge or a ring, the sides overlap.
    let is_complete = sides
        .iter()
        .all(|(dropped, side)| grudge.keys().filter(|node| !side.contains(node)).eq(dropped.iter()))
        && grudge.values().all(|dropped| !dropped.is_empty());
    if is_complete {
        let sides: Vec<String> = sides.iter().map(|(_, side)| side.join(" ")).collect();
        return Some(format!("partition {}", sides.join(" | ")));
    }
    let cuts = sides.iter().map(|(dropped, side)| {
        format!("{} cannot hear {}", side.join(" "), dropped.iter().copied().collect::<Vec<_>>().join(" "))
    });
    Some(format!("partition: {}", cuts.collect::<Vec<_>>().join("; ")))
}

/// Parses a grudge in EDN or JSON, or inside the sentence that early versions of Jepsen wrote.
fn parse(value: &str) -> Option<Grudge<'_>> {
    let (lead, map) = value.split_once('{')?;
    if !lead.contains("isolated") && !lead.contains("Cut off") {
        return None;
    }
    let entries = map.split(['}', ']', ')']).filter(|entry| names(entry).next().is_some());
    entries
        .map(|entry| {
            let (node, dropped) = entry.split_once(['{', '[', '('])?;
            let [node] = names(node).collect::<Vec<_>>()[..] else { return None };
            Some((node, names(dropped).collect()))
        })
        .collect()
}

fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split([' ', ',', '"', '\\', '#']).map(|name| name.trim_matches(':')).filter(|name| !name.is_empty())
}
