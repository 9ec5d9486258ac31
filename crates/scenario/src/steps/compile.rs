//! Turns the lines of a script into its steps, and into the clients, faults and commands that those steps schedule.

use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualDuration, VirtualTime};
use anachron_world::OperationKind;
use anachron_world::script::{Attempt, Links, Reach, Script, ScriptStep, StepAction};
use serde_json::{Value as Json, json};

use super::logs::Logs;
use super::operations::{self, CLAUSES, Keys, VERBS};
use super::setup;
use super::words::{LineError, Word, Words};
use crate::resolve::LEADER;
use crate::suggest::{nearest, suggestion, suggestion_or_all};

const MAX_STEPS: usize = 1_000;

/// The time that all `wait` steps may take together, so that the whole trace fits in memory.
const MAX_WAIT: VirtualDuration = VirtualDuration::secs(300);

/// The keywords of the other lines, each with an example.
const KEYWORDS: [(&str, &str); 16] = [
    ("initially", "initially X=0"),
    ("log", "log n2 1 1 4"),
    ("term", "term 7"),
    ("crash", "crash n1"),
    ("restart", "restart n1"),
    ("pause", "pause n1"),
    ("resume", "resume n1"),
    ("partition", "partition n1 | n2 n3"),
    ("heal", "heal"),
    ("clock", "clock n2 -5s"),
    ("promote", "promote n2"),
    ("timeout", "timeout n2"),
    ("deliver", "deliver n1 to n2"),
    ("drop", "drop all"),
    ("wait", "wait 2s"),
    ("show", "show"),
];

/// An element of a scenario's field, with the index of the line that it comes from.
pub(super) struct Element {
    pub(super) line: usize,
    pub(super) value: Json,
}

pub(super) struct Client {
    /// The name in the script.
    typed: String,
    /// The name in the scenario, which differs if the typed one stands for a node.
    pub(super) name: String,
    pub(super) operations: Vec<Element>,
}

/// The result of reading a script.
#[derive(Default)]
pub(super) struct Compiler<'n> {
    nodes: &'n [String],
    pub(super) script: Script,
    pub(super) clients: Vec<Client>,
    pub(super) keys: Keys,
    pub(super) kinds: Vec<OperationKind>,
    pub(super) initial: Option<Element>,
    pub(super) faults: Vec<Element>,
    pub(super) operator: Vec<Element>,
    /// The errors, each with the index of its line.
    pub(super) errors: Vec<(usize, LineError)>,
    /// The keywords of the lines that may occur only once.
    seen: Vec<&'static str>,
    /// The faults that have not ended: the keyword, the node and the index in `faults`.
    active: Vec<(&'static str, Option<NodeId>, usize)>,
    logs: Logs,
    waited: VirtualDuration,
    line: usize,
}

