//! Runs any [`Replica`] from a text script and returns a transcript.
//!
//! A script lists events one per line (a message arrives, a node crashes, a timer fires), so each rule of a
//! protocol can be tested with a short, readable example. It works for both built-in and custom strategies.
//!
//! The same configuration, seed and script produce the same transcript on every platform. Time does not pass,
//! messages are not delivered, timers do not fire and syncs do not complete unless the script says so. For
//! latencies and client timeouts, use the simulator. The driver does not check the results.
//!
//! # Commands
//!
//! | Command | Effect |
//! |-|-|
//! | `boot n1`, `boot all` | Starts a node that is down, from the contents of its disk |
//! | `request n1 c1#1 write x 5` | Delivers request 1 of client c1 to n1. The other operations are `read x`, `delete x`, `cas x 1 2`, `append x a`, `add x a`, `remove x a`, `contains x a`, `increment x 1`, `enqueue x a`, `dequeue x`, `push x a`, `pop x`, `insert x a`, `extract-min x`, `claim x a`, `resign x a`, `acquire l`, `release l`, `release l 7` (by token), `snapshot x y` and `commit 3 r x w y 1` (with reads from the snapshot at index 3) |
//! | `deliver n1 n2`, `deliver n1 n2 3`, `deliver n1 n2 all` | Delivers the oldest, the third oldest or all of the messages now in flight from n1 to n2 |
//! | `deliver all` | Delivers messages in the order they were sent, including new ones, until none is in flight except on held links |
//! | `drop n1 n2`, `drop n1 n2 3`, `drop n1 n2 all`, `drop all` | Drops messages in flight |
//! | `duplicate n1 n2`, `duplicate n1 n2 3` | Appends a copy of the oldest or third oldest message to the link's queue |
//! | `hold n1 n2`, `hold n1` | Makes `deliver all` skip this link, or all links from and to n1 |
//! | `resume n1 n2`, `resume n1`, `resume all` | Undoes `hold` |
//! | `timer n2 Election` | Fires n2's timer if it is set, advancing n2's clock to the deadline |
//! | `sync n1`, `sync all` | Completes the syncs in progress |
//! | `autosync on`, `autosync off` | Sets whether every sync completes immediately |
//! | `crash n1`, `crash n1 keep`, `crash n1 keep 1` | Crashes the node, keeping none, all or only the first of its unsynced records |
//! | `crash n1 torn`, `crash n1 wipe` | Crashes the node, leaving one torn record instead of the unsynced ones, or erasing the entire disk |
//! | `operator n1 promote` | Sends an operator command. The others are `transfer n2`, `add-learner n4`, `add-voter n4`, `remove n3` and `voters n1 n2 n4` |
//! | `clock n1 +5ms`, `clock all +5ms` | Advances the node's clocks (ns, us, ms or s) without firing any timer |
//! | `wall n1 -5ms` | Steps the node's wall clock |
//! | `view`, `view n1` | Prints the role, term, commit index and other state |
//! | `contents`, `contents n1` | Prints the objects that the node stores |
//! | `links`, `timers` | Prints the messages in flight, or the timers that are set |
//! | `show everything`, `show answers` | Prints all effects, or only responses, notes, invariant violations and crashes |
//! | `# …` | A comment, which is copied to the output |
//!
//! Nodes are named `n1`, `n2`, … and clients `c1`, `c2`, …. Objects may have any name. A value is an integer,
//! `null`, a word or `"quoted text"`.
//!
//! # Output
//!
//! Each command is echoed after `> ` and followed by its effects, indented. `n1 → n2 …` is a message being
//! sent, and `n2 ← n1 …` is one being received. A transcript therefore contains its script
//! ([`extract_script`]), and one file can be both a test's input and its expected output. Messages, timers
//! and records are printed with `Debug`, with IDs shortened: `NodeId(0)` becomes `n1`, and a request ID
//! becomes `c1#1`.
//!
//! # Example
//!
//! A replica that stores nothing and acknowledges every request:
//!
//! ```
//! use anachron_node::driver::Driver;
//! use anachron_node::*;
//! use anachron_vocabulary::{Key, NodeId, Reply, Value};
//!
//! struct Yes;
//! impl Replica for Yes {
//!     type Config = ();
//!     type Message = ();
//!     type Timer = ();
//!     type Record = ();
//!     fn boot((): &(), _: Disk<'_, ()>, _: &mut Context<'_, Self>) -> Self {
//!         Yes
//!     }
//!     fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
//!         cx.reply(request.id, Answer::Ok(Reply::Done));
//!     }
//!     fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
//!     fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
//!     fn view(&self) -> View {
//!         View::default()
//!     }
//!     fn contents(&self) -> Vec<(Key, Value)> {
//!         Vec::new()
//!     }
//! }
//!
//! let mut driver = Driver::<Yes>::new((), 3, 1);
//! let text = driver.run("boot all\nrequest n2 c1#1 write x 5")?;
//! assert_eq!(text, "> boot all\n> request n2 c1#1 write x 5\n  n2 answers c1#1 ok\n");
//! # Ok::<(), anachron_node::driver::DriverError>(())
//! ```

