//! Measures the census of each run, as metrics that are 1 or 0.
//!
//! | Statistic | The share of the decided runs |
//! |-|-|
//! | `anomalies.flip-flop` | that contain this kind of anomaly |
//! | `violated.sequential` | that violate this level |
//! | `causes.partition` | whose violation has a cause of this kind |
//!
//! The name before the dot selects all that apply to the model. A run computes only the parts that are selected.

use anachron_analysis::Replayer;
use anachron_analysis::census::{self, UNKNOWN_CAUSE};
use anachron_checker::census::{Kind, WeakerLevel};
use anachron_checker::levels::State;
use anachron_checker::{Model, VerdictKind};
use anachron_experiment::RunResult;
use anachron_experiment::metrics::{MetricValue, Metrics};
use anachron_report::CauseKind;

use anachron_sweep_output::metrics::anomalies::{ANOMALIES, CAUSES, VIOLATED};

/// Something that a run has or lacks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Feature {
    Anomaly(Kind),
    Violated(WeakerLevel),
    /// The name of a kind of cause.
    Cause(&'static str),
}

impl Feature {
    fn all() -> impl Iterator<Item = Self> {
        let causes = CauseKind::ALL.into_iter().map(CauseKind::name).chain([UNKNOWN_CAUSE]);
        Kind::all()
            .map(Self::Anomaly)
            .chain(WeakerLevel::all().map(Self::Violated))
            .chain(causes.map(Self::Cause))
    }

    fn group_and_name(self) -> (&'static str, &'static str) {
        match self {
            Self::Anomaly(kind) => (ANOMALIES, kind.name()),
            Self::Violated(level) => (VIOLATED, level.name()),
            Self::Cause(name) => (CAUSES, name),
        }
    }

    fn statistic(self) -> String {
        let (group, name) = self.group_and_name();
        format!("{group}.{name}")
    }

    fn applies_to(self, model: Model) -> bool {
        match self {
            Self::Anomaly(kind) => kind.can_occur_in(model),
            Self::Violated(level) => level.applies_to(model),
            Self::Cause(_) => true,
        }
    }
}

/// Returns the statistics of the census that a name selects, if any. `models` are those of the runs, unless each seed draws its own.
pub(super) fn expand(name: &str, models: Option<&[Model]>) -> Vec<String> {
    let is_selected = |feature: &Feature| {
        let applies = || models.is_none_or(|models| models.iter().any(|&model| feature.applies_to(model)));
        feature.statistic() == name || feature.group_and_name().0 == name && applies()
    };
    Feature::all().filter(is_selected).map(Feature::statistic).collect()
}

/// The parts of the census that a sweep counts.
#[derive(Clone, Default)]
pub(super) struct Census(Vec<Feature>);

impl Census {
    /// Selects the parts that are among a sweep's statistics.
    pub(super) fn new(statistics: &[String]) -> Self {
        Self(Feature::all().filter(|feature| statistics.contains(&feature.statistic())).collect())
    }

    /// Adds the census of a run to its metrics. They may be wrong after an interrupt.
    pub(super) fn measure(&self, replayer: &Replayer<'_>, result: &RunResult, metrics: &mut Metrics) {
        if self.0.is_empty() || result.verdict_kind() == VerdictKind::Undecided {
            return;
        }
        let Replayer { experiment, interrupted, .. } = *replayer;
        let counts = |group| self.0.iter().any(|feature| feature.group_and_name().0 == group);

        let counts_losses = self.0.contains(&Feature::Anomaly(Kind::LostWrite));
        let lost = if counts_losses { experiment.lost_writes(result, interrupted) } else { None };
        let has_lost_write = lost.as_ref().is_some_and(|lost| !lost.is_empty());
        let (mut anomalies, mut levels, mut causes) = (Vec::new(), Vec::new(), Vec::new());
        if counts(ANOMALIES) {
            anomalies = census::anomalies(experiment, result, has_lost_write, interrupted);
        }
        if counts(VIOLATED) {
            levels = census::levels(experiment, result, interrupted);
        }
        if counts(CAUSES) && result.verdict_kind() == VerdictKind::NotLinearizable {
            // A node program is too slow to replay.
            let is_program = experiment.strategy.declared().is_program;
            let cause = if is_program { None } else { replayer.cause(result.seed, None) };
            causes = census::cause_names(cause.as_ref());
        }

        for &feature in &self.0 {
            let is_present = match feature {
                Feature::Anomaly(Kind::LostWrite) if lost.is_none() => continue,
                Feature::Anomaly(kind) => anomalies.contains(&kind),
                Feature::Cause(name) => causes.contains(&name),
                Feature::Violated(level) => match levels.iter().find(|(checked, _)| *checked == level) {
                    Some((_, State::Violated)) => true,
                    Some((_, State::Holds)) => false,
                    _ => continue,
                },
            };
            metrics.0.insert(feature.statistic(), MetricValue::Share { hits: is_present.into(), of: 1 });
        }
    }
}
