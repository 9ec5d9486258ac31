//! The primary-backup protocol of Alsberg and Day (*A Principle for Resilient Sharing of Distributed Resources*, ICSE 1976).
//!
//! The primary orders writes and the backup responds to the client. A response therefore means that both nodes have the write,
//! and takes three message delays instead of four.
//!
//! The protocol is linearizable under any message faults and crashes, provided that the backup serves all reads. There is no
//! failover, so writes do not complete while either node is down.

use std::collections::BTreeMap;

use anachron::strategy::{
    Answer, Claim, Context, Datum, Disk, Initial, Key, NodeId, Operation, OperatorCommand, Position, Refusal,
    Replica, Reply, Request, State, Summary, Value, View, VirtualDuration,
};

const PRIMARY: NodeId = NodeId(0);
const BACKUP: NodeId = NodeId(1);

/// If more writes than this are unacknowledged, the primary resends the oldest of them on each new acknowledgement.
const MAX_BACKLOG: u64 = 20;

/// The nodes that serve reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reads {
    /// The backup. The primary forwards reads to it.
    Backup,
    /// The node that receives the request. This is not linearizable.
    Any,
}

/// The configuration of both nodes.
#[derive(Clone, Debug)]
pub struct Config {
    /// The nodes that serve reads.
    pub reads: Reads,
    /// How long the primary waits before it resends unacknowledged writes.
    pub resend_interval: VirtualDuration,
    /// The value of each key before its first write.
    pub initial: Initial,
    /// An injected bug: the primary responds to a write without waiting for the backup.
    pub reply_at_primary: bool,
    /// An injected bug: a read returns a write that is not yet durable.
    pub read_before_sync: bool,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            reads: Reads::Backup,
            resend_interval: VirtualDuration::millis(50),
            initial: Initial::default(),
            reply_at_primary: false,
            read_before_sync: false,
        }
    }
}

/// Messages between the two nodes.
#[derive(Clone, Hash, Debug)]
pub enum Message {
    /// Replicates a write to the backup.
    Update { number: u64, request: Request },
    /// Acknowledges that all writes up to this one are durable on the backup.
    Ack { number: u64 },
    /// Forwards a client request to the other node.
    Forward(Request),
}

/// The timer on which the primary resends unacknowledged writes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Resend;

/// One of the two nodes.
pub struct PrimaryBackup {
    config: Config,
    /// `primary` or `backup`.
    role: &'static str,
    /// All writes, in the order chosen by the primary. Sequence numbers start at 1.
    log: Vec<Request>,
    /// The result of applying the log.
    values: BTreeMap<Key, Value>,
    /// The number of writes that the backup has acknowledged. Used only by the primary.
    acknowledged: u64,
}

impl PrimaryBackup {
    fn last_number(&self) -> u64 {
        self.log.len() as u64
    }

    /// Applies a write and appends it to the in-memory log.
    fn apply(&mut self, request: Request) {
        if let Operation::Write(value) = &request.operation {
            self.values.insert(request.key, value.clone());
        }
        self.log.push(request);
    }

    /// Appends a write to the disk, starts a sync, and applies the write.
    fn persist(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        cx.append(request.clone());
        cx.sync();
        self.apply(request);
    }

    /// On the primary: assigns a sequence number to a write and replicates it.
    fn sequence_write(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        // A retry keeps its sequence number, and the backup responds to it again. It must not postpone the timer.
        let existing = self.log.iter().position(|write| write.id == request.id);
        let number = existing.map_or(self.last_number() + 1, |index| index as u64 + 1);
        let id = request.id;
        if existing.is_none() {
            self.persist(request.clone(), cx);
            cx.set_timer(Resend, self.config.resend_interval);
        }
        cx.send_after_sync(cx.appended(), BACKUP, Message::Update { number, request });
        if self.config.reply_at_primary {
            cx.reply_after_sync(cx.appended(), id, Answer::Ok(Reply::Done));
        }
    }

