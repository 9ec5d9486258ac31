//! The description of a sweep, which is also the first line of its file.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anachron_findings::metrics::distribution_name;
use anachron_report::number::count;
use anachron_report::{Style, text};
use anachron_scenario::{Change, FlagList};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::modes::RecordedModes;
use super::provenance::FileHashes;
use super::replay::Replay;
use super::saved_notes::SavedNote;
use super::{Criterion, Error, Mismatch, Shard, StopAt};

/// A change to the definitions of some metrics.
struct Revision {
    version: u32,
    built_in: &'static str,
    /// Returns whether a custom metric with this expression has changed.
    affects_custom: fn(&str) -> bool,
}

/// The revisions, oldest first. A file without a version precedes them all.
const REVISIONS: [Revision; 5] = [
    Revision {
        version: 2,
        built_in: "bytes completed.majority completed.minority election leaderless messages outage stale-by-2 stale-by-3 \
                   stale-by-4 stale-reads time-behind versions-behind",
        affects_custom: |expression| expression.contains("stale") || expression.contains("-behind"),
    },
    Revision {
        version: 3,
        built_in: "available completed completed.majority completed.minority idle-messages latency outage queued unfinished-outages",
        affects_custom: |_| true,
    },
    Revision { version: 4, built_in: "election leaderless unfinished-elections", affects_custom: |_| false },
    Revision {
        version: NODES_REVISED,
        built_in: "completed.majority completed.minority",
        affects_custom: |_| false,
    },
    Revision {
        version: CENSUS_VERSION,
        built_in: "anomalies",
        // The negative result of a subtraction counted as zero.
        affects_custom: |expression| {
            let value = expression.split_once(" where ").map_or(expression, |(value, _)| value);
            let is_comparison = value.contains(['<', '>', '=']);
            !is_comparison && value.replace("-behind", "").contains('-')
        },
    },
];

/// The revision since which `anomalies` counts every kind in a run, and not only that of its verdict.
pub(crate) const CENSUS_VERSION: u32 = 6;

/// The revision that also changed the metrics of single nodes. Only the scenario tells which names are those of nodes.
const NODES_REVISED: u32 = 5;

/// The names that [`Header::titles`] has for the variants without a title. A test in `crates/sweep` compares them with the table of
/// strategies, which this crate cannot reach.
pub const BUILT_IN_STRATEGIES: [&str; 15] = [
    "single-leader",
    "in-sync-replicas",
    "multi-leader",
    "lamport",
    "leaderless",
    "abd",
    "total-order",
    "chain",
    "craq",
    "raft",
    "multi-paxos",
    "viewstamped",
    "transactions",
    "lease-lock",
    "redlock",
];

/// The seeds of a search that was given only a time.
pub const UNLIMITED_SEEDS: Range<u64> = 0..u64::MAX;

