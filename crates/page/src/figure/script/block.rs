//! Draws one step: its line and account, its messages between the lanes, and what it has changed.

use anachron_report::script::diagram::{Arrow, Condition, Diagram, Fate, Frame};

mod growth;

use super::table;
use super::walls::Walls;
use crate::figure::canvas::{
    Canvas, DIM, FAINT, INK, PAPER, ROW_HEIGHT, SHADE, TINT, Text, Tiers, fit, text_width, tone_colour, wrap,
};

/// The smallest distance between two lanes.
const MIN_SPACING: f64 = 38.0;
/// The indentation of a step's text, which leaves room for its number.
const INDENT: f64 = 28.0;
const LABEL_SIZE: f64 = 12.0;
const LABEL_HEIGHT: f64 = 14.0;
/// The colours of a leader's lane, and of the box that says what a node has become or stored.
const LEADER: &str = "#b9b0dc";
const CHANGE: &str = "#fdf3d7";

/// A part of a column, drawn from the origin.
#[derive(Default)]
pub(super) struct Block {
    pub(super) canvas: Canvas,
    pub(super) height: f64,
}

/// The horizontal measures of a column.
#[derive(Clone, Copy)]
pub(super) struct Layout<'a> {
    diagram: &'a Diagram,
    pub(super) width: f64,
    /// The width of the text beside the lanes. If it is 0, the text is above them.
    gutter: f64,
    spacing: f64,
}

/// Converts a number of lanes or lines for use as a coordinate.
pub(super) fn scalar(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap_or(u32::MAX))
}

impl<'a> Layout<'a> {
    /// Creates a layout that is wider than `width` only if the lanes need it.
    pub(super) fn new(diagram: &'a Diagram, width: f64, gutter: f64) -> Self {
        let lanes = scalar(diagram.lanes.len().max(1));
        let spacing = ((width - gutter) / lanes).max(MIN_SPACING);
        Self { diagram, width: gutter + spacing * lanes, gutter, spacing }
    }

    fn x(&self, lane: usize) -> f64 {
        self.gutter + (scalar(lane) + 0.5) * self.spacing
    }

    /// Moves the centre of something as far as is needed to keep it over the lanes.
    fn inside(&self, centre: f64, width: f64) -> f64 {
        centre.min(self.width - width / 2.0).max(self.gutter + width / 2.0)
    }

    /// Draws the names of the lanes. Those of the clients are outlined, and those of the nodes filled.
    pub(super) fn header(&self) -> Block {
        let mut block = Block::default();
        let mut tiers = Tiers::default();
        for (lane, name) in self.diagram.lanes.iter().enumerate() {
            let name = fit(name, 3.0 * self.spacing);
            let width = text_width(&name) + 12.0;
            let centre = self.inside(self.x(lane), width);
            let span = [centre - width / 2.0, centre + width / 2.0];
            let top =
                tiers.place([span[0] + 3.0, span[1] - 3.0], u32::MAX).unwrap_or(0.0) * (ROW_HEIGHT + 3.0);

            let (fill, colour) = if lane < self.diagram.clients { (PAPER, INK) } else { (INK, PAPER) };
            block.canvas.bar(span, top, fill, INK, false);
            block.canvas.centred(centre, top + 16.0, Text::bold(&name, colour));
            block.height = block.height.max(top + ROW_HEIGHT + 5.0);
        }
        block
    }

    /// Draws a step with its text, and the nodes' state if the script asks for it. Step 0 is the start.
    pub(super) fn step(&self, number: usize) -> Block {
        let frame = &self.diagram.frames[number];
        let mut block = Block::default();
        if number == 0 && !frame.shows_table && frame.changes.iter().all(Vec::is_empty) {
            return block;
        }
        let text_bottom = self.text(&mut block.canvas, number, frame);

        let top = if self.gutter > 0.0 { 0.0 } else { text_bottom };
        block.height = if frame.shows_table {
            table::draw(&mut block.canvas, &frame.table, [self.gutter + 4.0, self.width], top + 2.0)
                .max(text_bottom)
        } else {
            self.lanes(&mut block.canvas, number, frame, top, text_bottom)
        };
        block
    }

