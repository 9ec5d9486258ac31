//! Draws the rows of a figure's clients.

use anachron_report::number::count;
use anachron_sorted::SortedMap;

use super::Figure;
use super::canvas::{
    BOLD_FACTOR, DIM, FAINT, LEFT, LINE_HEIGHT, PAPER, RIGHT, ROW_HEIGHT, SHADE, TINT, Text, Tiers, fit,
    text_width, tone_colour,
};

/// Beyond this many rows, only those with a numbered operation are drawn.
const MAX_ROWS: usize = 16;
/// In a row with more operations than this, a label above the row could belong to any of several.
const MAX_LABELLED: usize = 12;

/// An operation's label above its row.
struct Callout {
    operation: usize,
    text: String,
    x: f64,
    tier: f64,
}

impl Figure<'_> {
    pub(super) fn draw_clients(&mut self) {
        let view = self.view;
        let mut rows: SortedMap<usize, Vec<usize>> = SortedMap::new();
        for (index, &client) in view.operations.client.iter().enumerate() {
            let span = view.operations.span(index);
            if self.rank(index).is_some() || self.axis.overlaps(span) && !self.axis.is_collapsed(span) {
                let thread = view
                    .threads
                    .and_then(|threads| Some(view.clients[client].parse::<usize>().ok()? % threads));
                rows.entry(thread.unwrap_or(client)).or_default().push(index);
            }
        }
        let mut omitted = 0;
        for (position, (row, operations)) in rows.into_iter().enumerate() {
            if position >= MAX_ROWS && operations.iter().all(|&index| self.rank(index).is_none()) {
                omitted += operations.len() as u64;
            } else if view.threads.is_some() {
                self.draw_row(&format!("thread {row}"), operations);
            } else {
                self.draw_row(&view.clients[row], operations);
            }
        }
        if omitted > 0 {
            self.paragraph(&format!("Not drawn: {} of other clients.", count(omitted, "operation")));
        }
        self.draw_points();
        self.draw_cycle();
    }

    fn rank(&self, operation: usize) -> Option<usize> {
        self.view.numbered.iter().position(|&other| other == operation)
    }

    fn extent(&self, operation: usize) -> [f64; 2] {
        self.view.operations.span(operation).map(|time| self.axis.position(time))
    }

    fn top(&self, operation: usize) -> Option<f64> {
        self.rows.get(&self.view.operations.client[operation].cast_signed()).copied()
    }

    fn label(&self, operation: usize) -> String {
        let view = self.view;
        let label = &view.labels[view.operations.label[operation]];
        let number = self.rank(operation).map(|rank| format!("op{} ", rank + 1)).unwrap_or_default();
        let key = &view.keys[view.operations.key[operation]];
        // The steps of a transaction name their own keys.
        let key = if view.keys.len() > 1 && label.verb != "txn" && !key.is_empty() {
            format!(" [{key}]")
        } else {
            String::new()
        };
        let outcome = match view.operations.outcome.as_bytes()[operation] {
            b'u' => " (no result)",
            b'f' => " (failed)",
            _ => "",
        };
        // The explanation names clients, but a thread's row has several.
        let client = if view.threads.is_some() && !number.is_empty() {
            format!("client {}: ", view.clients[view.operations.client[operation]])
        } else {
            String::new()
        };
        fit(format!("{number}{client}{}{key} {}", label.verb, label.value).trim_end(), 600.0) + outcome
    }

    fn draw_row(&mut self, name: &str, mut operations: Vec<usize>) {
        anachron_sorted::by_key(&mut operations, |&index| self.rank(index).is_none());
        let mut tiers = Tiers::default();
        let mut callouts = Vec::new();
        let mut inner_labels = Vec::new();
        for &operation in &operations {
            let text = self.label(operation);
            let width = text_width(&text) * if self.rank(operation).is_some() { BOLD_FACTOR } else { 1.0 };
            let [from, to] = self.extent(operation);
            let limit = match self.rank(operation) {
                Some(_) => u32::MAX,
                None if width + 10.0 <= to - from => {
                    inner_labels.push((from + 5.0, text));
                    continue;
                }
                None => u32::from(operations.len() <= MAX_LABELLED),
            };
            let x = from.min(RIGHT - width);
            callouts.extend(tiers.place([x, x + width], limit).map(|tier| Callout {
                operation,
                text,
                x,
                tier,
            }));
        }
        let top =
            self.y + callouts.iter().map(|callout| callout.tier + 1.0).fold(0.0, f64::max) * LINE_HEIGHT;
        self.canvas.row_name(top, name);
        self.canvas.line([LEFT, top + ROW_HEIGHT / 2.0], [RIGHT, top + ROW_HEIGHT / 2.0], TINT, false);
        for &operation in operations.iter().rev() {
            self.rows.insert(self.view.operations.client[operation].cast_signed(), top);
            self.draw_operation(operation, top);
        }
        for (x, text) in inner_labels {
            self.canvas.text(x, top + 16.0, Text::plain(&text, DIM));
        }
        for Callout { operation, text, x, tier } in callouts {
            let baseline = top - 5.0 - tier * LINE_HEIGHT;
            let text = match self.rank(operation) {
                Some(rank) => Text::bold(&text, tone_colour(&self.view.tones[rank])),
                None => Text::plain(&text, DIM),
            };
            let anchor = self.extent(operation)[0] + 1.0;
            self.canvas.line([anchor, baseline], [anchor, top], text.colour, false);
            self.canvas.text(x, baseline, Text { has_backdrop: true, ..text });
        }
        self.y = top + ROW_HEIGHT + if self.view.cycle.is_empty() { 12.0 } else { 32.0 };
    }

    fn draw_operation(&mut self, operation: usize, top: f64) {
        let view = self.view;
        let is_read = view.labels[view.operations.label[operation]].read;
        let outcome = view.operations.outcome.as_bytes()[operation];
        let colour = self.rank(operation).map(|rank| tone_colour(&view.tones[rank]));
        let fill = match outcome {
            b'o' if !is_read => colour.unwrap_or(SHADE),
            b'u' if !is_read => TINT,
            _ => PAPER,
        };
        let extent = self.extent(operation);
        self.canvas.bar(extent, top, fill, colour.unwrap_or(FAINT), outcome != b'o');
        if outcome == b'u' && !is_read {
            let y = top + ROW_HEIGHT + 3.0;
            self.canvas.line([extent[1], y], [RIGHT, y], colour.unwrap_or(FAINT), true);
        }
    }

    /// Draws the linearization points, if the history is linearizable.
    fn draw_points(&mut self) {
        let objects = &self.view.objects;
        if objects.iter().any(|object| object.verdict != "linearizable") {
            return;
        }
        for step in objects.iter().flat_map(|object| &object.steps) {
            let [from, to] = self.extent(step.operation);
            if let Some(top) = self.top(step.operation)
                && self.axis.contains(step.point)
                && to - from >= 6.0
            {
                self.canvas.dot([self.axis.position(step.point), top + ROW_HEIGHT]);
            }
        }
    }

    fn draw_cycle(&mut self) {
        for edge in &self.view.cycle {
            let Some((from, to)) = self.top(edge.earlier).zip(self.top(edge.later)) else { continue };
            // Opposite arrows between two transactions must not coincide.
            let fraction = if from < to { 0.6 } else { 0.9 };
            let [start, end] = [edge.earlier, edge.later]
                .map(|index| self.extent(index))
                .map(|[a, b]| a + (b - a) * fraction);
            let near = if from <= to { from + ROW_HEIGHT + 3.0 } else { from };
            let far = if to <= from { to + ROW_HEIGHT + 3.0 } else { to };
            self.canvas.arrow([start, near], [end, far], tone_colour("got"));
        }
    }
}
