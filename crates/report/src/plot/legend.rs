//! The legend that all panels share. A name has the same style in every panel.

use std::collections::BTreeMap;

use super::drawing::Drawing;
use super::labels::{Font, LINE_HEIGHT};
use super::look::Look;
use super::{Chart, Panel, to_f64};

const ROW_HEIGHT: f64 = 16.0;
/// The length of an entry's line, and the offset of its text.
const LINE_LENGTH: f64 = 33.0;
const TEXT_OFFSET: f64 = 38.0;
const ENTRY_GAP: f64 = 10.0;

/// The styles of a plot's curves, and the entries that explain them.
pub(super) struct Legend<'a> {
    looks: BTreeMap<&'a str, Look>,
    /// The entries, in sections that each start on a new line.
    sections: Vec<Vec<(String, Symbol)>>,
}

#[derive(Clone, Copy)]
enum Symbol {
    Series(Look),
    /// A dash pattern that several series share.
    Pattern(Look),
    Arrow,
}

impl<'a> Legend<'a> {
    /// Chooses the styles. The legend is empty if the only curve has no name.
    pub(super) fn new(panels: &'a [Panel], name_parts: &BTreeMap<String, Vec<String>>) -> Self {
        let mut names = Vec::new();
        for panel in panels {
            let own: Vec<&str> = match &panel.chart {
                Chart::Curves { curves, .. } => curves.iter().map(|curve| &*curve.name).collect(),
                Chart::Distribution { curves, .. } => curves.iter().map(|curve| &*curve.name).collect(),
                Chart::Dots(_) | Chart::Rows { .. } | Chart::Heat { .. } => Vec::new(),
            };
            for name in own {
                index_of(&mut names, name);
            }
        }
        if names == [""] {
            names.clear();
        }

        Self::by_group(&names, name_parts).unwrap_or_else(|| {
            let looks = names.iter().enumerate().map(|(index, &name)| (name, Look::nth(index)));
            let entries = looks.clone().map(|(name, look)| (name.to_owned(), Symbol::Series(look)));
            Self { sections: vec![entries.collect()], looks: looks.collect() }
        })
    }

    /// Gives a colour to each first part of a name, and a dash pattern to each remainder. Returns `None` if either
    /// does not vary, or has more values than there are styles.
    fn by_group(names: &[&'a str], name_parts: &BTreeMap<String, Vec<String>>) -> Option<Self> {
        let mut groups = Vec::new();
        let mut values = Vec::new();
        let mut looks = BTreeMap::new();
        for &name in names {
            let (group, rest) = name_parts.get(name)?.split_first()?;
            let colour = index_of(&mut groups, group.clone());
            let pattern = if rest.is_empty() { 0 } else { index_of(&mut values, rest.join(", ")) };
            looks.insert(name, Look::of_group(Some(colour), pattern));
        }
        if !(2..=Look::COLOURS).contains(&groups.len()) || !(2..=Look::PATTERNS).contains(&values.len()) {
            return None;
        }

        let colours = (0..).map(|group| Symbol::Series(Look::of_group(Some(group), 0)));
        let patterns = (0..).map(|pattern| Symbol::Pattern(Look::of_group(None, pattern)));
        let sections =
            vec![groups.into_iter().zip(colours).collect(), values.into_iter().zip(patterns).collect()];
        Some(Self { looks, sections })
    }

    pub(super) fn explain_arrows(&mut self) {
        self.sections.push(vec![("beyond the axis".to_owned(), Symbol::Arrow)]);
    }

    pub(super) fn look(&self, name: &str) -> Look {
        self.looks.get(name).copied().unwrap_or(Look::nth(0))
    }

    pub(super) fn style_count(&self) -> usize {
        self.looks.len()
    }

    pub(super) fn height(&self, width: f64) -> f64 {
        self.draw(&mut Drawing::draft(width, 0.0), [0.0, 0.0], width)
    }

    /// Draws the entries in columns, centred within a width. Returns their height.
    pub(super) fn draw(&self, drawing: &mut Drawing, [left, top]: [f64; 2], width: f64) -> f64 {
        let mut y = top + ROW_HEIGHT / 2.0;
        for entries in &self.sections {
            let (columns, column_width) = columns(entries, width);
            let unused = width - to_f64(columns) * column_width + ENTRY_GAP;
            let left = left + unused / 2.0;
            for row in entries.chunks(columns) {
                let mut text_height = LINE_HEIGHT;
                for (column, (name, symbol)) in row.iter().enumerate() {
                    let x = left + column_width * to_f64(column);
                    symbol.draw(drawing, [x, y]);
                    let lines = Font::LABEL.wrap(name, width - TEXT_OFFSET);
                    text_height =
                        text_height.max(drawing.lines([x + TEXT_OFFSET, y + 4.0], "ink", "start", &lines));
                }
                y += ROW_HEIGHT - LINE_HEIGHT + text_height;
            }
        }
        y - top - ROW_HEIGHT / 2.0
    }
}

impl Symbol {
    fn draw(self, drawing: &mut Drawing, [x, y]: [f64; 2]) {
        let line = [[x, y], [x + LINE_LENGTH, y]];
        match self {
            Self::Series(look) => {
                drawing.curve(look, &line);
                // In the middle of the line, the marker would hide the dash pattern.
                drawing.marker(look, [x + LINE_LENGTH - 4.0, y]);
            }
            Self::Pattern(look) => drawing.curve(look, &line),
            Self::Arrow => drawing.arrow(Look::default(), [x + LINE_LENGTH - 4.0, y - 2.0], [0.0, -1.0]),
        }
    }
}

/// Returns the number of columns that fit into a width, and the width of each.
fn columns(entries: &[(String, Symbol)], width: f64) -> (usize, f64) {
    let widest = Font::LABEL.widest(entries.iter().map(|(name, _)| name));
    let column_width = (TEXT_OFFSET + widest).min(width) + ENTRY_GAP;
    let fits = |columns: &usize| to_f64(*columns) * column_width - ENTRY_GAP <= width;
    ((1..=entries.len()).rfind(fits).unwrap_or(1), column_width)
}

/// Returns the index of an item, which is appended if it is new.
fn index_of<T: PartialEq>(items: &mut Vec<T>, item: T) -> usize {
    items.iter().position(|other| *other == item).unwrap_or_else(|| {
        items.push(item);
        items.len() - 1
    })
}
