//! The resolved and validated scenario.

use std::collections::BTreeMap;

use anachron_environment::{
    ClientPlan, Distribution, Environment, FaultPlan, FinalProbes, LinkOverride, OperatorAction,
    ScheduledFault, Workload,
};
use anachron_vocabulary::{CaptionSegment, ClientId, Endpoint, Key, NodeId, Value, VirtualDuration};
use serde::{Deserialize, Serialize};

use crate::caption::split_caption;
use crate::{
    Checks, Cluster, Measurement, Model, ScenarioErrors, SimulationOverrides, Strategy, Variant, WriteError,
};

/// The maximum number of steps in a run. It is far more than any scenario needs, and takes minutes to reach.
const STEP_LIMIT: u64 = 200_000_000;

/// The same for a script, which reaches it only if its nodes never stop sending messages.
const SCRIPT_STEP_LIMIT: u64 = 1_000_000;

/// A cluster, its clients, the faults to inject and the strategies to run.
///
/// To build one, start from [`Scenario::new`] and modify its fields.
#[derive(Clone, PartialEq, Debug)]
pub struct Scenario {
    /// The kebab-case ID. By convention, it is also the file name without `.json`.
    pub id: String,
    /// The engine version that the scenario was written for, which selects the defaults of its
    /// [`simulation_settings`](Self::simulation_settings). `None` means version 3.
    pub engine: Option<u32>,
    /// The position in the catalogue, starting at 1, or `None` if the scenario is not in the catalogue.
    pub number: Option<u32>,
    /// The title.
    pub title: String,
    /// Whether the scenario is part of the course.
    pub course: bool,
    /// The heading under which the scenario is grouped, such as `Concurrent writes`.
    pub theme: Option<String>,
    /// A one-sentence summary of the failure and its fix.
    pub lesson: Option<String>,
    /// The setup: a description of the operations and faults that is valid for every variant. May contain
    /// placeholders; see [`caption`](Self::caption).
    pub setup: String,
    /// A description of the result, for variants without their own. May contain placeholders.
    pub result: String,
    /// An explanation of why the anomaly occurs.
    pub why: Option<String>,
    /// A statement of the guarantee that the anomaly violates.
    pub rule: Option<String>,
    /// The fix: how to prevent the anomaly.
    pub fix: Option<String>,
    /// Occurrences of the anomaly in real systems.
    pub in_practice: Vec<InPractice>,
    /// An exercise question.
    pub question: Option<String>,
    /// The answer to the exercise question.
    pub answer: Option<String>,
    /// A citation for the scenario.
    pub source: String,
    /// The data type of the objects.
    pub model: Model,
    /// The initial value of each object. Null for locks and collections, which start empty.
    pub initial: Value,
    /// Per-key initial values that override [`initial`](Self::initial).
    pub initial_by_key: BTreeMap<Key, Value>,
    /// The key names, indexed by [`Key`]. They are in order of first use unless the file specifies an order.
    pub keys: Vec<String>,
    /// The nodes, network, clocks and disks.
    pub cluster: Cluster,
    /// The clients, indexed by [`ClientId`]. Never empty in a parsed scenario, except in a script.
    pub clients: Vec<ClientPlan>,
    /// The scheduled faults. Parsing sorts them by start time, unless the file has `keep_fault_order`.
    pub faults: Vec<ScheduledFault>,
    /// The faults that each seed decides.
    pub fault_plan: FaultPlan,
    /// The operator actions, sorted by time. A variant can override them.
    pub operator: Vec<OperatorAction>,
    /// The length of the workload. After it, clients call no new operations and no new faults start.
    pub duration: VirtualDuration,
    /// The recovery phase that follows the run.
    pub recovery: Recovery,
    /// The strategies to run. Never empty. In the catalogue, the first one demonstrates the anomaly.
    pub variants: Vec<Variant>,
    /// Groups of named settings, indexed by group name and then by setting name. Each setting maps field
    /// paths to values. A [`Change`](crate::Change) whose path is a group name applies one of that group's
    /// settings.
    pub presets: Presets,
    /// The settings of the simulator that differ from those of the engine.
    pub simulation: SimulationOverrides,
    /// The settings of metrics.
    pub measurement: Measurement,
    /// The names of what may have no effect in a run, each with the reason.
    pub allow_idle: BTreeMap<String, String>,
    /// The names of variants, each with the checks that it must fail.
    pub known_failures: BTreeMap<String, Vec<String>>,
    /// What the runs must satisfy, if the scenario was generated or saved by a search.
    pub checks: Option<Checks>,
    /// The lines of the script, if the scenario is one. Its clients, faults and duration are derived from them.
    pub steps: Option<Vec<String>>,
}

