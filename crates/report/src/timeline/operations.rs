//! Draws the client rows, with a bar for each operation from its call to its return.
//!
//! If every label of a lane fits inside or beside its bar, the lane takes one line. Otherwise the
//! descriptions go above the bars, and only the numbers stay beside them. Labels never touch; one that fits
//! nowhere is omitted and counted. Operations that share columns are merged into a *group*.
//!
//! After a timeout, a client continues while its operation is still pending, so it gets a second and then a
//! third lane. Beyond that, the bar of the oldest pending operation is cut short.

use anachron_history::Record;
use anachron_vocabulary::{OperationId, Outcome};

use super::canvas::Row;
use super::scale::Scale;
use super::{Marked, TimelineInput};
use crate::describe;
use crate::number::thousands;
use crate::style::{Ink, Style};
use crate::text::{truncate, width};

/// The maximum number of lanes per client.
const MAX_LANES: usize = 3;
/// The maximum number of label lines above a lane.
const LABEL_LINES: usize = 2;
/// In a lane with more items than this, only those with an `opN` number are labelled above the bar, to avoid
/// clutter.
const MAX_LABELLED_ITEMS: usize = 10;
/// A group of up to this many operations lists them. A larger one shows only a count.
const MAX_LISTED_MEMBERS: usize = 2;

