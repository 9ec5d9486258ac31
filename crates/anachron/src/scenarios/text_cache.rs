//! Remembers what was derived from a scenario's text, which would otherwise be parsed once per variant.

use std::sync::{Arc, Mutex, PoisonError};

/// The value for the most recent text. [`Source::text`](super::Source::text) is public, so every lookup compares it.
#[derive(Clone, Default)]
pub(super) struct TextCache<T>(Arc<Mutex<Option<(String, T)>>>);

impl<T: Clone> TextCache<T> {
    pub(super) fn get(&self, text: &str, derive: impl FnOnce(&str) -> T) -> T {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((known, value)) = &*lock()
            && known == text
        {
            return value.clone();
        }

        let value = derive(text);
        *lock() = Some((text.to_owned(), value.clone()));
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derives_again_only_if_the_text_has_changed() {
        let cache = TextCache::default();
        assert_eq!(cache.get("a", |_| 1), 1);
        assert_eq!(cache.get("a", |_| 2), 1);
        assert_eq!(cache.get("b", |_| 3), 3);
    }
}
