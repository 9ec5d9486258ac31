//! Process order: the order in which each client performed its operations.
//!
//! ```text
//! c1: w(1)?  r→0        w(1) timed out, so it does not precede the read
//! c2:             r→1
//! ```
//!
//! Each client is a session. Its successful operations form a chain in call order. An operation follows the
//! previous one even if it is called at the timestamp at which that operation returned, because a client has
//! only one operation in progress. (In real time the two are concurrent, so such a history can be
//! linearizable and still violate process order.)
//!
//! An operation of unknown outcome follows everything that its client had completed, but precedes nothing:
//! the client moved on, and the request may take effect later. Each such operation forms a separate chain.
//! Otherwise a linearizable history like the one above would not be sequentially consistent.

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, OperationId, Outcome};

use crate::table::to_u32;

/// The location of an operation in process order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Location {
    /// The session, as an index into [`Sessions::clients`]. A successful operation belongs to the chain with
    /// the same index.
    pub(super) session: u32,
    pub(super) chain: u32,
    pub(super) position: u32,
    /// The index of the client's last successful operation before this one.
    pub(super) previous: Option<u32>,
}

/// Operations partitioned into chains.
#[derive(Clone, Debug)]
pub(super) struct Sessions {
    /// The location of each operation, in input order.
    pub(super) locations: Vec<Location>,
    /// Chains of operation indices: one per session, followed by one per operation of unknown outcome.
    pub(super) chains: Vec<Vec<u32>>,
    pub(super) clients: Vec<ClientId>,
}

impl Sessions {
    /// Partitions the operations into chains. None of them may have failed.
    pub(super) fn new(history: &History, ids: &[OperationId]) -> Self {
        Self::by_client(history, ids, |client| client)
    }

    /// Like [`new`](Self::new), but puts every part of a split operation in the session of the client that
    /// called it.
    pub(super) fn with_split_operations(history: &History, ids: &[OperationId]) -> Self {
        let callers = callers(history);
        Self::by_client(history, ids, |client| callers.get(&client).copied().unwrap_or(client))
    }

    fn by_client(history: &History, ids: &[OperationId], caller: impl Fn(ClientId) -> ClientId) -> Self {
        let mut clients: Vec<ClientId> = ids.iter().map(|&id| caller(history.record(id).client)).collect();
        anachron_sorted::ascending(&mut clients);
        clients.dedup();
        let mut by_client: Vec<u32> = (0..to_u32(ids.len())).collect();
        anachron_sorted::by_key(&mut by_client, |&index| {
            let id = ids[index as usize];
            let record = history.record(id);
            (caller(record.client), record.call, record.end.unwrap_or(record.call), id)
        });
        let mut chains: Vec<Vec<u32>> = vec![Vec::new(); clients.len()];
        let placeholder = Location { session: 0, chain: 0, position: 0, previous: None };
        let mut locations = vec![placeholder; ids.len()];
        for index in by_client {
            let record = history.record(ids[index as usize]);
            let session = clients.binary_search(&caller(record.client)).expect("every client was collected");
            let previous = chains[session].last().copied();
            let (chain, position) = if matches!(record.outcome, Outcome::Ok(_)) {
                chains[session].push(index);
                (session, chains[session].len() - 1)
            } else {
                chains.push(vec![index]);
                (chains.len() - 1, 0)
            };
            locations[index as usize] = Location {
                session: to_u32(session),
                chain: to_u32(chain),
                position: to_u32(position),
                previous,
            };
        }
        Self { locations, chains, clients }
    }
}

/// Maps the synthetic client of each part of a split operation to the client that called the operation.
///
/// Some recorded operations are split into several parts. The parts overlap in real time, so each has a
/// separate client: `c, take 2` for one of the dequeues that make up a drain, and `c, answer` for the
/// response to a put that may have succeeded. The synthetic clients of Kafka-style polls (`c, poll 2`) are
/// not mapped.
fn callers(history: &History) -> SortedMap<ClientId, ClientId> {
    let clients: SortedMap<&str, ClientId> = history.clients.iter().zip((0..).map(ClientId)).collect();
    let caller = |name: &str| {
        let (caller, part) = name.rsplit_once(", ")?;
        let is_take = part.strip_prefix("take ").is_some_and(|number| number.parse::<u64>().is_ok());
        clients.get(caller).copied().filter(|_| is_take || part == "answer")
    };
    clients.iter().filter_map(|(name, &client)| Some((client, caller(name)?))).collect()
}
