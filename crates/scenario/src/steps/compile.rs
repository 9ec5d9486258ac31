//! Turns the lines of a script into its steps, and into the clients, faults and commands that those steps schedule.

use std::collections::BTreeMap;

use anachron_environment::OperationKind;
use anachron_environment::script::{Attempt, Script, ScriptStep, StepAction};
use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualDuration, VirtualTime};
use serde_json::{Value as Json, json};

use super::alternatives::Statements;
use super::clauses::CallContext;
use super::faults::ActiveFault;
use super::keys::{Access, KeyUse, Keys, Place};
use super::logs::Logs;
use super::operations::Operation;
use super::sentence::{Caller, Sentence, example_of};
use super::setup;
use super::words::{LineError, Word, Words};
use crate::resolve::{LEADER, MODELS};
use crate::suggest::similar_hint;

const MAX_STEPS: usize = 1_000;

/// The time that all `wait` steps may take together, so that the whole trace fits in memory.
const MAX_WAIT: VirtualDuration = VirtualDuration::secs(300);

/// An element of a scenario's field, with the index of the line that it comes from.
pub(super) struct Element {
    pub(super) line: usize,
    pub(super) value: Json,
}

pub(super) struct Client {
    /// The name in the script.
    pub(super) typed: String,
    /// The name in the scenario, which differs if the typed one stands for a node.
    pub(super) name: String,
    pub(super) operations: Vec<Element>,
}

/// The result of reading a script.
#[derive(Default)]
pub(super) struct Compiler<'n> {
    pub(super) nodes: &'n [String],
    pub(super) script: Script,
    pub(super) clients: Vec<Client>,
    /// The first client with each name, in lower case.
    pub(super) clients_by_name: BTreeMap<String, ClientId>,
    pub(super) keys: Keys,
    /// The kinds of the operations so far.
    pub(super) kinds: Vec<OperationKind>,
    /// The kinds of the operations in all lines.
    pub(super) declared_kinds: Vec<OperationKind>,
    pub(super) initial: Option<Element>,
    pub(super) faults: Vec<Element>,
    pub(super) operator: Vec<Element>,
    /// What the script states about other strategies.
    pub(super) alternatives: Vec<Statements>,
    /// Whether some line injects a bug.
    pub(super) injects_bugs: bool,
    /// The errors, each with the index of its line.
    pub(super) errors: Vec<(usize, LineError)>,
    /// The keywords of the lines that may occur only once.
    seen: Vec<&'static str>,
    pub(super) active: Vec<ActiveFault>,
    /// Whether given logs or an option may keep the first node from leading at the start.
    pub(super) has_other_leader: bool,
    /// Whether the echo of a step is [canonical](super::canonical), rather than close to its line.
    pub(super) is_canonical: bool,
    /// For the canonical echo, the node that gets the request of each step, if it is known.
    pub(super) receivers: Vec<Option<NodeId>>,
    /// The number of `partition` and `isolate` steps in all lines, in each stretch between two `heal` steps.
    pub(super) splits: Vec<usize>,
    logs: Logs,
    waited: VirtualDuration,
    pub(super) line: usize,
}

