//! Draws the lanes of a slide, which have every step so far, so that each slide builds on the one before.
//!
//! ```text
//!      A      n1      n2
//! 1    ├──────▶───────▶         an early step, which has lost its labels to make room
//! 2    │      ├╌X=10╌╌○         a message in flight keeps its label
//! 3    │    [down]    │
//! ```
//!
//! Where the steps do not fit, the earliest lose detail first, and then leave the slide.

use anachron_report::script::diagram::{Fate, Frame};

use super::{Block, LABEL_HEIGHT, LABEL_SIZE, Layout, Walls};
use crate::figure::canvas::{Canvas, DIM, SHADE, Text};

/// The number of steps that a slide tries to show. No more than these have room.
const MAX_STEPS: usize = 24;
/// The number of arrows that a slide repeats, for the messages in flight whose steps have left it.
const MAX_WAITING: usize = 4;

/// The order in which steps lose detail. Each entry has the remaining detail, and the number of latest steps that it spares.
const REDUCTIONS: [(Detail, usize); 3] = [(Detail::Labels, 0), (Detail::Outline, 1), (Detail::Sketch, 2)];
/// The distance of a step's number from the lanes, and of its arrows from that number, in pixels.
const GAP: f64 = 4.0;

/// How much of a step is drawn.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Detail {
    /// Labels only on the messages in flight.
    Sketch,
    /// Labels only on the clients' messages and on those in flight.
    Outline,
    /// Every label, but of the changes to the nodes only those to their condition.
    Labels,
    Full,
}

impl Layout<'_> {
    /// Returns the height that the last slide needs to leave out nothing.
    pub(in crate::figure::script) fn whole_height(&self) -> f64 {
        (1..self.diagram.frames.len())
            .take(MAX_STEPS)
            .map(|number| self.band(number, Detail::Full).height)
            .sum()
    }

    /// Draws the lanes of a slide, from the start to the step with the number `last`.
    pub(in crate::figure::script) fn slide(&self, last: usize, height: f64) -> Canvas {
        let frame = &self.diagram.frames[last];
        let walls = Walls::new(self.diagram, frame);
        let mut note = Block::default();
        note.height = self.note(&mut note.canvas, &walls.others, 0.0);

        let mut canvas = Canvas::default();
        let mut y = 0.0;
        for band in self.fitting_bands(last, height - note.height) {
            canvas.insert(&band.canvas, [0.0, y]);
            y += band.height;
        }

        self.walls(&mut canvas, &walls, [y, height]);
        for (lane, &condition) in frame.conditions.iter().enumerate() {
            self.lane(&mut canvas, lane, [y, height], condition);
        }
        canvas.insert(&note.canvas, [0.0, y]);
        canvas
    }

    /// Returns the bands of the steps up to `last`, with as much detail as fits in `height`.
    fn fitting_bands(&self, last: usize, height: f64) -> Vec<Block> {
        let mut first = last.saturating_sub(MAX_STEPS) + 1;
        let mut bands: Vec<Block> = (first..=last).map(|number| self.band(number, Detail::Full)).collect();
        let is_too_tall = |bands: &[Block], first: usize| {
            let heights = bands.iter().map(|band| band.height);
            self.earlier_steps(first, last).height + heights.sum::<f64>() > height
        };

        for (detail, spared_steps) in REDUCTIONS {
            for number in first..(last + 1).saturating_sub(spared_steps) {
                if is_too_tall(&bands, first) {
                    bands[number - first] = self.band(number, detail);
                }
            }
        }

        // If less detail is not enough, the earliest steps leave. The last one stays, if necessary without its labels.
        while first < last && is_too_tall(&bands, first) {
            bands.remove(0);
            first += 1;
        }
        if last > 0 && is_too_tall(&bands, first) {
            bands[0] = self.band(last, Detail::Outline);
        }
        bands.insert(0, self.earlier_steps(first, last));
        bands
    }

    /// Stands for the steps before `first`, with those of their messages that are still in flight after the step `last`.
    fn earlier_steps(&self, first: usize, last: usize) -> Block {
        let mut block = Block::default();
        if first > 1 {
            // A label names the step that has sent the message, so equal arrows are the same messages.
            let frames = &self.diagram.frames;
            let waiting = frames[first].waiting.iter().filter(|arrow| frames[last].waiting.contains(arrow));
            let frame = Frame {
                arrows: waiting.take(MAX_WAITING).cloned().collect(),
                omitted: format!("The steps before step {first} are on earlier slides."),
                changes: Vec::new(),
                ..frames[first - 1].clone()
            };
            block.height = self.lanes(&mut block.canvas, first, &frame, 0.0, 0.0);
        }
        block
    }

    /// Draws a step below a rule, with its number.
    fn band(&self, number: usize, detail: Detail) -> Block {
        let mut frame = self.diagram.frames[number].clone();
        let before = &self.diagram.frames[number - 1].conditions;
        for (lane, changes) in frame.changes.iter_mut().enumerate() {
            if detail < Detail::Full && !frame.arrows.is_empty() {
                // A new role is the first change.
                changes.truncate(usize::from(before[lane] != frame.conditions[lane]));
            }
        }
        for arrow in frame.arrows.iter_mut().filter(|arrow| arrow.fate != Fate::InFlight) {
            let has_client =
                arrow.senders.iter().chain(&arrow.receivers).any(|&lane| lane < self.diagram.clients);
            if detail == Detail::Sketch || detail == Detail::Outline && !has_client {
                arrow.label.clear();
            }
        }

        let mut block = Block::default();
        block.canvas.line([-LABEL_SIZE, 0.0], [self.width, 0.0], SHADE, false);
        block.canvas.centred(-GAP, LABEL_HEIGHT, Text::bold(&number.to_string(), DIM).sized(LABEL_SIZE));
        block.height = self.lanes(&mut block.canvas, number, &frame, 0.0, LABEL_HEIGHT + GAP);
        block
    }
}
