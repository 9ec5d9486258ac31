//! The panels whose horizontal axis is not a varied field: a metric over time, and one metric against another.

use std::ops::Range;

use anachron_experiment::metrics::split_window;
use anachron_report::plot::{Axes, Chart, Curve, Measured, Panel, Positions};

use super::{Plotter, display_estimate, distinct, names_metric, sort_by_parameters};
use crate::sweeps::header::Case;
use crate::sweeps::records::parameter_number;

/// The name by which labels and axes refer to time.
pub(super) const TIME: &str = "time";

type PositionedPanel = ((Panel, Axes), Positions);

/// A window, and the name of a statistic in it.
pub(super) type Window<'n> = (Range<u64>, &'n str);

/// Returns each statistic that is measured in several windows, with those windows in order.
pub(super) fn over_time(names: &[String]) -> Vec<(&str, Vec<Window<'_>>)> {
    let mut series: Vec<(&str, Vec<Window<'_>>)> = Vec::new();
    for name in names {
        let Some((window, statistic)) = split_window(name) else { continue };
        match series.iter_mut().find(|(other, _)| *other == statistic) {
            Some((_, windows)) => windows.push((window, name)),
            None => series.push((statistic, vec![(window, name)])),
        }
    }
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
    /// Returns these panels, and removes their statistics from `names`.
    pub(super) fn take_series(&self, names: &mut Vec<String>) -> Vec<PositionedPanel> {
        let mut panels = Vec::new();
        for (statistic, windows) in over_time(&names.clone()) {
            names.retain(|name| windows.iter().all(|(_, other)| name != other));
            panels.extend(self.time_panel(statistic, &windows));
        }
        if let Some(x) = self.style.versus.as_ref().filter(|x| names.contains(x) && names.len() > 1) {
            panels.extend(names.drain(..).filter(|y| y != x).filter_map(|y| self.versus_panel(x, &y)));
        }
        panels
    }

    fn measured(&self, name: &str, case: &Case) -> Measured {
        self.find(name, |row| row.case() == case).map(display_estimate)
    }

    fn time_panel(&self, statistic: &str, windows: &[Window<'_>]) -> Option<PositionedPanel> {
        // The windows after the workload have no values.
        let windows =
            &windows[..=windows.iter().rposition(|(_, name)| self.find(name, |_| true).is_some())?];
        let unit = self.find(windows.last()?.1, |_| true)?.unit;
        let curves = self.results.rows().map(|row| Curve {
            name: self.series_name(row.case()),
            points: windows.iter().map(|(_, name)| self.measured(name, row.case())).collect(),
        });
        let faulty: Vec<_> =
            self.results.rows().flat_map(|row| row.tally().metrics.faulty_windows()).collect();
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
        let positions =
            Positions { curves: vec![times.collect(); self.rows.len()], shades: shades.collect() };
        Some(((Panel { title: self.style.label_with_unit(statistic, unit), chart }, axes), positions))
    }

    /// Plots `y` against `x`. The rows that differ only in the first varied field form a curve, if that field is numeric.
    fn versus_panel(&self, x: &str, y: &str) -> Option<PositionedPanel> {
        let header = &self.results.header;
        let mut cases: Vec<&Case> = header.cases.iter().collect();
        sort_by_parameters(header, &mut cases);
        let first = cases[0]
            .parameters
            .iter()
            .next()
            .filter(|(path, value)| parameter_number(header, path, value).is_some());
        let curve_of = |case: &Case| {
            let mut curve = case.clone();
            curve.parameters.retain(|path, _| first.is_none_or(|(first, _)| first != path));
            curve
        };
        let mut positions = Positions::default();
        let mut curves = Vec::new();
        for curve in distinct(header.cases.iter().map(curve_of)) {
            let values = |name| {
                cases
                    .iter()
                    .filter(|case| curve_of(case) == curve)
                    .map(|case| self.measured(name, case))
                    .collect()
            };
            positions.curves.push(values(x));
            curves.push(Curve { name: self.series_name(&curve), points: values(y) });
        }
        let label = |name| Some(self.style.label_with_unit(name, self.find(name, |_| true)?.unit));
        let [across, values] = [x, y].map(|name| self.style.axis(|key| names_metric(key, name)));
        let chart = Chart::Curves { over: label(x)?, ticks: Vec::new(), curves };
        Some(((Panel { title: label(y)?, chart }, Axes { across, values }), positions))
    }
}
