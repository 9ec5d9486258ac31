//! Every rule that a run can report as violated, with its explanation.
//!
//! The invariant monitor and the simulator define each of their rules together with its explanation. The tables here are for the rules
//! that are reported by name, and a test compares them with the source code.

use anachron_experiment::watch::INVARIANTS;
use anachron_sim::OBLIGATION_RULES;
use anachron_trace::Rule;

const PROMISES: &str = "What the options of the strategy promise";
const HEALING: &str = "The checks at the end of a run";
const CHECKS: &str = "The liveness checks of a scenario or a campaign";
const PROGRAMS: &str = "The rules for node programs";
const CLUSTERS: &str = "The rules for clusters";

/// The rules that built-in replicas check themselves.
const OF_REPLICAS: &[Rule] = &[
    Rule { name: "No Panics", says: "No handler of a replica panics.", source: "Anachron" },
    Rule {
        name: "Leader Append-Only",
        says: "A leader never loses or overwrites an entry of its own log.",
        source: "Ongaro and Ousterhout 2014, Figure 3",
    },
    Rule {
        name: "one value per slot",
        says: "A node never learns two different values for one slot.",
        source: "Lamport 2001, section 2.1",
    },
    Rule {
        name: "no answer before its round",
        says: "A leader receives no response for a heartbeat round that it has not started.",
        source: "Ongaro 2014, section 6.4",
    },
    Rule {
        name: "Timestamp Uniqueness",
        says: "No two requests of a total order broadcast have the same timestamp.",
        source: "Lamport 1978",
    },
    Rule {
        name: "FIFO Order",
        says: "A sequencer's log has each sender's messages once, in the order in which they were sent.",
        source: "Défago, Schiper and Urbán 2004",
    },
    Rule {
        name: "committed operations survive view changes",
        says: "The log of a new view has every operation that was committed in an earlier one.",
        source: "Liskov and Cowling 2012, section 8.1",
    },
];

/// The rules that are checked after a run.
const OF_RUNS: &[Rule] = &[
    Rule {
        name: "Consistency guarantee",
        says: "The history has the consistency level that its mode promises, such as causal consistency.",
        source: "The mode of the scenario",
    },
    Rule {
        name: "Read Validity",
        says: "A read returns only the initial value, or values that some operation has written.",
        source: PROMISES,
    },
    Rule {
        name: "Quorum Freshness",
        says: "If the read and write quorums overlap, a read returns no value that an acknowledged write had superseded before the \
            read began.",
        source: PROMISES,
    },
    Rule {
        name: "Write Durability",
        says: "After all faults have healed, the replicas hold no value that an acknowledged write has superseded.",
        source: PROMISES,
    },
    Rule {
        name: "Update Order",
        says: "The updates and the final reads are linearizable, even if other reads may be stale.",
        source: PROMISES,
    },
    Rule {
        name: "diverged",
        says: "After all faults have healed and the cluster is quiescent, all replicas of a key store the same value.",
        source: HEALING,
    },
    Rule {
        name: "vanished",
        says: "After all faults have healed, every replica stores each acknowledged write that no other write has superseded.",
        source: HEALING,
    },
    Rule { name: "stuck", says: "After all faults have healed, a new request completes.", source: HEALING },
    Rule {
        name: "locked-out",
        says: "After all faults have healed, each client that received responses earlier receives one again.",
        source: HEALING,
    },
    Rule {
        name: "incomplete",
        says: "After all faults have healed, every operation of a campaign's probe clients succeeds.",
        source: HEALING,
    },
    Rule {
        name: "silent",
        says: "The nodes do not stop responding to all clients for the rest of a run.",
        source: CHECKS,
    },
    Rule {
        name: "unanswered",
        says: "Every client that the scenario expects to be served receives its responses.",
        source: "The field `expect.available` of the scenario",
    },
    Rule {
        name: "step-limit",
        says: "A run of a campaign ends within its limit of steps. A run that does not usually has a storm of messages or timers.",
        source: "Anachron",
    },
    Rule {
        name: "completion",
        says: "After the faults have ended, a pending operation and a final read complete.",
        source: CHECKS,
    },
    Rule {
        name: "stable-leader",
        says: "A leader that can reach a majority is not deposed.",
        source: CHECKS,
    },
    Rule {
        name: "catch-up",
        says: "After the faults have ended, every follower catches up with the leader.",
        source: CHECKS,
    },
    Rule {
        name: "membership",
        says: "After the faults have ended, a requested change of the members completes.",
        source: CHECKS,
    },
    Rule {
        name: "handoff",
        says: "After all faults have healed, a node hands off each hint that it stores.",
        source: PROMISES,
    },
    Rule {
        name: "purge",
        says: "After all faults have healed, a replica purges each tombstone whose grace period has ended.",
        source: PROMISES,
    },
    Rule {
        name: "drill",
        says: "A feature does its job in a short test, which runs on a new cluster with the seed's options and only the faults that \
            its steps name. For example, a promoted node leads, and a sloppy quorum completes on fallback replicas. Two such \
            tests apply to the built-in strategies: a node that was asked gives some answer after healing, and an operation \
            without faults keeps to the number of message delays that its mode declares.",
        source: "`Description::drills`",
    },
];

