//! Builds the chart of one statistic from the rows of one panel.

use std::collections::BTreeMap;

use anachron_report::Style;
use anachron_report::plot::{
    Axes, Axis, Chart, Curve, Dot, Measured, Panel, PanelSettings, Steps, tick_label,
};
use anachron_report::text::sanitize;

use super::roles::Dimension;
use super::style::{CUMULATIVE_SHARE, names_metric, names_parameter};
use super::{Plotter, RowValues, group_by};
use crate::header::Case;
use crate::metrics::{Unit, display_unit, missing};

impl Plotter<'_> {
    /// Plots a statistic as the roles require.
    pub(super) fn statistic_panel(
        &self,
        name: &str,
        rows: &[&RowValues<'_>],
    ) -> Option<(Panel, PanelSettings)> {
        let chart = match (self.roles.axis, &self.roles.curves[..]) {
            (Some(axis), &[vertical]) if self.roles.is_heatmap => self.heatmap(name, rows, axis, vertical),
            (Some(axis), _) => self.curves(name, rows, axis),
            (None, _) => self.dots(name, rows),
        };
        let across = match self.roles.axis {
            Some(Dimension::Field(path)) => self.style.axis(|key| names_parameter(key, path)),
            _ => Axis::default(),
        };
        let axes = Axes { across, values: self.style.axis(|key| names_metric(key, name)) };
        let title = self.style.label_with_unit(name, self.unit(name)?);
        Some((Panel { title, chart }, PanelSettings { axes, ..PanelSettings::default() }))
    }

    pub(super) fn distribution_panel(
        &self,
        metric: &str,
        unit: Unit,
        rows: &[&RowValues<'_>],
    ) -> (Panel, PanelSettings) {
        let (factor, _) = display_unit(unit);
        let mut curves = Vec::new();
        for values in rows {
            let Some(steps) = missing::cumulative_shares(values.row, metric) else { continue };
            let points = steps.into_iter().map(|(value, fraction)| (value * factor, fraction));
            curves.push(Steps { name: self.row_name(values.case()), points: points.collect() });
        }

        let title = format!("{} (%)", self.style.find_label(CUMULATIVE_SHARE).unwrap_or("Cumulative share"));
        let chart = Chart::Distribution { over: self.style.label_with_unit(metric, unit), curves };
        let axes = Axes { values: self.style.axis(|key| names_metric(key, metric)), ..Axes::default() };
        (Panel { title, chart }, PanelSettings { axes, ..PanelSettings::default() })
    }

    fn dots(&self, name: &str, rows: &[&RowValues<'_>]) -> Chart {
        let dots = rows.iter().enumerate().filter_map(|(look, row)| {
            let (value, interval) = row.measured(name)?;
            Some(Dot { look, name: self.row_name(row.case()), value, interval })
        });
        Chart::Dots(dots.collect())
    }

    fn curves(&self, name: &str, rows: &[&RowValues<'_>], axis: Dimension<'_>) -> Chart {
        let positions = axis.positions(self.header);
        let curves = group_by(rows, &self.roles.curves).into_iter().map(|curve| Curve {
            name: self.curve_name(curve[0].case(), &self.roles.curves),
            points: measured_along(name, &curve, axis, &positions),
        });

        let ticks = positions.iter().map(|case| self.tick(axis, case)).collect();
        let has_durations = matches!(axis, Dimension::Field(path) if
            self.header.parameter_number(path, &positions[0].parameters[path]).is_some_and(|number| number.is_duration));
        let over = self.style.dimension_label(self.header, axis) + if has_durations { " (ms)" } else { "" };
        Chart::Curves { over, ticks, curves: curves.collect() }
    }

    /// Returns the label of a row's tick on an axis, and its number if it has one.
    fn tick(&self, axis: Dimension<'_>, case: &Case) -> (String, Option<f64>) {
        let label = self.style.value_label(axis, case);
        let Dimension::Field(path) = axis else { return (label, None) };
        let value = &case.parameters[path];
        // The name of the axis has the fault.
        let size =
            self.header.varied_size(path).filter(|_| self.style.find_value_label(path, value).is_none());
        let label =
            size.and_then(|size| size.value(value)).map_or(label, |size| sanitize(&size, Style::default()));
        match self.header.parameter_number(path, value) {
            // The name of the axis has the unit.
            Some(time) if time.is_duration && self.style.find_value_label(path, value).is_none() => {
                (tick_label(time.value), Some(time.value))
            }
            number => (label, number.map(|number| number.value)),
        }
    }

    fn heatmap(
        &self,
        name: &str,
        rows: &[&RowValues<'_>],
        across: Dimension<'_>,
        vertical: Dimension<'_>,
    ) -> Chart {
        let columns = across.positions(self.header);
        let lines = vertical.positions(self.header).into_iter().map(|case| {
            let line: Vec<_> =
                rows.iter().copied().filter(|row| vertical.is_same(row.case(), case)).collect();
            let cells = measured_along(name, &line, across, &columns).into_iter();
            (self.style.value_label(vertical, case), cells.map(|cell| cell.map(|(value, _)| value)).collect())
        });
        Chart::Heat {
            over: [across, vertical].map(|dimension| self.style.dimension_label(self.header, dimension)),
            columns: columns.iter().map(|case| self.style.value_label(across, case)).collect(),
            rows: lines.collect(),
        }
    }
}

/// Returns a statistic of the rows of one curve, at each of the [positions](Dimension::positions) of an axis.
pub(super) fn measured_along(
    name: &str,
    curve: &[&RowValues<'_>],
    axis: Dimension<'_>,
    positions: &[&Case],
) -> Vec<Measured> {
    let rows: BTreeMap<String, _> = curve.iter().rev().map(|row| (axis.key(row.case()), row)).collect();
    positions.iter().map(|position| rows.get(&axis.key(position))?.measured(name)).collect()
}
