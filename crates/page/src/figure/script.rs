//! Draws a script's run as a sequence diagram, with the steps on its vertical axis.
//!
//! Each step is drawn as a block. A report gets the blocks in one column, in a wide and a narrow size. The SVG file gets them in
//! as many columns as fill a slide best, and `slides` gives each step a slide of its own.

mod block;
mod slides;
mod table;
mod walls;

use anachron_report::script::diagram::{Diagram, Frame, HistoryLine};
use anachron_report::walkthrough::{Walkthrough, WalkthroughStep};
use anachron_vocabulary::VirtualDuration;
use serde_json::{Value as Json, json};

use super::canvas::{Canvas, DIM, INK, MARGIN, Text, tone_colour};
use crate::result_text::explanation;
use block::{Block, Layout, scalar};

/// The widths of a column whose steps are written beside the lanes, and of that text.
const WIDE: f64 = 820.0;
const GUTTER: f64 = 300.0;
/// The width of a column on a phone, and on a slide with several columns.
const NARROW: f64 = 340.0;
const COLUMN: f64 = 400.0;

const MAX_COLUMNS: usize = 4;
const COLUMN_GAP: f64 = 28.0;
const SLIDE_RATIO: f64 = 16.0 / 9.0;

/// The figure of a script's run.
#[derive(Clone, Debug)]
pub struct ScriptFigure {
    /// The title of the script.
    pub title: String,
    /// The strategy, with its options and injected bugs.
    pub strategy: String,
    /// The lanes, arrows and tables of the steps.
    pub diagram: Diagram,
    /// The script's own words for the start, for each step and for the verdict, as far as they describe this run.
    pub captions: Vec<String>,
    /// How many nanoseconds each node's clock is ahead, at the start and after each step.
    pub skews: Vec<Vec<i64>>,
    /// What the browser needs to edit the script.
    pub source: Json,
}

impl ScriptFigure {
    /// Returns the lines of a view's cause, each after the number of its step.
    fn cause(&self, view: &Json) -> Vec<String> {
        let lines = view["cause"].as_array().into_iter().flatten().map(|line| {
            let text = line["text"].as_str().unwrap_or_default();
            let Some(at) = line["at"].as_u64() else { return text.to_owned() };
            match self.diagram.walkthrough.all.partition_point(|step| step.to.0 < at) {
                0 => format!("At the start: {text}"),
                step => format!("Step {step}: {text}"),
            }
        });
        if view["verdict"] == "not-linearizable" { lines.collect() } else { Vec::new() }
    }

    /// Replaces the steps of a generated walkthrough with those of the script, followed by one for the verdict.
    pub(crate) fn replace_steps(&self, generated: &mut Walkthrough, is_violation: bool) {
        let Walkthrough { all, drawn, operations, keepers, .. } = self.diagram.walkthrough.clone();
        let has_orders = generated.all.last().is_some_and(|step| step.kind == "orders")
            && (is_violation || !generated.orders.rows.is_empty());
        let verdict = all.last().map(|last| WalkthroughStep {
            kind: if has_orders { "orders" } else { "event" },
            from: last.to,
            messages: Vec::new(),
            ..last.clone()
        });

        generated.all = all.into_iter().chain(verdict).collect();
        generated.drawn = drawn;
        generated.operations = operations;
        generated.keepers = keepers;
    }

    /// Adds the drawings and their texts to the data of the run's view, and the verdict to its walkthrough.
    pub(crate) fn add_to(&self, view: &mut Json) {
        let diagram = &self.diagram;
        let wide = Columns::new(diagram, Layout::new(diagram, WIDE, GUTTER), 1);
        let narrow = Columns::new(diagram, Layout::new(diagram, NARROW, 0.0), 1);
        let explanation = explanation(view);

        let status = view["status"].clone();
        if let Some(verdict) = view["stage"]["moments"].as_array_mut().and_then(|steps| steps.last_mut()) {
            verdict["say"] = json!([{ "text": status, "tone": "" }]);
        }

        let mut accounts: Vec<Json> = diagram.frames.iter().map(|frame| json!(frame.account)).collect();
        accounts[0] = json!([self.title, format!("Strategy: {}", self.strategy)]);
        accounts.push(json!([explanation]));

        view["script"] = json!({
            "strategy": self.strategy,
            "slide": self.slide(view, &explanation),
            "explanation": explanation,
            "wide": wide.alone("The steps and their messages"),
            "narrow": narrow.alone("The steps and their messages"),
            "accounts": accounts,
            "captions": self.captions,
            "history": diagram.history.iter().map(|line| json!([line.text, tone(line)])).collect::<Json>(),
            "cause": self.cause(view),
            "skews": self.skews.iter().map(|skews| skews.iter().copied().map(skew_text).collect::<Json>()).collect::<Json>(),
            "proposals": diagram.frames.iter().map(proposals).collect::<Vec<_>>(),
            "source": self.source,
        });
    }

    /// Returns the steps in the columns that need the smallest slide, widened to fill it.
    fn best_columns(&self) -> Columns<'_> {
        let diagram = &self.diagram;
        let mut best = Columns::new(diagram, Layout::new(diagram, WIDE, GUTTER), 1);
        for count in 2..=MAX_COLUMNS {
            let other = Columns::new(diagram, Layout::new(diagram, COLUMN, 0.0), count);
            if other.slide_width() < best.slide_width() {
                best = other;
            }
        }

