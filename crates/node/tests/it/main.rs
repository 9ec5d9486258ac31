//! Tests of the script driver, using a minimal replica.

mod driver;
mod echo;
