//! Draws faults and operator commands as labelled bands that span their duration. The band layout is also
//! used for protocol state and for node values that do not fit on a node's bar.

use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{NodeId, OperatorCommand};

use super::canvas::Row;
use super::scale::Scale;
use super::time_of;
use crate::style::{Ink, Style};
use crate::text::{escape, truncate, width};

/// How a band is drawn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BandStyle {
    /// The fill character.
    pub(crate) body: char,
    /// The start and end caps, which are drawn if there is room.
    pub(crate) ends: Option<(char, char)>,
    pub(crate) ink: Ink,
    /// The maximum number of rows to use.
    pub(crate) max_rows: usize,
}

/// A labelled time interval.
#[derive(Clone, Debug)]
pub(crate) struct Band {
    pub(crate) from: i64,
    /// `i64::MAX` if it never ends.
    pub(crate) to: i64,
    pub(crate) label: String,
}

/// Returns the network faults and all other faults, each in chronological order.
///
/// Crashes and pauses of the first `node_rows` nodes are omitted, because those nodes' rows show them.
pub(crate) fn fault_bands(events: &[Event], node_rows: usize) -> [Vec<Band>; 2] {
    let stopped_nodes = events.iter().filter_map(|event| match event.what {
        EventKind::Crashed { node, .. } | EventKind::Paused { node } if node.index() < node_rows => {
            Some((event.time, node))
        }
        _ => None,
    });
    let stopped_nodes: SortedSet<_> = stopped_nodes.collect();
    let mut bands = [Vec::new(), Vec::new()];
    let mut open: SortedMap<usize, Vec<(usize, usize)>> = SortedMap::new();
    for event in events {
        match &event.what {
            EventKind::FaultBegins { fault, label, nodes, separates, cuts } => {
                let is_network = !separates.is_empty() || !cuts.is_empty();
                let is_shown_in_node_rows = !nodes.is_empty()
                    && nodes.iter().all(|&node| stopped_nodes.contains(&(event.time, node)));
                if is_network || !is_shown_in_node_rows {
                    let row = usize::from(!is_network);
                    open.entry(*fault).or_default().push((row, bands[row].len()));
                    bands[row].push(Band { from: time_of(event), to: i64::MAX, label: format!(" {label} ") });
                }
            }
            EventKind::FaultEnds { fault } => {
                if let Some((row, index)) = open.get_mut(fault).and_then(Vec::pop) {
                    bands[row][index].to = time_of(event);
                }
            }
            _ => {}
        }
    }
    bands
}

/// Returns the operator's commands, such as `promote n2`. Promotions of the first `node_rows` nodes are omitted.
pub(crate) fn command_bands(
    events: &[Event],
    node_rows: usize,
    name: impl Fn(NodeId) -> String,
) -> Vec<Band> {
    let command = |event: &Event| match &event.what {
        EventKind::Operator { node, command: OperatorCommand::Promote, .. } if node.index() < node_rows => {
            None
        }
        EventKind::Operator { node, label, command } => {
            let time = time_of(event);
            let name = name(*node);
            let label = label.to_lowercase();
            let label = match command {
                _ if command.nodes().contains(node) => label,
                OperatorCommand::Promote => format!("{label} {name}"),
                _ => format!("{label} (sent to {name})"),
            };
            Some(Band { from: time, to: time, label })
        }
        _ => None,
    };
    events.iter().filter_map(command).collect()
}

/// The columns of a band and of its label.
struct Placement {
    band: (usize, usize),
    label: (usize, String),
}

impl Placement {
    /// Returns the first and last columns that the band or its label occupies.
    fn span(&self) -> (usize, usize) {
        let label_end = self.label.0 + width(&self.label.1).max(1) - 1;
        (self.band.0.min(self.label.0), self.band.1.max(label_end))
    }
}

fn lay_out(band: &Band, scale: Scale, style: Style) -> Placement {
    let label = escape(&band.label, style);
    let (first, last) = (scale.column(band.from), scale.column(band.to));
    let label_width = width(&label);
    let room_right = scale.columns - 1 - first;
    let (label_at, label) = if label_width < last - first + 1 {
        (first + 1, label)
    } else if last + 1 + label_width <= scale.columns {
        (last + 1, label)
    } else if label_width <= first {
        (first - label_width, label)
    } else if room_right >= first {
        // The label fits on neither side, so truncate it.
        (first + 1, truncate(&label, room_right, style))
    } else {
        (0, truncate(&label, first, style))
    };
    Placement { band: (first, last), label: (label_at, label) }
}

/// Packs the bands that overlap the window into rows. Also returns the number of bands that did not fit.
pub(crate) fn band_rows(
    bands: &[Band],
    scale: Scale,
    band_style: BandStyle,
    style: Style,
) -> (Vec<Row>, usize) {
    let mut lanes: Vec<(Row, Vec<(usize, usize)>)> = Vec::new();
    let mut omitted = 0;
    for band in bands.iter().filter(|band| scale.overlaps(band.from, band.to)) {
        let placement = lay_out(band, scale, style);
        let (first, last) = placement.span();
        let is_free = |occupied: &Vec<(usize, usize)>| {
            occupied.iter().all(|&(start, end)| last + 1 < start || end + 1 < first)
        };
        let lane = match lanes.iter().position(|(_, occupied)| is_free(occupied)) {
            Some(lane) => lane,
            None if lanes.len() < band_style.max_rows => {
                lanes.push((Row::new(scale.columns), Vec::new()));
                lanes.len() - 1
            }
            None => {
                omitted += 1;
                continue;
            }
        };
        let (row, occupied) = &mut lanes[lane];
        let (from, to) = placement.band;
        row.fill(from..=to, band_style.body, band_style.ink);
        if let Some((begin, end)) = band_style.ends.filter(|_| from < to) {
            row.put(from, begin, band_style.ink);
            if band.to <= scale.end {
                row.put(to, end, band_style.ink);
            }
        }
        row.write(placement.label.0, &placement.label.1, band_style.ink);
        occupied.push((first, last));
    }
    (lanes.into_iter().map(|(row, _)| row).collect(), omitted)
}
