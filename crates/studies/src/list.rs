//! Lists the built-in scenarios, strategies, faults, anomalies, cloud regions and clock sizes.
//!
//! ```
//! # mod anachron { pub use anachron_studies as studies; }
//! use anachron::studies::Render;
//! use anachron::studies::list::Scenarios;
//!
//! let list = Scenarios::matching(&["course", "lamport-1"])?;
//! assert_eq!(list.count(), 1);
//! assert!(list.json_lines()[0].contains("lamport-1-5-1"));
//! # Ok::<(), anachron::studies::Error>(())
//! ```
//!
//! Every list implements [`Render`].

mod faults;
mod strategies;

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::footprint::{self, ClusterSize};
use anachron_loader::{LECTURE_THEME, built_in_sources};
use anachron_report::text::paragraph;
use anachron_report::{Style, jsonl};
use anachron_scenario::{PublishedTable, Scenario};
use anachron_sweep::grouping::group;
pub use faults::Faults;
use serde_json::json;
pub use strategies::{Modes, Strategies, StrategyDetails};

use super::{Error, Render};

/// Built-in scenarios and scripts, grouped by theme.
pub struct Scenarios(Vec<Scenario>);

/// The anomalies that the checker reports.
pub struct Anomalies;

/// The cloud regions that have published round-trip times.
pub struct Regions;

/// The sizes of timestamps and version vectors as a cluster grows.
pub struct ClockSizes;

impl Scenarios {
    /// Selects the scenarios whose ID, title or theme contains every word. The word `course` instead selects
    /// the scenarios that are used in the course.
    ///
    /// # Errors
    /// Fails only if the library was built with an invalid scenario.
    pub fn matching(words: &[&str]) -> Result<Self, Error> {
        let mut sources = built_in_sources()?;
        sources.retain(|source| words.iter().all(|word| source.is_described_by(word)));
        Ok(Self(sources.into_iter().map(|source| source.scenario).collect()))
    }

    /// Returns the number of scenarios.
    pub fn count(&self) -> u64 {
        self.0.len() as u64
    }
}

impl Render for Scenarios {
    fn text(&self, style: Style) -> String {
        let (course, others): (Vec<_>, Vec<_>) = self.0.iter().partition(|scenario| scenario.course);
        let course = course.into_iter().map(|scenario| {
            (if scenario.has_steps() { LECTURE_THEME } else { "Course scenarios" }, scenario)
        });
        let others = others
            .into_iter()
            .map(|scenario| (scenario.theme.as_deref().unwrap_or("Other scenarios"), scenario));
        let mut out = String::new();
        for (heading, scenarios) in group(course.chain(others)) {
            out.push('\n');
            out += &paragraph("", &format!("{heading} ({}):", scenarios.len()), style);
            let width = scenarios.iter().map(|scenario| scenario.id.len()).max().unwrap_or(0);
            out.extend(
                scenarios.iter().map(|scenario| {
                    paragraph(&format!("  {:<width$}  ", scenario.id), &scenario.title, style)
                }),
            );
        }
        out
    }

    fn json_lines(&self) -> Vec<String> {
        let records = self.0.iter().map(|scenario| {
            let Scenario { id, title, course, variants, .. } = scenario;
            let kind = if scenario.has_steps() { "script" } else { "story" };
            let variants = variants.iter().map(|variant| {
                json!({
                    "name": variant.name, "title": variant.title, "strategy": variant.strategy.name,
                    "verdict": variant.expect.verdict.name(), "anomaly": variant.expect.anomaly,
                })
            });
            jsonl::line(kind, json!({ "id": id, "title": title, "course": course, "variants": variants.collect::<Vec<_>>() }))
        });
        records.collect()
    }
}

impl Render for Anomalies {
    fn text(&self, style: Style) -> String {
        let width = AnomalyKind::ALL.iter().map(|kind| kind.name().len()).max().unwrap_or(0);
        AnomalyKind::ALL
            .iter()
            .map(|kind| paragraph(&format!("{:<width$}  ", kind.name()), kind.summary(), style))
            .collect()
    }

    fn json_lines(&self) -> Vec<String> {
        let record = |kind: &AnomalyKind| {
            jsonl::line("anomaly", json!({ "name": kind.name(), "summary": kind.summary() }))
        };
        AnomalyKind::ALL.iter().map(record).collect()
    }
}

impl Render for Regions {
    fn text(&self, style: Style) -> String {
        let mut out = String::new();
        for table in PublishedTable::all() {
            out += &table.name;
            out.push('\n');
            out.extend([&table.says, &table.source].map(|text| paragraph("    ", text, style)));
            let width = table.regions.keys().map(String::len).max().unwrap_or(0);
            for (name, location) in &table.regions {
                let others = table.regions.keys().filter(|other| *other != name);
                let trips: Vec<_> =
                    others.filter_map(|other| Some((other, table.round_trip(name, other)?))).collect();
                let extremes = trips
                    .iter()
                    .min_by_key(|(_, time)| *time)
                    .zip(trips.iter().max_by_key(|(_, time)| *time));
                if let Some(((nearest, shortest), (farthest, longest))) = extremes {
                    let location = location.as_str().unwrap_or_default();
                    let summary = format!(
                        "{location}; nearest: {nearest} ({shortest}), farthest: {farthest} ({longest})"
                    );
                    out += &paragraph(&format!("    {name:<width$}  "), &summary, style);
                }
            }
        }
        out
    }

    fn json_lines(&self) -> Vec<String> {
        let mut records = Vec::new();
        for table in PublishedTable::all() {
            let mut trips = Vec::new();
            for (index, from) in table.regions.keys().enumerate() {
                let later = table.regions.keys().skip(index + 1);
                trips.extend(
                    later.map(|to| json!([from, to, table.round_trip(from, to).map_or(0, |time| time.0)])),
                );
            }
            let fields = json!({
                "name": table.name, "says": table.says, "source": table.source, "regions": table.regions, "round_trips_ns": trips,
            });
            records.push(jsonl::line("regions", fields));
        }
        records
    }
}

impl Render for ClockSizes {
    fn text(&self, _: Style) -> String {
        footprint::table(&ClusterSize::GROWING)
    }

    fn json_lines(&self) -> Vec<String> {
        let records = ClusterSize::GROWING.map(|cluster| {
            let bytes = footprint::measure(cluster);
            json!({
                "nodes": cluster.nodes, "writers": cluster.writers,
                "lamport": bytes.lamport, "wall_clock": bytes.wall_clock, "hybrid": bytes.hybrid,
                "vector": bytes.vector_of_nodes, "client_vector": bytes.vector_of_clients, "dotted": bytes.dotted,
            })
        });
        records.map(|fields| jsonl::line("clocks", fields)).to_vec()
    }
}
