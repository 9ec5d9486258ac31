//! A custom replication strategy, tested with Anachron. `docs/custom-strategies.md` explains the code.

mod primary_backup;
mod table;

#[cfg(test)]
mod tests;

pub use primary_backup::{Config, PrimaryBackup, Reads};
pub use table::ENTRY;
