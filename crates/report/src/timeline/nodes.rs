//! Draws the node rows: role and term over time, crashes as gaps, and pauses.

use anachron_trace::Event;
use anachron_vocabulary::NodeId;

use super::canvas::Row;
use super::scale::Scale;
use crate::style::{Ink, Style};
use crate::text::width;
use crate::trace_index::{Status, statuses};

/// The state of a node at one time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    /// Running, with an unknown role.
    Up,
    /// Running, with its role, its term and whether it is the leader.
    Role(&'static str, u64, bool),
    /// Crashed.
    Down,
    /// Paused, and taking no steps.
    Paused,
}

impl State {
    pub(crate) fn is_leader(self) -> bool {
        matches!(self, Self::Role(_, _, true))
    }
}

/// An interval in which a node's state does not change.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StateInterval {
    pub(crate) from: i64,
    /// The end of this interval and the start of the next.
    pub(crate) to: i64,
    pub(crate) state: State,
}

/// Returns a node's states in chronological order. The last interval never ends, and the state before the
/// first is unknown.
pub(crate) fn state_intervals(events: &[Event], node: NodeId) -> Vec<StateInterval> {
    let mut intervals: Vec<StateInterval> = Vec::new();
    for (at, _, status) in statuses(events, node) {
        let state = match status {
            Status { down: true, .. } => State::Down,
            Status { paused: true, .. } => State::Paused,
            Status { role: "", .. } => State::Up,
            Status { role, term, is_leader, .. } => State::Role(role, term, is_leader),
        };
        if intervals.last().is_some_and(|last| last.state == state) {
            continue;
        }
        let time = i64::try_from(at.0).unwrap_or(i64::MAX);
        if let Some(last) = intervals.last_mut() {
            last.to = time;
        }
        intervals.push(StateInterval { from: time, to: i64::MAX, state });
    }
    intervals
}

/// An overlap of two leaders by at most this many columns counts as an ordinary handover.
const MAX_HANDOVER: usize = 4;

/// Selects which roles are labelled with their term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TermLabels {
    Hidden,
    Leaders,
    All,
}

impl TermLabels {
    /// Chooses which roles show their term. Terms matter when two nodes act as leader at the same time,
    /// because only the term shows which of them is stale.
    pub(crate) fn choose(nodes: &[Vec<StateInterval>], scale: Scale, is_detailed: bool) -> Self {
        if is_detailed {
            return Self::All;
        }
        let leading = nodes
            .iter()
            .flatten()
            .filter(|interval| interval.state.is_leader() && scale.overlaps(interval.from, interval.to));
        let mut leading: Vec<(usize, usize)> =
            leading.map(|interval| (scale.column(interval.from), scale.column(interval.to))).collect();
        anachron_sorted::ascending(&mut leading);
        let mut latest_end = 0;
        for (from, to) in leading {
            if from + MAX_HANDOVER < to.min(latest_end) {
                return Self::Leaders;
            }
            latest_end = latest_end.max(to);
        }
        Self::Hidden
    }

    /// Returns the state with its term set to zero, unless the term is shown.
    fn apply(self, state: State) -> State {
        match (self, state) {
            (Self::All, _) | (Self::Leaders, State::Role(_, _, true)) => state,
            (_, State::Role(role, _, is_leader)) => State::Role(role, 0, is_leader),
            _ => state,
        }
    }
}

/// Draws one node's row.
pub(crate) fn node_row(
    intervals: &[StateInterval],
    scale: Scale,
    style: Style,
    terms: TermLabels,
    term_name: &dyn Fn(u64) -> String,
) -> Row {
    // If intervals share a column, the latest wins, except that a leader is shown however brief its tenure.
    let mut column_states: Vec<Option<State>> = vec![None; scale.columns];
    for is_leader_pass in [false, true] {
        for interval in intervals {
            if interval.state.is_leader() != is_leader_pass || !scale.overlaps(interval.from, interval.to) {
                continue;
            }
            let first = scale.column(interval.from);
            let last = if interval.to > scale.end {
                scale.columns - 1
            } else {
                scale.column(interval.to).max(first + 1) - 1
            };
            column_states[first..=last].fill(Some(terms.apply(interval.state)));
        }
    }
    let mut row = Row::new(scale.columns);
    let mut first = 0;
    let (mut labelled, mut label_end) = (None, None);
    for run in column_states.chunk_by(PartialEq::eq) {
        if let Some(state) = run[0] {
            // Only a leader's label is repeated after an interruption that was too short to label.
            let is_repeated = labelled == Some(state) && matches!(state, State::Role(_, _, false));
            let (body, labels, ink) = appearance(state, style, term_name);
            row.fill(first..=first + run.len() - 1, body, ink);
            // A label that fills its interval must not run into the next one.
            let gap = usize::from(label_end == Some(first));
            let label = labels.iter().find(|label| gap + width(label) <= run.len());
            if let Some(label) = label.filter(|_| !is_repeated) {
                row.write(first + gap, label, ink);
                (labelled, label_end) = (Some(state), Some(first + gap + width(label)));
            }
        }
        first += run.len();
    }
    row
}

/// Returns a state's bar character, its possible labels from longest to shortest, and its colour.
fn appearance(state: State, style: Style, term_name: &dyn Fn(u64) -> String) -> (char, Vec<String>, Ink) {
    let glyphs = style.glyphs();
    match state {
        // Every node of a leaderless strategy has the role `replica`, so the label would add nothing.
        State::Up | State::Role("replica", 0, false) => (glyphs.role, Vec::new(), Ink::Plain),
        State::Role(role, term, is_leader) => {
            let with_term = (term > 0).then(|| format!("{role} ({})", term_name(term)));
            let labels = with_term.into_iter().chain([role.to_owned()]).collect();
            if is_leader { (glyphs.leader, labels, Ink::Leader) } else { (glyphs.role, labels, Ink::Plain) }
        }
        State::Down => {
            (' ', [" crashed", "crashed", "down", glyphs.fail].map(str::to_owned).into(), Ink::Violation)
        }
        State::Paused => (glyphs.paused, vec!["paused".to_owned()], Ink::Unknown),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_labels_are_separated() {
        let intervals = [
            StateInterval { from: 0, to: 9, state: State::Role("candidate", 1, false) },
            StateInterval { from: 9, to: i64::MAX, state: State::Role("follower", 1, false) },
        ];
        let (scale, style) = (Scale { start: 0, end: 20, columns: 20 }, Style::default());
        assert_eq!(
            node_row(&intervals, scale, style, TermLabels::Hidden, &|term| term.to_string()).render(style),
            "candidate─follower──"
        );
    }
}
