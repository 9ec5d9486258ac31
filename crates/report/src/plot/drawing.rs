//! SVG primitives and the style sheet for light pages, dark pages and print.

use super::labels::LINE_HEIGHT;
use super::look::Look;
use super::to_f64;
use crate::xml::{Attributes, Document};

/// The style sheet. Series colours are based on the colour-blind-safe palette of Okabe and Ito, darkened for
/// light pages and lightened for dark ones.
const STYLE: &str = "
.page{fill:#ffffff}.ink{fill:#1f2328}.soft{fill:#59636e}.rule{stroke:#d8dee4;stroke-width:1}.axis{stroke:#818b98;stroke-width:1}
text{font-family:-apple-system,'Segoe UI','Noto Sans','DejaVu Sans',Helvetica,Arial,sans-serif;font-size:11.5px}
.title{font-size:17px;font-weight:600}.head{font-size:13px;font-weight:600}.small{font-size:10.5px}
.open{stroke-width:1.5;stroke-dasharray:2 2}.beyond{stroke-width:1.8;fill-opacity:0}.neutral{stroke:#59636e}
.line{fill:none;stroke-width:2;stroke-linejoin:round}.span{stroke-width:2}.band{stroke:none;opacity:.16}.mark{stroke:none}
.heat{fill:#0072b2}.on{fill:#ffffff}
.s0{stroke:#0072b2;fill:#0072b2}.s1{stroke:#c04a00;fill:#c04a00}.s2{stroke:#007a5a;fill:#007a5a}.s3{stroke:#a63d7d;fill:#a63d7d}
.s4{stroke:#8a6d00;fill:#8a6d00}.s5{stroke:#3a3f47;fill:#3a3f47}.s6{stroke:#6f42c1;fill:#6f42c1}.s7{stroke:#0097a7;fill:#0097a7}
.line.s0,.line.s1,.line.s2,.line.s3,.line.s4,.line.s5,.line.s6,.line.s7{fill:none}
@media screen and (prefers-color-scheme:dark){
.page{fill:#0d1117}.ink{fill:#f0f6fc}.soft{fill:#9198a1}.rule{stroke:#2a313c}.axis{stroke:#656c76}
.heat{fill:#56b4e9}.on{fill:#0d1117}.band{opacity:.22}.neutral{stroke:#9198a1}
.s0{stroke:#56b4e9;fill:#56b4e9}.s1{stroke:#ff9d4d;fill:#ff9d4d}.s2{stroke:#3fd0a4;fill:#3fd0a4}.s3{stroke:#e79bc6;fill:#e79bc6}
.s4{stroke:#f0e442;fill:#f0e442}.s5{stroke:#d1d7e0;fill:#d1d7e0}.s6{stroke:#b392f0;fill:#b392f0}.s7{stroke:#4dd0e1;fill:#4dd0e1}
.line.s0,.line.s1,.line.s2,.line.s3,.line.s4,.line.s5,.line.s6,.line.s7{fill:none}}
";

/// An SVG document under construction.
pub(super) struct Drawing {
    pub(super) xml: Document,
    /// The width of each panel.
    pub(super) width: f64,
    /// The height of each panel that has a vertical axis.
    pub(super) height: f64,
    /// Whether an [`arrow`](Self::arrow) has been drawn.
    pub(super) has_arrows: bool,
    /// Whether the drawing only serves to measure a panel, and so can leave out the long paths.
    is_draft: bool,
}

impl Drawing {
    pub(super) fn new(width: f64, height: f64) -> Self {
        Self { xml: Document::new(1), width, height, has_arrows: false, is_draft: false }
    }

    pub(super) fn draft(width: f64, height: f64) -> Self {
        Self { is_draft: true, ..Self::new(width, height) }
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
        self.xml.begin("svg", root);
        self.xml.text("title", &[("id", "title")], title);
        self.xml.text("style", &[], STYLE);
        self.xml.empty("rect", &[("class", "page"), ("width", &width), ("height", &height)]);
    }

    /// Opens a group whose origin is at a point.
    pub(super) fn begin_group(&mut self, origin: [f64; 2]) {
        let [x, y] = origin.map(format_coordinate);
        self.xml.begin("g", &[("transform", &format!("translate({x} {y})"))]);
    }

    /// Draws text at a point. `anchor` is `start`, `middle` or `end`.
    pub(super) fn label(&mut self, [x, y]: [f64; 2], class: &str, anchor: &str, label: &str) {
        let (x, y) = (format_coordinate(x), format_coordinate(y));
        self.xml.text("text", &[("class", class), ("x", &x), ("y", &y), ("text-anchor", anchor)], label);
    }

    /// Draws the lines of a label, of which the first is at a point. Returns their height.
    pub(super) fn lines(&mut self, [x, y]: [f64; 2], class: &str, anchor: &str, lines: &[String]) -> f64 {
        for (index, line) in lines.iter().enumerate() {
            self.label([x, y + LINE_HEIGHT * to_f64(index)], class, anchor, line);
        }
        LINE_HEIGHT * to_f64(lines.len())
    }

    /// Draws text that runs upwards, centred on a point.
    pub(super) fn vertical_label(&mut self, centre: [f64; 2], label: &str) {
        let [x, y] = centre.map(format_coordinate);
        let transform = format!("translate({x} {y}) rotate(-90)");
        self.xml.text(
            "text",
            &[("class", "ink"), ("transform", &transform), ("text-anchor", "middle")],
            label,
        );
    }

    pub(super) fn line(&mut self, class: &str, from: [f64; 2], to: [f64; 2]) {
        let [x1, y1, x2, y2] = [from[0], from[1], to[0], to[1]].map(format_coordinate);
        self.xml.empty("line", &[("class", class), ("x1", &x1), ("y1", &y1), ("x2", &x2), ("y2", &y2)]);
    }

    /// Fills a polygon, unless it has no area.
    pub(super) fn polygon(&mut self, class: &str, points: &[[f64; 2]]) {
        if points.len() > 2 && !self.is_draft {
            self.xml.empty("path", &[("class", class), ("d", &(path_data(points) + "Z"))]);
        }
    }

    /// Draws the line of a series, unless it has fewer than two points.
    pub(super) fn curve(&mut self, look: Look, points: &[[f64; 2]]) {
        if points.len() > 1 && !self.is_draft {
            let (class, data) = (look.class("line"), path_data(points));
            self.xml.empty("path", &[("class", &class), ("stroke-dasharray", look.dashes()), ("d", &data)]);
        }
    }

    pub(super) fn marker(&mut self, look: Look, centre: [f64; 2]) {
        self.symbol(&look.class("mark"), centre, look.shape());
    }

    /// Draws an open arrowhead at the edge of a chart, in place of a marker that lies beyond it. `direction` is the
    /// unit vector that points out of the chart.
    pub(super) fn arrow(&mut self, look: Look, tip: [f64; 2], direction: [f64; 2]) {
        let [x, y] = direction.map(|length| 5.0 * length);
        self.symbol(&look.class("beyond"), tip, &path_data(&[[y - x, -x - y], [0.0, 0.0], [-y - x, x - y]]));
        self.has_arrows = true;
    }

    fn symbol(&mut self, class: &str, origin: [f64; 2], data: &str) {
        let [x, y] = origin.map(format_coordinate);
        let transform = format!("translate({x} {y})");
        self.xml.empty("path", &[("class", class), ("transform", &transform), ("d", data)]);
    }
}

fn path_data(points: &[[f64; 2]]) -> String {
    let vertices: Vec<String> = points.iter().map(|point| point.map(format_coordinate).join(" ")).collect();
    format!("M{}", vertices.join("L"))
}

/// Formats a coordinate with at most one decimal, since finer detail is invisible.
fn format_coordinate(coordinate: f64) -> String {
    let text = format!("{coordinate:.1}");
    text.strip_suffix(".0").map_or(text.clone(), str::to_owned)
}