/// Everything that determines the results of a sweep. Two shards of one sweep differ only in their seeds.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
#[allow(missing_docs)] // the names document the fields
pub struct Header {
    pub engine: u32,
    /// The version of the host simulation. Absent unless the sweep runs programs.
    #[serde(rename = "host_simulation", default, skip_serializing_if = "Option::is_none")]
    pub host: Option<u32>,
    /// The version of `--chaos`, if the sweep uses it. This build may not have that version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chaos: Option<u32>,
    /// Whether a row has a `crash-all` without a limit. In a file without this field, that crashed only a minority.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub crashes_all: bool,
    /// The scripts of a node program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scripts: Option<FileHashes>,
    /// The options that select the program of a scenario. They are only compared, and never run or suggested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    pub scenario: String,
    #[serde(rename = "digest")]
    pub text_hash: String,
    /// The hash of the scenario without its descriptions, if the sweep has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behavior_hash: Option<String>,
    /// The hash of the delay files that the varied values name, if they name any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay_hash: Option<String>,
    pub first_seed: u64,
    pub end_seed: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Sharding>,
    pub every_run: bool,
    pub expect: Option<String>,
    #[serde(rename = "until")]
    pub stop_at: Option<StopAt>,
    #[serde(rename = "weakened")]
    pub injected_bugs: Vec<String>,
    #[serde(rename = "measures", default, skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<String>,
    /// The latest revision of any of the metrics when they were measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metric_version: Option<u32>,
    #[serde(rename = "defined", default, skip_serializing_if = "Vec::is_empty")]
    pub custom_metrics: Vec<String>,
    #[serde(rename = "against", default, skip_serializing_if = "Vec::is_empty")]
    pub baseline: Vec<String>,
    /// The statistics that `metrics` expand to, such as `latency.read.ok.p99`.
    #[serde(rename = "numbers", default, skip_serializing_if = "Vec::is_empty")]
    pub statistics: Vec<String>,
    #[serde(rename = "arms")]
    pub cases: Vec<Case>,
    /// The kinds of fault in each case, if the file records them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<Vec<String>>,
    /// The flags that have several values. Each is also a parameter of every case.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub flag_lists: Vec<FlagList>,
    /// Present if the cases are modes, for which a generator draws whole scenarios.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub campaign: Option<RecordedModes>,
    /// The names of the warnings that `--strict` accepts.
    #[serde(rename = "allow_idle", default, skip_serializing_if = "BTreeSet::is_empty")]
    pub accepted_warnings: BTreeSet<String>,
    /// The titles of the variants whose title differs from their name, for plots.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub titles: BTreeMap<String, String>,
    /// The arguments that repeat the runs of a scenario, if they are recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay: Option<Replay>,
    /// What is required of each run.
    #[serde(skip)]
    pub criterion: Criterion,
    /// The criterion, if the file states it. The searches of `test` and `cluster` do not.
    #[serde(rename = "criterion", default, skip_serializing_if = "Option::is_none")]
    pub stated_criterion: Option<Criterion>,
    /// The build that made all the runs. Also absent if several did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
    /// Whether the baseline was chosen after the runs, so that they are not paired with its runs.
    #[serde(rename = "unpaired", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unpaired: bool,
    /// The notes on the scenario and the command. They do not affect a run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<SavedNote>,
    /// Whether the results were merged from files that lack some of their seeds. A file tells that by its last checkpoint.
    #[serde(skip)]
    pub is_partial: bool,
    #[serde(skip)]
    pub scales: crate::scales::Scales,
}

/// A shard, and the seed range that it is a part of.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[allow(missing_docs)] // the names document the fields
pub struct Sharding {
    #[serde(flatten)]
    pub shard: Shard,
    pub first_seed: u64,
    pub end_seed: u64,
}

/// The variant and parameter values of one row.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[allow(missing_docs)] // the names document the fields
pub struct Case {
    pub variant: String,
    #[serde(rename = "point", default, skip_serializing_if = "Map::is_empty")]
    pub parameters: Map<String, Json>,
    /// The number of nodes to add to the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub extra_nodes: Option<u16>,
}

impl Case {
    /// Creates the row of a variant without any changes.
    pub fn new(variant: &str) -> Self {
        Self { variant: variant.to_owned(), parameters: Map::new(), extra_nodes: None }
    }

    /// Returns whether a stored run may be of this row. A CSV record has no `point`, so it matches every row of its variant.
    pub(super) fn may_have(&self, record: &Json) -> bool {
        record["variant"] == self.variant
            && record["point"].as_object().is_none_or(|point| *point == self.parameters)
    }

    /// Returns a label such as `raft` or `raft latency=5ms`, escaped because it may come from an untrusted file.
    pub fn label(&self) -> String {
        let values = self.parameters.iter().map(|(path, value)| change(self.short_path(path), value.clone()));
        let extra = self.extra_nodes.map(|extra| format!(" +{}", count(extra.into(), "node")));
        let label = values.fold(self.variant.clone() + &extra.unwrap_or_default(), |label, value| {
            format!("{label} {value}")
        });
        text::sanitize(&label, Style::default())
    }

