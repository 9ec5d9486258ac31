//! The shapes and text of a figure. They use attributes instead of a style sheet, which many slide editors ignore.

use anachron_report::{Style, text};

use crate::html::escape_html;

pub(super) const WIDTH: f64 = 1000.0;
pub(super) const MARGIN: f64 = 16.0;
/// The ends of the time axis.
pub(super) const LEFT: f64 = 120.0;
pub(super) const RIGHT: f64 = WIDTH - MARGIN;
pub(super) const ROW_HEIGHT: f64 = 22.0;
pub(super) const LINE_HEIGHT: f64 = 17.0;
/// How much wider bold text is.
pub(super) const BOLD_FACTOR: f64 = 1.12;
const FONT_SIZE: f64 = 13.0;

pub(super) const PAPER: &str = "#fff";
pub(super) const INK: &str = "#16191d";
pub(super) const DIM: &str = "#5c6670";
pub(super) const FAINT: &str = "#87919b";
pub(super) const SHADE: &str = "#d3d9df";
pub(super) const TINT: &str = "#eef0f3";

pub(super) fn tone_colour(tone: &str) -> &'static str {
    match tone {
        "want" => "#0072b2",
        "got" => "#b34700",
        _ => DIM,
    }
}

/// Returns a generous estimate of a text's width, because the viewer chooses the font.
pub(super) fn text_width(text: &str) -> f64 {
    let ems = text.chars().map(|character| match character {
        ' ' | '.' | ',' | ':' | 'i' | 'l' | 'j' | 'f' | 't' | '|' | '[' | ']' | '(' | ')' | '·' => 0.36,
        'm' | 'w' | 'M' | 'W' | '@' | '%' | '\u{100}'.. => 1.0,
        'A'..='Z' => 0.76,
        '&' | '=' | '<' | '>' | '+' | '#' => 0.84,
        _ => 0.63,
    });
    ems.sum::<f64>() * FONT_SIZE
}

/// Truncates a text to a width in pixels.
pub(super) fn fit(text: &str, width: f64) -> String {
    let lengths = (1..=text::width(text).min(200)).rev();
    let mut candidates = lengths.map(|columns| text::truncate(text, columns, Style::default()));
    candidates.find(|candidate| text_width(candidate) <= width).unwrap_or_default()
}

#[derive(Clone, Copy)]
pub(super) struct Text<'a> {
    pub(super) content: &'a str,
    pub(super) colour: &'a str,
    pub(super) size: f64,
    pub(super) weight: &'a str,
    /// Whether to hide the lines behind the text.
    pub(super) has_backdrop: bool,
}

impl<'a> Text<'a> {
    pub(super) fn plain(content: &'a str, colour: &'a str) -> Self {
        Self { content, colour, size: FONT_SIZE, weight: "normal", has_backdrop: false }
    }

    pub(super) fn bold(content: &'a str, colour: &'a str) -> Self {
        Self { weight: "bold", ..Self::plain(content, colour) }
    }

    pub(super) fn sized(self, size: f64) -> Self {
        Self { size, ..self }
    }

    /// Returns a generous estimate of the width.
    pub(super) fn width(&self) -> f64 {
        let factor = if self.weight == "bold" { BOLD_FACTOR } else { 1.0 };
        text_width(self.content) * factor * self.size / FONT_SIZE
    }
}

/// Splits a text at its spaces, except those before a number in `term 2` or `[3, 1]`.
fn phrases(text: &str) -> Vec<String> {
    const MAX_LENGTH: usize = 16;
    let mut phrases: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match phrases.last_mut() {
            Some(last)
                if word.starts_with(|first: char| first.is_ascii_digit()) && last.len() < MAX_LENGTH =>
            {
                *last = format!("{last} {word}");
            }
            _ => phrases.push(word.to_owned()),
        }
    }
    phrases
}

/// Breaks a text into lines of a width in pixels. A word that is too long for a line is broken too.
pub(super) fn wrap(text: Text<'_>, width: f64) -> Vec<String> {
    let fits = |content: &str| Text { content, ..text }.width() <= width;
    let mut lines: Vec<String> = Vec::new();
    for word in phrases(text.content) {
        if let Some(line) = lines.last_mut().filter(|line| fits(&format!("{line} {word}"))) {
            *line = format!("{line} {word}");
            continue;
        }
        let mut line = String::new();
        for character in word.chars() {
            if !line.is_empty() && !fits(&format!("{line}{character}")) {
                lines.push(std::mem::take(&mut line));
            }
            line.push(character);
        }
        lines.push(line);
    }
    lines
}