impl<'n> Compiler<'n> {
    /// Reads a script for a cluster with these nodes.
    pub(super) fn run<'l>(lines: impl Iterator<Item = &'l str>, nodes: &'n [String]) -> Self {
        let mut compiler = Self { nodes, ..Self::default() };
        for (index, line) in lines.enumerate() {
            compiler.line = index;
            if let Err(error) = Words::new(line).and_then(|mut words| compiler.read_line(&mut words)) {
                compiler.errors.push((index, error));
            }
            if compiler.script.steps.len().max(compiler.errors.len()) > MAX_STEPS {
                let message = format!("a script can have at most {MAX_STEPS} steps");
                compiler.errors.push((index, LineError { offset: 0, message }));
                break;
            }
        }
        compiler.script.start = std::mem::take(&mut compiler.logs).finish(nodes.len());
        compiler
    }

    /// Returns the time at which the next step starts.
    pub(super) fn now(&self) -> VirtualTime {
        self.script.steps.last().map_or(VirtualTime(ScriptStep::LENGTH.0), |step| step.end)
    }

    fn time_text(&self) -> Json {
        format!("{}ns", self.now().0).into()
    }

    fn read_line(&mut self, words: &mut Words<'_>) -> Result<(), LineError> {
        let Some(first) = words.take() else { return Ok(()) };
        let verb = VERBS
            .iter()
            .find(|verb| verb.names.iter().any(|name| words.peek(0).is_some_and(|word| word.is(name))));
        let keyword = setup::KEYWORDS.into_iter().chain(KEYWORDS).find(|(keyword, _)| first.is(keyword));

        let (action, example) = if let Some((keyword, example)) = keyword {
            (self.read_keyword(keyword, first, words), example)
        } else if let Some(verb) = verb {
            words.take();
            (
                self.read_call(Word { text: first.text.trim_end_matches(':'), ..first }, verb.kind, words)
                    .map(Some),
                verb.example,
            )
        } else if words.accept("retries") || words.accept("retry") {
            (self.read_retry(first).map(Some), "A retries at n2")
        } else {
            return Err(unknown_step(first, words.peek(0)));
        };

        let result = action.and_then(|action| match action {
            Some(action) => self.add_step(action, words),
            None => words.finish(),
        });
        result.map_err(|error| error.with_example(example))
    }

    /// Reads the clauses of a step, and appends it.
    fn add_step(&mut self, mut action: StepAction, words: &mut Words<'_>) -> Result<(), LineError> {
        let clauses: &[&str] = match &action {
            StepAction::Call(_) | StepAction::Retry(_) => &["at", "reaching", "without"],
            StepAction::Promote(_) | StepAction::Timeout(_) => &["reaching", "until"],
            StepAction::Deliver(links) if links.to.is_empty() => &["reaching", "until", "without"],
            StepAction::Deliver(_) => &["reaching", "until", "without", "once"],
            StepAction::Fault | StepAction::Wait(_) => &["reaching"],
            StepAction::Drop(_) | StepAction::Show => &[],
        };

        let mut reach = Reach::default();
        while let Some(word) = words.take() {
            match (clauses.iter().copied().find(|clause| word.is(clause)), &mut action) {
                (Some("at"), StepAction::Call(attempt) | StepAction::Retry(attempt)) => {
                    attempt.node = Some(self.node(words.argument("a node")?)?);
                }
                (Some("reaching"), _) => reach.nodes = Some(self.read_nodes(words)?),
                (Some("without"), _) => reach.without_reply = words.require("reply").map(|()| true)?,
                (Some("until"), _) => reach.until_elected = words.require("elected").map(|()| true)?,
                (Some(_), _) => reach.once = true,
                (None, _) => {
                    let hint = suggestion_or_all(word.text, clauses.iter().copied());
                    return Err(word.error(format!("unexpected `{}`{hint}", word.excerpt())));
                }
            }
        }

        let at = self.now();
        let waited = if let StepAction::Wait(duration) = action { duration.0 } else { 0 };
        let end = VirtualTime((at.0 + waited).next_multiple_of(ScriptStep::LENGTH.0)) + ScriptStep::LENGTH;
        self.script.steps.push(ScriptStep { text: words.text(), at, end, action, reach });
        Ok(())
    }

    /// Reads the arguments of a keyword. Returns `None` for a line that is not a step.
    fn read_keyword(
        &mut self,
        keyword: &'static str,
        first: Word<'_>,
        words: &mut Words<'_>,
    ) -> Result<Option<StepAction>, LineError> {
        let is_setup = setup::KEYWORDS.iter().any(|(other, _)| *other == keyword);
        if (is_setup || keyword == "term") && self.seen.contains(&keyword) {
            return Err(
                first.error(format!("the script already has a `{keyword}` line\nhint: merge the two"))
            );
        }
        self.seen.push(keyword);
        if matches!(keyword, "initially" | "log" | "term") && !self.script.steps.is_empty() {
            return Err(
                first.error(format!("`{keyword}` describes the start\nhint: move it before the first step"))
            );
        }

        Ok(Some(match keyword {
            _ if is_setup => return setup::read(keyword, words).map(|_| None),
            "initially" => return self.read_initial(words).map(|()| None),
            "term" => return self.logs.read_term(words).map(|()| None),
            "log" => {
                let node = self.node(words.argument("a node")?)?;
                return self.logs.read_log(node, words, self.nodes).map(|()| None);
            }
            "promote" => {
                let node = self.node(words.argument("a node")?)?;
                let value = json!({"at": self.time_text(), "promote": self.nodes[node.index()]});
                self.operator.push(Element { line: self.line, value });
                StepAction::Promote(node)
            }
            "timeout" => StepAction::Timeout(self.node(words.argument("a node")?)?),
            "deliver" => StepAction::Deliver(self.read_links(words)?),
            "drop" => StepAction::Drop(self.read_links(words)?),
            "wait" => {
                let error = words.expected(&format!("waits of at most {MAX_WAIT} in total"));
                let duration = read_duration(words)?;
                self.waited.0 =
                    self.waited.0.checked_add(duration.0).filter(|&sum| sum <= MAX_WAIT.0).ok_or(error)?;
                StepAction::Wait(duration)
            }
            "show" => StepAction::Show,
            _ => self.read_fault(keyword, first, words).map(|()| StepAction::Fault)?,
        }))
    }

    fn read_initial(&mut self, words: &mut Words<'_>) -> Result<(), LineError> {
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
            values.insert(self.keys.intern(word), words.argument("a value")?.value());
            key = words.take_unless(&[]);
        }
        Ok(())
    }
}

