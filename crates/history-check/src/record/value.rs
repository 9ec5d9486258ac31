//! Converts Rust values to the arguments and results of built-in operations.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use super::{Reply, Value};

/// A type that can be an argument or a result of a built-in operation.
///
/// ```
/// # use anachron_history_check as anachron;
/// use anachron::record::{ToValue, Value};
///
/// assert_eq!(Some(5_u8).to_value(), Value::Integer(5));
/// assert_eq!(vec![Some("a"), None].to_value().to_string(), "[a, null]");
/// ```
///
/// Two values must convert to equal [`Value`]s if and only if they are equal. `None` becomes [`Value::Null`], which is the
/// initial value of a register and the result of taking from an empty collection. `Some(None)` also becomes null, so map a
/// stored `None` to another value to distinguish it from a missing one.
#[diagnostic::on_unimplemented(
    note = "to record an operation that returns a `Result`, use `Recorder::begin`"
)]
pub trait ToValue {
    /// Returns the value as a history stores it.
    fn to_value(&self) -> Value;
}

/// The result of a built-in operation: `()` if it returns nothing, or else any [`ToValue`].
#[diagnostic::on_unimplemented(note = "a result must be `()` or implement `ToValue`")]
pub trait ToReply {
    /// Returns the result as a history stores it.
    fn to_reply(&self) -> Reply;
}

impl ToReply for () {
    fn to_reply(&self) -> Reply {
        Reply::Done
    }
}

impl<T: ToValue> ToReply for T {
    fn to_reply(&self) -> Reply {
        Reply::Value(self.to_value())
    }
}

/// Implements [`ToValue`] for several types with one conversion.
macro_rules! to_value {
    (@one [$($generics:tt)*] $type:ty => |$value:ident| $conversion:expr) => {
        impl<$($generics)*> ToValue for $type {
            fn to_value(&self) -> Value {
                let $value = self;
                $conversion
            }
        }
    };
    ($generics:tt $($type:ty),+ => |$value:ident| $conversion:expr) => {
        $(to_value!(@one $generics $type => |$value| $conversion);)+
    };
}

to_value!([] Value => |value| value.clone());
to_value!([] i8, i16, i32, i64, i128, isize, u8, u16, u32, u64, u128, usize => |number| integer(*number));
to_value!([] bool => |boolean| Value::Literal(boolean.to_string().into()));
to_value!([] str => |text| Value::from(text));
to_value!([] String => |text| text.as_str().to_value());
to_value!([] char => |character| character.to_string().to_value());
to_value!([T: ToValue + ?Sized] &T, Box<T>, Arc<T> => |pointer| T::to_value(pointer));
to_value!([T: ToValue] Option<T> => |option| option.as_ref().map_or(Value::Null, T::to_value));
to_value!([T: ToValue] [T], Vec<T>, VecDeque<T>, BTreeSet<T> => |list| list.iter().map(T::to_value).collect());
to_value!([T: ToValue, const N: usize] [T; N] => |array| array.as_slice().to_value());
to_value!([A: ToValue, B: ToValue] (A, B) => |pair| [pair.0.to_value(), pair.1.to_value()].to_value());

/// Converts an integer. One outside the range of `i64` becomes a literal, which preserves equality but not numeric order.
fn integer<T: Copy + ToString + TryInto<i64>>(number: T) -> Value {
    number.try_into().map_or_else(|_| Value::Literal(number.to_string().into()), Value::Integer)
}
