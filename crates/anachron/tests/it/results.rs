//! Tests that every condition and result of a history is checked, explicitly ignored, or refused.

mod examples;
mod formats;
mod properties;
mod stores;
mod unfamiliar;
