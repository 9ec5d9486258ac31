//! Describes a run of a script in its own terms: what each step did, and which step turns out differently in another run.
//!
//! ```text
//! 1  A writes X=5 reaching n1  acknowledged by n1; stored on n1; in flight to n2 and n3
//! 2  crash n1                  n1 is down
//! ```
//!
//! Everything is read from the trace. The events of a step are those in its interval of virtual time. A node's reason for waiting or for
//! a refusal is given only if the node has stated it as a [`StepFact`](anachron_node::StepFact).

pub mod diagram;
mod effects;
mod explanation;
mod findings;
mod holders;
mod leases;
mod operations;
mod rejections;
mod statement;
mod states;
mod votes;
mod wording;

use anachron_environment::script::{Script, ScriptStep, StepAction};
use anachron_node::Datum;
use anachron_trace::EventKind;
use anachron_vocabulary::{Key, NodeId, Value, VirtualTime};
pub use findings::{add_findings, qualification};
pub use states::without_dot;

use crate::phrases::{Phrases, list};
use crate::text::{pad, paragraph, sanitize, width};
use crate::trace_index::{Message, Step, TraceIndex};
use crate::{CauseLine, ReportInput, Style};

/// The widest step that has its description beside it, as a fraction of the line.
const MAX_STEP_SHARE: usize = 2;

/// What one step of a script did.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StepAccount {
    /// The result in words that do not depend on the strategy, such as `returns 5`. Empty for a step without a result.
    pub result: String,
    /// Why the step did not have its usual result, if that is known.
    pub obstacle: Option<String>,
    /// Whether the step's operation only reads, if it has one.
    pub is_read: Option<bool>,
    /// What happened, in parts that a semicolon joins.
    pub clauses: Vec<String>,
    text: String,
    /// The votes and the changes to leases, each line of which is a sentence.
    details: Vec<String>,
    /// The lines of a table.
    table: Vec<String>,
}

/// What a strategy declares, and the trace does not show.
#[derive(Clone, Copy, Debug, Default)]
pub struct StrategyTraits {
    /// Whether only an operator replaces the leader, although an option would let the nodes elect one.
    pub has_manual_failover: bool,
}

/// One step with its part of the trace.
#[derive(Clone, Copy)]
struct Interval<'a> {
    phrases: Phrases<'a>,
    trace: &'a TraceIndex<'a>,
    script: &'a Script,
    step: &'a ScriptStep,
    traits: StrategyTraits,
}

impl<'a> Interval<'a> {
    fn contains(&self, time: VirtualTime) -> bool {
        (self.step.at..self.step.end).contains(&time)
    }

    /// Returns the last instant before the step.
    fn before(&self) -> VirtualTime {
        VirtualTime(self.step.at.0 - 1)
    }

    /// Returns the last instant of the step.
    fn after(&self) -> VirtualTime {
        VirtualTime(self.step.end.0 - 1)
    }

    /// Returns the inputs that nodes and clients handled.
    fn inputs(&self) -> &'a [Step<'a>] {
        let index = |time| self.trace.steps.partition_point(|step| step.at < time);
        &self.trace.steps[index(self.step.at)..index(self.step.end)]
    }

    /// Returns the index in the trace of the last input up to the end of the step.
    fn last_input(&self) -> usize {
        self.trace.steps.partition_point(|step| step.at < self.step.end).saturating_sub(1)
    }

    fn sent(&self) -> &'a [Message<'a>] {
        let all = &self.trace.messages.all;
        let index = |time| all.partition_point(|message| message.sent < time);
        &all[index(self.step.at)..index(self.step.end)]
    }

    fn sent_where(&self, is_match: impl Fn(&Message<'_>) -> bool) -> Vec<&'a Message<'a>> {
        self.sent().iter().filter(|message| is_match(message)).collect()
    }

    /// Returns the number of the script's step that is in progress at a time.
    fn number_at(&self, time: VirtualTime) -> usize {
        self.script.step_at(time)
    }

    /// Returns the input that has left a node in the state in which it ends the step.
    fn latest_input(&self, node: NodeId) -> Option<&'a Step<'a>> {
        self.trace.steps_of(node, ..=self.last_input()).next_back().map(|(_, input)| input)
    }

    /// Returns a node's last input, if it can take no further one.
    fn outage(&self, node: NodeId) -> Option<&'a Step<'a>> {
        self.latest_input(node).filter(|input| input.after.down || input.after.paused)
    }

    fn has_event(&self, is_match: impl Fn(&EventKind) -> bool) -> bool {
        self.inputs().iter().any(|input| input.has(&is_match))
    }

    fn account(&self, input: &ReportInput<'_>) -> StepAccount {
        let text = sanitize(&self.step.text, self.phrases.style);
        let mut account = StepAccount { text, ..StepAccount::default() };

        match self.step.action {
            StepAction::Show => account.table = states::table(&self.phrases, self.after()),
            StepAction::Promote(node) | StepAction::Timeout(node) => {
                self.say_election(node, self.election_failure(node).as_ref(), &mut account);
            }
            _ => {}
        }
        self.describe_operations(input, &mut account);
        self.describe_effects(&mut account);

        // Any number of elections may take place during a wait, and the changes of role give their result.
        if !matches!(self.step.action, StepAction::Wait(_)) {
            account.details.extend(self.votes().iter().map(|votes| self.say(votes)));
            let view_changes = self.say_acts(&self.view_changes());
            account.details.extend((!view_changes.is_empty()).then(|| view_changes.join("; ")));
        }
        account.details.extend(self.say_rejections(&self.first_rejections()));
        account.details.extend(self.say_acts(&self.lease_events()));

        if account.clauses.is_empty() && account.details.is_empty() && account.table.is_empty() {
            account.clauses = self.describe_quiet_step();
        }
        account
    }
}

