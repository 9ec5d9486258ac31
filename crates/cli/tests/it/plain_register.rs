//! A custom protocol that declares nothing: a register with majority quorums, whose options select a bug and how much it reveals.

use std::collections::BTreeMap;

use anachron::scenarios::{Change, Flags, Source};
use anachron::strategy::*;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bug {
    None,
    /// A query drops the answer that completes its quorum.
    IgnoresLastAnswer,
    /// A node confirms a version before it has synced it.
    ConfirmsEarly,
    /// A coordinator needs an answer from every node.
    WaitsForAll,
    /// A node that has restarted never sets its timer again.
    LosesTimer,
}

#[derive(Clone)]
pub(crate) struct Config {
    bug: Bug,
    shows_values: bool,
}

#[derive(Clone, Default, Hash, Debug)]
struct Version((u64, u64), Value);

#[derive(Clone, Hash, Debug)]
enum Message {
    Query(u64, Request),
    Answer(u64, Version),
    Store(Option<u64>, Key, Version),
    Stored(u64),
}

struct Round {
    request: Request,
    version: Version,
    is_storing: bool,
    quorum: Vec<NodeId>,
}

/// If `NAMES_QUERIES` is set, the summary of a query names its request. That of its answer never does.
struct Register<const NAMES_QUERIES: bool> {
    bug: Bug,
    shows_values: bool,
    versions: BTreeMap<Key, Version>,
    rounds: BTreeMap<u64, Round>,
}

const INTERVAL: VirtualDuration = VirtualDuration::millis(100);

impl<const NAMES_QUERIES: bool> Register<NAMES_QUERIES> {
    fn send_round(&self, id: u64, cx: &mut Context<'_, Self>) {
        let Round { request, version, is_storing, .. } = &self.rounds[&id];
        for node in (0..cx.nodes()).map(NodeId::from_index) {
            if *is_storing {
                cx.send(node, Message::Store(Some(id), request.key, version.clone()));
            } else {
                cx.send(node, Message::Query(id, request.clone()));
            }
        }
    }

    /// Counts an answer, and returns its round and whether that now has a quorum.
    fn count(&mut self, id: u64, from: NodeId, is_storing: bool, nodes: usize) -> Option<(&mut Round, bool)> {
        let needed = if self.bug == Bug::WaitsForAll { nodes } else { nodes / 2 + 1 };
        let round = self.rounds.get_mut(&id).filter(|round| round.is_storing == is_storing)?;
        if !round.quorum.contains(&from) {
            round.quorum.push(from);
        }
        let is_complete = round.quorum.len() >= needed;
        Some((round, is_complete))
    }

    fn store(&mut self, key: Key, version: &Version) -> bool {
        let is_newer = version.0 > self.versions.get(&key).map_or((0, 0), |old| old.0);
        if is_newer {
            self.versions.insert(key, version.clone());
        }
        is_newer
    }
}

impl<const NAMES_QUERIES: bool> Replica for Register<NAMES_QUERIES> {
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Record = (Key, Version);

