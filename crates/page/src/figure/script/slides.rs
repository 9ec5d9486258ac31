//! Draws a 16:9 slide for the start of a script, for each step, and for the verdict.
//!
//! ```text
//! ┌──────────────────────────────────────────────┐
//! │ 2  The step's line                           │
//! │ Its caption           │ the lanes, with the  │
//! │ What the step did     │ steps up to this one │
//! │ The nodes' state      │                      │
//! └──────────────────────────────────────────────┘
//! ```
//!
//! Each part has the same place on all slides of a script, so that only its contents change from one to the next.
//! The slide of a violation has the history and the cause in place of the nodes' state.

use anachron_report::script::diagram::Diagram;
use serde_json::Value as Json;

use super::block::{Block, Layout, scalar};
use super::{ScriptFigure, skew_text, table, tone};
use crate::figure::canvas::{Canvas, DIM, INK, ROW_HEIGHT, SHADE, Text, tone_colour};
use crate::result_text::explanation;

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
/// The number of operations that the verdict's slide lists, besides the marked ones.
const MAX_OPERATIONS: usize = 8;

/// The texts and the state of one slide.
struct Slide {
    title: String,
    /// Each paragraph, with the style in which to draw it.
    sentences: Vec<(String, Text<'static>)>,
    is_failure: bool,
    /// The index of the last frame that it shows.
    frame: usize,
    shows_table: bool,
}

impl Slide {
    /// Adds a paragraph in the words of a lecture, which has no backticks.
    fn say(&mut self, sentence: &str, style: Text<'static>) {
        self.sentences.push((sentence.replace('`', ""), style));
    }
}

impl ScriptFigure {
    /// Draws a slide for the start, for each step and for the verdict. `view` is the data of the run's view.
    pub(crate) fn slides(&self, view: &Json) -> Vec<String> {
        let mut diagram = self.diagram.clone();
        for (number, frame) in diagram.frames.iter_mut().enumerate().skip(1) {
            for (node, &skew) in self.skews[number].iter().enumerate().filter(|(_, skew)| **skew != 0) {
                let role = &mut frame.table.nodes[node].role;
                if !role.is_empty() {
                    role.push_str(", ");
                }
                role.push_str(&skew_text(skew));
                if skew != self.skews[number - 1][node] {
                    frame.changes[diagram.clients + node].push(skew_text(skew));
                }
            }
        }
        let steps = (0..diagram.frames.len()).map(|number| self.step_slide(number));
        draw(&diagram, &steps.chain([self.verdict_slide(view)]).collect::<Vec<_>>())
    }

    /// Returns a slide that has only its caption so far.
    fn captioned(&self, number: usize, title: String, is_failure: bool) -> Slide {
        let frame = number.min(self.diagram.frames.len() - 1);
        let mut slide = Slide {
            title,
            sentences: Vec::new(),
            is_failure,
            frame,
            shows_table: frame == number || !is_failure,
        };
        slide.say(self.captions.get(number).map_or("", String::as_str), Text::bold("", INK));
        slide
    }

    fn step_slide(&self, number: usize) -> Slide {
        let frame = &self.diagram.frames[number];
        let title = if number == 0 { frame.line.clone() } else { format!("{number}. {}", frame.line) };
        let mut slide = self.captioned(number, title, frame.is_anomalous);
        if number == 0 {
            slide.say(&self.title, Text::bold("", INK));
            slide.say(&format!("Strategy: {}", self.strategy), Text::plain("", INK));
        }
        for sentence in &frame.account {
            slide.say(sentence, Text::plain("", INK));
        }
        slide
    }