impl<'n> Compiler<'n> {
    /// Reads a script for a cluster with these nodes.
    pub(super) fn run<'l>(lines: impl Iterator<Item = &'l str>, nodes: &'n [String]) -> Self {
        Self::new(nodes).read(lines)
    }

    pub(super) fn new(nodes: &'n [String]) -> Self {
        Self { nodes, splits: vec![0], ..Self::default() }
    }

    pub(super) fn read<'l>(self, lines: impl Iterator<Item = &'l str>) -> Self {
        let mut compiler = self;
        let nodes = compiler.nodes;
        let lines: Vec<_> = lines.map(|line| compiler.declare(line)).collect();
        compiler.script.has_ordered_lists = compiler.declared_kinds.iter().any(|kind| {
            matches!(kind, OperationKind::Append | OperationKind::Enqueue | OperationKind::Transaction)
        });

        for (index, line) in lines.into_iter().enumerate() {
            compiler.line = index;
            if let Err(error) =
                line.and_then(|(sentence, mut words)| compiler.read_line(&sentence, &mut words))
            {
                compiler.errors.push((index, error));
            }
            if compiler.script.steps.len().max(compiler.errors.len()).max(compiler.keys.names.len())
                > MAX_STEPS
            {
                let message = format!("a script can have at most {MAX_STEPS} steps, and as many keys");
                compiler.errors.push((index, LineError::new(0, message)));
                break;
            }
        }
        compiler.finish_initial();
        compiler.script.states_verdict = compiler.seen.contains(&"expect");
        super::expectations::sort(&mut compiler.script);
        compiler.script.start = std::mem::take(&mut compiler.logs).finish(nodes.len());
        compiler.script.nodes = nodes.to_vec();
        compiler.script.clients = compiler.clients.iter().map(|client| client.typed.clone()).collect();
        compiler
    }

    /// Returns the time at which the next step starts.
    pub(super) fn now(&self) -> VirtualTime {
        self.script.steps.last().map_or(VirtualTime(ScriptStep::LENGTH.0), |step| step.end)
    }

    pub(super) fn time_text(&self) -> Json {
        format!("{}ns", self.now().0).into()
    }

    /// Reads the start of a line, and notes what other lines need to know of it: its client and its keys.
    fn declare<'l>(&mut self, line: &'l str) -> Result<(Sentence<'l>, Words<'l>), LineError> {
        let mut words = Words::new(line)?;
        let sentence = Sentence::read(&mut words, self.nodes)?;
        let assigned = words.rest().windows(2).filter(|pair| pair[1].is("=")).map(|pair| pair[0]);

        match &sentence {
            Sentence::Setup("strategy", _) => {
                self.has_other_leader |=
                    assigned.into_iter().any(|option| option.text.to_lowercase().ends_with("leader"));
            }
            Sentence::Setup("inject", _) => self.injects_bugs = true,
            Sentence::Keyword("log" | "term", _) => self.has_other_leader = true,
            Sentence::Keyword("heal", _) => self.splits.push(0),
            Sentence::Keyword("partition" | "isolate", _) => *self.splits.last_mut().expect("a stretch") += 1,
            Sentence::Keyword("initially", _) => {
                for word in assigned {
                    let place = Place::BeforeEquals;
                    self.keys.declare(KeyUse { word, access: Access::Updates, place, has_article: false });
                }
            }
            Sentence::Call(caller, operation) => {
                operation.keys.iter().for_each(|&key| self.keys.declare(key));
                if !self.declared_kinds.contains(&operation.verb.kind) {
                    self.declared_kinds.push(operation.verb.kind);
                }
                if self.clients.len() <= MAX_STEPS {
                    self.client(caller.name);
                }
            }
            _ => {}
        }
        Ok((sentence, words))
    }

    fn read_line(&mut self, sentence: &Sentence<'_>, words: &mut Words<'_>) -> Result<(), LineError> {
        let (result, example) = match *sentence {
            Sentence::Empty => return Ok(()),
            Sentence::Setup(keyword, first) => {
                let result = self.require_first(keyword, first).and_then(|()| setup::read(keyword, words));
                (result.map(drop), example_of(keyword))
            }
            Sentence::Expectation => (self.read_expectation(words), "expect n2 leads"),
            Sentence::Keyword(keyword @ ("initially" | "log" | "term"), first) => {
                (self.read_start(keyword, first, words), example_of(keyword))
            }
            Sentence::Keyword(keyword, first) => {
                (self.read_keyword(keyword, first, words), example_of(keyword))
            }
            Sentence::Call(caller, ref operation) => {
                (self.read_call(caller, operation, words), operation.verb.example)
            }
            Sentence::Retry(caller) => (self.read_retry(caller, words), "A retries at n2"),
        };
        result.map_err(|error| error.with_example(example))
    }

    /// Reads the clauses and the outcome of a step, and appends it. `echo` is that of the words so far.
    fn add_step(
        &mut self,
        mut action: StepAction,
        echo: &str,
        call: CallContext,
        words: &mut Words<'_>,
    ) -> Result<(), LineError> {
        let (reach, clauses) = self.read_clauses(&mut action, call, words)?;
        let at = self.now();
        let waited = if let StepAction::Wait(duration) = action { duration.0 } else { 0 };
        let end = VirtualTime((at.0 + waited).next_multiple_of(ScriptStep::LENGTH.0)) + ScriptStep::LENGTH;

        let text = format!("{echo}{clauses}");
        self.script.steps.push(ScriptStep { text, line: self.line, at, end, action, reach });
        self.read_step_outcome(words)
    }

    /// Checks that no earlier line has this keyword.
    fn require_first(&mut self, keyword: &'static str, first: Word<'_>) -> Result<(), LineError> {
        if self.seen.contains(&keyword) {
            let noun = if keyword == "expect" { "verdict".to_owned() } else { format!("`{keyword}` line") };
            return Err(first.error(format!("the script already has a {noun}")).with_hint("merge the two"));
        }
        self.seen.push(keyword);
        Ok(())
    }

    /// Reads a line that describes the state before the first step.
    fn read_start(&mut self, keyword: &str, first: Word<'_>, words: &mut Words<'_>) -> Result<(), LineError> {
        if !self.script.steps.is_empty()
            || self.script.expectations.iter().any(|stated| !stated.is_about_run())
        {
            return Err(first
                .error(format!("`{keyword}` describes the start"))
                .with_hint("move it before the first step"));
        }
        match keyword {
            "initially" if words.accept_phrase("nobody leads") => {
                (self.script.skips_election, self.has_other_leader) = (true, true);
            }
            "initially" => self.read_initial(words)?,
            "term" => self.require_first("term", first).and_then(|()| self.logs.read_term(words))?,
            _ => {
                let node = self.read_node(words)?;
                self.logs.read_log(node, words, self.nodes)?;
            }
        }
        words.finish()
    }

    /// Reads the rest of a step that has a keyword.
    fn read_keyword(
        &mut self,
        keyword: &'static str,
        first: Word<'_>,
        words: &mut Words<'_>,
    ) -> Result<(), LineError> {
        let (action, echo) = match keyword {
            "promote" => {
                let node = self.read_node(words)?;
                for role in
                    ["to leader", "to primary", "as leader", "as primary", "the leader", "leader", "primary"]
                {
                    if words.accept_phrase(role) {
                        break;
                    }
                }
                let name = &self.nodes[node.index()];
                let value = json!({"at": self.time_text(), "promote": name});
                self.operator.push(Element { line: self.line, value });
                (StepAction::Promote(node), format!("promote {name}"))
            }
            "timeout" => {
                let node = self.read_node(words)?;
                (StepAction::Timeout(node), format!("timeout {}", self.nodes[node.index()]))
            }
            "deliver" | "drop" | "duplicate" => {
                let links = self.read_links(words)?;
                let echo = format!("{keyword} {}", self.echo_links(&links));
                let action = match keyword {
                    "deliver" => StepAction::Deliver(links),
                    "drop" => StepAction::Drop(links),
                    _ => StepAction::Duplicate(links),
                };
                (action, echo)
            }
            "sync" => {
                let node = self.read_node(words)?;
                (StepAction::Sync(node), format!("sync {}", self.nodes[node.index()]))
            }
            "fire" => {
                let word = words.name("the name of a timer")?;
                let timer = word.quoted().unwrap_or(word.text);
                words.require("at")?;
                let node = self.read_node(words)?;
                let echo = format!("fire {} at {}", super::script_word(timer), self.nodes[node.index()]);
                (StepAction::Fire(node, timer.to_owned()), echo)
            }
            "wait" => {
                let too_long = words.expected(&format!("waits of at most {MAX_WAIT} in total"));
                let negative = words.expected("a positive duration");
                let (sign, duration, text) = read_duration(words)?;
                if sign == "-" {
                    return Err(negative);
                }
                self.waited.0 =
                    self.waited.0.checked_add(duration.0).filter(|&sum| sum <= MAX_WAIT.0).ok_or(too_long)?;
                (StepAction::Wait(duration), format!("wait {}", self.echo_duration(duration, text)))
            }
            "show" => (StepAction::Show, keyword.to_owned()),
            _ => (StepAction::Fault, self.read_fault(keyword, first, words)?),
        };
        self.add_step(action, &echo, CallContext::default(), words)
    }

    /// Fits the initial values to the data type, which is known once all operations have been read.
    fn finish_initial(&mut self) {
        let Some(Element { line, value: initial }) = &mut self.initial else { return };
        let values: Vec<Json> =
            initial.as_object().into_iter().flatten().map(|(_, value)| value.clone()).collect();

        // Transactions have one initial value for all keys.
        if self.kinds.contains(&OperationKind::Transaction)
            && values.len() == self.keys.names.len()
            && let [first, rest @ ..] = &values[..]
            && rest.iter().all(|value| value == first)
        {
            initial.clone_from(first);
        }
        if self.kinds.contains(&OperationKind::Increment) && !values.iter().all(Json::is_i64) {
            let error = LineError::new(0, "a counter starts at an integer");
            self.errors.push((*line, error.with_example("initially X=100")));
        }
    }

    fn read_initial(&mut self, words: &mut Words<'_>) -> Result<(), LineError> {
        if !words.peek(1).is_some_and(|next| next.is("=")) {
            words.accept("the");
        }
        let first = words.argument("a key")?;
        let initial = self.initial.get_or_insert(Element { line: self.line, value: json!({}) });
        if words.peek(0).is_none() && first.value().is_number() && initial.value == json!({}) {
            initial.value = first.value();
            return Ok(());
        }

        let mut key = Some(first);
        while let Some(word) = key {
            words.require("=")?;
            let values =
                initial.value.as_object_mut().ok_or(word.error("every key already has an initial value"))?;
            let name = self.keys.find(word.quoted().unwrap_or(word.text)).unwrap_or(word.text);
            if values.insert(name.to_owned(), words.value()?).is_some() {
                return Err(word.error(format!("`{}` already has an initial value", word.excerpt())));
            }
            key = if words.accept("and") { Some(words.argument("a key")?) } else { words.take_unless(&[]) };
        }
        Ok(())
    }
}