        let count = best.starts.len();
        let width = (best.slide_width() + COLUMN_GAP) / scalar(count) - COLUMN_GAP;
        let gutter = if count == 1 { width * GUTTER / WIDE } else { 0.0 };
        Columns::new(diagram, Layout::new(diagram, width, gutter), count)
    }

    /// Draws the whole run below its title and verdict.
    fn slide(&self, view: &Json, explanation: &str) -> String {
        let best = self.best_columns();
        let status = view["status"].as_str().unwrap_or_default();
        let colour = if status.starts_with('✗') { tone_colour("got") } else { INK };
        let area = [MARGIN, MARGIN + best.width()];
        let mut canvas = Canvas::default();
        let mut y = canvas.paragraph(area, 8.0, Text::bold(&self.title, INK).sized(20.0));
        y = canvas.paragraph(area, y, Text::plain(&format!("Strategy: {}", self.strategy), DIM));
        y = canvas.paragraph(area, y + 4.0, Text::bold(status, colour).sized(15.0));
        y = canvas.paragraph(area, y, Text::plain(explanation, INK)) + 10.0;

        best.draw(&mut canvas, [MARGIN, y]);
        y += best.height();
        for remark in view["remarks"].as_array().into_iter().flatten().filter_map(Json::as_str) {
            y = canvas.paragraph(area, y + 4.0, Text::plain(remark, DIM));
        }
        let title = if self.title.is_empty() { status } else { &self.title };
        canvas.finish(title, best.width() + 2.0 * MARGIN, y + MARGIN)
    }
}

/// Returns the highlight of an operation in the history.
fn tone(line: &HistoryLine) -> &'static str {
    match (line.is_anomalous, line.is_named_read) {
        (true, _) => "got",
        (false, true) => "want",
        (false, false) => "",
    }
}

/// Describes a clock that is some nanoseconds ahead. Empty if it is right.
fn skew_text(skew: i64) -> String {
    let direction = if skew < 0 { "behind" } else { "ahead" };
    if skew == 0 {
        String::new()
    } else {
        format!("clock {} {direction}", VirtualDuration(skew.unsigned_abs()))
    }
}

/// Returns what each node has accepted and does not know to be chosen, which its log does not show.
fn proposals(frame: &Frame) -> Json {
    let nodes = frame.table.nodes.iter().map(|node| {
        let accepted = node.cells.iter().flatten().filter(|cell| cell.is_proposal);
        accepted.map(|cell| &*cell.text).collect::<Json>()
    });
    nodes.collect()
}

/// Blocks in columns, each of which starts with the names of the lanes.
struct Columns<'a> {
    layout: Layout<'a>,
    header: Block,
    blocks: Vec<Block>,
    /// The index of each column's first block.
    starts: Vec<usize>,
}

impl<'a> Columns<'a> {
    /// Distributes the steps over at most `count` columns, which are as short as possible.
    fn new(diagram: &Diagram, layout: Layout<'a>, count: usize) -> Self {
        let blocks: Vec<Block> = (0..diagram.frames.len()).map(|number| layout.step(number)).collect();
        let mut limit = blocks.iter().map(|block| block.height).sum::<f64>() / scalar(count);
        let starts = loop {
            let starts = column_starts(&blocks, limit);
            if starts.len() <= count {
                break starts;
            }
            limit += 10.0;
        };
        Self { layout, header: layout.header(), blocks, starts }
    }

    fn columns(&self) -> impl Iterator<Item = &[Block]> {
        let ends = self.starts[1..].iter().copied().chain([self.blocks.len()]);
        self.starts.iter().zip(ends).map(|(&start, end)| &self.blocks[start..end])
    }

    fn width(&self) -> f64 {
        self.columns().map(|_| self.layout.width + COLUMN_GAP).sum::<f64>() - COLUMN_GAP
    }

    fn height(&self) -> f64 {
        let heights = self.columns().map(|column| column.iter().map(|block| block.height).sum());
        self.header.height + heights.fold(0.0, f64::max)
    }

    /// Returns the width of the smallest slide that has room for the columns and a title.
    fn slide_width(&self) -> f64 {
        const TITLE_HEIGHT: f64 = 110.0;
        self.width().max((self.height() + TITLE_HEIGHT) * SLIDE_RATIO)
    }

    fn draw(&self, canvas: &mut Canvas, [mut x, top]: [f64; 2]) {
        for column in self.columns() {
            let mut y = top;
            for block in std::iter::once(&self.header).chain(column) {
                canvas.insert(&block.canvas, [x, y]);
                y += block.height;
            }
            x += self.layout.width + COLUMN_GAP;
        }
    }

    /// Returns an SVG document with nothing but the columns.
    fn alone(&self, title: &str) -> String {
        const PADDING: f64 = 4.0;
        let mut canvas = Canvas::default();
        self.draw(&mut canvas, [PADDING, PADDING]);
        canvas.finish(title, self.width() + 2.0 * PADDING, self.height() + 2.0 * PADDING)
    }
}

/// Starts a new column whenever the next block would make one taller than `limit`.
fn column_starts(blocks: &[Block], limit: f64) -> Vec<usize> {
    let mut starts = vec![0];
    let mut height = 0.0;
    for (index, block) in blocks.iter().enumerate() {
        if index > 0 && height + block.height > limit + 1.0 {
            starts.push(index);
            height = 0.0;
        }
        height += block.height;
    }
    starts
}