    /// On the backup: stores a write if it is next in sequence, and responds to the client.
    fn store_write(&mut self, number: u64, request: Request, cx: &mut Context<'_, Self>) {
        let id = request.id;
        if number == self.last_number() + 1 {
            self.persist(request, cx);
        }
        if number <= self.last_number() {
            // Even a duplicate must wait, because the original may not be durable yet.
            cx.reply_after_sync(cx.appended(), id, Answer::Ok(Reply::Done));
        }
        cx.send_after_sync(cx.appended(), PRIMARY, Message::Ack { number: self.last_number() });
    }

    /// Serves a read from local state.
    fn serve_read(&self, request: &Request, cx: &mut Context<'_, Self>) {
        let value = self.values.get(&request.key).unwrap_or(self.config.initial.get(request.key)).clone();
        // Wait until the value is durable, so that a crash cannot undo what the client saw.
        let position = if self.config.read_before_sync { Position(0) } else { cx.appended() };
        cx.reply_after_sync(position, request.id, Answer::Ok(Reply::Value(value)));
    }

    /// Handles a client request, or forwards it to the node that must handle it.
    fn route(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let target = match (&request.operation, self.config.reads) {
            (Operation::Write(_), _) => PRIMARY,
            (Operation::Read, Reads::Backup) => BACKUP,
            (Operation::Read, Reads::Any) => cx.me(),
            _ => return cx.refuse(request.id, Refusal::Unsupported),
        };
        if target != cx.me() {
            cx.send(target, Message::Forward(request));
        } else if request.operation.is_read() {
            self.serve_read(&request, cx);
        } else {
            self.sequence_write(request, cx);
        }
    }
}

impl Replica for PrimaryBackup {
    type Config = Config;
    type Message = Message;
    type Timer = Resend;
    type Record = Request;

    fn boot(config: &Config, disk: Disk<'_, Request>, cx: &mut Context<'_, Self>) -> Self {
        let mut node = Self {
            config: config.clone(),
            role: if cx.me() == PRIMARY { "primary" } else { "backup" },
            log: Vec::new(),
            values: BTreeMap::new(),
            acknowledged: 0,
        };
        for request in disk.records {
            node.apply(request.clone());
        }
        if !disk.records.is_empty() {
            cx.note(|| format!("restarts with {} writes on disk", disk.records.len()));
            // Records that survived a process crash may still be only in the page cache.
            cx.sync();
            if cx.me() == PRIMARY {
                cx.set_timer(Resend, config.resend_interval);
            }
        }
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        self.route(request, cx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Update { number, request } => self.store_write(number, request, cx),
            Message::Forward(request) => self.route(request, cx),
            Message::Ack { number } => {
                // The backup discards writes that arrive out of order, so the timer alone would take too long to clear a backlog.
                if number > self.acknowledged && self.last_number() > number + MAX_BACKLOG {
                    let request = self.log[usize::try_from(number).expect("the log is in memory")].clone();
                    cx.send_after_sync(
                        cx.appended(),
                        BACKUP,
                        Message::Update { number: number + 1, request },
                    );
                }
                self.acknowledged = self.acknowledged.max(number);
                if self.acknowledged == self.last_number() {
                    cx.cancel_timer(Resend);
                }
            }
        }
    }

    fn on_timer(&mut self, Resend: Resend, cx: &mut Context<'_, Self>) {
        for (number, request) in (1..).zip(&self.log).filter(|(number, _)| *number > self.acknowledged) {
            cx.send_after_sync(cx.appended(), BACKUP, Message::Update { number, request: request.clone() });
        }
        cx.set_timer(Resend, self.config.resend_interval);
    }

    fn on_operator(&mut self, _: OperatorCommand, cx: &mut Context<'_, Self>) {
        cx.note(|| "does not support failover".to_owned());
    }

    fn view(&self) -> View {
        View { role: self.role, commit: self.last_number(), ..View::default() }
    }

