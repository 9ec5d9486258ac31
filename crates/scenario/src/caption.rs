//! Finds the placeholders of a caption: in `C gets {C#1} at {C#1 when}.` there are two.
//!
//! | written | filled in with |
//! |-|-|
//! | `{C#1}` | what C's first operation brought |
//! | `{C#1 when}`, `{C#1 took}`, `{C#1 by}` | when its answer came, how long it took, which node answered |
//! | `{C#1 stamp}` | the stamp or vector of the value that it wrote |
//! | `{n2 at 60ms}` | what n2 holds at 60 ms |
//! | `{leader at 60ms}` | which node leads then |
//!
//! Braces around anything else are text: files from before there were placeholders have `{bread, milk}`.

use std::ops::Range;

use anachron_vocabulary::{Blank, ClientId, NodeId, OperationFact, Piece, VirtualTime};
use anachron_world::{ClientPlan, Workload};

use crate::json::shortened;
use crate::nearest::{listed, suggestion_or_all};
use crate::parse_duration;

/// Who may be named in a caption.
#[derive(Clone, Copy)]
pub(crate) struct Cast<'a> {
    pub(crate) clients: &'a [ClientPlan],
    pub(crate) nodes: &'a [String],
}

/// A piece and where it stands in the text, in bytes; or what is wrong there.
pub(crate) type Found = (Range<usize>, Result<Piece, String>);

/// The text from its beginning to its end.
pub(crate) fn pieces(text: &str, cast: Cast<'_>) -> Vec<Found> {
    let mut found: Vec<Found> = Vec::new();
    let mut done = 0;
    let mut looked = 0;
    while let Some(open) = text[looked..].find('{').map(|at| looked + at) {
        looked = open + 1;
        let end = text[open..].find('}').map(|at| open + at);
        let inner = text[open + 1..end.unwrap_or(text.len())].trim();
        if !is_placeholder(inner) {
            continue;
        }
        let (end, blank) = match end {
            Some(end) => (end + 1, blank(inner, cast)),
            None => (text.len(), Err("unterminated placeholder\nhint: close it with `}`".to_owned())),
        };
        if done < open {
            found.push((done..open, Ok(Piece::Text(text[done..open].to_owned()))));
        }
        found.push((open..end, blank.map(Piece::Blank)));
        (done, looked) = (end, end);
    }
    if done < text.len() {
        found.push((done..text.len(), Ok(Piece::Text(text[done..].to_owned()))));
    }
    found
}

/// True for `C#1 …` and `n2 at 60ms`, whoever C and n2 are.
fn is_placeholder(inner: &str) -> bool {
    let first = inner.split_whitespace().next().unwrap_or_default();
    let is_operation = first.split_once('#').is_some_and(|(client, _)| !client.is_empty());
    is_operation
        || inner.split_once(" at ").is_some_and(|(_, time)| time.starts_with(|c: char| c.is_ascii_digit()))
}

fn blank(inner: &str, cast: Cast<'_>) -> Result<Blank, String> {
    if let Some((who, time)) = inner.split_once(" at ") {
        let at = VirtualTime(parse_duration(time.trim())?.0);
        return match who.trim() {
            "leader" => Ok(Blank::Leader { at }),
            who => Ok(Blank::Holds { node: node(who, cast)?, at }),
        };
    }
    let mut words = inner.split_whitespace();
    let (name, number) = words.next().and_then(|first| first.split_once('#')).unwrap_or_default();
    let Some(client) = cast.clients.iter().position(|client| client.name == name) else {
        let near = suggestion_or_all(name, cast.clients.iter().map(|client| &*client.name));
        return Err(format!("unknown client `{}`{near}", shortened(name)));
    };
    let known = match &cast.clients[client].workload {
        Workload::Script(operations) => operations.len(),
        Workload::Generated(generated) => generated.operations as usize,
    };
    let number = number.parse().ok().filter(|number| (1..=known).contains(number)).ok_or_else(|| {
        format!("invalid operation number for client `{name}`\nhint: use a number from 1 to {known}, as in `{{{name}#1}}`")
    })?;
    let fact = match (words.next(), words.next()) {
        (None, _) => OperationFact::Answer,
        (Some(word), None) if OperationFact::WORDS.iter().any(|(known, _)| *known == word) => {
            OperationFact::WORDS.iter().find(|(known, _)| *known == word).expect("it was found").1
        }
        (Some(word), _) => {
            let known = listed(OperationFact::WORDS.map(|(word, _)| word));
            return Err(format!(
                "unknown placeholder attribute `{}`\nhint: `{name}#{number}` can be followed by {known}",
                shortened(word)
            ));
        }
    };
    Ok(Blank::Operation { client: ClientId::from_index(client), number, fact })
}

fn node(name: &str, cast: Cast<'_>) -> Result<NodeId, String> {
    let place = cast.nodes.iter().position(|node| node == name);
    place.map(NodeId::from_index).ok_or_else(|| {
        let known = cast.nodes.iter().map(|node| &**node).chain(["leader"]);
        format!("unknown node `{}`{}", shortened(name), suggestion_or_all(name, known))
    })
}
