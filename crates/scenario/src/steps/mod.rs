//! Scripts: scenarios that are told as an order of events, one step per line.
//!
//! ```
//! let script = "strategy single-leader\nA writes X=5 reaching n1\ncrash n1\npromote n2\nB reads X";
//! let scenario = anachron_scenario::Scenario::parse(script)?;
//! assert_eq!((scenario.clients.len(), scenario.faults.len(), scenario.operator.len()), (2, 1, 1));
//! # Ok::<(), anachron_scenario::ScenarioErrors>(())
//! ```
//!
//! A script is a scenario whose only field is `steps`. Its lines are expanded to the fields that a timed scenario would have, and
//! those are validated like any others, with the positions of the lines. A field that is written out overrides its line,
//! which is how `--strategy` and `--set` work.
//!
//! The grammar accounts for every word of a line. A script then passes through these files, under `crates/`:
//!
//! | Stage | Location |
//! |---|---|
//! | Running the usual handlers in the order of the steps, as an asynchronous network with late timers could | `sim/src/simulation/script.rs` |
//! | Comparing each step with its stated outcome | `sim/src/simulation/script/outcomes.rs` |
//! | Failing a false statement, and warning of an unstated problem | `findings/src/coverage/steps.rs` |
//! | Writing a failure that a search has found as a script | `run/src/script/` |
//! | Trying the steps in every order | `experiment/src/explore/script.rs` |
//! | Turning the steps into lanes, arrows and tables | `report/src/script/diagram.rs` |
//! | Turning them into a walkthrough, so that scripts and timed runs share one player | `report/src/script/diagram/stage.rs` |
//! | Drawing the figure and the slides | `page/src/figure/script/` |
//! | The editor of the report and the site | `page/web/src/script/` |

mod alternatives;
mod canonical;
mod clauses;
mod compile;
mod expectations;
mod faults;
mod hints;
mod keys;
mod logs;
mod names;
mod operations;
mod overrides;
mod repairs;
mod sentence;
mod setup;
mod words;

use anachron_environment::script::Script;
use anachron_environment::{Fault, OperationKind};
use anachron_vocabulary::{Diagnostic, VirtualTime};
use serde_json::{Value as Json, json};

pub use self::alternatives::Alternative;
use self::compile::{Compiler, Element};
pub use self::operations::script_value;
pub(crate) use self::overrides::find_ignored_lines;
pub use self::sentence::script_word;
use self::words::Words;
use crate::json::{self, Kind, Member, Node};
use crate::path::{Path, Segment};
use crate::{Cluster, Scenario};

/// The fields that the steps replace, in their stored names.
pub(crate) const REPLACED_FIELDS: [&str; 6] =
    ["clients", "faults", "fault_plan", "operator", "duration", "recovery"];

/// The last line of a script that a search has saved. It is no caption.
pub const SAVED_SCRIPT: &str = "# Saved by Anachron, which may replace this file.";

/// The number of lines, with comments, above which a script is refused unread.
const MAX_LINES: usize = 5_000;

/// The number of bytes that may be read again to test suggestions. Each error with a suggestion takes the whole script.
const MAX_REREAD: usize = 200_000;

/// The length above which a title loses its last sentence.
const MAX_TITLE_LENGTH: usize = 80;

/// Returns whether a file is a script rather than JSON: it starts with a word or with `#`, and no line opens an object.
/// A stray brace opens none, because no field follows it.
pub(crate) fn is_script(text: &str) -> bool {
    let lines = || text.trim_start_matches('\u{feff}').split(['\n', '\r']).map(str::trim);
    let first = lines().find(|line| !line.is_empty() && !line.starts_with("//")).unwrap_or_default();

    let has_words = (first.starts_with(|c: char| c.is_ascii_alphanumeric() || "#-*•(".contains(c))
        || first.starts_with(char::is_alphabetic) && first.contains(' '))
        && serde_json::from_str::<Json>(first).is_err();
    let from_brace = lines().skip_while(|line| !line.starts_with('{')).filter(|line| !line.starts_with("//"));
    let mut contents = from_brace.flat_map(str::chars).skip(1).filter(|c| !c.is_whitespace());
    has_words && !matches!(contents.next(), Some('"' | '}'))
}

/// Returns the scenario that a script stands for.
pub(crate) fn to_tree(text: &str) -> Node {
    let mut start = 0;
    let mut lines = Vec::new();
    for line in text.split(['\n', '\r']) {
        if !line.trim().is_empty() {
            lines.push(Node::new(start, Kind::String(line.trim_start_matches('\u{feff}').to_owned())));
        }
        start += line.len() + 1;
    }
    Node::new(0, Kind::Object(vec![Member::implicit("steps", Node::new(0, Kind::Array(lines)))]))
}

