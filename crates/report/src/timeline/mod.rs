//! Draws clients, nodes and faults on a shared time axis, as text.
//!
//! ```text
//! time (ms) 0         20        40        60
//! client A     ├─┤op1 write 5
//! client B                               ├─┤op2 read 0 ✗
//! node n1   leader━X=5━━━━━━━ crashed
//! node n2   follower─────────────leader━━━━━━━━━━━━━━━━━
//! network      ░ n1 partitioned from n2 ░░░░░░░░░░░░░░░░
//! ```
//!
//! The timeline fits the width of the style, and positions are accurate to one column. A note below it counts
//! the items that do not fit. The number of rows is bounded, and the cost is linear in the size of the
//! history and the trace, apart from sorting.
//!
//! Messages are not drawn; the report's Cause section names the ones that matter.

mod canvas;
mod faults;
mod node_values;
mod nodes;
mod operations;
mod protocol_state;
mod scale;
mod window;

use anachron_history::{History, Timestamp};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::Event;
use anachron_vocabulary::{ClientId, Key, NodeId, OperationId, Outcome};

use crate::describe::origin;
use crate::number::{count, thousands};
use crate::style::{Ink, Style};
use crate::text::{escape, pad, truncate, width, wrap};
use canvas::Row;
use faults::BandStyle;
use nodes::{StateInterval, state_intervals};
use scale::Scale;
pub use window::Window;
pub(crate) use window::is_violation_in_large_history;

/// The maximum number of clients that are drawn. Clients with numbered operations have priority.
const MAX_CLIENTS: usize = 24;
/// The maximum number of node rows.
const MAX_NODES: usize = 12;
/// The maximum number of rows for each kind of fault, and for operator commands.
const MAX_FAULT_ROWS: usize = 5;
/// The maximum number of rows for protocol state. A timeline that is not detailed and already has more than
/// [`TALL_ROWS`] rows gets only two.
const MAX_PROTOCOL_ROWS: usize = 4;
/// The height above which protocol state gets fewer rows, so that the timeline and the verdict fit a 24-row
/// terminal.
const TALL_ROWS: usize = 14;
/// The name of a client or node, together with its note, is truncated to this many columns.
const MAX_NAME_WIDTH: usize = 14;
/// The maximum number of operations that get a numbered label, counting back from the last.
const MAX_MARKED: usize = 24;
/// The maximum number of other updates that are drawn beside the counterexample of a large history.
const MAX_NEARBY_UPDATES: usize = 5;

/// A node's display name and annotation.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeName {
    /// The name from the scenario, or a default such as `n1`.
    pub name: String,
    /// A short note on the node's clock or disk, such as `-25 ms`.
    pub note: Option<String>,
}

impl NodeName {
    /// Returns the default names `n1`, `n2`, … for a cluster.
    pub fn numbered(nodes: u16) -> Vec<Self> {
        (0..nodes).map(|node| Self { name: NodeId(node).to_string(), note: None }).collect()
    }
}

/// The operations to number: a counterexample or a linearization.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Marks<'a> {
    /// The operations, starting with `op1`.
    pub numbered: &'a [OperationId],
    /// The anomalous operation, which cannot be linearized.
    pub wrong: Option<OperationId>,
}

/// The data and options from which a timeline is drawn.
#[derive(Clone, Copy, Debug)]
pub struct TimelineInput<'a> {
    /// The operations that the clients observed.
    pub history: &'a History,
    /// The trace, which uses the same nanosecond clock as the history. Empty for a recorded history.
    pub events: &'a [Event],
    /// The nodes, in order of ID.
    pub nodes: &'a [NodeName],
    /// The operations to number.
    pub marks: Marks<'a>,
    /// Which part of the run to show.
    pub window: Window,
    /// The width, character set and colour settings.
    pub style: Style,
}

/// Returns an event's time as a history timestamp.
fn time_of(event: &Event) -> i64 {
    i64::try_from(event.time.0).unwrap_or(i64::MAX)
}

/// Draws a run. Every line ends with a newline.
///
/// For a violation in a large history, [`Window::Auto`] draws only the counterexample and a few nearby
/// updates to the same keys.
pub fn timeline(input: &TimelineInput<'_>) -> String {
    draw(input, Drawing::default())
}

