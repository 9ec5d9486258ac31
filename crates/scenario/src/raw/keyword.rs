//! Keywords from a fixed set, such as `give-up`.

use std::fmt;
use std::marker::PhantomData;

use anachron_environment::{AfterTimeout, OperationKind, UnsyncedTail};
use anachron_vocabulary::Diagnostic;
use serde::de::{self, Deserialize, Deserializer, Visitor};

use crate::Model;
use crate::json::excerpt;
use crate::resolve::MODELS;
use crate::suggest::{join_or, similar_hint};

/// A value deserialized from its keyword.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Keyword<T>(pub(crate) T);

/// A type with a keyword for each value.
pub(crate) trait Keywords: Copy + PartialEq {
    fn keywords() -> Vec<(&'static str, Self)>;

    fn keyword(self) -> &'static str {
        Self::keywords().into_iter().find(|(_, value)| *value == self).expect("every value has a keyword").0
    }
}

impl Keywords for AfterTimeout {
    fn keywords() -> Vec<(&'static str, Self)> {
        Self::ALL.into()
    }
}

impl Keywords for UnsyncedTail {
    fn keywords() -> Vec<(&'static str, Self)> {
        Self::ALL.into()
    }
}

impl Keywords for OperationKind {
    fn keywords() -> Vec<(&'static str, Self)> {
        Self::ALL.map(|kind| (kind.name(), kind)).into()
    }
}

impl Keywords for Model {
    fn keywords() -> Vec<(&'static str, Self)> {
        let mut models = MODELS;
        anachron_sorted::ascending(&mut models);
        models.into_iter().chain([Self::FencingLock]).map(|model| (model.name(), model)).collect()
    }
}

struct KeywordVisitor<T>(PhantomData<T>);

impl<T: Keywords> Visitor<'_> for KeywordVisitor<T> {
    type Value = Keyword<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&join_or(T::keywords().into_iter().map(|(name, _)| name)))
    }

    fn visit_str<E: de::Error>(self, word: &str) -> Result<Keyword<T>, E> {
        let keywords = T::keywords();
        if let Some((_, value)) = keywords.iter().find(|(name, _)| *name == word) {
            return Ok(Keyword(*value));
        }
        let names = || keywords.iter().map(|(name, _)| *name);
        let (expected, hint) = (join_or(names()), similar_hint(word, names()));
        Err(crate::json::reject(
            Diagnostic::new(format!("expected {expected}, found `{}`", excerpt(word))).with_hints(hint),
        ))
    }
}

impl<'de, T: Keywords> Deserialize<'de> for Keyword<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(KeywordVisitor(PhantomData))
    }
}