/// The lines of a scenario's `steps`.
struct Lines {
    /// The text of each line, and the offset at which it or its opening quote starts.
    lines: Vec<(String, usize)>,
    is_json: bool,
}

impl Lines {
    fn of(tree: &Node) -> Option<Self> {
        let lines =
            tree.field("steps")?.children().filter_map(|line| Some((line.as_str()?.to_owned(), line.start)));
        Some(Self { lines: lines.take(MAX_LINES + 1).collect(), is_json: tree.has_explicit_field("steps") })
    }

    /// Returns the fields that the setup lines stand for, each with the index of its line. [`Compiler`] reports the errors in them.
    fn fields(&self) -> Vec<(usize, setup::Field)> {
        let mut fields = Vec::new();
        for (index, (line, _)) in self.lines.iter().enumerate() {
            let Ok(mut words) = Words::new(line) else { continue };
            let Some(keyword) = sentence::read_setup_keyword(&mut words) else { continue };
            fields.extend(setup::read(keyword, &mut words).into_iter().flatten().map(|field| (index, field)));
        }
        fields
    }

    /// Sets those of the [`fields`](Self::fields) that are under `roots`.
    fn set_fields(&self, tree: &mut Node, roots: &[&str]) {
        for (index, field) in self.fields() {
            let path: Vec<&str> = field.path.iter().map(String::as_str).collect();
            if roots.contains(&path[0]) {
                let start = self.lines[index].1 + if self.is_json { 0 } else { field.offset };
                set_default(tree, &path, to_node(&field.value, start));
            }
        }
    }

    fn element(&self, element: &Element) -> Node {
        to_node(&element.value, self.lines[element.line].1)
    }

    fn array(&self, elements: &[Element]) -> Node {
        let items: Vec<Node> = elements.iter().map(|element| self.element(element)).collect();
        Node::new(items.first().map_or(0, |item| item.start), Kind::Array(items))
    }
}

/// Adds the `strategy` and `expect` of a script, unless the scenario has variants of its own.
pub(crate) fn expand_variant(tree: &mut Node) {
    let Some(lines) = Lines::of(tree).filter(|_| tree.field("variants").is_none()) else { return };
    if tree.field("strategy").is_some() {
        return lines.set_fields(tree, &["expect"]);
    }
    lines.set_fields(tree, &["strategy", "expect"]);

    let gives_logs = |(line, _): &(String, usize)| {
        Words::new(line)
            .is_ok_and(|mut words| sentence::first_word(&mut words).is_some_and(|word| word.is("log")))
    };
    let default = if lines.lines.iter().any(gives_logs) { "raft" } else { "single-leader" };
    set_default(tree, &["strategy", "name"], to_node(&default.into(), tree.start));

    // Option values have been converted to lower case, but some are names of nodes.
    let mut cluster = tree.clone();
    lines.set_fields(&mut cluster, &["cluster"]);
    if let Some(options) = field_mut(tree, "strategy").and_then(|strategy| field_mut(strategy, "options")) {
        restore_case(options, &node_names(&cluster));
    }
}

fn restore_case(node: &mut Node, names: &[String]) {
    match &mut node.kind {
        Kind::String(text) => names::restore_case(text, names),
        Kind::Array(items) => items.iter_mut().for_each(|item| restore_case(item, names)),
        Kind::Object(members) => members.iter_mut().for_each(|member| restore_case(&mut member.value, names)),
        Kind::Null | Kind::Boolean(_) | Kind::Number(_) => {}
    }
}

/// Adds all other fields that a scenario's steps stand for. Returns the errors, each with its offset in `text` and its path.
pub(crate) fn expand(tree: &mut Node, text: &str) -> Vec<(usize, Path, Diagnostic)> {
    let Some(lines) = Lines::of(tree) else { return Vec::new() };
    if let Some(&(_, start)) = lines.lines.get(MAX_LINES) {
        return vec![(start, Path::default(), format!("a script can have at most {MAX_LINES} lines").into())];
    }
    lines.set_fields(tree, &["cluster", "model"]);
    let nodes = node_names(tree);
    let texts: Vec<&str> = lines.lines.iter().map(|(line, _)| line.as_str()).collect();
    let compiler = Compiler::run(texts.iter().copied(), &nodes);

    let mut errors = conflicts(tree);
    for (position, (index, error)) in compiler.errors.iter().enumerate() {
        let start = lines.lines[*index].1;
        let offset = if lines.is_json {
            json::offset_in_string(text, start, error.offset)
        } else {
            start + error.offset
        };
        // Nobody reads the errors of a tree that has no text.
        let message = if !text.is_empty() && (position + 1) * text.len() <= MAX_REREAD {
            repairs::diagnostic(&texts, &nodes, *index, error)
        } else {
            error.diagnostic(None)
        };
        errors.push((offset, tree.locate(&Path::default().field("steps").index(*index)).1, message));
    }
    if errors.is_empty() && compiler.script.steps.is_empty() {
        let message =
            Diagnostic::new("the script has no steps").with_hint("add one, such as `A writes X=5` or `show`");
        errors.push((tree.start, Path::default(), message));
    }

    let clients = compiler.clients.iter().map(|client| {
        let operations = lines.array(&client.operations);
        // The script decides when a client retries or gives up.
        let fields =
            json!({"name": client.name, "retry": {"attempts": 10_000, "after_timeout": "same-request"}});
        let mut node = to_node(&fields, operations.start);
        set_default(&mut node, &["operations"], operations);
        node
    });
    set_default(tree, &["clients"], Node::new(tree.start, Kind::Array(clients.collect())));
    set_default(tree, &["faults"], lines.array(&compiler.faults));
    set_default(tree, &["operator"], lines.array(&compiler.operator));
    if let Some(initial) = &compiler.initial {
        set_default(tree, &["initial"], lines.element(initial));
    }
    for (path, value) in other_fields(&lines, &compiler) {
        set_default(tree, path, to_node(&value, tree.start));
    }
    errors
}

