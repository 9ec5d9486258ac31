//! Policies for resolving siblings into the single value that a register read returns.

use anachron_sorted::SortedSet;
use anachron_vocabulary::Value;

use super::{Content, Versions};

/// How a read combines concurrent versions into one value.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum ReadPolicy {
    /// Returns the value if there is only one, or else a sorted list of the distinct values, which exposes
    /// the conflict to the client. Tombstones are ignored, and the result is null if there are only
    /// tombstones.
    #[default]
    All,
    /// Returns the last version in clock order, so nodes with the same versions return the same value. This
    /// models a client that is unaware of siblings.
    One,
    /// Returns the union of the versions as sets. A list is the set of its elements, null is the empty set,
    /// and any other value is a singleton. This is the read-time merge of Dynamo's shopping cart (§4.4, §6):
    /// "add to cart" is never lost, but deleted items can reappear.
    Union,
}

impl ReadPolicy {
    /// Returns the result of reading `versions`.
    pub fn read<V: Versions>(self, versions: &V, initial: &Value) -> Value {
        let contents = versions.contents();
        if self == Self::Union {
            return elements(versions, initial).into_iter().collect();
        }
        if contents.is_empty() {
            return initial.clone();
        }
        let values: SortedSet<Value> =
            contents.iter().filter(|content| !content.is_deleted()).map(|content| content.value()).collect();
        match self {
            Self::One => contents.last().map_or(Value::Null, |content| content.value()),
            _ if values.is_empty() => Value::Null,
            _ if values.len() == 1 => values.into_iter().next().expect("there is exactly one value"),
            _ => values.into_iter().collect(),
        }
    }
}

/// Returns the union of all versions, treating each as a set. Uses `initial` if there are no versions.
pub fn elements<V: Versions>(versions: &V, initial: &Value) -> SortedSet<Value> {
    let contents = versions.contents();
    let values: Vec<Value> = match &*contents {
        [] => vec![initial.clone()],
        contents => {
            contents.iter().filter(|content| !content.is_deleted()).map(|content| content.value()).collect()
        }
    };
    let mut elements = SortedSet::new();
    for value in values {
        match value {
            Value::List(list) => elements.extend(list.iter().cloned()),
            Value::Null => {}
            other => {
                elements.insert(other);
            }
        }
    }
    elements
}

/// Returns the union of `versions` with `element` added (if `present`) or removed. This is the value that a
/// client would write back after reading all the siblings.
pub(crate) fn changed_set<V: Versions>(
    versions: &V,
    initial: &Value,
    element: &Value,
    present: bool,
) -> Content {
    let mut set = elements(versions, initial);
    if present {
        set.insert(element.clone());
    } else {
        set.remove(element);
    }
    Content::Value(set.into_iter().collect())
}

/// Returns whether `versions` reads like a key that was never written: either it is empty, or it holds only
/// tombstones and the initial value is null.
pub(crate) fn reads_as_unwritten<V: Versions>(versions: &V, initial: &Value) -> bool {
    versions.contents().is_empty()
        || *initial == Value::Null
            && versions.contents().iter().all(|content| matches!(content, Content::Deleted))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::{Actor, Dot, Siblings, VersionOrder, VersionVector};
    use anachron_vocabulary::NodeId;

    fn siblings(contents: &[Content]) -> Siblings<VersionVector> {
        let mut siblings = Siblings::default();
        for (node, content) in (0..).zip(contents) {
            let mut clock = VersionVector::default();
            clock.insert(Dot { actor: Actor::node(NodeId(node)), counter: 1 });
            siblings.merge(&Siblings::single(clock, content.clone()), VersionOrder::Total);
        }
        siblings
    }

    fn list(values: &[&str]) -> Value {
        values.iter().map(|&value| Value::from(value)).collect()
    }

    #[test]
    fn policies_return_all_one_or_union() {
        let a3 = || Content::Value("a3".into());
        let b2 = || Content::Value("b2".into());
        let read =
            |policy: ReadPolicy, contents: &[Content]| policy.read(&siblings(contents), &Value::Integer(0));
        assert_eq!(read(ReadPolicy::All, &[]), Value::Integer(0));
        assert_eq!(read(ReadPolicy::All, &[b2()]), "b2".into());
        assert_eq!(read(ReadPolicy::All, &[b2(), a3()]), list(&["a3", "b2"]));
        assert_eq!(read(ReadPolicy::All, &[b2(), Content::Deleted]), "b2".into());
        assert_eq!(read(ReadPolicy::All, &[Content::Deleted]), Value::Null);
        // Node 2's version is last in clock order.
        assert_eq!(read(ReadPolicy::One, &[b2(), a3()]), "a3".into());
        let cart = |items: &[&str]| Content::Value(list(items));
        assert_eq!(
            read(ReadPolicy::Union, &[cart(&["milk"]), cart(&["eggs", "milk"]), Content::Deleted]),
            list(&["eggs", "milk"])
        );
        assert_eq!(ReadPolicy::Union.read(&siblings(&[]), &Value::Null), list(&[]));
    }
}