/// Draws a run like [`timeline`], and adds terms, logical clocks and the operations in the window that are not
/// part of the counterexample. If there are no lock holders or versions to show, it also adds the replication
/// log.
pub fn detailed_timeline(input: &TimelineInput<'_>) -> String {
    draw(input, Drawing { is_detailed: true, ..Drawing::default() })
}

/// Draws a window that leaves out nothing of interest. The timeline does not mention it, unless it has other notes.
pub fn cropped_timeline(input: &TimelineInput<'_>, is_detailed: bool) -> String {
    draw(input, Drawing { is_detailed, is_window_implied: true, failure: None })
}

/// Draws a detailed timeline with a labelled mark at the time of a failure. Unless `has_all_operations` is set, a large
/// history contributes only its numbered operations.
pub(crate) fn failure_timeline(
    input: &TimelineInput<'_>,
    mark: (i64, &str),
    has_all_operations: bool,
) -> String {
    let is_focused = !has_all_operations && input.history.records.len() > window::SMALL_HISTORY;
    let failure = Some(FailureMark { time: mark.0, label: mark.1, is_focused });
    draw(input, Drawing { is_detailed: true, is_window_implied: false, failure })
}

#[derive(Clone, Copy, Default)]
struct Drawing<'a> {
    is_detailed: bool,
    is_window_implied: bool,
    failure: Option<FailureMark<'a>>,
}

#[derive(Clone, Copy)]
struct FailureMark<'a> {
    time: i64,
    label: &'a str,
    is_focused: bool,
}

fn draw(
    input: &TimelineInput<'_>,
    Drawing { is_detailed, is_window_implied, failure }: Drawing<'_>,
) -> String {
    let (history, style) = (input.history, input.style);
    let marked = marked_operations(input);
    let (span, mut visible) = window::scan(input, &marked);
    let Some(full_range) =
        span.map(|span| window::full_range(input, span)).or(failure.map(|mark| (0, mark.time)))
    else {
        return "no operations\n".to_owned();
    };
    let shown = window::choose(input, &marked, full_range);
    visible.retain(|&id| window::is_visible(history.record(id), shown));
    let mut notes = Vec::new();
    if shown != full_range {
        notes.push(window::note(input, (full_range.0, span.unwrap_or(full_range).1), shown));
    }
    let is_focused = failure.is_some_and(|mark| mark.is_focused)
        || !is_detailed && input.window == Window::Auto && window::is_violation_in_large_history(input);
    let clients = select_operations(input, &marked, visible, shown.1, is_focused, &mut notes);

    let mut scale = Scale { start: shown.0, end: shown.1, columns: 1 };
    let mut unit = scale.unit(history.time_unit);
    unit.scale *= history.time_scale();
    let client_names: Vec<String> =
        clients.keys().map(|&client| row_name("client", history.client_name(client), None, style)).collect();
    let drawn = input.nodes.iter().take(if input.events.is_empty() { 0 } else { MAX_NODES });
    let node_names: Vec<String> =
        drawn.map(|node| row_name("node", &node.name, node.note.as_deref(), style)).collect();
    let widest = client_names.iter().chain(&node_names).map(|name| width(name)).max().unwrap_or(0);
    let name_columns = widest.max("time (ms)".len()) + 1;
    scale.columns = style.columns() - name_columns;

    let mut builder = TimelineBuilder { input, marked, scale, is_detailed, rows: Vec::new(), notes };
    let Timestamp(begin) = origin(history, input.nodes);
    let axis = Scale { start: shown.0.saturating_sub(begin), end: shown.1.saturating_sub(begin), ..scale };
    builder.add(&crate::text::sanitize(&unit.title(), input.style), Ink::Dim, [axis.axis(unit)]);
    builder.add_clients(&clients, &client_names);
    builder.add_nodes(&node_names);
    builder.add_faults(node_names.len());
    if let Some(FailureMark { time, label, .. }) = failure {
        let (mut row, column) = (Row::new(scale.columns), scale.column(time));
        let cross = style.glyphs().fail;
        let (start, text) = match column.checked_sub(label.len() + 1) {
            Some(start) => (start, format!("{label} {cross}")),
            None => (column, format!("{cross} {label}")),
        };
        row.write(start, &text, Ink::Violation);
        builder.add("", Ink::Plain, [row]);
    }
    if is_window_implied && shown != full_range && builder.notes.len() == 1 {
        builder.notes.clear();
    }
    builder.render(name_columns)
}

/// The *marked* operations: those that are labelled `opN` on the timeline, each with its number.
type Marked = SortedMap<OperationId, usize>;

