//! The time until an event that some runs never reach, such as the first anomaly.
//!
//! ```
//! use anachron_statistics::Survival;
//!
//! let mut survival = Survival::default();
//! survival.add_event(10);
//! (0..3).for_each(|_| survival.add_censored(30));
//! assert_eq!(survival.mean().unwrap().value, 100.0);          // one event in a total time of 100
//! assert_eq!(survival.quantile(0.25).unwrap().value, 10.0);
//! assert_eq!(survival.quantile(0.5), None);                   // only a quarter of the runs had the event
//! ```
//!
//! A run that ends without the event is *censored*: it shows only that the time exceeds its length. Leaving it out would make
//! every estimate shorter than a run, however rare the event is.
//!
//! The curve and its quantiles assume only that the end of a run says nothing about the event. The rate and the mean also
//! assume a constant hazard, unless no run is censored.

use serde::{Deserialize, Serialize};

use crate::ratio::score_interval;
use crate::{Estimate, Ratio, Sample, Z, to_f64};

/// The times at which many runs had an event, or ended without it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Survival {
    /// The number of events, and the time that the runs spent before their event or their end.
    pub exposure: Ratio,
    events: Sample,
    censored: Sample,
}

/// A point of a survival curve, which holds until the next.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct SurvivalStep {
    /// The time.
    pub time: f64,
    /// The share of the runs that have had no event up to and including that time.
    pub share: f64,
    /// The bounds of its 95% interval.
    pub interval: (f64, f64),
    /// The number of uncensored runs that would give as narrow an interval.
    pub effective_size: f64,
}

impl SurvivalStep {
    fn new(time: f64, share: f64, effective_size: f64) -> Self {
        Self { time, share, interval: score_interval(share, effective_size), effective_size }
    }
}

impl Survival {
    /// Adds a run that had the event at `time`.
    pub fn add_event(&mut self, time: u64) {
        // A ratio skips a run whose denominator is zero.
        self.exposure.add(1, time.max(1));
        self.events.add(&mut [time]);
    }

    /// Adds a run that ended at `time` without the event.
    pub fn add_censored(&mut self, time: u64) {
        self.exposure.add(0, time.max(1));
        self.censored.add(&mut [time]);
    }

    /// Adds other runs.
    pub fn merge(&mut self, other: &Self) {
        self.exposure.merge(&other.exposure);
        self.events.merge(&other.events);
        self.censored.merge(&other.censored);
    }

    /// Returns the product-limit estimate (Kaplan and Meier 1958), from time zero to the last event or end.
    ///
    /// An interval is Wilson's, for the effective sample size of Peto et al. (1977). Without censoring, it is therefore that of
    /// a plain share of runs. Unlike Greenwood's formula, it does not shrink to a point at 0% and 100%.
    pub fn curve(&self) -> Vec<SurvivalStep> {
        let mut events = self.events.groups().peekable();
        let mut censored = self.censored.groups().peekable();
        let mut at_risk: f64 = self.events.groups().chain(self.censored.groups()).map(|(_, runs)| runs).sum();
        if at_risk == 0.0 {
            return Vec::new();
        }

        let mut share = 1.0;
        let mut steps = vec![SurvivalStep::new(0.0, share, at_risk)];
        while let Some(time) =
            events.peek().into_iter().chain(censored.peek()).map(|it| it.0).reduce(f64::min)
        {
            let failed = events.next_if(|&(next, _)| next <= time).map_or(0.0, |(_, runs)| runs);
            let ended = censored.next_if(|&(next, _)| next <= time).map_or(0.0, |(_, runs)| runs);

            // A run that ends at the time of an event was still at risk of it.
            let effective_size = at_risk / share;
            share *= 1.0 - failed / at_risk;
            at_risk -= failed + ended;
            steps.push(SurvivalStep::new(time, share, effective_size));
        }
        steps
    }

    /// Estimates the time by which the share `q` of the runs has had the event. Returns `None` if the curve does not get that far.
    ///
    /// The interval has the times at which that of the curve includes `1 − q` (Brookmeyer and Crowley 1982).
    pub fn quantile(&self, q: f64) -> Option<Estimate> {
        // The product of many factors may miss a level by a rounding error.
        let level = 1.0 - q + 1e-9;
        let curve = self.curve();
        let first_time = |share: fn(&SurvivalStep) -> f64| {
            curve.iter().find(|step| share(step) <= level).map(|step| step.time)
        };

        let value = first_time(|step| step.share)?;
        let low = first_time(|step| step.interval.0)?;
        let high = first_time(|step| step.interval.1).unwrap_or(f64::INFINITY);
        Some(Estimate { value, interval: Some((low, high)) })
    }

    /// Estimates the mean as the inverse of the [`event_rate`]. Returns `None` if there was no event.
    pub fn mean(&self) -> Option<Estimate> {
        let rate = event_rate(&self.exposure).filter(|rate| rate.value > 0.0)?;
        let value = to_f64(self.exposure.of) / to_f64(self.exposure.total);
        Some(Estimate { value, interval: rate.interval.map(|(low, high)| (1.0 / high, 1.0 / low)) })
    }

    /// Returns the longest time, unless a censored run leaves it unknown.
    pub fn max(&self) -> Option<f64> {
        if self.censored.max().is_some() { None } else { self.events.max() }
    }
}

/// Estimates the events per unit of time, from a ratio of events to exposure. Returns `None` if there are no runs.
///
/// The interval is that of a Poisson count, in Byar's approximation (Breslow and Day 1987, section 2.3), so it has an upper bound
/// even without an event. If the runs differ by more than a common rate explains, the count is first divided by the excess
/// of their variance (McCullagh and Nelder 1989, section 6.2.3).
pub fn event_rate(exposure: &Ratio) -> Option<Estimate> {
    if exposure.of == 0 {
        return None;
    }
    let events = to_f64(exposure.total);
    let time = to_f64(exposure.of);
    let dispersion = match exposure.variance() {
        Some(variance) if events > 0.0 => (variance * time * time / events).max(1.0),
        _ => 1.0,
    };

    let count = events / dispersion;
    let low = if events > 0.0 { poisson_bound(count, -Z) } else { 0.0 };
    let high = poisson_bound(count + 1.0, Z);
    Some(Estimate {
        value: events / time,
        interval: Some((low * dispersion / time, high * dispersion / time)),
    })
}

/// Returns the quantile of the gamma distribution with this shape that corresponds to the normal quantile `z`.
fn poisson_bound(shape: f64, z: f64) -> f64 {
    let root = (1.0 - 1.0 / (9.0 * shape) + z / (3.0 * shape.sqrt())).max(0.0);
    shape * root * root * root
}

#[cfg(test)]
mod tests;
