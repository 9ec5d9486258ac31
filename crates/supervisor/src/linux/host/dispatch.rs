//! The state and the helpers that the handlers of a host share.

use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, PipeWriter};
use std::ops::Range;
use std::os::fd::AsFd;

use anachron_sorted::{SortedMap, SortedSet};
use nix::errno::Errno;
use nix::poll::{PollFlags, PollTimeout};

use super::aio::Aio;
use super::listing::Listing;
use super::processes::{ChildEvent, PendingVfork};
use super::real_files::to_errno;
use super::shared_memory::Segment;
use super::signal_calls::SignalPipe;
use super::unix_messages::SendTimes;
use super::{DATA_FD, HostState, LIFELINE_FD};
use crate::linux::buffers::message_flags;
use crate::linux::kernel::{CLOCK_PAGE, FdSlot, ListenerEvent, Response, Syscall, kill_group_on_hangup};
use crate::linux::proc::{Activity, activity};
use crate::linux::signals::Signal;
pub(super) use crate::linux::syscalls::{Context, Outcome};
use crate::linux::syscalls::{Decision, fail};
use crate::linux::threads::State;
use crate::linux::trace::StoppedThread;
use crate::linux::wait::{Condition, Deadline, WatchedFile, is_nonblocking, socket_deadline};
use crate::{CrashPoint, Supervisor};

/// The state that a host keeps for one program and its descendants.
#[derive(Default)]
pub(crate) struct Guest {
    /// The write end of a pipe whose closure kills the program, even if the supervisor itself is killed.
    lifeline: Option<PipeWriter>,
    /// Whether the program has written to standard output or standard error since they were last read.
    pub(crate) has_output: bool,
    /// The files with a shared mapping that `mprotect` could make writable, by real inode.
    pub(super) protected_files: BTreeMap<u64, File>,
    /// The recent directory listings, by number.
    pub(super) listings: SortedMap<u64, Listing>,
    pub(super) last_listing: u64,
    /// The listings that have not been read to the end, whose numbers are reused last.
    pub(super) unfinished_listings: SortedSet<u64>,
    /// The new and the old group for each time that a process has changed its process group.
    pub(super) group_origins: Vec<(u32, u32)>,
    pub(super) child_events: Vec<ChildEvent>,
    pub(super) vforks: Vec<PendingVfork>,
    pub(crate) signals: VecDeque<Signal>,
    pub(super) signal_pipes: Vec<SignalPipe>,
    pub(super) segments: Vec<Segment>,
    pub(crate) aio: Aio,
    pub(super) disk_use: crate::DiskUse,
    /// The numbers of syncs that the program has started, and that the caller has completed.
    pub(super) started_syncs: u64,
    pub(super) completed_syncs: u64,
    /// `None` until a Unix socket is asked for credentials or timestamps.
    pub(super) unix_send_times: Option<SendTimes>,
}

impl Supervisor {
    /// Brings a host up to date before one of its calls is handled.
    pub(crate) fn enter_host(&mut self, host: &mut HostState, call: &Syscall) -> Result<(), Errno> {
        if self.guest.lifeline.is_none() {
            self.install_host_fds(host, call).map_err(to_errno)?;
        }
        host.disk.confirm();
        host.process_faults.reach(CrashPoint::Call);
        Ok(())
    }

    /// Handles the blocked calls whose condition `is_affected` selects again, oldest first, and makes the threads that can
    /// continue runnable. Returns whether there were any.
    pub(crate) fn retry_blocked_calls(&mut self, is_affected: impl Fn(&Condition) -> bool) -> bool {
        let waits = self.threads.waits().filter(|wait| is_affected(&wait.condition));
        let calls: SortedMap<u64, Syscall> = waits.map(|wait| (wait.sequence, wait.call)).collect();
        let mut has_woken = false;
        for call in calls.into_values() {
            let Some(index) = self.threads.position(call.thread) else { continue };
            match (self.decide(index, call).unwrap_or_else(fail), &mut self.threads.all[index].state) {
                (Decision::Wait(condition, _), State::Blocked(wait)) => {
                    wait.condition = condition;
                    continue;
                }
                (Decision::Respond(response) | Decision::Complete(response), state) => {
                    *state = State::Ready { call, response }
                }
                // The thread must take its lock before the next one is checked.
                (decision, state) => {
                    *state = match decision {
                        Decision::PassThrough => State::Ready { call, response: Response::Continue },
                        _ => State::InSyscall(call),
                    };
                    return true;
                }
            }
            has_woken = true;
        }
        has_woken
    }