/// Assigns intervals to lines, so that those on one line do not overlap.
#[derive(Default)]
pub(super) struct Tiers(Vec<Vec<[f64; 2]>>);

impl Tiers {
    /// Reserves an interval on the first of up to `limit` lines where it is free, and returns that line's number.
    pub(super) fn place(&mut self, [from, to]: [f64; 2], limit: u32) -> Option<f64> {
        for (index, number) in (0..limit).enumerate() {
            if index == self.0.len() {
                self.0.push(Vec::new());
            }
            if self.0[index].iter().all(|other| to + 8.0 <= other[0] || other[1] + 8.0 <= from) {
                self.0[index].push([from, to]);
                return Some(f64::from(number));
            }
        }
        None
    }
}

/// The elements of a figure. Text is in front of all shapes.
#[derive(Default)]
pub(super) struct Canvas {
    shapes: Vec<String>,
    texts: Vec<String>,
}

impl Canvas {
    pub(super) fn text(
        &mut self,
        x: f64,
        y: f64,
        Text { content, colour, size, weight, has_backdrop }: Text<'_>,
    ) {
        if has_backdrop {
            let width = text_width(content);
            let top = y - 11.0;
            self.texts.push(format!(
                r#"<path d="M{x:.1} {top:.1}h{width:.1}v14H{x:.1}z" fill="{PAPER}" opacity=".85"/>"#
            ));
        }
        self.texts.push(format!(
            r#"<text x="{x:.1}" y="{y:.1}" fill="{colour}" font-size="{size}" font-weight="{weight}">{}</text>"#,
            escape_xml(content)
        ));
    }

