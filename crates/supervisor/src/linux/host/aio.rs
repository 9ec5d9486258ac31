//! Linux AIO. See `io_submit(2)`.
//!
//! A request reads or writes when it is submitted. It completes at once, unless it must wait for a sync.

use std::collections::VecDeque;
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;

use anachron_sorted::SortedMap;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::stat::fstat;

use super::disk::SyncScope;
use super::dispatch::{Context, Outcome};
use super::file_calls::{file_type, is_writable, status_flags};
use super::real_files::{self, force_open, proc_fd_path, to_errno};
use super::sync_calls::PendingSync;
use super::transfer_calls::Source;
use super::unsynced::WHOLE_FILE;
use crate::Supervisor;
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::buffers;
use crate::linux::kernel::CLOCK_PAGE;
use crate::linux::scheduler::Spin;
use crate::linux::syscalls::{Decision, succeed};
use crate::linux::threads::State;
use crate::linux::wait::{Condition, Deadline, Wait};

/// The IDs of queues. libaio treats an ID as an address, and makes a system call if it finds no ring buffer there, so these are
/// addresses of zeros.
const IDS: std::ops::Range<u64> = CLOCK_PAGE + 1_024..CLOCK_PAGE + 4_000;

/// The `IOCB_CMD_*` operations.
const READ: u16 = 0;
const WRITE: u16 = 1;
const SYNC: u16 = 2;
const DATA_SYNC: u16 = 3;
const READ_VECTOR: u16 = 7;
const WRITE_VECTOR: u16 = 8;

/// A process's real ID, and the ID of one of its queues.
type QueueKey = (u32, u64);

#[derive(Default)]
pub(crate) struct Aio {
    /// The `io_event` of each completed request that has not been collected.
    queues: SortedMap<QueueKey, VecDeque<[u64; 4]>>,
    syncing: Vec<(Request, PendingSync, Deadline)>,
    /// Whether a request has completed since the waiting threads were last checked.
    has_completions: bool,
}

struct Request {
    queue: QueueKey,
    user_data: u64,
    address: u64,
    eventfd: Option<File>,
}

impl Aio {
    pub(crate) fn deadlines(&self) -> impl Iterator<Item = Deadline> {
        self.syncing.iter().map(|(.., deadline)| *deadline)
    }

    pub(super) fn syncs(&mut self) -> impl Iterator<Item = (&PendingSync, &mut Deadline)> {
        self.syncing.iter_mut().map(|(_, sync, deadline)| (&*sync, deadline))
    }

    pub(super) fn on_exit(&mut self, process: u32) {
        self.queues.retain(|(owner, _), _| *owner != process);
    }

    fn complete(
        &mut self,
        Request { queue, user_data, address, eventfd }: Request,
        result: Result<i64, Errno>,
    ) {
        if let Some(events) = self.queues.get_mut(&queue) {
            events.push_back([
                user_data,
                address,
                result.unwrap_or_else(|error| -(error as i64)).cast_unsigned(),
                0,
            ]);
        }
        if let Some(mut eventfd) = eventfd {
            // This fails only if the counter would overflow.
            let _ = eventfd.write(&1_u64.to_ne_bytes());
        }
        self.has_completions = true;
    }
}

impl Supervisor {
    /// Completes the requests whose sync has finished. Returns whether that, or an earlier completion, has woken a thread.
    pub(crate) fn complete_aio(&mut self) -> bool {
        let (Some(host), aio, now) = (&self.host, &mut self.guest.aio, self.clock.now()) else {
            return false;
        };
        while let Some(index) = aio.syncing.iter().position(|(.., deadline)| deadline.has_expired(now)) {
            let (request, sync, _) = aio.syncing.remove(index);
            aio.complete(request, sync.finish(&mut host.lock()));
        }
        std::mem::take(&mut aio.has_completions)
            && self.retry_blocked_calls(|condition| matches!(condition, Condition::Aio))
    }
}

