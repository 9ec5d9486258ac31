//! The panel of the time to the first anomaly: the share of the runs that have had none, against time.

use anachron_report::plot::{Axes, Chart, Curve, Measured, Panel, PanelSettings, Positions};
use anachron_statistics::SurvivalStep;

use super::{Plotter, RowValues, names_metric};
use crate::metrics::{Unit, display_unit};

/// The name by which labels and axes refer to the vertical axis.
pub(super) const SURVIVAL: &str = "survival";

impl Plotter<'_> {
    /// Returns whether some row has a survival curve of a metric.
    pub(super) fn has_survival_curve(&self, metric: &str) -> bool {
        self.rows.iter().any(|values| values.row.tally().metrics.survival(metric).is_some())
    }

    pub(super) fn survival_panel(&self, metric: &str, rows: &[&RowValues<'_>]) -> (Panel, PanelSettings) {
        let axes = Axes {
            across: self.style.axis(|key| names_metric(key, metric)),
            values: self.style.axis(|key| key == SURVIVAL),
        };

        let mut positions = Positions { are_steps: true, ..Positions::default() };
        let mut curves = Vec::new();
        for values in rows {
            let Some(survival) = values.row.tally().metrics.survival(metric) else { continue };
            let mut corners = corners(&survival.curve(), !values.row.summary().all_runs_identical());
            // The start of a curve is no measurement, so a logarithmic axis loses nothing without it.
            if axes.across.is_logarithmic == Some(true) {
                corners.retain(|&(time, _)| time > 0.0);
            }
            let (times, points) =
                corners.into_iter().map(|(time, share)| (Some((time, None)), share)).unzip();
            positions.curves.push(times);
            curves.push(Curve { name: self.row_name(values.case()), points });
        }

        let title = format!("{} (%)", self.style.find_label(SURVIVAL).unwrap_or("Anomaly-free runs"));
        let over = self.style.label_with_unit(metric, Unit::Time);
        let chart = Chart::Curves { over, ticks: Vec::new(), curves };
        (
            Panel { title, chart },
            PanelSettings { axes, positions: Some(positions), ..PanelSettings::default() },
        )
    }
}

/// Returns the time and the share at each corner of a step curve, in display units.
///
/// The band ends where censoring has halved the sample. It would then widen abruptly, and hide the other curves.
fn corners(steps: &[SurvivalStep], has_intervals: bool) -> Vec<(f64, Measured)> {
    let (time_factor, _) = display_unit(Unit::Time);
    let (share_factor, _) = display_unit(Unit::Share);
    let min_size = steps.first().map_or(0.0, |first| first.effective_size / 2.0);
    let corner = |time: f64, step: &SurvivalStep| {
        let (low, high) = step.interval;
        let has_band = has_intervals && step.effective_size >= min_size;
        let interval = has_band.then_some((low * share_factor, high * share_factor));
        (time * time_factor, Some((step.share * share_factor, interval)))
    };

    let mut corners: Vec<_> = steps.first().map(|first| corner(first.time, first)).into_iter().collect();
    for pair in steps.windows(2) {
        corners.extend([corner(pair[1].time, &pair[0]), corner(pair[1].time, &pair[1])]);
    }
    corners
}
