//! SVG primitives and the style sheet for light pages, dark pages and print.

use std::borrow::Cow;

use quick_xml::Writer;
use quick_xml::events::{BytesEnd, BytesStart, Event};

use crate::xml;

pub(super) type Attributes<'a> = &'a [(&'a str, &'a str)];

/// The number of distinct series styles.
pub(super) const SERIES_STYLES: usize = 8;

/// The approximate width of a character of a label.
pub(super) const CHARACTER_WIDTH: f64 = 6.1;

/// The style sheet. Series colours are based on the colour-blind-safe palette of Okabe and Ito, darkened for
/// light pages and lightened for dark ones.
const STYLE: &str = "
.page{fill:#ffffff}.ink{fill:#1f2328}.soft{fill:#59636e}.rule{stroke:#d8dee4;stroke-width:1}.axis{stroke:#818b98;stroke-width:1}
text{font-family:-apple-system,'Segoe UI','Noto Sans','DejaVu Sans',Helvetica,Arial,sans-serif;font-size:11.5px}
.title{font-size:17px;font-weight:600}.head{font-size:13px;font-weight:600}.small{font-size:10.5px}
.open{stroke-width:1.5;stroke-dasharray:2 2}
.line{fill:none;stroke-width:2;stroke-linejoin:round}.span{stroke-width:2}.band{stroke:none;opacity:.16}.mark{stroke:none}
.heat{fill:#0072b2}.on{fill:#ffffff}
.s0{stroke:#0072b2;fill:#0072b2}.s1{stroke:#c04a00;fill:#c04a00}.s2{stroke:#007a5a;fill:#007a5a}.s3{stroke:#a63d7d;fill:#a63d7d}
.s4{stroke:#8a6d00;fill:#8a6d00}.s5{stroke:#3a3f47;fill:#3a3f47}.s6{stroke:#2f8fc4;fill:#2f8fc4}.s7{stroke:#b3261e;fill:#b3261e}
.line.s0,.line.s1,.line.s2,.line.s3,.line.s4,.line.s5,.line.s6,.line.s7{fill:none}
.s1.line,.s5.line{stroke-dasharray:7 3}.s2.line,.s6.line{stroke-dasharray:2 3}.s3.line,.s7.line{stroke-dasharray:9 3 2 3}
@media screen and (prefers-color-scheme:dark){
.page{fill:#0d1117}.ink{fill:#f0f6fc}.soft{fill:#9198a1}.rule{stroke:#2a313c}.axis{stroke:#656c76}
.heat{fill:#56b4e9}.on{fill:#0d1117}.band{opacity:.22}
.s0{stroke:#56b4e9;fill:#56b4e9}.s1{stroke:#ff9d4d;fill:#ff9d4d}.s2{stroke:#3fd0a4;fill:#3fd0a4}.s3{stroke:#e79bc6;fill:#e79bc6}
.s4{stroke:#f0e442;fill:#f0e442}.s5{stroke:#d1d7e0;fill:#d1d7e0}.s6{stroke:#8ecdf2;fill:#8ecdf2}.s7{stroke:#ff8a80;fill:#ff8a80}
.line.s0,.line.s1,.line.s2,.line.s3,.line.s4,.line.s5,.line.s6,.line.s7{fill:none}}
";

/// An SVG document under construction.
pub(super) struct Drawing {
    writer: Writer<Vec<u8>>,
    /// The width of each panel.
    pub(super) width: f64,
    /// The height of each panel that has a vertical axis.
    pub(super) height: f64,
}

const INFALLIBLE_WRITE: &str = "writing to a Vec cannot fail";

impl Drawing {
    pub(super) fn new(width: f64, height: f64) -> Self {
        Self { writer: Writer::new_with_indent(Vec::new(), b' ', 1), width, height }
    }

    /// Opens the root element, which is `points` wide if that is given, and draws the background.
    pub(super) fn begin_document(&mut self, title: &str, size: [f64; 2], points: Option<f64>) {
        let [width, height] = size.map(format_coordinate);
        let [outer_width, outer_height] = size.map(|length| match points {
            Some(points) => format_coordinate(length * points / size[0]) + "pt",
            None => format_coordinate(length),
        });
        let root: Attributes<'_> = &[
            ("xmlns", "http://www.w3.org/2000/svg"),
            ("width", &outer_width),
            ("height", &outer_height),
            ("viewBox", &format!("0 0 {width} {height}")),
            ("role", "img"),
            ("aria-labelledby", "title"),
        ];
        self.begin("svg", root);
        self.text_element("title", &[("id", "title")], title);
        self.text_element("style", &[], STYLE);
        self.empty_element("rect", &[("class", "page"), ("width", &width), ("height", &height)]);
    }

    /// Opens a group whose origin is at a point.
    pub(super) fn begin_group(&mut self, origin: [f64; 2]) {
        let [x, y] = origin.map(format_coordinate);
        self.begin("g", &[("transform", &format!("translate({x} {y})"))]);
    }

    pub(super) fn begin(&mut self, name: &str, attributes: Attributes<'_>) {
        let start = BytesStart::new(name).with_attributes(xml::attributes(attributes));
        self.writer.write_event(Event::Start(start)).expect(INFALLIBLE_WRITE);
    }

    pub(super) fn end(&mut self, name: &str) {
        self.writer.write_event(Event::End(BytesEnd::new(name))).expect(INFALLIBLE_WRITE);
    }

    pub(super) fn empty_element(&mut self, name: &str, attributes: Attributes<'_>) {
        self.writer
            .create_element(name)
            .with_attributes(xml::attributes(attributes))
            .write_empty()
            .expect(INFALLIBLE_WRITE);
    }

    pub(super) fn text_element(&mut self, name: &str, attributes: Attributes<'_>, content: &str) {
        let element = self.writer.create_element(name).with_attributes(xml::attributes(attributes));
        element.write_text_content(xml::text(content)).expect(INFALLIBLE_WRITE);
    }

    /// Draws text at a point. `anchor` is `start`, `middle` or `end`.
    pub(super) fn label(&mut self, [x, y]: [f64; 2], class: &str, anchor: &str, label: &str) {
        let (x, y) = (format_coordinate(x), format_coordinate(y));
        self.text_element("text", &[("class", class), ("x", &x), ("y", &y), ("text-anchor", anchor)], label);
    }

    /// Draws text that runs upwards, centred on a point.
    pub(super) fn vertical_label(&mut self, centre: [f64; 2], label: &str) {
        let [x, y] = centre.map(format_coordinate);
        let transform = format!("translate({x} {y}) rotate(-90)");
        self.text_element(
            "text",
            &[("class", "ink"), ("transform", &transform), ("text-anchor", "middle")],
            label,
        );
    }

    pub(super) fn line(&mut self, class: &str, from: [f64; 2], to: [f64; 2]) {
        let [x1, y1, x2, y2] = [from[0], from[1], to[0], to[1]].map(format_coordinate);
        self.empty_element("line", &[("class", class), ("x1", &x1), ("y1", &y1), ("x2", &x2), ("y2", &y2)]);
    }

    /// Draws a polyline, unless it has fewer than two points. `end` is appended to the path data: pass `"Z"`
    /// to close the path.
    pub(super) fn path(&mut self, class: &str, points: &[[f64; 2]], end: &str) {
        if points.len() < 2 {
            return;
        }
        let vertices: Vec<String> = points
            .iter()
            .map(|[x, y]| format!("{} {}", format_coordinate(*x), format_coordinate(*y)))
            .collect();
        self.empty_element("path", &[("class", class), ("d", &format!("M{}{end}", vertices.join("L")))]);
    }

    /// Draws an interval around a value. If it has no upper bound, a dotted line runs from the value to
    /// `open_end`.
    pub(super) fn interval(
        &mut self,
        series: usize,
        [low, value, high]: [[f64; 2]; 3],
        open_end: Option<[f64; 2]>,
    ) {
        let class = format!("span s{}", series % SERIES_STYLES);
        let Some(open_end) = open_end else { return self.line(&class, low, high) };
        self.line(&class, low, value);
        self.line(&format!("open s{}", series % SERIES_STYLES), value, open_end);
    }

    /// Draws a series marker. The shapes cycle so that series can be distinguished without colour.
    pub(super) fn marker(&mut self, series: usize, [x, y]: [f64; 2]) {
        const SHAPES: [&str; 4] = [
            "M-4 0A4 4 0 1 0 4 0A4 4 0 1 0 -4 0Z",
            "M-3.6 -3.6H3.6V3.6H-3.6Z",
            "M0 -4.8L4.4 3.4H-4.4Z",
            "M0 -5L5 0L0 5L-5 0Z",
        ];
        let class = format!("mark s{}", series % SERIES_STYLES);
        let transform = format!("translate({} {})", format_coordinate(x), format_coordinate(y));
        self.empty_element(
            "path",
            &[("class", &class), ("transform", &transform), ("d", SHAPES[series % SHAPES.len()])],
        );
    }

    pub(super) fn finish(self) -> String {
        let mut text = String::from_utf8(self.writer.into_inner()).expect("the document is UTF-8");
        text.push('\n');
        text
    }
}

/// Formats a coordinate with at most one decimal, since finer detail is invisible.
fn format_coordinate(coordinate: f64) -> String {
    let text = format!("{coordinate:.1}");
    text.strip_suffix(".0").map_or(text.clone(), str::to_owned)
}

/// Returns the number of characters that fit approximately into a width in pixels.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // a number of characters
pub(super) fn characters_in(pixels: f64) -> usize {
    (pixels / CHARACTER_WIDTH) as usize
}

/// Truncates a label to fit approximately into a width in pixels.
pub(super) fn fit_label(name: &str, pixels: f64) -> Cow<'_, str> {
    let max_chars = characters_in(pixels);
    if name.chars().count() <= max_chars {
        return name.into();
    }
    (name.chars().take(max_chars.saturating_sub(1)).collect::<String>() + "…").into()
}
