//! Draws a 16:9 slide for the start of a script, for each step, and for the verdict.
//!
//! ```text
//! ┌──────────────────────────────────────────────┐
//! │ 2  The step's line                           │
//! │ What the step did     │ the lanes, with the  │
//! │                       │ step's messages      │
//! │ The nodes' state      │                      │
//! └──────────────────────────────────────────────┘
//! ```
//!
//! Each part has the same place on all slides of a script, so that only its contents change from one to the next.

use anachron_report::script::diagram::{Diagram, Frame};

use super::block::{Block, Layout, scalar};
use super::table;
use crate::figure::canvas::{Canvas, DIM, INK, ROW_HEIGHT, SHADE, Text, tone_colour};

/// A slide measures 16 by 9 units, and the smallest unit that fits gives the largest text.
const MIN_UNIT: f64 = 36.0;
const UNIT_STEP: f64 = 3.0;
/// The largest unit at which text of size 12 has 14 points, on a slide that is 960 points wide. Messages are left out
/// rather than exceed it, but the nodes' state and the sentences are not.
const LEGIBLE_UNIT: f64 = 51.0;
const MAX_UNIT: f64 = 4.0 * LEGIBLE_UNIT;
/// The width of the documents in pixels.
const PIXELS: f64 = 1280.0;

const MARGIN: f64 = 14.0;
const GAP: f64 = 16.0;
const TITLE_SIZE: f64 = 18.0;
const TEXT_SIZE: f64 = 12.0;

/// The texts and the state of one slide.
pub(super) struct Slide<'a> {
    pub(super) title: String,
    pub(super) sentences: Vec<&'a str>,
    pub(super) is_failure: bool,
    /// The index of the frame whose state it shows.
    pub(super) frame: usize,
    pub(super) shows_messages: bool,
}

impl<'a> Slide<'a> {
    pub(super) fn of_step(number: usize, frame: &'a Frame) -> Self {
        Self {
            title: format!("{number}. {}", frame.line),
            sentences: frame.account.iter().map(String::as_str).collect(),
            is_failure: frame.is_anomalous,
            frame: number,
            shows_messages: true,
        }
    }
}

/// Returns an SVG document for each slide.
pub(super) fn draw(diagram: &Diagram, slides: &[Slide<'_>]) -> Vec<String> {
    let mut deck = Deck::new(diagram, slides, MIN_UNIT);
    while !deck.fits() && deck.unit < MAX_UNIT {
        deck = Deck::new(diagram, slides, deck.unit + UNIT_STEP);
    }
    slides.iter().zip(&deck.parts).map(|(slide, parts)| deck.compose(slide, parts)).collect()
}

/// The parts of a slide that are drawn before their places are known.
struct Parts {
    title: Block,
    sentences: Block,
    table: Block,
}

/// The slides of a script at one size.
struct Deck<'a> {
    unit: f64,
    lanes: Layout<'a>,
    parts: Vec<Parts>,
    /// The bottom of the tallest title.
    top: f64,
    /// The height that the lanes need for all messages of any step.
    lanes_height: f64,
    /// Whether each node's state takes one row on every slide, so that the rows keep their places.
    has_single_rows: bool,
}

impl<'a> Deck<'a> {
    fn new(diagram: &'a Diagram, slides: &[Slide<'_>], unit: f64) -> Self {
        let inner = 16.0 * unit - 2.0 * MARGIN;
        let column = (inner - GAP) / 2.0;
        let lanes = Layout::new(diagram, column, 0.0);

        let mut parts = Vec::new();
        for slide in slides {
            let colour = if slide.is_failure { tone_colour("got") } else { INK };
            let mut title = Block::default();
            let text = Text { size: TITLE_SIZE, ..Text::bold(&slide.title, colour) };
            title.height = title.canvas.paragraph([0.0, inner], 0.0, text);

            let mut sentences = Block::default();
            for sentence in &slide.sentences {
                let text = Text { size: TEXT_SIZE, ..Text::plain(sentence, INK) };
                sentences.height = sentences.canvas.paragraph([0.0, column], sentences.height, text);
            }

            let mut table = Block::default();
            table.height =
                table::draw(&mut table.canvas, &diagram.frames[slide.frame].table, [0.0, column], 0.0);
            parts.push(Parts { title, sentences, table });
        }

        let top = parts.iter().map(|parts| parts.title.height).fold(0.0, f64::max) + MARGIN + 6.0;
        let messages = diagram.frames.iter().map(|frame| lanes.messages(frame, frame.arrows.len()).height);
        let lanes_height = lanes.header().height + messages.fold(0.0, f64::max) + 2.0 * GAP;

        // A table has a row for each node, and a lower one for the indices.
        let rows = scalar(diagram.lanes.len() - diagram.clients + 1);
        let has_single_rows = parts.iter().all(|parts| parts.table.height <= rows * (ROW_HEIGHT + 2.0));
        Self { unit, lanes, parts, top, lanes_height, has_single_rows }
    }

    fn bottom(&self) -> f64 {
        9.0 * self.unit - MARGIN / 2.0
    }

    fn table_top(&self) -> f64 {
        self.bottom() - self.parts.iter().map(|parts| parts.table.height).fold(0.0, f64::max)
    }

    fn fits(&self) -> bool {
        let room = self.table_top() - self.top - GAP / 2.0;
        let has_all_messages = self.top + self.lanes_height <= self.bottom();
        (has_all_messages && self.has_single_rows || self.unit >= LEGIBLE_UNIT)
            && self.lanes.width <= 8.0 * self.unit - MARGIN
            && self.parts.iter().all(|parts| parts.sentences.height <= room)
    }

    fn compose(&self, slide: &Slide<'_>, parts: &Parts) -> String {
        let [width, middle] = [16.0 * self.unit, 8.0 * self.unit];
        let mut canvas = Canvas::default();
        canvas.insert(&parts.title.canvas, [MARGIN, MARGIN / 2.0]);
        canvas.line([MARGIN, self.top - 4.0], [width - MARGIN, self.top - 4.0], DIM, false);
        canvas.insert(&parts.sentences.canvas, [MARGIN, self.top]);

        let table_top = self.table_top();
        canvas.line([MARGIN, table_top - 2.0], [middle - GAP / 2.0, table_top - 2.0], SHADE, false);
        canvas.insert(&parts.table.canvas, [MARGIN, table_top]);

        let header = self.lanes.header();
        let [left, top] = [middle + GAP / 2.0, self.top + 4.0];
        let height = self.bottom() - top - header.height;
        canvas.insert(&header.canvas, [left, top]);
        canvas.insert(
            &self.lanes.slide(slide.frame, slide.shows_messages, height),
            [left, top + header.height],
        );

        canvas.finish_zoomed(&slide.title, [width, 9.0 * self.unit], PIXELS / width)
    }
}
