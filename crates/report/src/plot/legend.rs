//! The legend that all panels share. A name has the same style in every panel.

use super::drawing::{CHARACTER_WIDTH, Drawing, SERIES_STYLES, fit_label};
use super::{Chart, Panel, to_f64};

const ROW_HEIGHT: f64 = 16.0;
/// The length of an entry's line, and the offset of its text.
const LINE_LENGTH: f64 = 26.0;
const TEXT_OFFSET: f64 = 32.0;
const ENTRY_GAP: f64 = 16.0;

/// The names of a plot's curves, arranged in columns.
pub(super) struct Legend<'a> {
    names: Vec<&'a str>,
    columns: usize,
    column_width: f64,
    /// The offset that centres the entries.
    left: f64,
}

impl<'a> Legend<'a> {
    /// Lays out the legend within a width. It is empty if the only curve has no name.
    pub(super) fn new(panels: &'a [Panel], width: f64) -> Self {
        let mut names = Vec::new();
        for panel in panels {
            let own: Vec<&str> = match &panel.chart {
                Chart::Curves { curves, .. } => curves.iter().map(|curve| &*curve.name).collect(),
                Chart::Distribution { curves, .. } => curves.iter().map(|curve| &*curve.name).collect(),
                Chart::Dots(_) | Chart::Rows { .. } | Chart::Heat { .. } => Vec::new(),
            };
            for name in own {
                if !names.contains(&name) {
                    names.push(name);
                }
            }
        }
        if names == [""] {
            names.clear();
        }

        let longest = names.iter().map(|name| name.chars().count()).max().unwrap_or(0);
        let column_width = (TEXT_OFFSET + CHARACTER_WIDTH * to_f64(longest + 1)).min(width) + ENTRY_GAP;
        let total_width = |columns: usize| to_f64(columns) * column_width - ENTRY_GAP;
        let columns = (1..=names.len()).rfind(|&columns| total_width(columns) <= width).unwrap_or(1);
        Self { names, columns, column_width, left: (width - total_width(columns)) / 2.0 }
    }

    /// Returns the index of a curve's series style.
    pub(super) fn style(&self, name: &str) -> usize {
        self.names.iter().position(|other| *other == name).unwrap_or(0)
    }

    pub(super) fn height(&self) -> f64 {
        ROW_HEIGHT * to_f64(self.names.len().div_ceil(self.columns))
    }

    pub(super) fn draw(&self, drawing: &mut Drawing, [left, top]: [f64; 2]) {
        for (index, name) in self.names.iter().enumerate() {
            let x = left + self.left + self.column_width * to_f64(index % self.columns);
            let y = top + ROW_HEIGHT * (to_f64(index / self.columns) + 0.5);
            drawing.path(&format!("line s{}", index % SERIES_STYLES), &[[x, y], [x + LINE_LENGTH, y]], "");
            drawing.marker(index, [x + LINE_LENGTH / 2.0, y]);
            let label = fit_label(name, self.column_width - ENTRY_GAP - TEXT_OFFSET);
            drawing.label([x + TEXT_OFFSET, y + 4.0], "ink", "start", &label);
        }
    }
}