    /// Returns the last segment of a parameter's path, or the entire path if that segment is ambiguous.
    pub(super) fn short_path<'a>(&self, path: &'a str) -> &'a str {
        let last = last_segment(path);
        let is_unique = self.parameters.keys().filter(|other| last_segment(other) == last).count() == 1;
        if is_unique { last } else { path }
    }
}

/// Returns the change that gives a field this value.
pub fn change(path: &str, value: Json) -> Change {
    Change { path: path.to_owned(), value }
}

pub(super) fn last_segment(path: &str) -> &str {
    path.rsplit_once('.').map_or(path, |(_, last)| last)
}

impl Header {
    /// Returns the seeds of this sweep or shard.
    pub fn seeds(&self) -> Range<u64> {
        self.first_seed..self.end_seed
    }

    /// Returns whether the search has no last seed, so that it is complete when its time is up.
    pub fn is_unlimited(&self) -> bool {
        self.seeds() == UNLIMITED_SEEDS && self.shard.is_none()
    }

    /// Returns the seeds of all shards together.
    pub fn all_seeds(&self) -> Range<u64> {
        self.shard.map_or(self.seeds(), |sharding| sharding.first_seed..sharding.end_seed)
    }

    /// Returns the version of this build's definitions of the sweep's metrics. `has_nodes` says whether one of them is about the
    /// requests to a single node.
    pub fn current_metric_version(&self, has_nodes: bool) -> Option<u32> {
        let mut versions = REVISIONS.iter().map(|revision| revision.version);
        versions.rfind(|&version| {
            has_nodes && version == NODES_REVISED || !self.metrics_revised_since(Some(version - 1)).is_empty()
        })
    }

    /// Returns the sweep's metrics whose definitions have changed since a version.
    pub(super) fn metrics_revised_since(&self, version: Option<u32>) -> Vec<String> {
        let is_collected = |metric: &&str| {
            let names = self
                .statistics
                .iter()
                .filter_map(|name| distribution_name(name).unwrap_or(name).rsplit(':').next());
            names
                .map(|name| match name.split_once('.') {
                    Some((group @ ("latency" | "anomalies"), _)) => group,
                    _ => name,
                })
                .any(|name| name == *metric)
        };
        let mut names = Vec::new();
        for revision in REVISIONS.iter().filter(|revision| Some(revision.version) > version) {
            let definitions = self.custom_metrics.iter().filter_map(|text| text.split_once('='));
            let custom = definitions
                .filter(|(_, expression)| (revision.affects_custom)(expression))
                .map(|(name, _)| name.trim());
            for name in revision.built_in.split(' ').chain(custom).filter(is_collected) {
                if !names.contains(&name) {
                    names.push(name);
                }
            }
        }
        names.into_iter().map(|name| text::sanitize(name, Style::default())).collect()
    }

    /// Keeps a file from claiming an origin or a criterion that its earlier runs did not have.
    pub fn keep_origin(&mut self, saved: &Self) {
        (self.host, self.scripts) = (saved.host, saved.scripts.clone());
        self.build = self.build.take().filter(|build| saved.build.as_ref() == Some(build));
        (self.criterion, self.stated_criterion) = (saved.criterion, saved.stated_criterion);
        self.is_unpaired = saved.is_unpaired;
        // The command that resumes a sweep need not repeat the arguments that the notes are about.
        if !saved.notes.is_empty() {
            self.notes.clone_from(&saved.notes);
        }
        if let Some((replay, saved)) = self.replay.as_mut().zip(saved.replay.as_ref()) {
            replay.keep_origin(saved);
        }
    }

    /// Returns the paths of the varied fields.
    pub fn parameters(&self) -> impl Iterator<Item = &str> {
        self.cases[0].parameters.keys().map(String::as_str)
    }