/// Returns the fields that come from no particular line.
fn other_fields(lines: &Lines, compiler: &Compiler<'_>) -> Vec<(&'static [&'static str], Json)> {
    let mut fields: Vec<(&[&str], Json)> = vec![
        (&["duration"], format!("{}ns", compiler.now().0).into()),
        (&["recovery", "heal"], false.into()),
        (&["cluster", "network", "fifo"], false.into()),
    ];

    let comment = lines.lines.first().and_then(|(line, _)| line.trim().strip_prefix('#'));
    let title =
        comment.map(|comment| comment.trim_start_matches('#').trim()).filter(|title| !title.is_empty());
    let title = title.map(|title| match title.rsplit_once(". ") {
        Some((start, _)) if title.len() > MAX_TITLE_LENGTH => start,
        _ => title,
    });
    fields.extend(title.map(|title| (&["title"][..], title.into())));

    let has = |kind| compiler.kinds.contains(&kind);
    if has(OperationKind::Append) && !has(OperationKind::Write) && !has(OperationKind::Delete) {
        fields.push((&["model"], if compiler.initial.is_some() { "key-value" } else { "list" }.into()));
    }
    if has(OperationKind::Acquire) {
        fields.push((&["simulation", "expire_leases"], true.into()));
    }
    if compiler.initial.is_some() && !has(OperationKind::Transaction) {
        fields.push((&["keys"], compiler.keys.names.clone().into()));
    }
    fields
}

/// Returns an error for each field that decides what the steps decide.
fn conflicts(tree: &Node) -> Vec<(usize, Path, Diagnostic)> {
    let root = Path::default();
    let cluster = root.field("cluster");
    let mut paths = REPLACED_FIELDS.map(|field| root.field(field)).to_vec();
    paths.extend([root.field("recovery"), cluster.field("regions"), cluster.field("disk")]);

    if let Some(Kind::Object(members)) = tree.get(&cluster.field("network")).map(|network| &network.kind) {
        let delays = members.iter().filter(|member| member.key != "fifo");
        paths.extend(delays.map(|member| cluster.field("network").field(&member.key)));
    }
    for index in 0..tree.field("variants").map_or(0, |variants| variants.children().count()) {
        paths.extend(
            ["operator", "client_nodes"].map(|field| root.field("variants").index(index).field(field)),
        );
    }

    let conflict = |path: &Path| {
        let (offset, path) = tree.locate(path);
        let message = Diagnostic::new(format!(
            "`{path}` cannot be combined with `steps`, which decide what happens and in which order"
        ))
        .with_hint("for delays, load and random faults, use a timed scenario; `anachron new` creates one");
        (offset, path, message)
    };
    paths.iter().filter(|path| tree.get(path).is_some()).map(conflict).collect()
}

/// Returns the names of the nodes. An invalid declaration is reported when the cluster is resolved.
fn node_names(tree: &Node) -> Vec<String> {
    let nodes = tree.field("cluster").and_then(|cluster| cluster.field("nodes"));
    match nodes.map(|nodes| &nodes.kind) {
        Some(Kind::Array(names)) => names.iter().filter_map(Node::as_str).map(str::to_owned).collect(),
        Some(Kind::Number(count)) => {
            let count = count.as_u64().and_then(|count| u16::try_from(count).ok()).unwrap_or(u16::MAX);
            (1..=count.max(1)).map(|number| format!("n{number}")).collect()
        }
        _ => Cluster::with_nodes(crate::cluster::defaults::NODES.into()).nodes,
    }
}

fn field_mut<'t>(node: &'t mut Node, name: &str) -> Option<&'t mut Node> {
    node.child_mut(&Segment::Field(name.to_owned()))
}