fn marked_operations(input: &TimelineInput<'_>) -> Marked {
    let numbered = input.marks.numbered.iter().enumerate();
    numbered.rev().take(MAX_MARKED).map(|(index, &id)| (id, index + 1)).collect()
}

/// Returns the name of a row, such as `client A` or `node n1 -25 ms`.
fn row_name(kind: &str, name: &str, note: Option<&str>, style: Style) -> String {
    let name = escape(name, style);
    let has_kind = name.get(..kind.len()).is_some_and(|start| start.eq_ignore_ascii_case(kind));
    let name = match note {
        Some(note) => format!("{name} {}", escape(note, style)),
        None => name,
    };
    let name = truncate(&name, MAX_NAME_WIDTH, style);
    if has_kind { name } else { format!("{kind} {name}") }
}

/// Chooses the operations to draw, and groups them by client in order of call.
fn select_operations(
    input: &TimelineInput<'_>,
    marked: &Marked,
    visible: Vec<OperationId>,
    to: i64,
    is_focused: bool,
    notes: &mut Vec<String>,
) -> SortedMap<ClientId, Vec<OperationId>> {
    let history = input.history;
    let (mut ids, mut others): (Vec<_>, Vec<_>) = visible.into_iter().partition(|id| marked.contains_key(id));
    let total = ids.len() + others.len();
    if is_focused {
        // Only an update to the same key can offer another explanation. Those closest to the anomaly matter
        // most.
        let keys: SortedSet<Key> = marked.keys().map(|&id| history.record(id).key).collect();
        others.retain(|&id| {
            let record = history.record(id);
            keys.contains(&record.key) && !record.operation.is_read() && record.outcome != Outcome::Failed
        });
        let anomaly = input.marks.wrong.map_or(to, |id| history.record(id).call.0);
        anachron_sorted::by_key(&mut others, |&id| history.record(id).call.0.abs_diff(anomaly));
        others.truncate(MAX_NEARBY_UPDATES);
    }
    ids.extend(others);
    let mut clients: SortedMap<ClientId, Vec<OperationId>> = SortedMap::new();
    for id in ids {
        let client = history.record(id).client;
        if clients.len() < MAX_CLIENTS || clients.contains_key(&client) {
            clients.entry(client).or_default().push(id);
        }
    }
    for ids in clients.values_mut() {
        anachron_sorted::by_key(ids, |&id| (history.record(id).call, id));
    }
    let omitted = total - clients.values().map(Vec::len).sum::<usize>();
    if omitted > 0 {
        notes.push(format!("Omitted: {} in this interval.", count(omitted as u64, "other operation")));
    }
    if input.marks.numbered.len() > marked.len() {
        let all = thousands(input.marks.numbered.len() as u64);
        notes.push(format!("Only the last {} of {all} numbered operations are labelled.", marked.len()));
    }
    clients
}

/// A timeline under construction.
struct TimelineBuilder<'a> {
    input: &'a TimelineInput<'a>,
    marked: Marked,
    scale: Scale,
    is_detailed: bool,
    /// Each row with the name to its left.
    rows: Vec<(String, Ink, Row)>,
    /// The notes below the timeline.
    notes: Vec<String>,
}