    fn state(&self, state: &mut State) {
        if self.role == "primary" {
            state.set("acknowledged by backup", self.acknowledged);
        }
        let log = self.log.iter().enumerate();
        state.log(0, log.map(|(index, request)| (index as u64 + 1, Datum::request(0, request))));
    }

    fn summary(message: &Message) -> Summary {
        match message {
            Message::Update { number, request } => {
                Summary::new("Update").entries([(*number, Datum::request(0, request))])
            }
            Message::Ack { number } => Summary::new("Ack").with("up to", *number),
            Message::Forward(request) => Summary::new("Forward").about(request.id),
        }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.values.iter().map(|(&key, value)| (key, value.clone())).collect()
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        match message {
            // The primary keeps this very write under this number, even after a restart.
            Message::Update { number, request } => {
                Some(self.log.get(usize::try_from(number - 1).ok()?) == Some(request))
            }
            Message::Ack { number } => Some(self.last_number() >= *number),
            Message::Forward(_) => None,
        }
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        if let Message::Update { number, request } = message {
            claim(Claim::decides(number, request));
        }
    }
}

#[cfg(test)]
mod tests {
    use anachron::strategy::Driver;

    use super::*;

    /// Runs a script and returns its lines, interleaved with the responses.
    fn run_script(config: Config, script: &str) -> String {
        Driver::<PrimaryBackup>::new(config, 2, 1)
            .run(&format!("show answers\nboot all\n{script}"))
            .unwrap_or_else(|error| panic!("{error}"))
    }

    #[test]
    fn the_backup_responds_once_the_write_is_durable_on_both_nodes() {
        let script = "request n1 c1#1 write x 5\nsync n1\ndeliver n1 n2\n# now the backup's disk\nsync n2";
        let output = run_script(Config::default(), script);
        assert!(output.ends_with("# now the backup's disk\n> sync n2\n  n2 answers c1#1 ok\n"), "{output}");
        let early = run_script(Config { reply_at_primary: true, ..Config::default() }, script);
        assert!(early.contains("> sync n1\n  n1 answers c1#1 ok\n"), "{early}");
    }

    #[test]
    fn a_write_that_overtakes_another_waits_for_the_resend() {
        let script = "autosync on\nrequest n1 c1#1 write x 1\nrequest n1 c2#1 write x 2\ndrop n1 n2\n\
                      deliver all\ntimer n1 Resend\ndeliver all\nrequest n1 c1#2 read x\ndeliver all\ncontents";
        let output = run_script(Config::default(), script);
        let responses: Vec<&str> = output.lines().filter(|line| line.starts_with("  n2 answers")).collect();
        assert_eq!(
            responses,
            ["  n2 answers c1#1 ok", "  n2 answers c2#1 ok", "  n2 answers c1#2 ok 2"],
            "{output}"
        );
        assert!(output.ends_with("  n1 holds x=2\n  n2 holds x=2\n"), "{output}");
    }

    #[test]
    fn a_read_waits_until_the_value_is_durable() {
        let script = "request n1 c1#1 write x 5\nsync n1\ndeliver n1 n2\nrequest n2 c2#1 read x\ncrash n2\n\
                      boot n2\nrequest n2 c2#2 read x";
        assert!(!run_script(Config::default(), script).contains("c2#1 ok"));
        let output = run_script(Config { read_before_sync: true, ..Config::default() }, script);
        assert!(
            output.contains("n2 answers c2#1 ok 5") && output.contains("n2 answers c2#2 ok null"),
            "{output}"
        );
    }

    #[test]
    fn a_retry_is_applied_once_and_acknowledged_twice() {
        let output = run_script(
            Config::default(),
            "autosync on\nrequest n1 c1#1 write x 1\ndeliver all\nrequest n1 c2#1 write x 2\ndeliver all\n\
             request n1 c1#1 write x 1\ndeliver all\ncontents",
        );
        assert_eq!(output.matches("n2 answers c1#1 ok").count(), 2, "{output}");
        assert!(output.ends_with("  n1 holds x=2\n  n2 holds x=2\n"), "{output}");
    }
}
