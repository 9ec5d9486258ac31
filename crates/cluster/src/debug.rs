//! Tools for debugging a run: a system call trace, a packet capture, and access to the servers' processes. None changes the run.
//!
//! In the trace, a call appears when it returns, and its result is `?` if the real kernel executed it. Its thread IDs differ from
//! gdb's.
//!
//! A debugger's command can be `gdb -batch -p $PID -ex "thread apply all bt" -ex gcore`, for example. If the host has a root, gdb
//! also needs `-iex "set sysroot /proc/$PID/root" /proc/$PID/exe`, which the default command passes.
//!
//! If the cluster fails to boot, these tools and the report cover the run up to the error, and times are measured from the boot.
//! If a server has exited, `--attach HOST@0s` shows it at its last system call.

use std::cell::Cell;
use std::io::{self, Write};
use std::rc::Rc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_cluster_output::seconds;
use anachron_vocabulary::Diagnostic;

use super::{Cluster, ClusterRun, Error, RunOptions};
use crate::hosts::{Options, Outcome};

impl Cluster {
    /// Runs one seed up to `time`, measured from the start of the workload, and calls `inspect` with the real IDs of the main
    /// processes on `host`. All of their threads are blocked in system calls, so a debugger can attach to them. The run does not
    /// continue afterwards.
    ///
    /// If the run ends before that time, as after a failed boot, `inspect` is called at its end. If the cause is an exit on `host`,
    /// the first process is the one that has failed, at its last system call.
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
        let (result, inspect) = (Rc::new(Cell::new(None)), Rc::new(inspect));
        let options = RunOptions { until: Some(time), keeps_failed_boot: true, ..RunOptions::default() };
        let run = |call| {
            let (result, inspect, mut extras) = (Rc::clone(&result), Rc::clone(&inspect), Options::default());
            extras.breakpoint = Some((target, call));
            extras.inspector = Some(Box::new(move |node, processes: &[u32]| {
                if node == target {
                    result.set(Some(inspect(processes)));
                }
            }));
            ClusterRun::with_extras(self, self.file.plan(seed), seed, &options, extras, interrupted)
        };
        let first = run(u64::MAX);
        if let Some(result) = result.take() {
            return Ok(result);
        }
        let first = first?;
        if let Outcome { termination: Some(exit), last_call: Some(call), .. } = &first.outcome
            && exit.node == target
        {
            let second = run(*call);
            if let Some(result) = result.take() {
                return Ok(result);
            }
            second?;
        }
        Err(first.boot_error().unwrap_or_else(|| {
            Error::Invalid(
                Diagnostic::new(format!("nothing is running on `{host}` at that time"))
                    .with_hint("choose a time before its crash or exit"),
            )
        }))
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