// Names.
impl Compiler<'_> {
    fn find_node(&self, word: Word<'_>) -> Option<NodeId> {
        let exact = self.nodes.iter().position(|name| name == word.text);
        exact.or_else(|| self.nodes.iter().position(|name| word.is(name))).map(NodeId::from_index)
    }

    fn node(&self, word: Word<'_>) -> Result<NodeId, LineError> {
        self.find_node(word).ok_or_else(|| {
            let hint = suggestion_or_all(word.text, self.nodes.iter().map(String::as_str));
            word.error(format!(
                "unknown node `{}`{hint}\nhint: a line such as `nodes 5` or `nodes A B C` names the nodes",
                word.excerpt()
            ))
        })
    }

    fn find_client(&self, word: Word<'_>) -> Option<ClientId> {
        let is_named = |client: &Client| word.is(&client.typed) || word.is(&client.name);
        self.clients.iter().position(is_named).map(ClientId::from_index)
    }

    /// Reads one or more names.
    fn read_names<'w>(words: &mut Words<'w>) -> Result<Vec<Word<'w>>, LineError> {
        let mut names = Vec::new();
        while let Some(word) = words.take_unless(&[&CLAUSES[..], &["to"]].concat()) {
            if !word.is("and") {
                names.push(word);
            }
        }
        if names.is_empty() { Err(words.expected("a node")) } else { Ok(names) }
    }

    fn read_nodes(&self, words: &mut Words<'_>) -> Result<Vec<NodeId>, LineError> {
        Self::read_names(words)?.into_iter().map(|word| self.node(word)).collect()
    }

    fn read_endpoints(&self, words: &mut Words<'_>) -> Result<Vec<Endpoint>, LineError> {
        let endpoint = |word: Word<'_>| match self.find_client(word) {
            Some(client) if !self.nodes.iter().any(|node| node == word.text) => Ok(Endpoint::Client(client)),
            _ => self.node(word).map(Endpoint::Node),
        };
        Self::read_names(words)?.into_iter().map(endpoint).collect()
    }

    /// Reads `all`, `n1 to n2`, `from n1` or `to n2`.
    fn read_links(&self, words: &mut Words<'_>) -> Result<Links, LineError> {
        let mut links = Links::default();
        let is_open = words.accept("all");
        let has_from = words.accept("from");
        if has_from || !is_open && !words.peek(0).is_some_and(|word| word.is("to")) {
            links.from = self.read_endpoints(words)?;
        }

        if !words.accept("to") {
            return if is_open || has_from { Ok(links) } else { Err(words.expected("`to` and a receiver")) };
        }
        if !words.accept("all") {
            links.to = self.read_endpoints(words)?;
        }
        Ok(links)
    }
}

