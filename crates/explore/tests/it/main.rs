//! Tests of the model checker on small models with known results.

mod register;
mod store;

use std::fmt::Debug;

use anachron_explore::{
    Bounds, Call, Clocks, Cluster, DebugFn, Input, Outcome, PathStep, Plan, Progress, Report, Search, Setup,
    Violation,
};
use anachron_node::{Request, RequestId};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Value};
use register::RegisterChecker;
use store::{BackupMode, Config, Store};

/// One client's operations, each with its target node.
type Script = Vec<(Operation, u16)>;

fn write(value: i64, node: u16) -> (Operation, u16) {
    (Operation::Write(Value::Integer(value)), node)
}

fn read(node: u16) -> (Operation, u16) {
    (Operation::Read, node)
}

/// A bounded model with two nodes.
struct Model {
    config: Config,
    scripts: Vec<Script>,
    bounds: Bounds,
    clocks: Clocks,
    fifo_links: bool,
    debug_fn: Option<DebugFn<Store>>,
}

impl Model {
    fn new(backup: BackupMode, scripts: Vec<Script>) -> Self {
        fn debug_state(store: &Store) -> &dyn Debug {
            store
        }
        Self {
            config: Config { backup, acks_before_sync: false },
            scripts,
            bounds: Bounds::default(),
            clocks: Clocks::Own,
            fifo_links: false,
            debug_fn: Some(debug_state),
        }
    }

    fn explore(&self, reduce: bool) -> Report {
        self.explore_while(reduce, &mut |_| true)
    }

    fn explore_while(&self, reduce: bool, should_continue: &mut dyn FnMut(Progress) -> bool) -> Report {
        let (mut requests, mut calls) = (Vec::new(), Vec::new());
        for (client, script) in self.scripts.iter().enumerate() {
            for ((operation, node), serial) in script.iter().zip(1..) {
                let id = RequestId { client: ClientId::from_index(client), serial };
                requests.push(Request { id, key: Key(0), operation: operation.clone() });
                calls.push(Call { client, nodes: vec![NodeId(*node)] });
            }
        }
        let mut checker =
            RegisterChecker::new(requests.iter().map(|request| request.operation.clone()).collect());
        let slow_disks = self.bounds.crashes > 0;
        let setup = Setup { nodes: 2, requests, commands: Vec::new(), slow_disks };
        let mut nodes = Cluster::new(self.config.clone(), setup, self.debug_fn);
        let plan = Plan {
            nodes: 2,
            calls,
            commands: Vec::new(),
            incidents: Vec::new(),
            bounds: self.bounds,
            clocks: self.clocks,
            links_keep_order: self.fifo_links,
            invariants: true,
        };
        Search::new(&mut nodes, &mut checker, &plan, reduce).run(should_continue)
    }

    /// Returns the shortest path to a violation, and that violation.
    fn shortest_violation(&self) -> (Vec<Input>, Violation) {
        let results = [false, true].map(|reduce| match self.explore(reduce).outcome {
            Outcome::Wrong(steps, violation) => {
                (steps.iter().map(|step: &PathStep| step.input).collect::<Vec<_>>(), violation)
            }
            outcome => panic!("{outcome:?}"),
        });
        assert_eq!(
            results[0].0.len(),
            results[1].0.len(),
            "state-space reduction must preserve the shortest path length"
        );
        let [result, _] = results;
        result
    }

    fn is_safe(&self) -> bool {
        let [full, reduced] = [false, true].map(|reduce| self.explore(reduce));
        assert_eq!(full.reached, reduced.reached, "state-space reduction must preserve what is reachable");
        assert!(reduced.progress.states <= full.progress.states && full.answered);
        full.outcome == Outcome::Sound && reduced.outcome == Outcome::Sound
    }
}

#[test]
fn single_serving_node_is_safe() {
    let scripts = vec![vec![write(1, 0), read(0)], vec![write(2, 0), read(0)]];
    let model = Model::new(BackupMode::Passive, scripts);
    assert!(Model { fifo_links: true, ..model }.is_safe());
}

#[test]
fn finds_shortest_path_to_stale_read() {
    let model = Model::new(BackupMode::ServesReads, vec![vec![write(1, 0)], vec![read(1)]]);
    assert_eq!(model.shortest_violation(), (vec![Input::Request(0), Input::Request(1)], Violation::Answers));
}

#[test]
fn explores_replica_without_debug_state() {
    let scripts = || vec![vec![write(1, 0), read(0)], vec![read(0)]];
    let opaque = Model { debug_fn: None, ..Model::new(BackupMode::Passive, scripts()) };
    let (visible, opaque) =
        (Model::new(BackupMode::Passive, scripts()).explore(false), opaque.explore(false));
    assert_eq!((&visible.outcome, &opaque.outcome), (&Outcome::Sound, &Outcome::Sound));
    assert!(visible.reached.nodes < opaque.reached.nodes, "opaque states are distinguished by their inputs");
    let stale = Model::new(BackupMode::ServesReads, vec![vec![write(1, 0)], vec![read(1)]]);
    assert_eq!(Model { debug_fn: None, ..stale }.shortest_violation().0.len(), 2);
}

#[test]
fn crash_loses_unsynced_write() {
    let scripts = vec![vec![write(1, 0), read(0)]];
    let mut model = Model::new(BackupMode::Passive, scripts);
    model.bounds.crashes = 1;
    assert!(model.is_safe());
    model.config.acks_before_sync = true;
    let (path, violation) = model.shortest_violation();
    assert_eq!(path, [Input::Request(0), Input::Crash, Input::Boot, Input::Request(1)]);
    assert_eq!(violation, Violation::Answers);
}

#[test]
fn lease_requires_synchronized_clocks() {
    let scripts = vec![vec![write(1, 1)], vec![read(0)]];
    let mut model = Model::new(BackupMode::TakesOver, scripts);
    model.bounds.timeouts = 1;
    let (path, _) = model.shortest_violation();
    assert_eq!(path, [Input::Timer, Input::Request(0), Input::Request(1)]);
    model.clocks = Clocks::Shared;
    assert!(model.is_safe());
}

#[test]
fn messages_are_reordered_unless_links_are_fifo() {
    let mut model = Model::new(BackupMode::Passive, vec![vec![write(1, 0), write(2, 0)]]);
    let (path, violation) = model.shortest_violation();
    assert_eq!(path.len(), 4);
    assert!(matches!(violation, Violation::Invariant { name: "In order", .. }));
    model.fifo_links = true;
    assert!(model.is_safe());
}

#[test]
fn stopped_search_reports_depth() {
    let model = Model::new(BackupMode::ServesReads, vec![vec![write(1, 0), write(2, 0)], vec![read(1)]]);
    let report = model.explore_while(false, &mut |progress| progress.depth < 1);
    assert_eq!((report.outcome, report.progress.depth), (Outcome::Stopped, 1));
}
