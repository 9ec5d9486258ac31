//! A key-value store with a fixed primary. It is linearizable, but unavailable while the primary is down.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash, Hasher};

use anachron::strategy::{
    Answer, Applied, Context, Disk, Initial, Key, NodeId, Operation, Quorums, Refusal, Replica, Reply,
    Request, Value, View, VirtualDuration,
};

const PRIMARY: NodeId = NodeId(0);

/// What every node is told when it boots.
#[derive(Clone, Debug)]
pub(crate) struct Config {
    pub(crate) poll_interval: VirtualDuration,
    /// The values of the keys that have not been written.
    pub(crate) initial: Initial,
}

/// The network may drop, delay, duplicate and reorder these.
#[derive(Clone, Hash, Debug)]
pub(crate) enum Message {
    /// A backup asks for the writes from this position in the log.
    Poll { start: usize },
    /// The primary's response.
    Writes { start: usize, writes: Vec<Request> },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct PollTimer;

#[derive(Debug)]
pub(crate) struct Store {
    config: Config,
    is_primary: bool,
    log: Vec<Request>,
    values: BTreeMap<Key, Value>,
    digest: DefaultHasher,
}

impl Store {
    fn apply(&mut self, write: Request) {
        if let Operation::Write(value) = &write.operation {
            self.values.insert(write.key, value.clone());
        }
        write.hash(&mut self.digest);
        self.log.push(write);
    }

    fn persist(&mut self, write: Request, cx: &mut Context<'_, Self>) {
        cx.append(write.clone());
        cx.sync();
        self.apply(write);
    }
}

impl Replica for Store {
    type Config = Config;
    type Message = Message;
    type Timer = PollTimer;
    type Record = Request;

    fn boot(config: &Config, disk: Disk<'_, Request>, cx: &mut Context<'_, Self>) -> Self {
        let mut store = Self {
            config: config.clone(),
            is_primary: cx.me() == PRIMARY,
            log: Vec::new(),
            values: BTreeMap::new(),
            digest: DefaultHasher::new(),
        };
        for write in disk.records {
            store.apply(write.clone());
        }
        // Records that have survived a kill may still be only in the page cache.
        cx.sync();
        if !store.is_primary {
            cx.set_timer(PollTimer, config.poll_interval);
        }
        store
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let id = request.id;
        // Let a backup serve reads, and the test finds a stale one.
        if !self.is_primary {
            return cx.refuse(id, Refusal::NotLeader { leader: Some(PRIMARY) });
        }
        let reply = match request.operation {
            Operation::Read => {
                let initial = self.config.initial.get(request.key);
                Reply::Value(self.values.get(&request.key).unwrap_or(initial).clone())
            }
            // A client retries with the same ID, and its write must not take effect twice.
            Operation::Write(_) if self.log.iter().any(|write| write.id == id) => Reply::Done,
            Operation::Write(_) => {
                self.persist(request, cx);
                Reply::Done
            }
            _ => return cx.refuse(id, Refusal::Unsupported),
        };
        // A crash must not undo what a client has seen, so even a read waits for the disk.
        cx.reply_after_sync(cx.appended(), id, Answer::Ok(reply));
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Poll { start } if start < self.log.len() => {
                let writes = self.log[start..].to_vec();
                cx.send_after_sync(cx.appended(), from, Message::Writes { start, writes });
            }
            Message::Writes { start, writes } if start == self.log.len() => {
                for write in writes {
                    self.persist(write, cx);
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, _: PollTimer, cx: &mut Context<'_, Self>) {
        cx.send(PRIMARY, Message::Poll { start: self.log.len() });
        cx.set_timer(PollTimer, self.config.poll_interval);
    }

    fn view(&self) -> View {
        View { role: if self.is_primary { "primary" } else { "backup" }, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.values.clone().into_iter().collect()
    }

    /// Lets `explore` recognize a state that it has seen.
    fn whole_state(&self) -> Option<&dyn Debug> {
        Some(self)
    }

    /// Lets the simulator check that all nodes apply the same writes in the same order.
    fn applied(&self) -> Option<Applied> {
        // The primary applies a write before it is durable, so a crash may still undo it.
        (!self.is_primary).then(|| Applied { changes: self.log.len() as u64, digest: self.digest.finish() })
    }

    /// Lets it check that a node keeps what it has sent, even after a restart.
    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        let Message::Writes { start, writes } = message else { return None };
        Some(self.log.get(*start..).is_some_and(|kept| kept.starts_with(writes)))
    }

    /// Lets it check that each acknowledged write is on a disk. With failover, reads need a quorum too.
    fn quorums(&self, _: &Config, _: usize) -> Quorums {
        Quorums::NONE.with_durable(1)
    }
}

#[test]
fn tolerates_faults() {
    let config = Config { poll_interval: VirtualDuration::millis(50), initial: Initial::default() };
    anachron::strategy::campaign::<Store>(config)
        .description(&super::description::DESCRIPTION)
        .seeds(0..100)
        .assert();
}
