//! One of Redlock's independent nodes, which stores keys that are set if absent and expire automatically.
//!
//! It models the Redis commands used for locking (Redis documentation, *Distributed Locks with Redis*).
//! `SET key random NX PX ttl` is [`Operation::Claim`], the script that deletes a key if it still has the same
//! value is [`Operation::Resign`], and `DEL` is [`Operation::Delete`]. Instances never communicate with each
//! other.
//!
//! Redis expires keys by the wall clock, so a forward clock jump expires them early (Kleppmann 2016). By
//! default it also keeps keys only in memory. [`Restart`] selects one of three recovery modes, including the
//! delayed restart that the Redis documentation recommends.

use anachron_node::{Answer, Context, Disk, Refusal, Replica, Request, StepFact, View};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Key, NodeId, Operation, Reply, Value, VirtualDuration, VirtualTime};

/// What happens to an instance's locks when it restarts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Restart {
    /// The locks are lost, because they were only in memory.
    Empty,
    /// The locks survive, because each one is persisted before it is granted (`appendfsync always`).
    Persisted,
    /// The locks are lost, but the instance stays unavailable until every lock that it may have granted has
    /// expired.
    Delayed,
}

/// The settings of an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InstanceConfig {
    /// The time to live of a key.
    pub ttl: VirtualDuration,
    /// What happens to the locks on restart.
    pub restart: Restart,
}

/// The value and expiry time of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Entry {
    value: Value,
    /// The expiry time, by this node's wall clock.
    expires: i64,
}

/// One independent Redlock node.
#[derive(Debug)]
pub struct Instance {
    config: InstanceConfig,
    entries: SortedMap<Key, Entry>,
    /// The local time until which this node ignores requests.
    unavailable_until: VirtualTime,
}

/// An instance's journal record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum InstanceRecord {
    /// The node has booted, so any later boot is a restart.
    Started,
    /// A key was set.
    Set {
        /// The key.
        key: Key,
        /// The value.
        value: Value,
        /// The expiry time, by the wall clock.
        expires: i64,
    },
    /// A key was deleted.
    Deleted {
        /// The key.
        key: Key,
    },
}

/// An uninhabited type, because instances have no messages or timers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Never {}

impl Instance {
    fn persist(&self, record: InstanceRecord, cx: &mut Context<'_, Self>) {
        if self.config.restart == Restart::Persisted {
            cx.append(record);
            cx.sync();
        }
    }

    fn delete(&mut self, key: Key, cx: &mut Context<'_, Self>) {
        self.entries.remove(&key);
        self.persist(InstanceRecord::Deleted { key }, cx);
    }
}

impl Replica for Instance {
    type Config = InstanceConfig;
    type Message = Never;
    type Timer = Never;
    type Record = InstanceRecord;

    fn boot(config: &InstanceConfig, disk: Disk<'_, InstanceRecord>, cx: &mut Context<'_, Self>) -> Self {
        let mut node =
            Self { config: config.clone(), entries: SortedMap::new(), unavailable_until: VirtualTime::ZERO };
        for record in disk.records {
            match record {
                InstanceRecord::Started => {}
                InstanceRecord::Set { key, value, expires } => {
                    node.entries.insert(*key, Entry { value: value.clone(), expires: *expires });
                }
                InstanceRecord::Deleted { key } => {
                    node.entries.remove(key);
                }
            }
        }
        // Replies wait for a sync, so a node without a `Started` record cannot have granted a lock.
        if disk.records.is_empty() && !disk.torn_tail {
            cx.append(InstanceRecord::Started);
        } else if config.restart == Restart::Delayed {
            node.unavailable_until = cx.now() + config.ttl;
            let until = node.unavailable_until;
            cx.note(|| {
                format!(
                    "delays its restart until {until} local time, when all earlier locks will have expired"
                )
            });
        }
        cx.sync();
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        // Ignore requests during a delayed restart.
        if cx.now() < self.unavailable_until {
            return;
        }
        let Request { id, key, operation } = request;
        let now = cx.wall_clock();
        if self.entries.get(&key).is_some_and(|entry| entry.expires <= now) {
            cx.fact(|| StepFact::LockExpired(self.entries[&key].value.clone(), self.config.ttl));
            self.delete(key, cx);
            cx.note(|| "expires a lock".to_owned());
        }
        let answer = match operation {
            Operation::Claim(value) => {
                // `NX` fails even for the key's owner, because the existing key would expire before the new
                // lock does.
                let is_free = !self.entries.contains_key(&key);
                if is_free {
                    let ttl = i64::try_from(self.config.ttl.0).expect("the time to live fits in i64");
                    let expires = now.saturating_add(ttl);
                    self.persist(InstanceRecord::Set { key, value: value.clone(), expires }, cx);
                    self.entries.insert(key, Entry { value, expires });
                }
                Answer::Ok(Reply::Answer(is_free))
            }
            Operation::Resign(value) => {
                let is_owner = self.entries.get(&key).is_some_and(|entry| entry.value == value);
                if is_owner {
                    self.delete(key, cx);
                }
                Answer::Ok(Reply::Answer(is_owner))
            }
            Operation::Delete => {
                self.delete(key, cx);
                Answer::Ok(Reply::Done)
            }
            _ => Answer::Refused(Refusal::Unsupported),
        };
        cx.reply_after_sync(cx.appended(), id, answer);
    }

    fn on_message(&mut self, _: NodeId, message: Never, _: &mut Context<'_, Self>) {
        match message {}
    }

    fn on_timer(&mut self, timer: Never, _: &mut Context<'_, Self>) {
        match timer {}
    }

    fn view(&self) -> View {
        View { role: "instance", ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.entries.iter().map(|(&key, entry)| (key, entry.value.clone())).collect()
    }
}
