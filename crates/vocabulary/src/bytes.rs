//! A binary encoding of operations, values and IDs, for replicas that store them in a log of bytes.
//!
//! Integers are little-endian and of fixed width. An enum starts with a one-byte tag, and a string or list
//! with a `u32` length. Tags never change, so stored bytes remain readable.

use std::fmt;
use std::sync::Arc;

use crate::command::{Command, Guard, Returns};
use crate::{
    Clause, ClientId, Comparison, End, Interactive, Key, NodeId, Operation, OperationId, RawModel,
    RawOperation, Reply, Step, Value,
};

/// The maximum nesting depth of lists when decoding, so that corrupt input cannot overflow the stack.
const MAX_DEPTH: u32 = 128;

/// The reason why `from_bytes` rejected its input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum DecodeError {
    /// The input ends in the middle of a value.
    Truncated,
    /// The input continues after the value.
    TrailingBytes,
    /// The given tag does not match any variant of the enum being decoded, or a `bool` is neither 0 nor 1.
    UnknownTag(u8),
    /// A string is not valid UTF-8.
    InvalidUtf8,
    /// Lists are nested more than 128 levels deep.
    TooDeep,
}

// Not derived with `thiserror`: most crates depend on this one, so any dependency here would delay the whole
// build.
impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Truncated => f.write_str("unexpected end of input"),
            Self::TrailingBytes => f.write_str("unexpected bytes after the value"),
            Self::UnknownTag(tag) => write!(f, "unknown tag {tag}"),
            Self::InvalidUtf8 => f.write_str("a string is not valid UTF-8"),
            Self::TooDeep => write!(f, "lists are nested more than {MAX_DEPTH} levels deep"),
        }
    }
}

impl std::error::Error for DecodeError {}

/// The input that remains to be decoded.
pub struct Reader<'a> {
    bytes: &'a [u8],
    depth: u32,
}

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8], DecodeError> {
        self.bytes.split_off(..length).ok_or(DecodeError::Truncated)
    }

    /// Decodes a part that is one level deeper.
    fn nested<T>(
        &mut self,
        decode: impl FnOnce(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<T, DecodeError> {
        if self.depth == MAX_DEPTH {
            return Err(DecodeError::TooDeep);
        }
        self.depth += 1;
        let part = decode(self);
        self.depth -= 1;
        part
    }
}

/// A type with a binary encoding.
#[allow(clippy::missing_errors_doc)] // see `DecodeError`
pub trait Codec: Sized {
    /// Appends the encoding to `out`.
    fn encode(&self, out: &mut Vec<u8>);

    /// Decodes the next value.
    fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError>;

    /// Decodes one value, and fails if any of `bytes` remain.
    fn decode_all(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut input = Reader { bytes, depth: 0 };
        let value = Self::decode(&mut input)?;
        if input.bytes.is_empty() { Ok(value) } else { Err(DecodeError::TrailingBytes) }
    }
}

/// Implements [`Codec`] for a struct as the sequence of its fields, and adds `to_bytes` and `from_bytes`.
#[macro_export]
macro_rules! struct_codec {
    ($name:ident { $($field:tt),* }) => {
        impl $crate::bytes::Codec for $name {
            fn encode(&self, out: &mut Vec<u8>) {
                $($crate::bytes::Codec::encode(&self.$field, out);)*
            }

            fn decode(input: &mut $crate::bytes::Reader<'_>) -> Result<Self, $crate::DecodeError> {
                Ok(Self { $($field: $crate::bytes::Codec::decode(input)?),* })
            }
        }

        $crate::byte_methods!($name);
    };
}

/// Adds `to_bytes` and `from_bytes` as inherent methods, so that callers need not import a trait.
#[macro_export]
macro_rules! byte_methods {
    ($($name:ident),*) => {$(
        impl $name {
            /// Encodes this value. The encoding is the same on every platform and in later releases.
            pub fn to_bytes(&self) -> Vec<u8> {
                let mut out = Vec::new();
                $crate::bytes::Codec::encode(self, &mut out);
                out
            }

            /// Decodes the result of [`to_bytes`](Self::to_bytes).
            ///
            /// # Errors
            /// Fails unless `bytes` is exactly one encoded value.
            pub fn from_bytes(bytes: &[u8]) -> Result<Self, $crate::DecodeError> {
                $crate::bytes::Codec::decode_all(bytes)
            }
        }
    )*};
}

/// Implements [`Codec`] for an enum as a tag followed by the variant's fields.
macro_rules! enum_codec {
    ($name:ident { $($tag:literal => $variant:ident $(($($item:ident),*))? $({ $($field:ident),* })?,)* }) => {
        impl Codec for $name {
            fn encode(&self, out: &mut Vec<u8>) {
                match self {$(
                    Self::$variant $(($($item),*))? $({ $($field),* })? => {
                        out.push($tag);
                        $($($item.encode(out);)*)?
                        $($($field.encode(out);)*)?
                    }
                )*}
            }

            fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
                match u8::decode(input)? {
                    $($tag => {
                        $($(let $item = Codec::decode(input)?;)*)?
                        $($(let $field = Codec::decode(input)?;)*)?
                        Ok(Self::$variant $(($($item),*))? $({ $($field),* })?)
                    })*
                    tag => Err(DecodeError::UnknownTag(tag)),
                }
            }
        }
    };
}