    /// Draws a text whose middle is at `x`.
    pub(super) fn centred(&mut self, x: f64, y: f64, text: Text<'_>) {
        let Text { content, colour, size, weight, has_backdrop } = text;
        if has_backdrop {
            // The estimate is too generous for a backdrop, which would then hide more of the lanes than the text does.
            let width = 0.88 * text.width();
            let [left, top] = [x - width / 2.0, y - 10.0];
            self.texts
                .push(format!(r#"<path d="M{left:.1} {top:.1}h{width:.1}v13H{left:.1}z" fill="{PAPER}"/>"#));
        }
        self.texts.push(format!(
            r#"<text x="{x:.1}" y="{y:.1}" fill="{colour}" font-size="{size}" font-weight="{weight}" text-anchor="middle">{}</text>"#,
            escape_xml(content)
        ));
    }

    /// Draws a text in as many lines as it needs between two horizontal positions, and returns the last baseline.
    pub(super) fn paragraph(&mut self, [left, right]: [f64; 2], mut y: f64, text: Text<'_>) -> f64 {
        for content in &wrap(text, right - left) {
            y += text.size + 3.0;
            self.text(left, y, Text { content, ..text });
        }
        y
    }

    /// Draws another canvas, with its origin at a point.
    pub(super) fn insert(&mut self, other: &Self, [x, y]: [f64; 2]) {
        for (own, elements) in [(&mut self.shapes, &other.shapes), (&mut self.texts, &other.texts)] {
            if !elements.is_empty() {
                own.push(format!(
                    "<g transform=\"translate({x:.1} {y:.1})\">\n{}\n</g>",
                    elements.join("\n")
                ));
            }
        }
    }

    pub(super) fn rectangle(&mut self, [left, right]: [f64; 2], [top, bottom]: [f64; 2], fill: &str) {
        self.shapes.push(format!(
            r#"<path d="M{left:.1} {top:.1}H{right:.1}V{bottom:.1}H{left:.1}z" fill="{fill}"/>"#
        ));
    }

    /// Draws a hatched vertical bar.
    pub(super) fn wall(&mut self, x: f64, [top, bottom]: [f64; 2]) {
        self.rectangle([x - 4.0, x + 4.0], [top, bottom], SHADE);
        self.shapes.push(format!(
            r#"<path class="wall" d="M{x:.1} {top:.1}V{bottom:.1}" stroke="{DIM}" stroke-width="8" stroke-dasharray="3 3"/>"#
        ));
    }

    pub(super) fn row_name(&mut self, top: f64, name: &str) {
        self.text(MARGIN, top + 16.0, Text::bold(&fit(name, (LEFT - MARGIN - 4.0) / BOLD_FACTOR), INK));
    }

    pub(super) fn bar(&mut self, [from, to]: [f64; 2], top: f64, fill: &str, stroke: &str, is_dashed: bool) {
        self.shapes.push(format!(
            r#"<rect x="{from:.1}" y="{top:.1}" width="{:.1}" height="{ROW_HEIGHT}" rx="2" fill="{fill}" stroke="{stroke}"{}/>"#,
            (to - from).max(2.0),
            dashes(is_dashed)
        ));
    }

    pub(super) fn line(&mut self, [x1, y1]: [f64; 2], [x2, y2]: [f64; 2], colour: &str, is_dashed: bool) {
        let dashes = dashes(is_dashed);
        self.shapes
            .push(format!(r#"<path d="M{x1:.1} {y1:.1}L{x2:.1} {y2:.1}" stroke="{colour}"{dashes}/>"#));
    }

    pub(super) fn dot(&mut self, [x, y]: [f64; 2]) {
        self.shapes.push(format!(r#"<circle cx="{x:.1}" cy="{y:.1}" r="3" fill="{INK}"/>"#));
    }

    pub(super) fn arrow(&mut self, from: [f64; 2], [x, y]: [f64; 2], colour: &str) {
        self.line(from, [x, y], colour, false);
        let [dx, dy] = [x - from[0], y - from[1]];
        let length = (dx * dx + dy * dy).sqrt().max(1.0);
        let [cos, sin] = [dx / length, dy / length];
        self.shapes.push(format!(
            r#"<path d="M0 0L-7 -3V3z" fill="{colour}" transform="matrix({cos:.3} {sin:.3} {:.3} {cos:.3} {x:.1} {y:.1})"/>"#,
            -sin
        ));
    }

    /// Draws a line that ends in a cross.
    pub(super) fn lost_arrow(&mut self, from: [f64; 2], [x, y]: [f64; 2], colour: &str) {
        self.line(from, [x, y], colour, false);
        self.shapes.push(format!(
            r#"<path d="M{x:.1} {y:.1}m-4 -4l8 8m0 -8l-8 8" stroke="{colour}" stroke-width="2"/>"#
        ));
    }

    /// Draws a dashed line that ends in a ring.
    pub(super) fn pending_arrow(&mut self, from: [f64; 2], [x, y]: [f64; 2], colour: &str) {
        self.line(from, [x, y], colour, true);
        self.shapes
            .push(format!(r#"<circle cx="{x:.1}" cy="{y:.1}" r="3.5" fill="{PAPER}" stroke="{colour}"/>"#));
    }

    pub(super) fn finish(self, title: &str, width: f64, height: f64) -> String {
        self.finish_zoomed(title, [width, height], 1.0)
    }

    pub(super) fn finish_zoomed(self, title: &str, [width, height]: [f64; 2], zoom: f64) -> String {
        let [outer_width, outer_height] = [width * zoom, height * zoom];
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{outer_width:.0}\" height=\"{outer_height:.0}\" viewBox=\"0 0 {width:.0} {height:.0}\" \
             role=\"img\" font-family=\"Helvetica, Arial, 'Liberation Sans', sans-serif\" stroke-width=\"1.25\">\n\
             <title>{}</title>\n<rect width=\"100%\" height=\"100%\" fill=\"{PAPER}\"/>\n{}\n{}\n</svg>\n",
            escape_xml(title),
            self.shapes.join("\n"),
            self.texts.join("\n")
        )
    }
}

fn dashes(is_dashed: bool) -> &'static str {
    if is_dashed { r#" stroke-dasharray="2 3""# } else { "" }
}

/// Escapes markup, and the characters that XML cannot represent.
fn escape_xml(content: &str) -> String {
    escape_html(&text::sanitize(content, Style::default()).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}