// Clients.
impl Compiler<'_> {
    /// Returns the node that has a client's name. Courses often say that a node writes, and mean a client at that node.
    fn home(&self, client: Word<'_>) -> Option<NodeId> {
        self.nodes.iter().position(|name| name == client.text).map(NodeId::from_index)
    }

    fn read_call(
        &mut self,
        name: Word<'_>,
        kind: OperationKind,
        words: &mut Words<'_>,
    ) -> Result<StepAction, LineError> {
        let mut value = operations::read(kind, words, &mut self.keys)?;
        value["at"] = self.time_text();

        let node = self.home(name);
        let client = self.find_client(name).unwrap_or(ClientId::from_index(self.clients.len()));
        if client.index() == self.clients.len() {
            let prefix = if node.is_some() || name.text == LEADER { "client-" } else { "" };
            let typed = name.text.to_owned();
            self.clients.push(Client { name: format!("{prefix}{typed}"), typed, operations: Vec::new() });
        }

        self.clients[client.index()].operations.push(Element { line: self.line, value });
        self.kinds.push(kind);
        Ok(StepAction::Call(Attempt { client, node, is_retried: false }))
    }

    fn read_retry(&mut self, name: Word<'_>) -> Result<StepAction, LineError> {
        let Some(client) = self.find_client(name) else {
            let hint = suggestion(name.text, self.clients.iter().map(|client| &*client.typed));
            return Err(name.error(format!("`{}` has no earlier operation to retry{hint}", name.excerpt())));
        };

        let previous = self.script.steps.iter_mut().rev().find_map(|step| match &mut step.action {
            StepAction::Call(attempt) | StepAction::Retry(attempt) if attempt.client == client => {
                Some(attempt)
            }
            _ => None,
        });
        if let Some(previous) = previous {
            previous.is_retried = true;
        }
        Ok(StepAction::Retry(Attempt { client, node: self.home(name), is_retried: false }))
    }
}