/// The rendered rows of one client.
pub(crate) struct ClientRows {
    /// The rows from top to bottom, each with whether it shows the client's name.
    pub(crate) rows: Vec<(Row, bool)>,
    /// The number of operations without a label.
    pub(crate) unlabelled: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Shape {
    /// A completed operation: solid if it succeeded, dashed if it failed.
    Closed { dashed: bool },
    /// An operation with an unknown outcome. Its bar ends in `?` and a fading tail, because it may still take
    /// effect.
    Open,
    /// Several merged operations.
    Group,
}

/// An operation or a group that occupies a range of columns in a lane.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
struct Item {
    first: usize,
    last: usize,
    shape: Shape,
    /// Whether it starts before the window.
    clipped_left: bool,
    /// Whether it ends after the window.
    clipped_right: bool,
    /// Whether its first column is also the last column of the previous operation.
    joined: bool,
    /// What the operation does: `write 5`.
    description: String,
    /// The labels of the marked operations: `op1`. Empty if there are none.
    number: String,
    /// Whether it contains the anomalous operation.
    is_anomalous: bool,
    ink: Ink,
    members: usize,
}

/// Draws one client's operations, which are sorted by call.
pub(crate) fn client_rows(
    input: &TimelineInput<'_>,
    marked: &Marked,
    scale: Scale,
    operations: &[OperationId],
) -> ClientRows {
    let mut drawn = ClientRows { rows: Vec::new(), unlabelled: 0 };
    for (lane_index, lane) in assign_lanes(input, operations).iter().enumerate() {
        let items = lane_items(input, marked, scale, lane);
        if items.is_empty() && lane_index > 0 {
            continue;
        }
        let (rows, unlabelled) = lane_rows(&items, scale.columns, input.style);
        drawn.unlabelled += unlabelled;
        let last = rows.len() - 1;
        let named = |index| index == last && lane_index == 0;
        drawn.rows.extend(rows.into_iter().enumerate().map(|(index, row)| (row, named(index))));
    }
    drawn
}

/// Returns the time at which an operation frees its lane.
fn occupied_until(record: &Record) -> i64 {
    record.returned().map_or(i64::MAX, |returned| returned.0)
}

/// Assigns operations to lanes so that they do not overlap, as far as the lane limit allows.
fn assign_lanes(input: &TimelineInput<'_>, operations: &[OperationId]) -> Vec<Vec<OperationId>> {
    let mut lanes: Vec<Vec<OperationId>> = vec![Vec::new()];
    for &id in operations {
        let call = input.history.record(id).call.0;
        let last_of = |lane: &Vec<OperationId>| lane.last().map(|&last| input.history.record(last));
        let free =
            lanes.iter().position(|lane| last_of(lane).is_none_or(|last| occupied_until(last) <= call));
        let lane = match free {
            Some(lane) => lane,
            None if lanes.len() < MAX_LANES => {
                lanes.push(Vec::new());
                lanes.len() - 1
            }
            // Reuse the lane of the oldest pending operation, which cuts its fading tail short.
            None => (0..lanes.len())
                .min_by_key(|&lane| last_of(&lanes[lane]).map_or(i64::MIN, |last| last.call.0))
                .expect("there is a lane"),
        };
        lanes[lane].push(id);
    }
    lanes
}

/// Returns the items of one lane that are visible in the window.
fn lane_items(input: &TimelineInput<'_>, marked: &Marked, scale: Scale, lane: &[OperationId]) -> Vec<Item> {
    let mut items: Vec<(Item, Vec<OperationId>)> = Vec::new();
    for &id in lane {
        let record = input.history.record(id);
        if !scale.overlaps(record.call.0, record.end.map_or(i64::MAX, |end| end.0)) {
            continue;
        }
        let mut item = unlabelled_item(input, scale, id);
        if let Some((previous, members)) = items.last_mut()
            && !try_separate(previous, &mut item)
        {
            members.push(id);
            previous.last = previous.last.max(item.last);
            previous.clipped_right |= item.clipped_right;
            continue;
        }
        items.push((item, vec![id]));
    }
    items.into_iter().map(|(item, members)| with_label(input, marked, item, &members)).collect()
}

/// Returns the item for a single operation. It is labelled later, since most items are merged into groups.
fn unlabelled_item(input: &TimelineInput<'_>, scale: Scale, id: OperationId) -> Item {
    let record = input.history.record(id);
    let open = record.outcome == Outcome::Unknown;
    let end = record.end.map_or(i64::MAX, |end| end.0);
    Item {
        first: scale.column(record.call.0),
        last: scale.column(end),
        shape: if open { Shape::Open } else { Shape::Closed { dashed: record.outcome == Outcome::Failed } },
        clipped_left: record.call.0 < scale.start,
        clipped_right: end > scale.end,
        joined: false,
        description: String::new(),
        number: String::new(),
        is_anomalous: false,
        ink: Ink::Plain,
        members: 1,
    }
}

/// Gives two adjacent operations distinct columns, moving an edge by one column if necessary. A return and a
/// call may share a column, which is drawn as a joint.
///
/// Returns `false` if the operations must be merged into a group.
fn try_separate(previous: &mut Item, next: &mut Item) -> bool {
    if next.first > previous.last {
        return true;
    }
    if next.first < previous.last || previous.shape == Shape::Group {
        previous.shape = Shape::Group;
        return false;
    }
    let joint = previous.last > previous.first && next.last > next.first && previous.shape != Shape::Open;
    if joint {
        next.joined = true;
        return true;
    }
    if next.last > next.first {
        next.first += 1;
        return true;
    }
    if previous.last > previous.first {
        previous.last -= 1;
        return true;
    }
    previous.shape = Shape::Group;
    false
}

/// Labels and colours an operation or a group.
fn with_label(input: &TimelineInput<'_>, marked: &Marked, mut item: Item, members: &[OperationId]) -> Item {
    let (history, style) = (input.history, input.style);
    let numbers: Vec<String> = members.iter().filter_map(|id| Some(style.mark(*marked.get(id)?))).collect();
    item.members = members.len();
    item.is_anomalous = input.marks.wrong.is_some_and(|anomalous| members.contains(&anomalous));
    item.number = match numbers.as_slice() {
        [first, _, .., last] => format!("{first}{}{last}", style.glyphs().ellipsis),
        few => few.join(","),
    };
    item.description = if members.len() <= MAX_LISTED_MEMBERS {
        let labels = members.iter().map(|&id| describe::label(history, history.record(id), style));
        labels.collect::<Vec<_>>().join("; ")
    } else {
        format!("({} ops)", thousands(members.len() as u64))
    };
    item.ink = match members {
        _ if item.is_anomalous => Ink::Violation,
        // Operations outside the counterexample are dimmed.
        _ if numbers.is_empty() && input.marks.wrong.is_some() => Ink::Dim,
        [only] => describe::operation_ink(history.record(*only)),
        _ => Ink::Plain,
    };
    item
}

impl Item {
    /// Returns a label such as `op3 read 5 ✗`: the number if any, `description`, and a cross for an anomaly.
    fn label(&self, description: &str, style: Style) -> String {
        let cross = if self.is_anomalous { style.glyphs().fail } else { "" };
        let parts = [self.number.as_str(), description, cross];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }
}

/// Returns a lane's rows: any lines of labels, followed by the line of bars. Also returns the number of
/// operations without a label.
fn lane_rows(items: &[Item], columns: usize, style: Style) -> (Vec<Row>, usize) {
    let room_until = |index: usize| items.get(index + 1).map_or(columns, |next| next.first);
    let label_on_lane = |lane: &mut Row, index: usize, label: &str| {
        label_inside(lane, &items[index], label)
            || label_beside(lane, &items[index], label, room_until(index), columns)
    };
    let mut lane = Row::new(columns);
    for (index, item) in items.iter().enumerate() {
        draw_bar(&mut lane, item, room_until(index), style);
    }
    let mut one_line = lane.clone();
    if (0..items.len()).all(|index| {
        label_on_lane(&mut one_line, index, &items[index].label(&items[index].description, style))
    }) {
        return (vec![one_line], 0);
    }
    let mut above: Vec<Row> = Vec::new();
    let mut unlabelled = 0;
    // Marked operations are placed first.
    let (marked, others): (Vec<usize>, Vec<usize>) =
        (0..items.len()).partition(|&index| !items[index].number.is_empty());
    for index in marked.into_iter().chain(others) {
        let item = &items[index];
        let full = item.label(&item.description, style);
        if label_inside(&mut lane, item, &full) {
            continue;
        }
        let number = item.label("", style);
        let is_labelled = if number.is_empty() {
            items.len() <= MAX_LABELLED_ITEMS
                && label_above(&mut above, item, &truncate(&full, columns, style), columns)
                || label_on_lane(&mut lane, index, &full)
        } else if label_on_lane(&mut lane, index, &number) {
            label_above(&mut above, item, &truncate(&item.description, columns, style), columns)
        } else {
            [truncate(&full, columns, style), number]
                .iter()
                .any(|label| label_above(&mut above, item, label, columns))
        };
        if !is_labelled {
            unlabelled += item.members;
        }
    }
    above.reverse();
    above.retain(|row| !row.is_empty());
    above.push(lane);
    (above, unlabelled)
}

fn draw_bar(lane: &mut Row, item: &Item, room_until: usize, style: Style) {
    let glyphs = style.glyphs();
    let body = match item.shape {
        Shape::Closed { dashed: false } | Shape::Open => glyphs.solid,
        Shape::Closed { dashed: true } => glyphs.dashed,
        Shape::Group => glyphs.dense,
    };
    lane.fill(item.first..=item.last, body, item.ink);
    if item.shape == Shape::Group {
        return;
    }
    if item.shape == Shape::Open {
        lane.fill(item.last..=(room_until - 1).max(item.last), glyphs.fading, item.ink);
    }
    // Only the ends of a short operation are visible, so they must also show its outcome.
    let failed = item.shape == Shape::Closed { dashed: true };
    if !item.clipped_left {
        let begin = if failed { glyphs.failed_end } else { glyphs.begin };
        lane.put(item.first, if item.joined { glyphs.joint } else { begin }, item.ink);
    }
    let instant = item.first == item.last;
    match item.shape {
        Shape::Open => lane.put(item.last, '?', item.ink),
        _ if item.clipped_right => {}
        _ if failed => lane.put(item.last, glyphs.failed_end, item.ink),
        _ if instant => lane.put(item.last, glyphs.instant, item.ink),
        _ => lane.put(item.last, glyphs.end, item.ink),
    }
}

/// Writes a label between the ends of its bar if it fits, and returns whether it did.
fn label_inside(lane: &mut Row, item: &Item, label: &str) -> bool {
    let room = (item.last + 1 - item.first).saturating_sub(2);
    if width(label) > room {
        return false;
    }
    lane.write(item.first + 1, label, item.ink);
    true
}

/// Writes a label between its bar and the next one if it fits, and returns whether it did.
fn label_beside(lane: &mut Row, item: &Item, label: &str, room_until: usize, columns: usize) -> bool {
    let start = item.last + 1;
    // Leave one blank column before the next bar, but none at the edge.
    let end = if room_until == columns { columns } else { room_until.saturating_sub(1) };
    if start + width(label) > end {
        return false;
    }
    lane.write(start, label, item.ink);
    true
}

/// Writes a label on a line above its bar if it fits, and returns whether it did. The label starts where the
/// bar does, or further left if it would cross the edge.
fn label_above(above: &mut Vec<Row>, item: &Item, label: &str, columns: usize) -> bool {
    if width(label) > columns {
        return false;
    }
    let column = item.first.min(columns - width(label));
    if above.iter_mut().any(|row| row.write_if_free(column, label, item.ink)) {
        return true;
    }
    if above.len() < LABEL_LINES {
        let mut row = Row::new(columns);
        let placed = row.write_if_free(column, label, item.ink);
        above.push(row);
        return placed;
    }
    false
}