    /// Returns whether a header from a file has the invariants of a newly planned one.
    pub(super) fn is_consistent(&self) -> bool {
        !self.cases.is_empty()
            && self.cases.iter().all(|case| case.parameters.keys().eq(self.parameters()))
            && self.first_seed <= self.end_seed
            && self.shard.is_none_or(|Sharding { shard, .. }| Shard::new(shard.number, shard.total).is_some())
    }

    /// Returns, for each row, the index of the row that it is compared with.
    pub(super) fn baselines(&self) -> Result<Vec<usize>, Error> {
        if self.baseline.is_empty() {
            return Ok(vec![0; self.cases.len()]);
        }
        let find = |case: &Case| {
            let mut target = case.clone();
            for baseline in &self.baseline {
                let Some((path, value)) = baseline.split_once('=') else {
                    target.variant.clone_from(baseline);
                    continue;
                };
                if target.parameters.insert(path.to_owned(), Change::new(path, value).value).is_none() {
                    return Err(Error::BaselineNotVaried {
                        baseline: baseline.clone(),
                        path: path.to_owned(),
                    });
                }
            }
            self.cases
                .iter()
                .position(|case| (&case.variant, &case.parameters) == (&target.variant, &target.parameters))
                .ok_or_else(|| Error::BaselineNotFound(target.label()))
        };
        self.cases.iter().map(find).collect()
    }

    /// Returns how `other` differs from this sweep, ignoring the seeds.
    pub fn mismatch(&self, other: &Self) -> Option<Mismatch> {
        let same_behavior = self.behavior_hash.is_some() && self.behavior_hash == other.behavior_hash;
        let same_flags =
            self.flags_of_drawn_runs().is_some_and(|flags| other.flags_of_drawn_runs() == Some(flags));
        let same_scenario = self.scenario == other.scenario
            && (same_behavior || same_flags || self.text_hash == other.text_hash);
        let scripts = self.scripts.as_ref().zip(other.scripts.as_ref());
        let changed = scripts.and_then(|(own, other)| own.conflict(other));
        let mut revised = self.metrics_revised_since(self.metric_version.min(other.metric_version));
        if revised.is_empty() {
            revised.push("those of single nodes".to_owned());
        }
        let checks = [
            (
                self.campaign.is_some() == other.campaign.is_some(),
                Mismatch::Command { is_campaign: other.campaign.is_some() },
            ),
            (self.engine == other.engine, Mismatch::Engine { found: other.engine, expected: self.engine }),
            (
                self.host.zip(other.host).is_none_or(|(own, other)| own == other),
                Mismatch::HostSimulation { found: other.host, expected: self.host },
            ),
            (self.chaos == other.chaos, Mismatch::Chaos(other.chaos)),
            (changed.is_none(), Mismatch::Program(changed.unwrap_or_default())),
            (self.program == other.program, Mismatch::Settings),
            (same_scenario || self.host.is_none(), Mismatch::Settings),
            (same_scenario, Mismatch::Scenario { id: other.scenario.clone(), hash: other.text_hash.clone() }),
            (self.cases == other.cases && self.flag_lists == other.flag_lists, Mismatch::Rows),
            (self.delay_hash == other.delay_hash, Mismatch::DelayFiles),
            (self.crashes_all == other.crashes_all, Mismatch::CrashAll),
            (self.injected_bugs == other.injected_bugs, Mismatch::InjectedBugs(other.injected_bugs.clone())),
            (self.custom_metrics == other.custom_metrics, Mismatch::CustomMetrics),
            (self.metrics == other.metrics, Mismatch::Metrics),
            (self.metric_version == other.metric_version, Mismatch::Definitions(revised)),
            (self.baseline == other.baseline, Mismatch::Baseline),
            (self.expect == other.expect, Mismatch::Expectation),
            (self.stop_at == other.stop_at, Mismatch::StopAt),
            (self.every_run == other.every_run, Mismatch::EveryRun),
        ];
        checks.into_iter().find_map(|(is_same, mismatch)| (!is_same).then_some(mismatch))
    }
}