mod cluster;
mod readable;
mod script;

use std::fmt;

use anachron_vocabulary::{Diagnostic, NodeId};

use crate::{Answer, Position, Replica, RequestId};
use cluster::Cluster;
use script::{Command, Nodes};

/// The number of deliveries after which `deliver all` assumes that the cluster will never become quiescent.
const MAX_DELIVERIES: usize = 10_000;

/// An error in a line of a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DriverError {
    /// The line number, starting at 1 and counted across all calls to [`Driver::run`].
    pub line: usize,
    /// The text of the line.
    pub command: String,
    /// The error message, possibly with a hint.
    pub problem: String,
}

impl fmt::Display for DriverError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: `{}`: {}", self.line, self.command, self.problem)
    }
}

impl std::error::Error for DriverError {}

/// A cluster that is controlled by a script. See the [module documentation](self) for the commands.
pub struct Driver<R: Replica> {
    cluster: Cluster<R>,
    line_number: usize,
}

impl<R: Replica> Driver<R> {
    /// Creates a cluster of `nodes` nodes, all down and with empty disks. `seed` seeds their random streams.
    pub fn new(config: R::Config, nodes: u16, seed: u64) -> Self {
        Self { cluster: Cluster::new(config, nodes, seed), line_number: 0 }
    }

    /// Runs a script and returns its transcript. The cluster keeps its state between calls.
    ///
    /// # Errors
    /// Fails at the first command that is invalid or cannot be completed. The effects of earlier commands are
    /// not undone.
    pub fn run(&mut self, script: &str) -> Result<String, DriverError> {
        for line in script.lines() {
            self.line_number += 1;
            let line = line.trim();
            if line.is_empty() || line.starts_with('#') {
                self.cluster.print(line);
                continue;
            }
            self.cluster.print(&format!("> {line}"));
            let result =
                Command::parse(line, &mut self.cluster.names).and_then(|command| self.execute(command));
            if let Err(problem) = result {
                self.cluster.take_output();
                return Err(DriverError {
                    line: self.line_number,
                    command: line.to_owned(),
                    problem: problem.to_string(),
                });
            }
        }
        Ok(self.cluster.take_output())
    }

    /// Returns a node's replica, or `None` if the node is down.
    pub fn replica(&self, node: NodeId) -> Option<&R> {
        self.cluster.machine(node).replica.as_ref()
    }

    /// Returns the sender, receiver and message count of each link with messages in flight, sorted by sender
    /// and then receiver.
    pub fn links(&self) -> Vec<(NodeId, NodeId, usize)> {
        self.cluster
            .links
            .iter()
            .filter(|(_, link)| !link.is_empty())
            .map(|(&(a, b), link)| (a, b, link.len()))
            .collect()
    }