/// Groups of named settings, which a file has in its `settings` object. See [`Scenario::presets`].
pub type Presets = serde_json::Map<String, serde_json::Value>;

/// An occurrence of a scenario's anomaly in a real system.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InPractice {
    /// The name of the system.
    pub system: String,
    /// A description of the incident.
    pub what: String,
    /// A citation for the incident.
    pub source: String,
}

/// Settings for the recovery phase after a run, which checks properties that the history cannot show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Recovery {
    /// Whether to end all faults, restart crashed nodes and then run two checks: that the replicas converge,
    /// and that an operation completes.
    pub heal: bool,
    /// The time allowed for each of the two checks.
    pub settle: VirtualDuration,
}

impl Default for Recovery {
    fn default() -> Self {
        Self { heal: true, settle: VirtualDuration::secs(2) }
    }
}

impl Scenario {
    /// Creates a one-second scenario without clients. Its only variant runs `strategy` with default options
    /// and is named after it.
    pub fn new(model: Model, nodes: usize, strategy: &str) -> Self {
        Self {
            id: "built-in-code".to_owned(),
            engine: None,
            number: None,
            title: "Built in code".to_owned(),
            course: false,
            theme: None,
            lesson: None,
            setup: "Clients send requests to the cluster.".to_owned(),
            result: "The checker decides whether the history is linearizable.".to_owned(),
            why: None,
            rule: None,
            fix: None,
            in_practice: Vec::new(),
            question: None,
            answer: None,
            source: "Created with the Rust API".to_owned(),
            model,
            initial: model.default_initial(),
            initial_by_key: BTreeMap::new(),
            keys: vec![model.default_key().to_owned()],
            cluster: Cluster::with_nodes(nodes),
            clients: Vec::new(),
            faults: Vec::new(),
            fault_plan: FaultPlan::default(),
            operator: Vec::new(),
            duration: VirtualDuration::secs(1),
            recovery: Recovery::default(),
            presets: Presets::new(),
            simulation: SimulationOverrides::default(),
            measurement: Measurement::default(),
            allow_idle: BTreeMap::new(),
            known_failures: BTreeMap::new(),
            checks: None,
            steps: None,
            variants: vec![Variant::new(strategy, Strategy::named(strategy))],
        }
    }

    /// Returns a copy with one variant. Unlike `clone`, this does not copy the others.
    #[must_use]
    pub fn with_only_variant(&self, variant: Variant) -> Self {
        Self {
            id: self.id.clone(),
            title: self.title.clone(),
            theme: self.theme.clone(),
            lesson: self.lesson.clone(),
            setup: self.setup.clone(),
            result: self.result.clone(),
            why: self.why.clone(),
            rule: self.rule.clone(),
            fix: self.fix.clone(),
            in_practice: self.in_practice.clone(),
            question: self.question.clone(),
            answer: self.answer.clone(),
            source: self.source.clone(),
            initial: self.initial.clone(),
            initial_by_key: self.initial_by_key.clone(),
            keys: self.keys.clone(),
            cluster: self.cluster.clone(),
            clients: self.clients.clone(),
            faults: self.faults.clone(),
            fault_plan: self.fault_plan.clone(),
            operator: self.operator.clone(),
            variants: vec![variant],
            presets: self.presets.clone(),
            allow_idle: self.allow_idle.clone(),
            known_failures: self.known_failures.clone(),
            checks: self.checks.clone(),
            steps: self.steps.clone(),
            ..*self
        }
    }

    /// Parses and validates a scenario file, which is JSON or a script of steps.
    ///
    /// Omitted `setup`, `result` and `source` texts are empty. An omitted `id` is `scenario`, and an omitted `title` is the ID.
    /// A variant without `expect` is expected to be linearizable.
    ///
    /// # Errors
    /// Returns the errors found in the file. Validation continues after most errors, but stops early at a
    /// syntax error or a malformed declaration of a node, region or client.
    pub fn parse(text: &str) -> Result<Self, ScenarioErrors> {
        Self::parse_named(text, crate::resolve::DEFAULT_ID)
    }

    /// Like [`parse`](Self::parse), but derives an omitted `id` from `name`, usually the file name without its extension.
    ///
    /// # Errors
    /// The same as for [`parse`](Self::parse).
    pub fn parse_named(text: &str, name: &str) -> Result<Self, ScenarioErrors> {
        crate::resolve::parse(text, name, None)
    }

    /// Validates the fields of a scenario file, which the caller has built.
    ///
    /// # Errors
    /// Returns the errors, with their positions in the compact JSON text of the fields.
    pub fn resolve(file: &serde_json::Value) -> Result<Self, ScenarioErrors> {
        Self::from_json(file).map_or_else(|| Self::parse(&file.to_string()), Ok)
    }