macro_rules! integer_codec {
    ($($integer:ty),*) => {$(
        impl Codec for $integer {
            fn encode(&self, out: &mut Vec<u8>) {
                out.extend(self.to_le_bytes());
            }

            fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
                let bytes = input.take(size_of::<Self>())?;
                Ok(Self::from_le_bytes(bytes.try_into().expect("the slice has the integer's size")))
            }
        }
    )*};
}

integer_codec!(u8, u16, u32, u64, i64);

fn encode_length(length: usize, out: &mut Vec<u8>) {
    u32::try_from(length).expect("a string or list is too long to encode").encode(out);
}

impl Codec for bool {
    fn encode(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
        match u8::decode(input)? {
            tag @ (0 | 1) => Ok(tag == 1),
            tag => Err(DecodeError::UnknownTag(tag)),
        }
    }
}

impl Codec for Arc<str> {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_length(self.len(), out);
        out.extend(self.as_bytes());
    }

    fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let length = u32::decode(input)? as usize;
        str::from_utf8(input.take(length)?).map(Self::from).map_err(|_| DecodeError::InvalidUtf8)
    }
}

impl<T: Codec> Codec for Arc<[T]> {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_length(self.len(), out);
        self.iter().for_each(|item| item.encode(out));
    }

    fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
        // The length may be corrupt, so do not use it to preallocate the list.
        input.nested(|input| (0..u32::decode(input)?).map(|_| T::decode(input)).collect())
    }
}

impl Codec for Arc<Command> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.base.encode(out);
        self.is_batch.encode(out);
        self.guard.encode(out);
        self.returns.encode(out);
        // An entry is never empty, so the empty string stands for none.
        self.entry.clone().unwrap_or_default().encode(out);
    }

    fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self::new(Command {
            base: input.nested(Operation::decode)?,
            is_batch: Codec::decode(input)?,
            guard: Codec::decode(input)?,
            returns: Codec::decode(input)?,
            entry: Some(Arc::<str>::decode(input)?).filter(|entry| !entry.is_empty()),
        }))
    }
}

impl Codec for Arc<RawOperation> {
    fn encode(&self, out: &mut Vec<u8>) {
        (**self).encode(out);
    }

    fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
        RawOperation::decode(input).map(Self::new)
    }
}

impl<A: Codec, B: Codec> Codec for (A, B) {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }

    fn decode(input: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok((A::decode(input)?, B::decode(input)?))
    }
}

struct_codec!(NodeId { 0 });
struct_codec!(ClientId { 0 });
struct_codec!(OperationId { 0 });
struct_codec!(Key { 0 });
struct_codec!(RawOperation { model, f, client, key, arg, ret, fields, label, is_read });
byte_methods!(Value, Operation, Reply);

enum_codec!(Value { 0 => Null, 1 => Integer(number), 2 => Text(text), 3 => Literal(text), 4 => List(values), });
enum_codec!(Reply { 0 => Done, 1 => Value(value), 2 => Answer(answer), });
enum_codec!(RawModel { 0 => Etcd, 1 => Watch, 2 => Custom, });
enum_codec!(End { 0 => Front, 1 => Back, });
enum_codec!(Step { 0 => Read(name), 1 => Write(name, value), 2 => Append(name, value), });
enum_codec!(Clause { 0 => Take(step), 1 => If(name, comparison, value), 2 => Add(name, amount), });
enum_codec!(Comparison { 0 => Equal, 1 => Different, 2 => Less, 3 => NotLess, });
enum_codec!(Interactive { 0 => Plan(clauses), 1 => Snapshot(names), 2 => Commit { snapshot, steps }, });
enum_codec!(Guard { 0 => Always, 1 => Absent, 2 => Present, 3 => Equals(value), 4 => Tag { tag, value }, });
enum_codec!(Returns {
    0 => Plain, 1 => Previous, 2 => Current, 3 => Existed, 4 => Size, 5 => FirstIndex, 6 => LastIndex, 7 => Tag,
});
enum_codec!(Operation {
    0 => Read, 1 => Write(value), 2 => CompareAndSet { expected, new }, 3 => Append(value),
    4 => Acquire, 5 => Release, 6 => Delete, 7 => MultiRead(names), 8 => MultiWrite(pairs),
    9 => ReleaseToken(token), 10 => Claim(value), 11 => Resign(value), 12 => Enqueue(value), 13 => Dequeue,
    14 => Push(value), 15 => Pop, 16 => Add(value), 17 => Remove(value), 18 => Contains(value),
    19 => Increment(amount), 20 => Insert(value), 21 => ExtractMin, 22 => Drain, 23 => Transaction(steps),
    24 => AcquireAs(value), 25 => ReleaseAs(value), 26 => AcquirePermits(count), 27 => ReleasePermits(count),
    28 => Interactive(part), 29 => Peek, 30 => PushAt(end, value), 31 => PopAt(end), 32 => PeekAt(end),
    33 => Command(command), 34 => Custom { label, is_read }, 35 => Raw(raw),
});