    /// Returns a node's pending timers, in the order they were set.
    pub fn timers(&self, node: NodeId) -> Vec<R::Timer> {
        self.cluster.machine(node).timers.iter().map(|&(timer, _)| timer).collect()
    }

    /// Returns the journal position that a node's latest sync in progress will make durable.
    pub fn syncing(&self, node: NodeId) -> Option<Position> {
        self.cluster.machine(node).syncing.last().copied()
    }

    /// Returns every response so far, with its node and request ID, oldest first.
    pub fn answers(&self) -> &[(NodeId, RequestId, Answer)] {
        &self.cluster.answers
    }

    fn execute(&mut self, command: Command) -> Result<(), Diagnostic> {
        let cluster = &mut self.cluster;
        for node in command.nodes() {
            if usize::from(node.0) >= cluster.machines.len() {
                return Err(
                    format!("node {node} not found: the last node is n{}", cluster.machines.len()).into()
                );
            }
        }
        match command {
            Command::Boot(nodes) => match nodes {
                Nodes::All => cluster.node_ids().filter(|&node| !cluster.is_up(node)).collect::<Vec<_>>(),
                Nodes::One(node) if cluster.is_up(node) => {
                    return Err(format!("{node} is already running").into());
                }
                Nodes::One(node) => vec![node],
            }
            .into_iter()
            .for_each(|node| cluster.boot(node)),
            Command::Request { node, request } => cluster.request(node, request),
            Command::Deliver { from, to, selection } => cluster.deliver(from, to, selection),
            Command::DeliverAll => {
                for deliveries in 0.. {
                    if deliveries == MAX_DELIVERIES {
                        return Err(Diagnostic::new(format!(
                            "messages are still in flight after {MAX_DELIVERIES} deliveries"
                        ))
                        .with_hint(
                            "deliver \
                             messages on one link at a time",
                        ));
                    }
                    if !cluster.deliver_oldest() {
                        break;
                    }
                }
            }
            Command::Drop { from, to, selection } => cluster.drop_messages(from, to, selection),
            Command::DropAll => cluster.drop_all(),
            Command::Duplicate { from, to, selection } => cluster.duplicate(from, to, selection),
            Command::Hold { from, to, on } => cluster.set_held(from, to, on),
            Command::ResumeAll => cluster.held.clear(),
            Command::Timer { node, name } => cluster.fire_timer(node, &name)?,
            Command::Sync(nodes) => cluster.for_nodes(nodes, Cluster::sync),
            Command::AutoSync(on) => cluster.set_autosync(on),
            Command::Crash { node, tail } => cluster.crash(node, tail),
            Command::Operator { node, command } => cluster.operator(node, command),
            Command::Clock { nodes, by } => {
                cluster.for_nodes(nodes, |cluster, node| cluster.advance_clock(node, by));
            }
            Command::Wall { nodes, by } => {
                cluster.for_nodes(nodes, |cluster, node| cluster.step_wall_clock(node, by));
            }
            Command::View(nodes) => cluster.for_nodes(nodes, Cluster::show_view),
            Command::Contents(nodes) => cluster.for_nodes(nodes, Cluster::show_contents),
            Command::Links => cluster.show_links(),
            Command::Timers => cluster.for_nodes(Nodes::All, Cluster::show_timers),
            Command::Show(verbosity) => cluster.verbosity = verbosity,
        }
        Ok(())
    }
}

/// Extracts the commands, comments and blank lines from a transcript.
///
/// This lets one golden file serve as both a test's input and its expected output.
pub fn extract_script(transcript: &str) -> String {
    let mut script = String::new();
    for line in transcript.lines() {
        let line = match line.strip_prefix("> ") {
            Some(command) => command,
            None if line.is_empty() || line.starts_with('#') => line,
            None => continue,
        };
        script.push_str(line);
        script.push('\n');
    }
    script
}