// Faults.
impl Compiler<'_> {
    fn read_fault(
        &mut self,
        keyword: &'static str,
        first: Word<'_>,
        words: &mut Words<'_>,
    ) -> Result<(), LineError> {
        match keyword {
            "heal" => _ = self.end_fault("partition", None, VirtualDuration::ZERO),
            "partition" => {
                let groups = self.read_groups(words)?;
                self.end_fault("partition", None, VirtualDuration::ZERO);
                self.begin_fault(
                    "partition",
                    None,
                    json!({"partition": groups, "label": words.text().replacen(first.text, keyword, 1)}),
                );
            }
            "clock" => {
                let node = &self.nodes[self.node(words.argument("a node")?)?.index()];
                let sign =
                    if words.peek(0).is_some_and(|word| word.text.starts_with('-')) { "-" } else { "" };
                let by = format!("{sign}{}ns", read_signed_duration(words)?.0);
                self.begin_fault("clock", None, json!({"clock-step": {"nodes": node, "by": by}}));
            }
            _ => {
                for word in Self::read_names(words)? {
                    self.change_node(keyword, word)?;
                }
            }
        }
        Ok(())
    }

    fn change_node(&mut self, keyword: &'static str, word: Word<'_>) -> Result<(), LineError> {
        let node = self.node(word)?;
        let name = &self.nodes[node.index()];
        let is_in = |state| self.active.iter().any(|&(kind, other, _)| (kind, other) == (state, Some(node)));

        match keyword {
            "crash" | "pause" | "resume" if is_in("crash") => {
                return Err(
                    word.error(format!("{name} is down\nhint: add `restart {name}` before this step"))
                );
            }
            "pause" if is_in("pause") => {
                return Err(
                    word.error(format!("{name} is paused\nhint: add `resume {name}` before this step"))
                );
            }
            "crash" => {
                // The pause ends after the crash, so that the node does not handle the inputs that have waited.
                self.end_fault("pause", Some(node), VirtualDuration::micros(1));
                self.begin_fault(
                    keyword,
                    Some(node),
                    json!({"crash": {"nodes": name}, "label": format!("crash {name}")}),
                );
            }
            "pause" => self.begin_fault(
                keyword,
                Some(node),
                json!({"pause": name, "label": format!("pause {name}")}),
            ),
            _ => {
                let (fault, state) =
                    if keyword == "restart" { ("crash", "down") } else { ("pause", "paused") };
                if !self.end_fault(fault, Some(node), VirtualDuration::ZERO) {
                    return Err(word.error(format!(
                        "{name} is not {state}\nhint: add `{fault} {name}` before this step"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Reads the sides of a partition. A single side is separated from the other nodes.
    fn read_groups(&self, words: &mut Words<'_>) -> Result<Json, LineError> {
        let mut groups = vec![self.read_endpoints(words)?];
        while words.accept("|") {
            groups.push(self.read_endpoints(words)?);
        }
        if let [only] = &groups[..] {
            let nodes = (0..self.nodes.len()).map(NodeId::from_index).map(Endpoint::Node);
            groups.push(nodes.filter(|node| !only.contains(node)).collect());
        }

        let name = |endpoint: &Endpoint| match endpoint {
            Endpoint::Node(node) => &*self.nodes[node.index()],
            Endpoint::Client(client) => &*self.clients[client.index()].name,
        };
        Ok(groups.iter().map(|group| group.iter().map(name).collect::<Json>()).collect())
    }

    fn begin_fault(&mut self, keyword: &'static str, node: Option<NodeId>, mut value: Json) {
        value["at"] = self.time_text();
        self.active.push((keyword, node, self.faults.len()));
        self.faults.push(Element { line: self.line, value });
    }

    /// Ends a fault `delay` after the start of the next step, and returns whether it was active.
    fn end_fault(&mut self, keyword: &str, node: Option<NodeId>, delay: VirtualDuration) -> bool {
        let position = self.active.iter().position(|&(kind, other, _)| (kind, other) == (keyword, node));
        let Some((_, _, index)) = position.map(|position| self.active.remove(position)) else { return false };

        let end = format!("{}ns", (self.now() + delay).0).into();
        let fault = &mut self.faults[index].value;
        if keyword == "crash" {
            fault["crash"]["restart"] = end;
        } else {
            fault["until"] = end;
        }
        true
    }
}

fn read_duration(words: &mut Words<'_>) -> Result<VirtualDuration, LineError> {
    if words.peek(0).is_some_and(|word| word.text.starts_with('-')) {
        return Err(words.expected("a positive duration"));
    }
    read_signed_duration(words)
}

/// Reads a duration, whose unit may be a separate word, and ignores its sign.
fn read_signed_duration(words: &mut Words<'_>) -> Result<VirtualDuration, LineError> {
    let number = words.argument("a duration")?;
    let unit = words.take_unless(&CLAUSES).map_or("", |unit| unit.text);
    let text = format!("{}{unit}", number.text.trim_start_matches(['+', '-'])).to_lowercase();
    crate::parse_duration(&text).map_err(|message| number.error(message))
}

/// Returns the error for a line that starts with neither a keyword nor a client and a verb.
fn unknown_step(first: Word<'_>, second: Option<Word<'_>>) -> LineError {
    let keywords = || setup::KEYWORDS.into_iter().chain(KEYWORDS).map(|(keyword, _)| keyword);
    let verbs = VERBS.iter().map(|verb| verb.names[0]).chain(["retries"]);

    if let Some(keyword) = nearest(first.text.trim_end_matches(':'), keywords()) {
        return first.error(format!("unknown step `{}`\nhint: did you mean `{keyword}`?", first.excerpt()));
    }
    if let Some(second) = second {
        let problem = format!("unknown operation `{}`", second.excerpt());
        if let Some(verb) = nearest(second.text, verbs) {
            return second.error(format!("{problem}\nhint: did you mean `{verb}`?"));
        }
        let stem = if second.is("times") { "timeout" } else { second.text };
        if let Some(keyword) = nearest(stem, keywords()) {
            return second.error(format!("{problem}\nhint: did you mean `{keyword} {}`?", first.excerpt()));
        }
    }

    let steps: Vec<&str> = KEYWORDS[3..].iter().map(|(keyword, _)| *keyword).collect();
    first.error(format!(
        "unknown step `{}`\nhint: an operation looks like `A writes X=5` or `B reads X at n2`\nhint: the other steps are {}",
        first.excerpt(),
        steps.join(", ")
    ))
}