    fn verdict_slide(&self, view: &Json) -> Slide {
        let status = view["status"].as_str().unwrap_or_default().to_owned();
        let mut slide =
            self.captioned(self.diagram.frames.len(), status, view["verdict"] == "not-linearizable");
        slide.say(&explanation(view), Text::plain("", INK));

        // A long history keeps the reads that the explanation names, and its end.
        let history = &self.diagram.history;
        let start = history.len().saturating_sub(MAX_OPERATIONS);
        if !history.is_empty() {
            slide.say(if start == 0 { "History" } else { "History, in part" }, Text::bold("", DIM));
        }
        for (index, line) in history.iter().enumerate() {
            match tone(line) {
                "" if index < start => {}
                "" => slide.say(&line.text, Text::plain("", INK)),
                tone => slide.say(&line.text, Text::plain("", tone_colour(tone))),
            }
        }

        let cause = self.cause(view);
        if !cause.is_empty() {
            slide.say("Cause", Text::bold("", DIM));
        }
        let remarks = view["remarks"].as_array().into_iter().flatten().filter_map(Json::as_str);
        for sentence in cause.iter().map(String::as_str).chain(remarks) {
            slide.say(sentence, Text::plain("", INK));
        }
        slide
    }
}

/// Returns an SVG document for each slide.
fn draw(diagram: &Diagram, slides: &[Slide]) -> Vec<String> {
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
    /// The height that the lanes need for the whole run.
    lanes_height: f64,
    /// Whether each node's state takes one row on every slide, so that the rows keep their places.
    has_single_rows: bool,
}

impl<'a> Deck<'a> {
    fn new(diagram: &'a Diagram, slides: &[Slide], unit: f64) -> Self {
        let inner = 16.0 * unit - 2.0 * MARGIN;
        let column = (inner - GAP) / 2.0;
        let lanes = Layout::new(diagram, column, 0.0);

        let mut parts = Vec::new();
        for slide in slides {
            let colour = if slide.is_failure { tone_colour("got") } else { INK };
            let mut title = Block::default();
            let text = Text::bold(&slide.title, colour).sized(TITLE_SIZE);
            title.height = title.canvas.paragraph([0.0, inner], 0.0, text);

            let mut sentences = Block::default();
            for (content, style) in &slide.sentences {
                let text = Text { content, size: TEXT_SIZE, ..*style };
                sentences.height = sentences.canvas.paragraph([0.0, column], sentences.height + 1.0, text);
            }

            let mut table = Block::default();
            if slide.shows_table {
                table.height =
                    table::draw(&mut table.canvas, &diagram.frames[slide.frame].table, [0.0, column], 0.0);
            }
            parts.push(Parts { title, sentences, table });
        }

        let top = parts.iter().map(|parts| parts.title.height).fold(0.0, f64::max) + MARGIN + 6.0;
        let lanes_height = lanes.header().height + lanes.whole_height() + 2.0 * GAP;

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
        let table_top = self.table_top();
        let room = |parts: &Parts| if parts.table.height > 0.0 { table_top } else { self.bottom() } - self.top - GAP / 2.0;
        let has_all_messages = self.top + self.lanes_height <= self.bottom();
        (has_all_messages && self.has_single_rows || self.unit >= LEGIBLE_UNIT)
            && self.lanes.width <= 8.0 * self.unit - MARGIN
            && self.parts.iter().all(|parts| parts.sentences.height <= room(parts))
    }

    fn compose(&self, slide: &Slide, parts: &Parts) -> String {
        let [width, middle] = [16.0 * self.unit, 8.0 * self.unit];
        let mut canvas = Canvas::default();
        canvas.insert(&parts.title.canvas, [MARGIN, MARGIN / 2.0]);
        canvas.line([MARGIN, self.top - 4.0], [width - MARGIN, self.top - 4.0], DIM, false);
        canvas.insert(&parts.sentences.canvas, [MARGIN, self.top]);

        let table_top = self.table_top();
        if slide.shows_table {
            canvas.line([MARGIN, table_top - 2.0], [middle - GAP / 2.0, table_top - 2.0], SHADE, false);
        }
        canvas.insert(&parts.table.canvas, [MARGIN, table_top]);

        let header = self.lanes.header();
        let [left, top] = [middle + GAP / 2.0, self.top + 4.0];
        let height = self.bottom() - top - header.height;
        canvas.insert(&header.canvas, [left, top]);
        canvas.insert(&self.lanes.slide(slide.frame, height), [left, top + header.height]);

        canvas.finish_zoomed(&slide.title, [width, 9.0 * self.unit], PIXELS / width)
    }
}
