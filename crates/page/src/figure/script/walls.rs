//! Decides how to draw the links that are down: as walls between the lanes where that is exact, and otherwise in words.

use anachron_report::script::diagram::{Diagram, Frame};

/// The links that are down after a step.
#[derive(Default)]
pub(super) struct Walls {
    /// The lanes that have a wall on their left.
    pub(super) lanes: Vec<usize>,
    /// A sentence that names the other links, or an empty string.
    pub(super) others: String,
}

impl Walls {
    pub(super) fn new(diagram: &Diagram, frame: &Frame) -> Self {
        let [first, end] = [diagram.clients, diagram.lanes.len()];
        let lanes: Vec<usize> = (first + 1..end)
            .filter(|&lane| (first..lane).all(|left| (lane..end).all(|right| is_severed(frame, left, right))))
            .collect();

        let mut others = Vec::new();
        for &(from, to) in &frame.down_links {
            let [sender, receiver] = [&diagram.lanes[from], &diagram.lanes[to]];
            if lanes.iter().any(|&wall| (from < wall) != (to < wall)) {
                continue;
            }
            if !is_severed(frame, from, to) {
                others.push(format!("{sender} to {receiver}"));
            } else if from < to {
                others.push(format!("{sender}–{receiver}"));
            }
        }

        let others =
            if others.is_empty() { String::new() } else { format!("Links down: {}", others.join(", ")) };
        Self { lanes, others }
    }

    /// Returns the first wall on the way from one lane to another.
    pub(super) fn first_between(&self, from: usize, to: usize) -> Option<usize> {
        let crossed = self.lanes.iter().copied().filter(|&wall| (from < wall) != (to < wall));
        if from < to { crossed.min() } else { crossed.max() }
    }
}

/// Returns whether a link is down in both directions.
fn is_severed(frame: &Frame, one: usize, other: usize) -> bool {
    frame.down_links.contains(&(one, other)) && frame.down_links.contains(&(other, one))
}