/// Sets the value at a path, unless there is one.
fn set_default(node: &mut Node, path: &[&str], value: Node) {
    let Some((&name, rest)) = path.split_first() else { return };
    if node.field(name).is_none()
        && let Kind::Object(members) = &mut node.kind
    {
        if rest.is_empty() {
            return members.push(Member::implicit(name, value));
        }
        members.push(Member::implicit(name, Node::new(value.start, Kind::Object(Vec::new()))));
    }
    if let Some(child) = field_mut(node, name) {
        set_default(child, rest, value);
    }
}

/// Converts JSON to a tree whose errors all point to `start`.
fn to_node(value: &Json, start: usize) -> Node {
    let member = |(key, value): (&String, &Json)| Member::implicit(key, to_node(value, start));
    let kind = match value {
        Json::Null => Kind::Null,
        Json::Bool(flag) => Kind::Boolean(*flag),
        Json::Number(number) => Kind::Number(number.clone()),
        Json::String(text) => Kind::String(text.clone()),
        Json::Array(items) => Kind::Array(items.iter().map(|item| to_node(item, start)).collect()),
        Json::Object(fields) => Kind::Object(fields.iter().map(member).collect()),
    };
    Node::new(start, kind)
}

impl Scenario {
    /// Returns whether the scenario is a script of steps, as opposed to a timed one.
    pub fn has_steps(&self) -> bool {
        self.steps.is_some()
    }

    /// Returns the steps, if the scenario is a script.
    pub fn script(&self) -> Option<Script> {
        let lines = self.steps.as_ref()?;
        Some(Compiler::run(lines.iter().map(String::as_str), &self.cluster.nodes).script)
    }

    /// Returns the lines of a script, and the indices of those that choose its strategy or inject its bugs.
    pub fn script_lines(&self) -> (Vec<String>, Vec<usize>) {
        let lines = self.steps.clone().unwrap_or_default();
        let indices = (0..lines.len()).filter(|&index| {
            let keyword = Words::new(&lines[index]).map(|mut words| sentence::read_setup_keyword(&mut words));
            matches!(keyword, Ok(Some("strategy" | "inject")))
        });
        let indices = indices.collect();
        (lines, indices)
    }

    /// Returns the index of each `expect` line of a script, and its text without any clause that names another strategy.
    pub fn script_statements(&self) -> Vec<(usize, &str)> {
        let lines = self.steps.iter().flatten().enumerate();
        let statements = lines.filter_map(|(index, line)| {
            let mut words = Words::new(line).ok()?;
            sentence::first_word(&mut words).filter(|word| word.is("expect"))?;
            let clause = alternatives::clause_position(&words);
            let end = clause.map_or(line.len(), |position| words.rest()[position].offset);
            Some((index, line[..end].trim_end()))
        });
        statements.collect()
    }

    /// Returns the names by which a script's lines refer to its clients.
    pub fn script_clients(&self) -> Vec<String> {
        self.script().map(|script| script.clients).unwrap_or_default()
    }

    /// Returns by how many nanoseconds the clock steps before `end` have set each node's wall clock ahead.
    pub fn clock_skews_before(&self, end: VirtualTime) -> Vec<i64> {
        let mut skews = vec![0_i64; self.cluster.nodes.len()];
        let faults = self.faults.iter().filter(|scheduled| scheduled.at < end);
        for part in faults.flat_map(|scheduled| scheduled.fault.parts()) {
            if let Fault::ClockStep { node, by } = part {
                skews[node.index()] = skews[node.index()].saturating_add(*by);
            }
        }
        skews
    }

    /// Checks that nothing has been added to or removed from what the steps schedule, as a generator or a shrinker would.
    ///
    /// # Errors
    /// Returns a message if the steps no longer describe the scenario.
    pub fn validate_steps(&self) -> Result<(), Diagnostic> {
        let Some(lines) = &self.steps else { return Ok(()) };
        let compiler = Compiler::run(lines.iter().map(String::as_str), &self.cluster.nodes);

        let operations = self.clients.iter().map(|client| client.workload.operations());
        let is_intact = compiler.errors.is_empty()
            && operations.eq(compiler.clients.iter().map(|client| client.operations.len()))
            && (self.faults.len(), self.operator.len()) == (compiler.faults.len(), compiler.operator.len())
            && self.duration.0 == compiler.now().0
            && !self.fault_plan.has_recurring()
            && !self.recovery.heal;
        if is_intact {
            return Ok(());
        }
        Err(Diagnostic::new(
            "the clients, faults and duration of a script come from its `steps`, and cannot be changed",
        )
        .with_hint("edit the steps, or use a timed scenario"))
    }
}