/// The rules for node programs and for the servers of a cluster.
const OF_PROCESSES: &[Rule] = &[
    Rule { name: "a node starts", says: "The program of a node can be executed.", source: PROGRAMS },
    Rule {
        name: "a node stays up",
        says: "The process of a node does not exit or crash unless a fault kills it.",
        source: PROGRAMS,
    },
    Rule {
        name: "a node comes to rest",
        says: "After it has handled a message or a timer, the process of a node waits for the next one.",
        source: PROGRAMS,
    },
    Rule {
        name: "a node answers `init`",
        says: "A node responds to `init` with `init_ok`.",
        source: PROGRAMS,
    },
    Rule {
        name: "a node answers `topology`",
        says: "A node responds to `topology` with `topology_ok`.",
        source: PROGRAMS,
    },
    Rule {
        name: "a node has few threads",
        says: "The process of a node stays within the limit of threads.",
        source: PROGRAMS,
    },
    Rule {
        name: "standard output is for messages",
        says: "Each line that a node writes to standard output is a message. Logs belong on standard error.",
        source: PROGRAMS,
    },
    Rule {
        name: "messages have a receiver",
        says: "The `dest` of a message is a node, a client or a service that exists.",
        source: PROGRAMS,
    },
    Rule {
        name: "messages have a sender",
        says: "The `src` of a message is a node or a client that exists.",
        source: PROGRAMS,
    },
    Rule {
        name: "no message storm",
        says: "The messages between nodes do not keep causing further messages without end.",
        source: PROGRAMS,
    },
    Rule {
        name: "nodes talk by messages",
        says: "A node communicates only through standard input and output, and opens no network connection.",
        source: PROGRAMS,
    },
    Rule {
        name: "nodes use no services",
        says: "In a test that forbids the built-in services, a node sends them no message.",
        source: PROGRAMS,
    },
    Rule {
        name: "a command keeps running",
        says: "The command of a server does not exit unless a fault or an action stops it.",
        source: CLUSTERS,
    },
    Rule {
        name: "no process crashes",
        says: "No process in a cluster crashes, unless a fault kills it.",
        source: CLUSTERS,
    },
];

/// Returns all rules.
pub fn rules() -> impl Iterator<Item = Rule> {
    let monitored = INVARIANTS.iter().copied().flatten();
    let monitored = monitored.map(|invariant| Rule {
        name: invariant.name,
        says: invariant.says,
        source: invariant.source,
    });
    let named = [OF_REPLICAS, OF_RUNS, OF_PROCESSES].into_iter().flatten().copied();
    monitored.chain(OBLIGATION_RULES).chain(named)
}