#[cfg(test)]
mod tests {
    use super::*;

    fn nested(depth: u32) -> Value {
        (0..depth).fold(Value::Null, |inner, _| Value::from_iter([inner]))
    }

    fn operations() -> Vec<Operation> {
        let list = Value::from_iter([Value::Null, (-5).into(), "é".into(), Value::Literal("1.5".into())]);
        let steps: Arc<[Step]> = [Step::Read("x".into()), Step::Append("y".into(), 1.into())].into();
        vec![
            Operation::Read,
            Operation::CompareAndSet { expected: i64::MIN.into(), new: list.clone() },
            Operation::MultiWrite([("x".into(), list.clone())].into()),
            Operation::Interactive(Interactive::Plan(
                [Clause::If("x".into(), Comparison::Less, list)].into(),
            )),
            Operation::Interactive(Interactive::Commit { snapshot: 7, steps }),
            Command { guard: Guard::Absent, entry: Some("x".into()), ..Command::new(Operation::Delete) }
                .into(),
            Operation::Custom { label: "Withdraw(80)".into(), is_read: false },
            Operation::Raw(Arc::new(RawOperation {
                model: RawModel::Watch,
                f: "watch".into(),
                client: 1.into(),
                key: "x".into(),
                arg: Value::Null,
                ret: 2.into(),
                fields: [("revision".into(), 3.into())].into(),
                label: "watch(revision=3)".into(),
                is_read: true,
            })),
            Operation::PushAt(End::Back, "".into()),
        ]
    }

    #[test]
    fn values_round_trip() {
        for operation in operations() {
            assert_eq!(Operation::from_bytes(&operation.to_bytes()), Ok(operation));
        }
        for reply in [Reply::Done, Reply::Answer(true), Reply::Value(nested(MAX_DEPTH))] {
            assert_eq!(Reply::from_bytes(&reply.to_bytes()), Ok(reply));
        }
    }

    #[test]
    fn the_encoding_is_stable() {
        assert_eq!(Operation::Write("ab".into()).to_bytes(), [1, 2, 2, 0, 0, 0, b'a', b'b']);
        assert_eq!(NodeId(258).to_bytes(), [2, 1]);
    }

    #[test]
    fn every_operation_tag_decodes_to_a_variant_with_that_tag() {
        for tag in 0..=32 {
            // Zeros are a valid encoding of every field.
            let inputs = (0..=8).map(|zeros| [vec![tag], vec![0; zeros]].concat());
            let decoded = inputs.filter_map(|bytes| Some((Operation::from_bytes(&bytes).ok()?, bytes)));
            let [(operation, bytes)] = &decoded.collect::<Vec<_>>()[..] else { panic!("tag {tag}") };
            assert_eq!(operation.to_bytes(), *bytes);
        }
    }

    #[test]
    fn malformed_input_is_rejected() {
        for bytes in operations().iter().map(Operation::to_bytes) {
            for length in 0..bytes.len() {
                assert_eq!(Operation::from_bytes(&bytes[..length]), Err(DecodeError::Truncated));
            }
            assert_eq!(Operation::from_bytes(&[bytes, vec![0]].concat()), Err(DecodeError::TrailingBytes));
        }
        assert_eq!(Operation::from_bytes(&[200]), Err(DecodeError::UnknownTag(200)));
        assert_eq!(Value::from_bytes(&[2, 1, 0, 0, 0, 255]), Err(DecodeError::InvalidUtf8));
        assert_eq!(Value::from_bytes(&[4, 255, 255, 255, 255]), Err(DecodeError::Truncated));
        assert_eq!(Value::from_bytes(&nested(MAX_DEPTH + 1).to_bytes()), Err(DecodeError::TooDeep));
    }
}
