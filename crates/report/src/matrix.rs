//! Draws a matrix of results as SVG 1.1, for both light and dark pages.
//!
//! A mark has both a shape and a colour, so it never relies on colour alone. A short label and a tooltip give
//! the evidence for each mark, and every cell is a link.
//!
//! The image has its own background and follows `prefers-color-scheme`. It uses no scripts, web fonts or
//! other features that an image viewer would not render.

use crate::text::wrap;
use crate::xml::{Attributes, Document};

/// The content of a matrix.
#[derive(Clone, Debug)]
pub struct Matrix {
    /// The title.
    pub title: String,
    /// A few sentences that explain the matrix.
    pub description: String,
    /// The columns.
    pub columns: Vec<Column>,
    /// The rows, in groups.
    pub groups: Vec<Group>,
    /// What each mark means.
    pub legend: Vec<(Mark, String)>,
    /// The legend text for the frame around a guaranteed cell.
    pub promised: String,
}

/// A column.
#[derive(Clone, Debug)]
pub struct Column {
    /// The column's title.
    pub title: String,
    /// The heading of a group of columns, if one starts at this column.
    pub begins: Option<String>,
}

/// A group of rows.
#[derive(Clone, Debug)]
pub struct Group {
    /// The group's heading.
    pub name: String,
    /// The rows.
    pub lines: Vec<Row>,
}

/// A row.
#[derive(Clone, Debug)]
pub struct Row {
    /// The row's label.
    pub name: String,
    /// The URL that the row and its cells link to.
    pub link: String,
    /// One cell per column.
    pub cells: Vec<Cell>,
}

/// A cell.
#[derive(Clone, Debug)]
pub struct Cell {
    /// The result.
    pub mark: Mark,
    /// A short label beside the mark.
    pub said: String,
    /// Whether the result is guaranteed. Such a cell has a frame.
    pub is_promised: bool,
    /// The tooltip, which may have several lines.
    pub hint: String,
}

/// A result, drawn as a shape and a colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mark {
    /// The property holds. Drawn as a tick.
    Holds,
    /// The property holds only in part. Drawn as a half-filled circle.
    Partly,
    /// The property is violated. Drawn as a cross.
    Broken,
    /// The result is undecided. Drawn as a question mark.
    Undecided,
    /// The property does not apply. Drawn as a dash.
    NotDefined,
}

impl Mark {
    /// Returns the CSS class that sets the mark's colours.
    fn class(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Partly => "partly",
            Self::Broken => "broken",
            Self::Undecided => "open",
            Self::NotDefined => "none",
        }
    }

    /// Returns the SVG path of the shape, which fits a 12 × 12 square centred on the origin.
    fn path(self) -> &'static str {
        match self {
            Self::Holds => "M-5 0.5 L-1.5 4 L5 -4",
            Self::Partly => "M0 -4.5 A4.5 4.5 0 0 0 0 4.5 Z M0 -4.5 A4.5 4.5 0 0 1 0 4.5",
            Self::Broken => "M-4 -4 L4 4 M4 -4 L-4 4",
            Self::Undecided => "M-2.5 -2.5 A2.6 2.6 0 1 1 0 0.5 L0 2 M0 4.4 L0 4.6",
            Self::NotDefined => "M-3 0 L3 0",
        }
    }
}

/// The outer margin. All lengths are in pixels.
const MARGIN: usize = 24;
const NAME_WIDTH: usize = 228;
const COLUMN_WIDTH: usize = 84;
const ROW_HEIGHT: usize = 26;
const GROUP_HEIGHT: usize = 30;
const LINE_HEIGHT: usize = 14;
/// The number of characters per line of a column title.
const TITLE_CHARACTERS: usize = 11;
/// The number of characters per line of the description.
const DESCRIPTION_CHARACTERS: usize = 160;