    /// Draws the arrows of a step, and says what is left out.
    fn messages(&self, frame: &Frame) -> Block {
        let mut canvas = Canvas::default();
        let walls = Walls::new(self.diagram, frame);
        let mut y = 0.0;
        for arrow in &frame.arrows {
            y = self.arrow(&mut canvas, arrow, &walls, y);
        }
        let height = self.note(&mut canvas, &frame.omitted, y + 2.0);
        Block { canvas, height }
    }

    /// Draws a step's number, line and account, and returns their bottom.
    fn text(&self, canvas: &mut Canvas, number: usize, frame: &Frame) -> f64 {
        let right = if self.gutter > 0.0 { self.gutter - 8.0 } else { self.width - 4.0 };
        let colour = if frame.is_anomalous { tone_colour("got") } else { INK };
        if number > 0 {
            canvas.centred(INDENT / 2.0, 18.0, Text::bold(&number.to_string(), DIM));
        }

        let line = if number > 0 { Text::bold(&frame.line, colour) } else { Text::plain(&frame.line, DIM) };
        let mut y = canvas.paragraph([INDENT, right], 1.0, Text { size: 14.0, ..line });
        for sentence in &frame.account {
            let colour = if frame.is_anomalous { colour } else { DIM };
            y = canvas.paragraph([INDENT, right], y, Text::plain(sentence, colour).sized(LABEL_SIZE));
        }

        y += 7.0;
        if self.gutter > 0.0 {
            canvas.line([0.0, 0.0], [self.width, 0.0], SHADE, false);
        } else {
            canvas.rectangle([0.0, self.width], [0.0, y], TINT);
        }
        y
    }

    /// Draws the lanes from `top` to at least `min_bottom`, with a step's messages and changes, and returns their bottom.
    fn lanes(&self, canvas: &mut Canvas, number: usize, frame: &Frame, top: f64, min_bottom: f64) -> f64 {
        let messages = self.messages(frame);
        let mut contents = Canvas::default();
        contents.insert(&messages.canvas, [0.0, top + 2.0]);
        let mut y = top + 2.0 + messages.height;

        let previous = &self.diagram.frames[number.saturating_sub(1)];
        let walls = Walls::new(self.diagram, frame);
        if frame.down_links != previous.down_links {
            y = self.note(&mut contents, &walls.others, y);
        }
        let changed_at = y + 10.0;
        let bottom = (self.changes(&mut contents, &frame.changes, y + 2.0) + 3.0).max(min_bottom);

        self.walls(canvas, &walls, [top, bottom]);
        for (lane, (&before, &after)) in previous.conditions.iter().zip(&frame.conditions).enumerate() {
            let middle = if before == after { top } else { changed_at.min(bottom) };
            self.lane(canvas, lane, [top, middle], before);
            self.lane(canvas, lane, [middle, bottom], after);
        }
        canvas.insert(&contents, [0.0, 0.0]);
        bottom
    }

    fn lane(&self, canvas: &mut Canvas, lane: usize, [top, bottom]: [f64; 2], condition: Condition) {
        let x = self.x(lane);
        match condition {
            _ if top >= bottom => {}
            Condition::Leading => canvas.rectangle([x - 2.5, x + 2.5], [top, bottom], LEADER),
            Condition::Running => canvas.line([x, top], [x, bottom], FAINT, false),
            Condition::Stopped => canvas.line([x, top], [x, bottom], tone_colour("got"), true),
        }
    }

    fn walls(&self, canvas: &mut Canvas, walls: &Walls, [top, bottom]: [f64; 2]) {
        for &lane in &walls.lanes {
            canvas.wall(self.x(lane) - self.spacing / 2.0, [top, bottom]);
        }
    }

    /// Draws a remark in the middle of the lanes, and returns its bottom.
    fn note(&self, canvas: &mut Canvas, text: &str, top: f64) -> f64 {
        self.label(canvas, text, self.gutter.midpoint(self.width), top, DIM)
    }