impl Context<'_> {
    fn find_queue(&mut self, id: u64) -> Result<QueueKey, Errno> {
        let key = (self.thread().process, id);
        self.program.guest.aio.queues.contains_key(&key).then_some(key).ok_or(Errno::EINVAL)
    }

    pub(crate) fn create_aio_queue(&mut self, capacity: u32, output: Pointer) -> Outcome {
        if output.read_words()? != [0] || capacity == 0 {
            return Err(Errno::EINVAL);
        }
        let id = IDS.step_by(8).find(|id| self.find_queue(*id).is_err()).ok_or(Errno::EAGAIN)?;
        output.write_words(&[id])?;
        let key = (self.thread().process, id);
        self.program.guest.aio.queues.insert(key, VecDeque::new());
        Ok(succeed(0))
    }

    pub(crate) fn destroy_aio_queue(&mut self, id: u64) -> Outcome {
        let key = self.find_queue(id)?;
        let aio = &mut self.program.guest.aio;
        if let Some((.., deadline)) = aio.syncing.iter().find(|(request, ..)| request.queue == key) {
            return Ok(Decision::Wait(Condition::Delay, *deadline));
        }
        aio.queues.remove(&key);
        aio.has_completions = true;
        Ok(succeed(0))
    }

    pub(crate) fn submit_aio(&mut self, id: u64, count: i64, requests: Pointer) -> Outcome {
        let queue = self.find_queue(id)?;
        for index in 0..u64::try_from(count).map_err(|_| Errno::EINVAL)? {
            match requests.offset(8 * index).read_words().and_then(|[address]| self.submit(queue, address)) {
                Ok(()) => {}
                Err(error) if index == 0 => return Err(error),
                Err(_) => return Ok(succeed(index.cast_signed())),
            }
        }
        Ok(succeed(count))
    }

    /// Executes the `iocb` at `address`.
    fn submit(&mut self, queue: QueueKey, address: u64) -> Result<(), Errno> {
        let [user_data, flags, target, data, count, offset, _, notification] =
            self.pointer(address).read_words()?;
        let (upper, operation, thread) = (|word: u64| (word >> 32) as i32, target as u16, self.call.thread);
        let file = self.file(Fd(upper(target)))?;
        let eventfd = (notification & 1 != 0).then(|| self.file(Fd(upper(notification)))).transpose()?;
        let (stat, status, is_on_disk) = (fstat(&file)?, status_flags(&file)?, self.host.is_on_disk(&file));
        let buffers = match operation {
            READ_VECTOR | WRITE_VECTOR => buffers::read_list(thread, data, count)?,
            _ => vec![(data, count)],
        };
        let reopen = |is_writable| force_open(&proc_fd_path(&file), is_writable);
        let result = match (operation, file_type(&stat)) {
            _ if offset.cast_signed() < 0 => return Err(Errno::EINVAL),
            (READ | READ_VECTOR, _) if status.contains(OFlag::O_WRONLY) => return Err(Errno::EBADF),
            (WRITE | WRITE_VECTOR, _) if !is_writable(status) => return Err(Errno::EBADF),
            (SYNC | DATA_SYNC, libc::S_IFREG | libc::S_IFDIR) => {
                Ok((0, is_on_disk.then(|| SyncScope::Ranges(vec![(stat.st_ino, WHOLE_FILE)]))))
            }
            (READ | READ_VECTOR, libc::S_IFREG) => {
                let end =
                    offset.saturating_add(buffers::capacity(&buffers)).min(stat.st_size.cast_unsigned());
                let bytes =
                    reopen(false).and_then(|file| real_files::read(&file, offset..end)).map_err(to_errno)?;
                buffers::scatter(thread, &buffers, &bytes).map(|count| (count as i64, None))
            }
            (WRITE | WRITE_VECTOR, libc::S_IFREG) if is_on_disk => self.write_to_disk(
                &file,
                &stat,
                &Source::Memory { thread, buffers },
                Some(offset),
                upper(flags),
            ),
            (WRITE | WRITE_VECTOR, libc::S_IFREG) => {
                let bytes = Source::Memory { thread, buffers }.peek(u64::MAX)?;
                reopen(true)
                    .and_then(|file| file.write_at(&bytes, offset))
                    .map(|count| (count as i64, None))
                    .map_err(to_errno)
            }
            _ => return Err(self.host.unsupported("Linux AIO other than file I/O", Errno::EINVAL)),
        };
        let request = Request { queue, user_data, address, eventfd };
        match result.map(|(count, scope)| (count, scope.and_then(|scope| self.start_sync(scope, count)))) {
            Ok((_, Some((sync, deadline)))) => self.program.guest.aio.syncing.push((request, sync, deadline)),
            result => self.program.guest.aio.complete(request, result.map(|(count, _)| count)),
        }
        Ok(())
    }

    /// Handles `io_getevents`, when it is called, when a request completes and when it times out.
    pub(crate) fn wait_for_aio(
        &mut self,
        id: u64,
        min: i64,
        max: i64,
        output: Pointer,
        timeout: Option<Pointer>,
    ) -> Outcome {
        if min < 0 || max < min {
            return Err(Errno::EINVAL);
        }
        let (key, now, timeout) = (
            self.find_queue(id)?,
            self.program.clock.now(),
            timeout.map(Pointer::read_timespec).transpose()?,
        );
        let has_expired = matches!(&self.thread().state, State::Blocked(Wait { condition: Condition::Aio, deadline, .. }) if deadline.has_expired(now));
        let events = self.program.guest.aio.queues.entry(key).or_default();
        if events.len() < min as usize && timeout != Some(0) && !has_expired {
            let deadline = timeout.map_or(Deadline::Never, |timeout| Deadline::after(now, timeout));
            return Ok(Decision::Wait(Condition::Aio, deadline));
        } else if events.is_empty() && !has_expired && self.program.scheduler.count_spin(Spin::Attempt) {
            return Ok(Decision::Spin);
        }
        let count = events.len().min(max as usize);
        output.write_words(events.make_contiguous()[..count].as_flattened())?;
        events.drain(..count);
        Ok(succeed(count as i64))
    }
}