    fn boot(config: &Config, disk: Disk<'_, Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        let &Config { bug, shows_values } = config;
        let mut register = Self { bug, shows_values, versions: BTreeMap::new(), rounds: BTreeMap::new() };
        for (key, version) in disk.records {
            register.store(*key, version);
        }
        cx.sync();
        if bug != Bug::LosesTimer || disk.records.is_empty() {
            cx.set_timer((), INTERVAL);
        }
        register
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if !matches!(request.operation, Operation::Read | Operation::Write(_)) {
            return cx.refuse(request.id, Refusal::Unsupported);
        }
        let id = cx.random().bits() >> 24;
        self.rounds.insert(
            id,
            Round { request, version: Version::default(), is_storing: false, quorum: Vec::new() },
        );
        self.send_round(id, cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        let bug = self.bug;
        match message {
            Message::Query(id, request) => {
                let version = self.versions.get(&request.key).cloned().unwrap_or_default();
                cx.send(from, Message::Answer(id, version));
            }
            Message::Answer(id, version) => {
                let Some((round, is_complete)) = self.count(id, from, false, cx.nodes()) else { return };
                if version.0 > round.version.0 && !(is_complete && bug == Bug::IgnoresLastAnswer) {
                    round.version = version;
                }
                if is_complete {
                    if let Operation::Write(value) = &round.request.operation {
                        round.version = Version((round.version.0.0 + 1, id), value.clone());
                    }
                    round.is_storing = true;
                    round.quorum.clear();
                    self.send_round(id, cx);
                }
            }
            Message::Store(id, key, version) => {
                if self.store(key, &version) {
                    cx.append((key, version));
                    cx.sync();
                }
                match id {
                    Some(id) if bug == Bug::ConfirmsEarly => cx.send(from, Message::Stored(id)),
                    Some(id) => cx.send_after_sync(cx.appended(), from, Message::Stored(id)),
                    None => {}
                }
            }
            Message::Stored(id) => {
                if let Some((_, true)) = self.count(id, from, true, cx.nodes()) {
                    let Round { request, version, .. } = self.rounds.remove(&id).unwrap();
                    let reply =
                        if request.operation.is_read() { Reply::Value(version.1) } else { Reply::Done };
                    cx.reply(request.id, Answer::Ok(reply));
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        for &id in self.rounds.keys() {
            self.send_round(id, cx);
        }
        for (&key, version) in &self.versions {
            cx.multicast(Message::Store(None, key, version.clone()));
        }
        cx.set_timer((), INTERVAL);
    }

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.versions.iter().map(|(&key, version)| (key, version.1.clone())).collect()
    }

    fn state(&self, state: &mut State) {
        for (key, value) in self.contents().into_iter().filter(|_| self.shows_values) {
            state.set(Property::Value(key), value);
        }
    }

    fn summary(message: &Message) -> Summary {
        match message {
            Message::Query(_, request) if NAMES_QUERIES => Summary::from_debug(message).about(request.id),
            _ => Summary::from_debug(message),
        }
    }
}

const fn plain_entry<const NAMES_QUERIES: bool>(name: &'static str, modes: &'static [Mode]) -> StrategyEntry {
    let entry = StrategyEntry::new(name, |options| {
        let bugs = [
            ("none", Bug::None),
            ("ignores-last-answer", Bug::IgnoresLastAnswer),
            ("confirms-early", Bug::ConfirmsEarly),
            ("waits-for-all", Bug::WaitsForAll),
            ("loses-timer", Bug::LosesTimer),
        ];
        let config = Config {
            bug: options.choice("bug", &bugs, Bug::None)?,
            shows_values: options.flag("values", false)?,
        };
        Ok(Box::new(Configured::<Register<NAMES_QUERIES>>(config)))
    });
    StrategyEntry { options: OPTIONS, modes, ..entry }
}

const OPTIONS: &[OptionDoc] = &[
    OptionDoc { name: "bug", values: "a name", default: "none", meaning: "the bug" },
    OptionDoc {
        name: "values",
        values: "true or false",
        default: "false",
        meaning: "whether the state has the values",
    },
];

const MODE: Mode = Mode { retries: Retries::GiveUp, ..Mode::BASE };

static STRATEGIES: [StrategyEntry; 2] = [
    plain_entry::<false>("silent", &[Mode { name: "silent", ..MODE }]),
    plain_entry::<true>("terse", &[Mode { name: "terse", ..MODE }]),
];

/// Returns the scenario of three nodes of `silent`, which has no summaries, or of `terse`, which has some.
pub(crate) fn source(strategy: &str, bug: &str, shows_values: bool) -> Source {
    let mut flags = Flags::default();
    flags.strategies = vec![strategy.to_owned()];
    let options = [
        Change::new("strategy.options.bug", bug),
        Change::new("strategy.options.values", &shows_values.to_string()),
    ];
    flags.to_source(&STRATEGIES).unwrap().with_changes(&options, &[]).unwrap()
}
