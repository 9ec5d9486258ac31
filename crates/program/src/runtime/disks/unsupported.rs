//! Stands in for the simulated disk on platforms without a supervisor.

use std::io;
use std::path::Path;
use std::process::Command;

use anachron_sim::DiskEvent;
use anachron_supervisor::{Clocks, StartError, Supervisor};

use super::NodeDisk;

#[derive(Clone)]
pub(crate) enum SimulatedDisk {}

impl SimulatedDisk {
    pub(super) fn create(_: &str, _: &Path) -> io::Result<NodeDisk> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) fn start(&self, _: Command, _: u64, _: Clocks) -> Result<Supervisor, StartError> {
        match *self {}
    }

    pub(super) fn has_outside_writes(&self) -> bool {
        match *self {}
    }

    pub(super) fn apply(&self, _: DiskEvent, _: u64) -> io::Result<()> {
        match *self {}
    }
}