    /// Gives the program, at its first call, the file descriptors that all of its descendants inherit.
    fn install_host_fds(&mut self, host: &HostState, call: &Syscall) -> io::Result<()> {
        self.listener.add_fd(
            call,
            File::open(host.view(host.disk.root()))?.as_fd(),
            FdSlot::Replace(DATA_FD),
        )?;
        let (reader, writer) = io::pipe()?;
        kill_group_on_hangup(reader.as_fd(), self.threads.process_of(call.thread)?.id)?;
        self.listener.add_fd(call, reader.as_fd(), FdSlot::Replace(LIFELINE_FD))?;
        self.guest.lifeline = Some(writer);
        Ok(())
    }
}

/// The part of the clock page that holds the arguments of a call that the supervisor has [rewritten](Context::execute).
const SCRATCH: Range<u64> = CLOCK_PAGE + 128..CLOCK_PAGE + 1_024;

impl Context<'_> {
    /// Copies structures to the caller's memory, and returns their addresses.
    pub(super) fn store<const N: usize>(&self, structures: [&[u8]; N]) -> Result<[u64; N], Errno> {
        let mut bytes = Vec::new();
        let addresses = structures.map(|structure| {
            let address = SCRATCH.start + bytes.len() as u64;
            bytes.extend(structure);
            bytes.resize(bytes.len().next_multiple_of(8), 0);
            address
        });
        if SCRATCH.start + bytes.len() as u64 > SCRATCH.end {
            return Err(Errno::ENOBUFS);
        }
        self.pointer(SCRATCH.start).write(&bytes).map(|()| addresses)
    }

    /// Makes the caller execute a call in the kernel, and then stop at its own call again. The filter must intercept the
    /// call, and it must not block.
    pub(super) fn execute(&mut self, number: i64, args: [u64; 6]) -> Result<i64, Errno> {
        let thread = StoppedThread::new(&self.call, Response::Continue)?;
        let result = thread
            .start_intercepted(&self.program.listener, number, args)
            .and_then(|()| thread.finish_intercepted());
        drop(thread);
        self.call = self.await_repeated_call(self.call.thread)?;
        result.and_then(|value| if value < 0 { Err(Errno::from_raw(-value as i32)) } else { Ok(value) })
    }

    /// Waits until a thread whose call has been interrupted repeats it, which gives the call a new ID.
    pub(super) fn await_repeated_call(&mut self, thread: u32) -> Result<Syscall, Errno> {
        let index = self.program.threads.position(thread).ok_or(Errno::ESRCH)?;
        let call = self.program.threads.all[index].state.call_mut().ok_or(Errno::ESRCH)?;
        loop {
            match self.program.listener.receive(PollTimeout::from(100_u8)) {
                ListenerEvent::Syscall(repeated) if repeated.thread == thread => *call = repeated,
                ListenerEvent::Timeout if activity(thread) != Activity::Exited => continue,
                _ => return Err(Errno::ESRCH),
            }
            return Ok(*call);
        }
    }

    pub(super) fn may_block(&self, file: &File) -> bool {
        message_flags(&self.call) & libc::MSG_DONTWAIT == 0 && !is_nonblocking(file)
    }

    /// Blocks until a socket or pipe is ready and then handles the call again, unless the call must not block.
    pub(super) fn wait_until_ready(&mut self, file: File, events: PollFlags) -> Outcome {
        if !self.may_block(&file) {
            return self.partial_count().ok_or(Errno::EAGAIN);
        }
        let option = if events == PollFlags::POLLIN { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
        let file = file.into();
        let deadline = socket_deadline(&file, option, self.program.clock.now()).unwrap_or(Deadline::Never);
        Ok(Decision::Wait(Condition::Files(vec![WatchedFile { file, events }]), deadline))
    }

    /// Ends a read or write with the number of bytes that it has transferred. Returns `None` if there are none.
    pub(super) fn partial_count(&mut self) -> Option<Decision> {
        self.thread().take_partial_count().map(Decision::Respond)
    }
}