    /// Like [`resolve`](Self::resolve), but takes no time to say why the fields are invalid.
    pub fn from_json(file: &serde_json::Value) -> Option<Self> {
        crate::resolve::from_json(file, crate::resolve::DEFAULT_ID)
    }

    /// Serializes the scenario as formatted JSON, omitting defaults. Passing the result to
    /// [`parse`](Self::parse) returns an equal scenario.
    ///
    /// # Errors
    /// Returns an error if the file format cannot represent the scenario. This never happens for a scenario
    /// parsed from a file.
    pub fn to_json(&self) -> Result<String, WriteError> {
        crate::serialize::write(self).map(|file| crate::format_file(&file))
    }

    /// Returns the variant with this name.
    pub fn variant(&self, name: &str) -> Option<&Variant> {
        self.variants.iter().find(|variant| variant.name == name)
    }

    /// Splits a caption into literal text and the placeholders that a run fills in.
    pub fn caption(&self, text: &str) -> Vec<CaptionSegment> {
        let pieces = split_caption(text, self).into_iter();
        pieces
            .map(|(range, piece)| piece.unwrap_or_else(|_| CaptionSegment::Text(text[range].to_owned())))
            .collect()
    }

    /// Returns a test of whether a text is a caption without placeholders that seems to hard-code no result. Creating the test
    /// reads the whole scenario, and applying it does not.
    pub fn caption_validator(&self) -> impl Fn(&str) -> bool + use<> {
        crate::caption_lint::text_validator(self)
    }

    /// Returns the clients with the variant's node choices applied. A client's new choice also overrides any
    /// node that its scripted operations name.
    pub fn clients_for(&self, variant: &Variant) -> Vec<ClientPlan> {
        let mut clients = self.clients.clone();
        for (id, choice) in &variant.node_choices {
            let client = &mut clients[id.index()];
            client.choice = choice.clone();
            if let Workload::Script(operations) = &mut client.workload {
                for operation in operations {
                    operation.node = None;
                }
            }
        }
        clients
    }

    /// Returns the operator actions for a variant.
    pub fn operator_for<'a>(&'a self, variant: &'a Variant) -> &'a [OperatorAction] {
        variant.operator.as_deref().unwrap_or(&self.operator)
    }

    /// Builds the environment for a variant, with the scheduled faults and seed 0.
    pub fn environment(&self, variant: &Variant) -> Environment {
        let network = &self.cluster.network;
        let to_override = |(&(from, to), link): (_, &_)| LinkOverride { from, to, link: Clone::clone(link) };
        let mut environment = Environment {
            seed: 0,
            nodes: u16::try_from(self.cluster.nodes.len()).expect("a scenario's cluster is small"),
            network: network.between_nodes.clone(),
            client_network: network.with_clients.clone(),
            link_overrides: network.exceptions.iter().map(to_override).collect(),
            clocks: self.cluster.clocks.clone(),
            disks: self.cluster.disks.clone(),
            clients: self.clients_for(variant),
            keys: self.keys.clone(),
            faults: self.faults.clone(),
            operator: self.operator_for(variant).to_vec(),
            duration: self.duration,
            step_limit: STEP_LIMIT,
            recovery: self.recovery.heal.then(|| self.final_probes(self.recovery.settle)),
            settings: self.simulation_settings(),
        };
        if environment.settings.script.is_some() {
            // The steps decide when a message arrives.
            environment.network.latency = Distribution::ZERO;
            environment.client_network.latency = Distribution::ZERO;
            environment.disks.clear();
            environment.step_limit = SCRIPT_STEP_LIMIT;
        }
        environment
    }

    /// Returns the checks of a recovery phase that allows `settle` for each.
    pub fn final_probes(&self, settle: VirtualDuration) -> FinalProbes {
        FinalProbes { settle, probe: (Key::from_index(self.keys.len()), self.model.probe()), within: settle }
    }

    /// Returns the name of a node.
    ///
    /// # Panics
    /// Panics if the node does not exist.
    pub fn node_name(&self, node: NodeId) -> &str {
        &self.cluster.nodes[node.index()]
    }

    /// Returns the name of a client.
    ///
    /// # Panics
    /// Panics if the client does not exist.
    pub fn client_name(&self, client: ClientId) -> &str {
        &self.clients[client.index()].name
    }

    /// Returns the name of a node or client.
    ///
    /// # Panics
    /// Panics if the node or client does not exist.
    pub fn endpoint_name(&self, endpoint: Endpoint) -> &str {
        match endpoint {
            Endpoint::Node(node) => self.node_name(node),
            Endpoint::Client(client) => self.client_name(client),
        }
    }

    /// Iterates over the node IDs in ascending order.
    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.cluster.nodes.len()).map(NodeId::from_index)
    }
}
