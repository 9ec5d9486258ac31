//! The clients' rows: every operation a bar from its call to its return.
//!
//! If every label of a lane fits inside or beside its bar, the lane takes one line. Otherwise the descriptions go above the bars, and
//! only the numbers stay beside them. Labels never touch; one that fits nowhere is omitted and counted. Operations that share
//! their columns are merged into a *crowd*.
//!
//! A client whose operation timed out goes on while that operation is still open, so it gets a second lane, and a
//! third; beyond that, an older open operation makes room.

use anachron_history::Record;
use anachron_vocabulary::{OperationId, Outcome};

use super::canvas::Row;
use super::scale::Scale;
use super::{Marked, Picture};
use crate::number::thousands;
use crate::style::{Ink, Style};
use crate::text::{cut, width};
use crate::words;

/// Most lanes that one client gets.
const MOST_LANES: usize = 3;
/// Most lines of labels above a lane.
const LABEL_LINES: usize = 2;
/// In a lane with more operations than this, only marked ones get a label above: a wall of labels explains nothing.
const QUIET_LANE: usize = 10;
/// A crowd of this many names them; a larger one says how many.
const NAMED_CROWD: usize = 2;

/// The rows of one client, and what did not fit.
pub(crate) struct ClientRows {
    /// The rows, top to bottom; the client's name belongs to the one with `true`.
    pub(crate) rows: Vec<(Row, bool)>,
    /// How many operations have no label.
    pub(crate) unlabelled: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Shape {
    /// Ended: solid if it happened, dashed if it did not.
    Closed { dashed: bool },
    /// Timed out at the last column, and open since.
    Open,
    /// Several operations.
    Crowd,
}

/// What occupies some columns of a lane.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
struct Item {
    first: usize,
    last: usize,
    shape: Shape,
    /// It began before the window.
    clipped_left: bool,
    /// It ends after the window.
    clipped_right: bool,
    /// Its first column is also the last one of the operation before it.
    joined: bool,
    /// What the operation does: `write 5`.
    description: String,
    /// The labels of the marked operations: `op1`. Empty if there are none.
    number: String,
    /// Whether it contains the anomalous operation.
    is_wrong: bool,
    ink: Ink,
    members: usize,
}

/// Draws one client's operations, which are sorted by call.
pub(crate) fn client_rows(
    picture: &Picture<'_>,
    marked: &Marked,
    scale: Scale,
    operations: &[OperationId],
) -> ClientRows {
    let mut drawn = ClientRows { rows: Vec::new(), unlabelled: 0 };
    for (number, lane) in lanes(picture, operations).iter().enumerate() {
        let items = items(picture, marked, scale, lane);
        if items.is_empty() && number > 0 {
            continue;
        }
        let (rows, unlabelled) = lane_rows(&items, scale.columns, picture.style);
        drawn.unlabelled += unlabelled;
        let last = rows.len() - 1;
        let named = |index| index == last && number == 0;
        drawn.rows.extend(rows.into_iter().enumerate().map(|(index, row)| (row, named(index))));
    }
    drawn
}

/// When an operation makes room for the next in its lane.
fn occupied_until(record: &Record) -> i64 {
    record.returned().map_or(i64::MAX, |returned| returned.0)
}

/// Spreads operations over lanes so that none begins inside another, as far as the lanes go.
fn lanes(picture: &Picture<'_>, operations: &[OperationId]) -> Vec<Vec<OperationId>> {
    let mut lanes: Vec<Vec<OperationId>> = vec![Vec::new()];
    for &id in operations {
        let call = picture.history.record(id).call.0;
        let last_of = |lane: &Vec<OperationId>| lane.last().map(|&last| picture.history.record(last));
        let free =
            lanes.iter().position(|lane| last_of(lane).is_none_or(|last| occupied_until(last) <= call));
        let lane = match free {
            Some(lane) => lane,
            None if lanes.len() < MOST_LANES => {
                lanes.push(Vec::new());
                lanes.len() - 1
            }
            // The operation that has been open longest makes room: its fading end is cut short.
            None => (0..lanes.len())
                .min_by_key(|&lane| last_of(&lanes[lane]).map_or(i64::MIN, |last| last.call.0))
                .expect("there is a lane"),
        };
        lanes[lane].push(id);
    }
    lanes
}

/// What one lane shows in the window.
fn items(picture: &Picture<'_>, marked: &Marked, scale: Scale, lane: &[OperationId]) -> Vec<Item> {
    let mut items: Vec<(Item, Vec<OperationId>)> = Vec::new();
    for &id in lane {
        let record = picture.history.record(id);
        if !scale.shows(record.call.0, record.end.map_or(i64::MAX, |end| end.0)) {
            continue;
        }
        let mut item = item(picture, scale, id);
        if let Some((before, members)) = items.last_mut()
            && !keep_apart(before, &mut item)
        {
            members.push(id);
            before.last = before.last.max(item.last);
            before.clipped_right |= item.clipped_right;
            continue;
        }
        items.push((item, vec![id]));
    }
    items.into_iter().map(|(item, members)| labelled(picture, marked, item, &members)).collect()
}

/// One operation by itself, still without its label: most are part of a crowd.
fn item(picture: &Picture<'_>, scale: Scale, id: OperationId) -> Item {
    let record = picture.history.record(id);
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
        is_wrong: false,
        ink: Ink::Plain,
        members: 1,
    }
}

