//! Where there is no cell: it can't be started, so nothing else is ever called.

use std::convert::Infallible;
use std::process::Command;

use crate::{Clocks, Oddity, Standing, StartError};

/// A program in virtual time. There is none on this system.
#[derive(Debug)]
pub struct Cell(Infallible);

#[allow(clippy::missing_errors_doc, missing_docs)]
impl Cell {
    pub fn start(command: Command, seed: u64, now: Clocks) -> Result<Self, StartError> {
        let _ = (command, seed, now);
        Err(StartError::NoCell("this requires Linux on x86-64".into()))
    }

    pub fn set_patience(&mut self, _: u64) {
        match self.0 {}
    }

    pub fn write(&mut self, _: &[u8]) {
        match self.0 {}
    }

    pub fn run(&mut self, _: Clocks) -> Standing {
        match self.0 {}
    }

    pub fn wakes_at(&self, _: Clocks) -> Option<u64> {
        match self.0 {}
    }

    pub fn output(&mut self) -> Vec<String> {
        match self.0 {}
    }

    pub fn errors(&mut self) -> Vec<String> {
        match self.0 {}
    }

    pub fn oddities(&self) -> impl Iterator<Item = Oddity> {
        match self.0 {}
        #[allow(unreachable_code)]
        std::iter::empty()
    }

    pub fn calls(&self) -> u64 {
        match self.0 {}
    }
}