impl TimelineBuilder<'_> {
    /// Adds `rows`, with `name` to the left of the first one.
    fn add(&mut self, name: &str, ink: Ink, rows: impl IntoIterator<Item = Row>) {
        for (index, row) in rows.into_iter().enumerate() {
            self.rows.push((if index == 0 { name.to_owned() } else { String::new() }, ink, row));
        }
    }

    fn note_no_room(&mut self, number: usize, noun: &str) {
        if number > 0 {
            self.notes.push(format!("({} omitted for lack of space)", count(number as u64, noun)));
        }
    }

    fn add_clients(&mut self, clients: &SortedMap<ClientId, Vec<OperationId>>, names: &[String]) {
        let mut unlabelled = 0;
        for (ids, name) in clients.values().zip(names) {
            let drawn = operations::client_rows(self.input, &self.marked, self.scale, ids);
            for (row, is_named) in drawn.rows {
                self.add(if is_named { name } else { "" }, Ink::Strong, [row]);
            }
            unlabelled += drawn.unlabelled;
        }
        self.note_no_room(unlabelled, "operation label");
    }

    fn add_nodes(&mut self, names: &[String]) {
        if names.is_empty() {
            return;
        }
        let (input, scale, style) = (self.input, self.scale, self.input.style);
        let ids = || (0..names.len()).map(NodeId::from_index);
        let states: Vec<Vec<StateInterval>> = ids().map(|node| state_intervals(input.events, node)).collect();
        let terms = nodes::TermLabels::choose(&states, scale, self.is_detailed);
        let objects = node_values::visible_objects(input, &self.marked);
        let naming =
            crate::describe::Names::new(input.history, |node| Some(&*input.nodes.get(node.index())?.name));
        let protocol = crate::Terms::new(input.events);
        let term_name = |term| crate::text::sanitize(&protocol.format(term, &naming), style);
        let mut missing = 0;
        for ((node, name), states) in ids().zip(names).zip(&states) {
            let mut row = nodes::node_row(states, scale, style, terms, &term_name);
            let labels = node_values::value_labels(input, node, &objects, self.is_detailed);
            let overflow = node_values::write_labels(&mut row, &labels, scale, style);
            self.add(name, Ink::Strong, [row]);
            // Values that do not fit on the bar go below it, provided that one line holds them all.
            let band_style =
                BandStyle { body: style.glyphs().tick, ends: None, ink: Ink::Write, max_rows: 1 };
            match faults::band_rows(&overflow, scale, band_style, style) {
                (rows, 0) => self.add("", Ink::Plain, rows),
                _ => missing += overflow.len(),
            }
        }
        self.note_no_room(missing, "node value");
        self.add_protocol_state(&objects);
        if input.nodes.len() > names.len() {
            let omitted = count((input.nodes.len() - names.len()) as u64, "other node");
            self.notes.push(format!("Omitted: {omitted}."));
        }
        if self.is_detailed && objects.len() < input.history.keys.len() {
            let others = count((input.history.keys.len() - objects.len()) as u64, "other key");
            self.notes.push(format!("The node rows omit {others}."));
        }
    }

    fn add_protocol_state(&mut self, objects: &SortedSet<Key>) {
        let style = self.input.style;
        let glyphs = style.glyphs();
        let (name, bands) = protocol_state::state_bands(self.input, objects, &self.marked, self.is_detailed);
        let (body, ends) = match name {
            "lock" => (glyphs.solid, Some((glyphs.begin, glyphs.end))),
            _ => (glyphs.tick, None),
        };
        let max_rows = if !self.is_detailed && self.rows.len() > TALL_ROWS { 2 } else { MAX_PROTOCOL_ROWS };
        let (rows, omitted) =
            faults::band_rows(&bands, self.scale, BandStyle { body, ends, ink: Ink::Write, max_rows }, style);
        self.add(name, Ink::Strong, rows);
        self.note_no_room(omitted, &format!("{name} label"));
    }

    fn add_faults(&mut self, node_rows: usize) {
        let input = self.input;
        let glyphs = input.style.glyphs();
        let name = |node: NodeId| {
            input.nodes.get(node.index()).map_or_else(|| node.to_string(), |node| node.name.clone())
        };
        // Crashes, pauses and promotions are already visible in the rows of the nodes.
        let node_rows = if self.is_detailed { 0 } else { node_rows };
        let [network, other] = faults::fault_bands(input.events, node_rows);
        for (title, noun, bands, body) in [
            ("network", "network fault", network, glyphs.fault),
            ("fault", "fault", other, glyphs.fault),
            (
                "operator",
                "operator command",
                faults::command_bands(input.events, node_rows, name),
                glyphs.operator,
            ),
        ] {
            let band_style = BandStyle { body, ends: None, ink: Ink::Fault, max_rows: MAX_FAULT_ROWS };
            let (rows, omitted) = faults::band_rows(&bands, self.scale, band_style, input.style);
            self.add(title, Ink::Fault, rows);
            self.note_no_room(omitted, noun);
        }
    }

    fn render(&self, name_columns: usize) -> String {
        let style = self.input.style;
        let mut out = String::new();
        for (name, ink, row) in &self.rows {
            let line = format!("{}{}", style.paint(*ink, &pad(name, name_columns)), row.render(style));
            out.push_str(line.trim_end());
            out.push('\n');
        }
        for line in wrap(&self.notes.join(" "), style.columns()).iter().filter(|line| !line.is_empty()) {
            out.push_str(&style.paint(Ink::Dim, line));
            out.push('\n');
        }
        out
    }
}