// Clients.
impl Compiler<'_> {
    /// Returns the node that has a client's name. Courses often say that a node writes, and mean a client at that node.
    pub(super) fn home(&self, client: Word<'_>) -> Option<NodeId> {
        // Client `A` is not node `a`, but `N3` is `n3`.
        let ignores_case = client.text == LEADER || client.text.ends_with(|c: char| c.is_ascii_digit());
        let is_named = |name: &String| name == client.text || ignores_case && client.is(name);
        self.nodes.iter().position(is_named).map(NodeId::from_index)
    }

    /// Returns a client's first attempt, before any `at`, and the echo of its name.
    fn attempt(&self, caller: Caller<'_>, client: ClientId) -> (Attempt, String) {
        let node = caller.node.or_else(|| self.home(caller.name));
        let title = if caller.name.is_plain() { "" } else { "client " };
        let name = if self.is_canonical { &self.clients[client.index()].typed } else { caller.name.text };
        (Attempt { client, node, is_retried: false }, format!("{title}{name}"))
    }

    fn read_call(
        &mut self,
        caller: Caller<'_>,
        operation: &Operation<'_>,
        words: &mut Words<'_>,
    ) -> Result<(), LineError> {
        let (name, kind) = (caller.name, operation.verb.kind);
        let client = self.client(name);
        let (attempt, subject) = self.attempt(caller, client);
        let is_at_node = attempt.node.is_some();

        let (mut value, echo) = operation.resolve(&self.keys, words, self.nodes, is_at_node)?;
        value["at"] = self.time_text();
        self.clients[client.index()].operations.push(Element { line: self.line, value });
        self.require_running(Endpoint::Client(client), &["crash", "pause"], name)?;
        self.add_kind(kind, name)?;

        let is_read = kind == OperationKind::Read;
        let call = CallContext { is_read, is_write: kind == OperationKind::Write, is_at_node };
        self.add_step(StepAction::Call(attempt), &format!("{subject} {echo}"), call, words)?;

        let is_routed = matches!(self.script.steps.last(), Some(ScriptStep { action: StepAction::Call(attempt), .. }) if attempt.node.is_some());
        if name.is_any(&["follower", "backup", "replica", "secondary"]) && !is_routed {
            return Err(name
                .error("the step does not say which node that is")
                .with_hint("add `at` and the node"));
        }
        Ok(())
    }

    /// Returns the client with a name, and adds it if it is new.
    fn client(&mut self, name: Word<'_>) -> ClientId {
        self.find_client(name).unwrap_or_else(|| {
            let prefix = if self.home(name).is_some() || name.text == LEADER { "client-" } else { "" };
            let typed = name.text.to_owned();
            let client = Client { name: format!("{prefix}{typed}"), typed, operations: Vec::new() };
            let id = ClientId::from_index(self.clients.len());
            for name in [&client.typed, &client.name] {
                self.clients_by_name.entry(name.to_ascii_lowercase()).or_insert(id);
            }
            self.clients.push(client);
            id
        })
    }

    /// Notes a kind of operation, unless no data type has both it and an earlier one.
    fn add_kind(&mut self, kind: OperationKind, caller: Word<'_>) -> Result<(), LineError> {
        if self.kinds.contains(&kind) {
            return Ok(());
        }

        let is_compatible = |other| {
            MODELS
                .iter()
                .any(|model| model.operations().contains(&kind) && model.operations().contains(other))
        };
        let Some(&other) = self.kinds.iter().find(|&other| !is_compatible(other)) else {
            self.kinds.push(kind);
            return Ok(());
        };

        let hint = if [kind, other].contains(&OperationKind::Acquire) {
            "under `strategy lease-lock`, a write takes the lock itself, so leave out `acquires`"
        } else {
            "a script has one data type; a line such as `initially X=5` gives a first value"
        };
        Err(caller
            .error(format!("`{}` cannot be combined with `{}`", kind.name(), other.name()))
            .with_hint(hint))
    }

    fn read_retry(&mut self, caller: Caller<'_>, words: &mut Words<'_>) -> Result<(), LineError> {
        let name = caller.name;
        let has_called = |client: &ClientId| !self.clients[client.index()].operations.is_empty();
        let Some(client) = self.find_client(name).filter(has_called) else {
            let hint = similar_hint(name.text, self.clients.iter().map(|client| &*client.typed));
            return Err(name
                .error(format!("`{}` has no earlier operation to retry", name.excerpt()))
                .with_hints(hint));
        };
        self.require_running(Endpoint::Client(client), &["crash", "pause"], name)?;

        let previous = self.script.steps.iter_mut().rev().find_map(|step| match &mut step.action {
            StepAction::Call(attempt) | StepAction::Retry(attempt) if attempt.client == client => {
                Some(attempt)
            }
            _ => None,
        });
        if let Some(previous) = previous {
            previous.is_retried = true;
        }

        let (attempt, subject) = self.attempt(caller, client);
        let call = CallContext { is_at_node: attempt.node.is_some(), ..CallContext::default() };
        self.add_step(StepAction::Retry(attempt), &format!("{subject} retries"), call, words)
    }
}