/// Groups nodes by a description, in the order in which the descriptions first occur.
fn group<T: PartialEq>(items: impl IntoIterator<Item = (NodeId, T)>) -> Vec<(T, Vec<NodeId>)> {
    let mut groups: Vec<(T, Vec<NodeId>)> = Vec::new();
    for (node, description) in items {
        match groups.iter_mut().find(|(other, _)| *other == description) {
            Some((_, nodes)) if nodes.contains(&node) => {}
            Some((_, nodes)) => nodes.insert(nodes.partition_point(|&other| other < node), node),
            None => groups.push((description, vec![node])),
        }
    }
    groups
}

impl ReportInput<'_> {
    fn whole_trace(&self) -> TraceIndex<'_> {
        let operations = self.history.iter().map(|(id, _)| id).collect();
        let mut trace = TraceIndex::new(self.history, self.events, self.nodes, operations, VirtualTime::MAX);

        // A node reports a key only once it has stored a value for it.
        for key in (0..self.history.keys.len()).map(Key::from_index) {
            let initial = self.options.initial_of(key);
            if matches!(initial, Value::Integer(_) | Value::Text(_)) {
                trace.initial_values.insert(key, Datum::Value(initial.clone()));
            }
        }
        trace
    }

    /// Describes each step of the script that this run has followed.
    pub fn step_accounts(&self, script: &Script, traits: StrategyTraits, style: Style) -> Vec<StepAccount> {
        let trace = &self.whole_trace();
        let phrases = Phrases::new(trace, style);
        let account = |step| Interval { phrases, trace, script, step, traits }.account(self);
        script.steps.iter().map(account).collect()
    }

    /// Renders the state in which the nodes end.
    pub fn final_states_text(&self, style: Style) -> String {
        let trace = &self.whole_trace();
        let rows = states::table(&Phrases::new(trace, style), VirtualTime::MAX);
        rows.iter().fold("At the end:\n".to_owned(), |text, row| format!("{text}   {row}\n"))
    }

    /// Lists the timestamp or version vector of each update. Empty if the strategy has none.
    pub fn versions_text(&self, style: Style) -> String {
        let trace = &self.whole_trace();
        let phrases = Phrases::new(trace, style);
        let versions = self.history.iter().filter_map(|(id, record)| {
            Some(format!(
                "{} has {}",
                phrases.request_label(record),
                states::version(&phrases, trace.clock_of(id)?)
            ))
        });

        let versions: Vec<String> = versions.collect();
        if versions.is_empty() { String::new() } else { paragraph("Versions: ", &list(&versions), style) }
    }
}

/// Renders the steps, each with its number and what it did.
pub fn steps_text(accounts: &[StepAccount], style: Style) -> String {
    let digits = accounts.len().to_string().len();
    let widths = accounts.iter().map(|account| width(&account.text));
    let column = widths.filter(|width| (width + digits) * MAX_STEP_SHARE < style.width).max().unwrap_or(0);
    let indent = " ".repeat(digits + 2);

    let mut text = String::new();
    for (number, account) in (1..).zip(accounts) {
        let label = format!("{number:>digits$}  ");
        let description = account.clauses.join("; ");
        if description.is_empty() {
            text += &paragraph(&label, &account.text, style);
        } else if width(&account.text) <= column {
            text += &paragraph(&format!("{label}{}  ", pad(&account.text, column)), &description, style);
        } else {
            text += &paragraph(&label, &account.text, style);
            text += &paragraph(&format!("{indent}{}", " ".repeat(column + 2)), &description, style);
        }

        text.extend(account.details.iter().map(|line| paragraph(&format!("{indent}  "), line, style)));
        text.extend(account.table.iter().map(|row| format!("{indent}  {row}\n")));
    }
    text
}

/// Renders events under a title, each with the step in which it occurred. Empty if there are none.
pub fn events_text(title: &str, events: &[CauseLine], script: &Script, style: Style) -> String {
    if events.is_empty() {
        return String::new();
    }
    let digits = script.steps.len().to_string().len();
    let line = |event: &CauseLine| {
        let label = match script.steps.partition_point(|step| step.at <= event.at) {
            0 => pad("start", digits + 5),
            number => format!("step {number:<digits$}"),
        };
        paragraph(&format!("  {label}  "), &event.text, style)
    };
    format!("{title}\n{}", events.iter().map(line).collect::<String>())
}

/// Returns the file name of the slide at an index among `count`. The names of the steps have one length, so that they sort in order.
pub fn slide_name(index: usize, count: usize) -> String {
    let digits = count.saturating_sub(2).to_string().len().max(2);
    if index + 1 == count { "verdict.svg".to_owned() } else { format!("step-{index:0digits$}.svg") }
}