/// Keeps two operations of a lane on columns of their own, if need be by moving an edge by one column. An end and
/// a call in the same column are fine: they become a joint. False if the two have to become a crowd.
fn keep_apart(before: &mut Item, next: &mut Item) -> bool {
    if next.first > before.last {
        return true;
    }
    if next.first < before.last || before.shape == Shape::Crowd {
        before.shape = Shape::Crowd;
        return false;
    }
    let joint = before.last > before.first && next.last > next.first && before.shape != Shape::Open;
    if joint {
        next.joined = true;
        return true;
    }
    if next.last > next.first {
        next.first += 1;
        return true;
    }
    if before.last > before.first {
        before.last -= 1;
        return true;
    }
    before.shape = Shape::Crowd;
    false
}

/// Labels and colours an operation or a crowd.
fn labelled(picture: &Picture<'_>, marked: &Marked, mut item: Item, members: &[OperationId]) -> Item {
    let (history, style) = (picture.history, picture.style);
    let numbers: Vec<String> = members.iter().filter_map(|id| Some(style.mark(*marked.get(id)?))).collect();
    item.members = members.len();
    item.is_wrong = picture.marks.wrong.is_some_and(|wrong| members.contains(&wrong));
    item.number = match numbers.as_slice() {
        [first, _, .., last] => format!("{first}{}{last}", style.glyphs().cut),
        few => few.join(","),
    };
    item.description = if members.len() <= NAMED_CROWD {
        let labels = members.iter().map(|&id| words::label(history, history.record(id), style));
        labels.collect::<Vec<_>>().join("; ")
    } else {
        format!("({} ops)", thousands(members.len() as u64))
    };
    item.ink = match members {
        _ if item.is_wrong => Ink::Violation,
        // Operations outside the counterexample are dimmed.
        _ if numbers.is_empty() && picture.marks.wrong.is_some() => Ink::Dim,
        [only] => words::ink(history.record(*only)),
        _ => Ink::Plain,
    };
    item
}

impl Item {
    /// Returns `op3 read 5 ✗`, with `description` in the middle.
    fn label(&self, description: &str, style: Style) -> String {
        let cross = if self.is_wrong { style.glyphs().wrong } else { "" };
        let parts = [self.number.as_str(), description, cross];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }
}

/// Draws a lane below its lines of labels, if it needs any. Also returns the number of operations without a label.
fn lane_rows(items: &[Item], columns: usize, style: Style) -> (Vec<Row>, usize) {
    let room_until = |index: usize| items.get(index + 1).map_or(columns, |next| next.first);
    let on_lane = |lane: &mut Row, index: usize, label: &str| {
        inside(lane, &items[index], label) || beside(lane, &items[index], label, room_until(index), columns)
    };
    let mut lane = Row::new(columns);
    for (index, item) in items.iter().enumerate() {
        draw(&mut lane, item, room_until(index), style);
    }
    let mut one_line = lane.clone();
    if (0..items.len())
        .all(|index| on_lane(&mut one_line, index, &items[index].label(&items[index].description, style)))
    {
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
        if inside(&mut lane, item, &full) {
            continue;
        }
        let number = item.label("", style);
        let is_labelled = if number.is_empty() {
            items.len() <= QUIET_LANE && over(&mut above, item, &cut(&full, columns, style), columns)
                || on_lane(&mut lane, index, &full)
        } else if on_lane(&mut lane, index, &number) {
            over(&mut above, item, &cut(&item.description, columns, style), columns)
        } else {
            [cut(&full, columns, style), number].iter().any(|label| over(&mut above, item, label, columns))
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

fn draw(lane: &mut Row, item: &Item, room_until: usize, style: Style) {
    let glyphs = style.glyphs();
    let body = match item.shape {
        Shape::Closed { dashed: false } | Shape::Open => glyphs.solid,
        Shape::Closed { dashed: true } => glyphs.dashed,
        Shape::Crowd => glyphs.crowd,
    };
    lane.fill(item.first..=item.last, body, item.ink);
    if item.shape == Shape::Crowd {
        return;
    }
    if item.shape == Shape::Open {
        lane.fill(item.last..=(room_until - 1).max(item.last), glyphs.fading, item.ink);
    }
    // Of a short operation only the ends are seen, so they have to tell its outcome, too.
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

/// Between the ends of its bar.
fn inside(lane: &mut Row, item: &Item, label: &str) -> bool {
    let room = (item.last + 1 - item.first).saturating_sub(2);
    if width(label) > room {
        return false;
    }
    lane.write(item.first + 1, label, item.ink);
    true
}

/// To the right of its bar, before the next one.
fn beside(lane: &mut Row, item: &Item, label: &str, room_until: usize, columns: usize) -> bool {
    let start = item.last + 1;
    // One column stays free before the next bar; the edge needs none.
    let end = if room_until == columns { columns } else { room_until.saturating_sub(1) };
    if start + width(label) > end {
        return false;
    }
    lane.write(start, label, item.ink);
    true
}

/// On a line above, beginning where the bar begins (or as far to the left of that as the edge demands).
fn over(above: &mut Vec<Row>, item: &Item, label: &str, columns: usize) -> bool {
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
