//! Draws the timeline that a report opens with as a static SVG figure, without a browser.
//!
//! The figure is drawn from the report's own data, so the two cannot disagree. A row grows until the labels of its numbered
//! operations fit, and other labels are drawn only where there is room.

mod axis;
mod canvas;
mod clients;
mod nodes;
mod script;
mod view;

use std::io;

use anachron_report::number::count;
use anachron_report::text::wrap;
use anachron_sorted::SortedMap;
use serde::Deserialize as _;

use crate::html::read_data;
use axis::Axis;
use canvas::{Canvas, DIM, INK, LINE_HEIGHT, MARGIN, Text, WIDTH, tone_colour};
pub use script::ScriptFigure;
use view::View;

/// The maximum number of messages and of sentences in a figure.
const MAX_MESSAGES: usize = 120;
const MAX_SENTENCES: usize = 12;
/// The number of columns of small and of large text that fit in the width.
const TEXT_COLUMNS: usize = 128;
const HEADLINE_COLUMNS: usize = 78;

/// Converts an HTML report that this build has written to an SVG figure of its timeline, or of its script's steps.
///
/// # Errors
/// Fails if `report` is not the report of a run or a history.
pub fn timeline_svg(report: &[u8]) -> io::Result<String> {
    let data = read_data(report)?;
    let view = &data["views"][usize::deserialize(&data["open"])?];
    if let Some(slide) = view["script"]["slide"].as_str() {
        return Ok(slide.to_owned());
    }
    let view = View::deserialize(view)?;
    let headline: String = view.headline.iter().map(|span| span.text.as_str()).collect();
    let mut figure = Figure {
        view: &view,
        axis: Axis::new(&view),
        canvas: Canvas::default(),
        y: 8.0,
        rows: SortedMap::new(),
    };
    figure.paragraph(&view.status);
    for line in wrap(&headline, HEADLINE_COLUMNS).iter().take(3) {
        figure.y += 24.0;
        figure.canvas.text(MARGIN, figure.y, Text { size: 19.0, ..Text::bold(line, INK) });
    }
    figure.y += 16.0;
    figure.draw_clients();
    figure.draw_nodes();
    // A cycle follows from the history alone.
    if view.cycle.is_empty() {
        figure.draw_messages();
    }
    figure.draw_faults();
    figure.y = figure.axis.draw(&view, &mut figure.canvas, figure.y + 8.0);
    figure.draw_caption();
    Ok(figure.canvas.finish(&headline, WIDTH, figure.y + MARGIN))
}

/// A figure that is being drawn from top to bottom.
struct Figure<'a> {
    view: &'a View,
    axis: Axis,
    canvas: Canvas,
    /// The bottom of what has been drawn.
    y: f64,
    /// The top of each endpoint's row. Clients count from 0 upwards, and nodes from -1 downwards.
    rows: SortedMap<isize, f64>,
}

impl Figure<'_> {
    fn paragraph(&mut self, text: &str) {
        for line in wrap(text, TEXT_COLUMNS).iter().filter(|line| !line.is_empty()) {
            self.y += LINE_HEIGHT;
            self.canvas.text(MARGIN, self.y, Text::plain(line, DIM));
        }
    }

    /// Draws the explanation, and everything that qualifies the verdict.
    fn draw_caption(&mut self) {
        let view = self.view;
        let mut sentences = view.proof.clone();
        if sentences.len() > MAX_SENTENCES {
            sentences.splice(MAX_SENTENCES / 2..view.proof.len() - MAX_SENTENCES / 2, ["…".to_owned()]);
        }
        self.paragraph(&sentences.join(" ").replace('\n', " "));
        if view.anomalies.total > 1 {
            let bound = if view.anomalies.complete { "" } else { "at least " };
            let results = count(view.anomalies.total, "anomalous result");
            self.paragraph(&format!("The history has {bound}{results}."));
        }
        for remark in [&view.legend, &view.omitted].into_iter().chain(&view.remarks) {
            self.paragraph(remark);
        }
    }

    /// Draws the messages that explain the verdict.
    fn draw_messages(&mut self) {
        let messages = &self.view.messages;
        let relevant = (0..messages.sent.len())
            .filter(|&index| messages.matters[index] == 1 && self.axis.contains(messages.sent[index]));
        for index in relevant.rev().take(MAX_MESSAGES) {
            let rows = self.rows.get(&messages.from[index]).zip(self.rows.get(&messages.to[index]));
            let Some((&from, &to)) = rows.filter(|_| messages.from[index] != messages.to[index]) else {
                continue;
            };
            let [near, far] =
                if from < to { [from + canvas::ROW_HEIGHT, to] } else { [from, to + canvas::ROW_HEIGHT] };
            let start = [self.axis.position(messages.sent[index]), near];
            let stub = [start[0] + 6.0, near + 12.0_f64.copysign(far - near)];
            let colour = tone_colour(&messages.tone[index]);
            match messages.arrived[index].filter(|&time| self.axis.contains(time)) {
                _ if messages.lost[index] => self.canvas.lost_arrow(start, stub, colour),
                Some(time) => self.canvas.arrow(start, [self.axis.position(time), far], colour),
                None => self.canvas.line(start, stub, colour, true),
            }
        }
    }
}
