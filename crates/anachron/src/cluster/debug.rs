//! Tools for debugging a run: a system call trace, a packet capture, and access to the servers' processes. None changes the run.

use std::cell::Cell;
use std::io::{self, Write};
use std::rc::Rc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use super::output::seconds;
use super::{Cluster, ClusterRun, Error, RunOptions};

impl Cluster {
    /// Runs one seed up to `time`, measured from the start of the workload, and calls `inspect` with the real IDs of the main
    /// processes on `host`. All of their threads are blocked in system calls, so a debugger can attach to them. The run does not
    /// continue afterwards.
    ///
    /// # Errors
    /// Fails as [`run`](Self::run) does, if there is no such host, or if nothing runs on it at that time.
    pub fn inspect<T: 'static>(
        &self,
        seed: u64,
        host: &str,
        time: Duration,
        interrupted: &AtomicBool,
        inspect: impl Fn(&[u32]) -> T + 'static,
    ) -> Result<T, Error> {
        let target = self.file.find_host(host).map_err(Error::Invalid)?;
        let result = Rc::new(Cell::new(None));
        let shared = Rc::clone(&result);
        let inspector = Box::new(move |node, processes: &[u32]| {
            if node == target {
                shared.set(Some(inspect(processes)));
            }
        });
        let options = RunOptions { until: Some(time), ..RunOptions::default() };
        let run = ClusterRun::with_inspector(
            self,
            self.file.plan(seed),
            seed,
            &options,
            Some(inspector),
            interrupted,
        );
        match (result.take(), run) {
            (Some(result), _) => Ok(result),
            (None, Err(error)) => Err(error),
            (None, Ok(_)) => Err(Error::Invalid(format!(
                "nothing is running on `{host}` at that time\nhint: choose a time before its crash or exit"
            ))),
        }
    }
}

impl ClusterRun {
    /// Writes the packets between hosts in the pcap format, including those that were dropped. The run must have had
    /// [`RunOptions::captures_packets`].
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write_capture(&self, out: &mut impl Write) -> io::Result<()> {
        out.write_all(&self.outcome.capture)
    }

    /// Writes one line for each system call that the simulator has handled, with its time, host and thread. The run must have had
    /// [`RunOptions::traces_calls`].
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write_calls(&self, out: &mut impl Write) -> io::Result<()> {
        let width = self.scenario.cluster.nodes.iter().map(String::len).max().unwrap_or(0);
        self.outcome.calls.iter().try_for_each(|(time, node, call)| {
            let time = seconds(time.0.cast_signed() - self.start.0.cast_signed());
            writeln!(out, "{time:>9}  {:width$}  {call}", self.scenario.node_name(*node))
        })
    }
}