const STYLE: &str = "
.page{fill:#ffffff;stroke:#d0d7de}.ink{fill:#1f2328}.soft{fill:#59636e}.rule{stroke:#d0d7de}
text{font-family:-apple-system,'Segoe UI','Noto Sans','DejaVu Sans',Helvetica,Arial,sans-serif;font-size:12px}
.title{font-size:18px;font-weight:600}.group{font-size:12px;font-weight:600}.said{font-size:10.5px}.head{font-size:11.5px}
.box{stroke-width:1}.shape{fill:none;stroke-width:2.2;stroke-linecap:round;stroke-linejoin:round}
.holds .box,.holds.box{fill:#dafbe1}.holds .shape{stroke:#116329}.holds .said{fill:#116329}
.partly .box,.partly.box{fill:#fff1c2}.partly .shape{stroke:#7d4e00;fill:none;stroke-width:1.6}.partly .half{fill:#7d4e00}.partly .said{fill:#7d4e00}
.broken .box,.broken.box{fill:#ffe2df}.broken .shape{stroke:#a40e26}.broken .said{fill:#a40e26}
.open .box,.open.box{fill:#e6e0ff}.open .shape{stroke:#512a97}.open .said{fill:#512a97}
.none .box,.none.box{fill:#f0f2f4}.none .shape{stroke:#818b98}
.promised{fill:none;stroke:#1f2328;stroke-width:1.4}
a:hover .box{stroke:#0969da}a:focus .box{stroke:#0969da}
@media (prefers-color-scheme:dark){
.page{fill:#0d1117;stroke:#3d444d}.ink{fill:#f0f6fc}.soft{fill:#9198a1}.rule{stroke:#3d444d}
.holds .box,.holds.box{fill:#12361f}.holds .shape{stroke:#56d364}.holds .said{fill:#7ee787}
.partly .box,.partly.box{fill:#3b2e0a}.partly .shape{stroke:#e3b341}.partly .half{fill:#e3b341}.partly .said{fill:#e3b341}
.broken .box,.broken.box{fill:#4a1519}.broken .shape{stroke:#ff9492}.broken .said{fill:#ffb1af}
.open .box,.open.box{fill:#2e2352}.open .shape{stroke:#cba6ff}.open .said{fill:#cba6ff}
.none .box,.none.box{fill:#1c2128}.none .shape{stroke:#656c76}
.promised{stroke:#f0f6fc}}
";

/// Renders the matrix as SVG. The output is deterministic.
pub fn svg(matrix: &Matrix) -> String {
    let mut drawing = Drawing { matrix, xml: Document::new(1) };
    drawing.document();
    drawing.xml.finish()
}

struct Drawing<'a> {
    matrix: &'a Matrix,
    xml: Document,
}

impl Drawing<'_> {
    fn document(&mut self) {
        let matrix = self.matrix;
        let titles: Vec<Vec<String>> =
            matrix.columns.iter().map(|column| wrap(&column.title, TITLE_CHARACTERS)).collect();
        let title_lines = titles.iter().map(Vec::len).max().unwrap_or(0);
        let description = wrap(&matrix.description, DESCRIPTION_CHARACTERS);
        let table_top = MARGIN + 24 + LINE_HEIGHT * description.len() + 44;
        let header_bottom = table_top + 22 + LINE_HEIGHT * title_lines;
        let rows_height: usize =
            matrix.groups.iter().map(|group| GROUP_HEIGHT + ROW_HEIGHT * group.lines.len()).sum::<usize>();
        let width = 2 * MARGIN + NAME_WIDTH + COLUMN_WIDTH * matrix.columns.len();
        let height = header_bottom + rows_height + MARGIN;
        let (width_text, height_text) = (width.to_string(), height.to_string());
        let view = format!("0 0 {width} {height}");
        let root: Attributes<'_> = &[
            ("xmlns", "http://www.w3.org/2000/svg"),
            ("width", &width_text),
            ("height", &height_text),
            ("viewBox", &view),
            ("role", "graphics-document"),
            ("aria-labelledby", "title desc"),
        ];
        self.xml.begin("svg", root);
        self.xml.text("title", &[("id", "title")], &matrix.title);
        self.xml.text("desc", &[("id", "desc")], &matrix.description);
        self.xml.text("style", &[], STYLE);
        let (page_width, page_height) = ((width - 1).to_string(), (height - 1).to_string());
        self.xml.empty(
            "rect",
            &[
                ("class", "page"),
                ("x", "0.5"),
                ("y", "0.5"),
                ("width", &page_width),
                ("height", &page_height),
                ("rx", "8"),
            ],
        );
        self.label(MARGIN, MARGIN + 14, "ink title", "start", &matrix.title);
        for (index, line) in description.iter().enumerate() {
            self.label(MARGIN, MARGIN + 34 + LINE_HEIGHT * index, "soft", "start", line);
        }
        self.legend(MARGIN + 34 + LINE_HEIGHT * description.len() + 12);
        self.headers(&titles, table_top + 10, header_bottom);
        self.rows(header_bottom);
        self.xml.end("svg");
    }

    fn legend(&mut self, y: usize) {
        let mut x = MARGIN;
        for (mark, text) in &self.matrix.legend {
            self.xml.begin("g", &[("class", mark.class())]);
            self.rect("box", x, y - 11, 20, 16);
            self.shape(*mark, x + 10, y - 3);
            self.xml.end("g");
            self.label(x + 26, y + 1, "soft", "start", text);
            x += 26 + 7 * text.chars().count() + 18;
        }
        self.rect("promised", x, y - 11, 20, 16);
        self.label(x + 26, y + 1, "soft", "start", &self.matrix.promised);
    }

    fn headers(&mut self, titles: &[Vec<String>], top: usize, bottom: usize) {
        for (index, (column, lines)) in self.matrix.columns.iter().zip(titles).enumerate() {
            let x = MARGIN + NAME_WIDTH + COLUMN_WIDTH * index;
            if let Some(heading) = &column.begins {
                self.label(x + 4, top, "ink group", "start", heading);
            }
            for (line, text) in lines.iter().enumerate() {
                let y = bottom + 8 - LINE_HEIGHT * (lines.len() - line);
                self.label(x + COLUMN_WIDTH / 2, y, "ink head", "middle", text);
            }
        }
    }

    fn rows(&mut self, top: usize) {
        let mut y = top;
        let matrix = self.matrix;
        let right = MARGIN + NAME_WIDTH + COLUMN_WIDTH * matrix.columns.len();
        for group in &matrix.groups {
            let (rule_y, x1, x2) = ((y + 8).to_string(), MARGIN.to_string(), right.to_string());
            self.xml.empty(
                "line",
                &[("class", "rule"), ("x1", &x1), ("x2", &x2), ("y1", &rule_y), ("y2", &rule_y)],
            );
            self.label(MARGIN, y + 24, "soft group", "start", &group.name);
            y += GROUP_HEIGHT;
            for row in &group.lines {
                self.row(row, y);
                y += ROW_HEIGHT;
            }
        }
    }

    fn row(&mut self, row: &Row, y: usize) {
        self.xml.begin("a", &[("href", &row.link)]);
        self.label(MARGIN + 8, y + 17, "ink", "start", &row.name);
        self.xml.end("a");
        for (index, cell) in row.cells.iter().enumerate() {
            let x = MARGIN + NAME_WIDTH + COLUMN_WIDTH * index;
            self.xml.begin("a", &[("href", &row.link), ("class", cell.mark.class())]);
            self.xml.text("title", &[], &cell.hint);
            self.rect("box", x + 2, y + 2, COLUMN_WIDTH - 4, ROW_HEIGHT - 4);
            if cell.is_promised {
                self.rect("promised", x + 3, y + 3, COLUMN_WIDTH - 6, ROW_HEIGHT - 6);
            }
            if cell.said.is_empty() {
                self.shape(cell.mark, x + COLUMN_WIDTH / 2, y + ROW_HEIGHT / 2);
            } else {
                self.shape(cell.mark, x + 14, y + ROW_HEIGHT / 2);
                self.label(x + 25, y + 17, "said", "start", &cell.said);
            }
            self.xml.end("a");
        }
    }

    fn shape(&mut self, mark: Mark, x: usize, y: usize) {
        let transform = format!("translate({x} {y})");
        if mark == Mark::Partly {
            self.xml.empty(
                "path",
                &[("class", "half"), ("transform", &transform), ("d", "M0 -4.5 A4.5 4.5 0 0 0 0 4.5 Z")],
            );
        }
        self.xml.empty("path", &[("class", "shape"), ("transform", &transform), ("d", mark.path())]);
    }

    fn rect(&mut self, class: &str, x: usize, y: usize, width: usize, height: usize) {
        let [x, y, width, height] = [x, y, width, height].map(|number| number.to_string());
        let attributes: Attributes<'_> =
            &[("class", class), ("x", &x), ("y", &y), ("width", &width), ("height", &height), ("rx", "4")];
        self.xml.empty("rect", attributes);
    }

    fn label(&mut self, x: usize, y: usize, class: &str, anchor: &str, label: &str) {
        let (x, y) = (x.to_string(), y.to_string());
        self.xml.text("text", &[("class", class), ("x", &x), ("y", &y), ("text-anchor", anchor)], label);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quick_xml::Reader;
    use quick_xml::events::Event;

    fn matrix() -> Matrix {
        let cell = |mark, content: &str| Cell {
            mark,
            said: content.to_owned(),
            is_promised: mark == Mark::Holds,
            hint: "a < b & \"c\"\nanachron run".to_owned(),
        };
        let cells = vec![cell(Mark::Holds, "60 runs"), cell(Mark::Partly, "<2>"), cell(Mark::NotDefined, "")];
        Matrix {
            title: "Which & what".to_owned(),
            description: "In a few words.".to_owned(),
            columns: ["one", "two words", "three"]
                .map(|title| Column { title: title.to_owned(), begins: None })
                .to_vec(),
            groups: vec![Group {
                name: "family".to_owned(),
                lines: vec![Row { name: "mode".to_owned(), link: "page.md#mode".to_owned(), cells }],
            }],
            legend: vec![(Mark::Broken, "broken".to_owned()), (Mark::Undecided, "open".to_owned())],
            promised: "promised".to_owned(),
        }
    }

    #[test]
    fn cells_have_links_and_tooltips() {
        let text = svg(&matrix());
        let mut reader = Reader::from_str(&text);
        let (mut links, mut titles) = (0, 0);
        loop {
            match reader.read_event().unwrap_or_else(|error| panic!("{error}: {text}")) {
                Event::Start(start) if start.name().as_ref() == "a" => links += 1,
                Event::Start(start) if start.name().as_ref() == "title" => titles += 1,
                Event::Eof => break,
                _ => {}
            }
        }
        assert_eq!((links, titles), (1 + 3, 1 + 3));
        assert!(text.contains("a &lt; b &amp;") && text.contains("&lt;2&gt;"), "{text}");
    }
}
