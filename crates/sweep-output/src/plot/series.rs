//! The panels whose horizontal axis is not a varied field: a metric over time, and one metric against another.

use std::ops::Range;

use anachron_findings::metrics::split_window;
use anachron_report::plot::{Axes, Chart, Curve, Panel, PanelSettings, Positions};

use super::charts::measured_along;
use super::{Plotter, RowValues, group_by, names_metric};
use crate::grouping::group;

/// The name by which labels and axes refer to time.
pub(super) const TIME: &str = "time";

/// A window, and the name of a statistic in it.
pub(super) type Window<'n> = (Range<u64>, &'n str);

/// Returns each statistic that is measured in several windows, with those windows in order.
pub(super) fn over_time(names: &[String]) -> Vec<(&str, Vec<Window<'_>>)> {
    let mut series = group(names.iter().filter_map(|name| {
        let (window, statistic) = split_window(name)?;
        Some((statistic, (window, name.as_str())))
    }));
    series.retain(|(_, windows)| windows.len() > 1);
    for (_, windows) in &mut series {
        anachron_sorted::by_key(windows, |(window, _)| window.start.midpoint(window.end));
    }
    series
}

fn seconds(nanos: u64) -> f64 {
    std::time::Duration::from_nanos(nanos).as_secs_f64()
}

impl Plotter<'_> {
    pub(super) fn time_panel(
        &self,
        statistic: &str,
        windows: &[Window<'_>],
        rows: &[&RowValues<'_>],
    ) -> Option<(Panel, PanelSettings)> {
        // The windows after the workload have no values.
        let windows = &windows[..=windows.iter().rposition(|(_, name)| self.unit(name).is_some())?];
        let unit = self.unit(windows.last()?.1)?;
        let curves = rows.iter().map(|row| Curve {
            name: self.row_name(row.case()),
            points: windows.iter().map(|(_, name)| row.measured(name)).collect(),
        });
        let faulty: Vec<_> =
            rows.iter().flat_map(|values| values.row.tally().metrics.faulty_windows()).collect();
        let shades = windows.iter().filter_map(|(window, _)| {
            let shares = faulty.iter().filter(|(other, _)| other == window).map(|(_, share)| *share);
            let share = shares.fold(0.0, f64::max);
            (share > 0.0).then_some(((seconds(window.start), seconds(window.end)), share))
        });
        let times =
            windows.iter().map(|(window, _)| Some((seconds(window.start.midpoint(window.end)), None)));
        let chart = Chart::Curves {
            over: self.style.parameter_label(TIME) + " (s)",
            ticks: Vec::new(),
            curves: curves.collect(),
        };
        let axes = Axes {
            across: self.style.axis(|key| key == TIME),
            values: self.style.axis(|key| names_metric(key, statistic)),
        };
        let positions = Positions {
            curves: vec![times.collect(); rows.len()],
            shades: shades.collect(),
            are_steps: false,
        };
        let settings = PanelSettings { axes, positions: Some(positions), ..PanelSettings::default() };
        Some((Panel { title: self.style.label_with_unit(statistic, unit), chart }, settings))
    }

    /// Plots `y` against `x`. A curve follows the field that would be on the horizontal axis, if that field is numeric.
    pub(super) fn versus_panel(
        &self,
        x: &str,
        y: &str,
        rows: &[&RowValues<'_>],
    ) -> Option<(Panel, PanelSettings)> {
        let mut positions = Positions::default();
        let mut curves = Vec::new();
        if let Some(field) = self.roles.axis.filter(|axis| axis.is_numeric(self.header)) {
            let along = field.positions(self.header);
            for curve in group_by(rows, &self.roles.curves) {
                let name = self.curve_name(curve[0].case(), &self.roles.curves);
                positions.curves.push(measured_along(x, &curve, field, &along));
                curves.push(Curve { name, points: measured_along(y, &curve, field, &along) });
            }
        } else {
            for row in rows {
                positions.curves.push(vec![row.measured(x)]);
                curves.push(Curve { name: self.row_name(row.case()), points: vec![row.measured(y)] });
            }
        }

        let label = |name| Some(self.style.label_with_unit(name, self.unit(name)?));
        let [across, values] = [x, y].map(|name| self.style.axis(|key| names_metric(key, name)));
        let chart = Chart::Curves { over: label(x)?, ticks: Vec::new(), curves };
        let settings = PanelSettings {
            axes: Axes { across, values },
            positions: Some(positions),
            ..PanelSettings::default()
        };
        Some((Panel { title: label(y)?, chart }, settings))
    }
}
