//! The names that libraries give to the operations of a collection or a counter. They mean other things without its model.

use super::Model;

/// Returns pairs of an operation of `model` and the further words for it, separated by spaces.
pub(super) fn of(model: Model) -> &'static [(&'static str, &'static str)] {
    match model {
        Model::Queue => &[("enqueue", "put push add insert"), ("dequeue", "get pop take remove shift")],
        Model::Stack => &[("push", "put add offer insert"), ("pop", "get poll take remove")],
        Model::PriorityQueue => &[
            ("insert", "put push add offer enqueue"),
            ("extract-min", "get pop poll take remove dequeue delete-min"),
        ],
        Model::Set | Model::Multiset => {
            &[("add", "insert"), ("remove", "delete erase discard"), ("contains", "has member find")]
        }
        Model::Counter => &[("increment", "add")],
        _ => &[],
    }
}
