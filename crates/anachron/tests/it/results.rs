//! Tests that every condition and result of a history is checked, explicitly ignored, or refused.

pub(crate) mod examples;
mod formats;
mod properties;
pub(crate) mod stores;
mod unfamiliar;