    /// Draws centred text over the lanes, and returns its bottom.
    fn label(&self, canvas: &mut Canvas, label: &str, centre: f64, mut y: f64, colour: &str) -> f64 {
        let style = Text { size: LABEL_SIZE, has_backdrop: true, ..Text::plain(label, colour) };
        for line in wrap(style, self.width - self.gutter) {
            let text = Text { content: &line, ..style };
            y += LABEL_HEIGHT;
            canvas.centred(self.inside(centre, text.width()), y - 2.0, text);
        }
        y
    }

    /// Draws an arrow below its label, with a dot at each sender and a mark at each receiver, and returns its bottom.
    fn arrow(&self, canvas: &mut Canvas, arrow: &Arrow, walls: &Walls, top: f64) -> f64 {
        let colour = match arrow.fate {
            Fate::Delivered => INK,
            Fate::InFlight => tone_colour("want"),
            Fate::Rejected | Fate::Lost => tone_colour("got"),
        };
        let lanes = || arrow.senders.iter().chain(&arrow.receivers).copied();
        let [left, right] = [lanes().min(), lanes().max()].map(|lane| self.x(lane.unwrap_or(0)));
        let y = self.label(canvas, &arrow.label, left.midpoint(right), top, colour) + 5.0;

        for &sender in &arrow.senders {
            for &receiver in &arrow.receivers {
                // A message that does not arrive ends short of its lane, or of the wall that has stopped it.
                let [from, to] = [self.x(sender), self.x(receiver)];
                let is_stopped = arrow.fate == Fate::Lost && sender.min(receiver) >= self.diagram.clients;
                let wall = walls.first_between(sender, receiver).filter(|_| is_stopped);
                let end = wall.map_or(to, |lane| self.x(lane) - self.spacing / 2.0);
                let short = [end - 9.0_f64.copysign(to - from), y];
                match arrow.fate {
                    Fate::Delivered | Fate::Rejected => canvas.arrow([from, y], [to, y], colour),
                    Fate::InFlight => canvas.pending_arrow([from, y], short, colour),
                    Fate::Lost => canvas.lost_arrow([from, y], short, colour),
                }
            }
            canvas.dot([self.x(sender), y]);
        }
        y + 4.0
    }

    /// Draws a box over each run of lanes that have changed alike, and returns the bottom of the boxes.
    fn changes(&self, canvas: &mut Canvas, changes: &[Vec<String>], mut top: f64) -> f64 {
        let mut bottom = top;
        // The right edge of the last box in the row.
        let mut edge = f64::MIN;
        let mut first = 0;
        for run in changes.chunk_by(|one, next| one == next) {
            let [left, right] = [self.x(first), self.x(first + run.len() - 1)];
            first += run.len();
            let style = Text::plain("", INK).sized(LABEL_SIZE);
            let room = right - left + self.spacing - 10.0;
            let lines: Vec<String> =
                run[0].iter().flat_map(|content| box_lines(Text { content, ..style }, room)).collect();
            let Some(widest) = lines.iter().map(|content| Text { content, ..style }.width()).reduce(f64::max)
            else {
                continue;
            };

            let width = widest.max(right - left + 16.0) + 8.0;
            let centre = self.inside(left.midpoint(right), width);
            if centre - width / 2.0 < edge + 2.0 {
                top = bottom;
            }
            edge = centre + width / 2.0;

            let mut y = top;
            for content in &lines {
                y += LABEL_HEIGHT;
                canvas.centred(centre, y, Text { content, ..style });
            }
            canvas.rectangle([edge - width, edge], [top, y + 5.0], CHANGE);
            // A wide box also covers lanes that it is not about, so its own are marked.
            for lane in first - run.len()..first {
                canvas.rectangle([self.x(lane) - 5.0, self.x(lane) + 5.0], [top - 1.0, top + 1.5], INK);
            }
            bottom = bottom.max(y + 9.0);
        }
        bottom
    }
}

/// Breaks a change into lines for a box. A role is broken between its parts, so that the box stays clear of the next lane.
fn box_lines(text: Text<'_>, room: f64) -> Vec<String> {
    const MIN_WIDTH: f64 = 150.0;
    let is_role = !text.content.contains(['[', '=']);
    if is_role && text.width() > room && text.content.contains(", ") {
        return text.content.split(", ").map(str::to_owned).collect();
    }
    wrap(text, room.max(MIN_WIDTH))
}