/// Reads a duration, whose sign and unit may be separate words. Returns `+` or `-`, the duration, and its text without the sign.
pub(super) fn read_duration(
    words: &mut Words<'_>,
) -> Result<(&'static str, VirtualDuration, String), LineError> {
    let sign = if words.peek(0).is_some_and(|word| word.text.starts_with('-')) { "-" } else { "+" };
    let is_separate = words.accept_any(&["+", "-"]);
    let number = words.argument("a duration")?;
    let digits =
        if is_separate { number.text } else { number.text.strip_prefix(sign).unwrap_or(number.text) };

    let lacks_unit = digits.ends_with(|c: char| c.is_ascii_digit());
    let unit = words.peek(0).filter(|unit| lacks_unit && unit.is_plain()).map_or("", |unit| match unit {
        _ if unit.is_any(&["second", "seconds", "sec"]) => "s",
        _ if unit.is_any(&["millisecond", "milliseconds"]) => "ms",
        _ if unit.is_any(&["minute", "minutes"]) => "min",
        _ => unit.text,
    });
    if !unit.is_empty() {
        words.take();
    }

    let text = format!("{digits}{unit}").to_lowercase();
    let duration = crate::parse_duration(&text).map_err(|message| number.error(message))?;
    Ok((sign, duration, text))
}
