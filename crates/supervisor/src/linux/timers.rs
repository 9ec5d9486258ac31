//! Timers in virtual time. See `setitimer(2)`, `timer_create(2)` and `timerfd_create(2)`.
//!
//! A timerfd is the read end of a pipe, to which the supervisor writes a byte when the timer expires. The
//! kernel therefore handles `epoll`, `dup` and `fork`, and reports when the last copy is closed.
//!
//! Timers that count CPU time never expire, because computation takes no virtual time.

use std::io::{self, PipeWriter, Write as _};
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::stat::fstat;

use crate::linux::arguments::{Fd, Pointer};
use crate::linux::clock::is_cpu_clock;
use crate::linux::kernel::SignalInfo;
use crate::linux::memory::Resolution;
use crate::linux::signals::{LAST_SIGNAL, Signal};
use crate::linux::syscalls::{Caller, Context, Outcome, succeed};
use crate::linux::wait::{Deadline, is_ready};
use crate::{Clocks, Supervisor};

const SECOND: u64 = 1_000_000_000;
const SIGALRM: u64 = libc::SIGALRM as u64;
const CPU_CLOCK: u64 = libc::CLOCK_PROCESS_CPUTIME_ID as u64;

/// All timers of a program, in order of creation.
#[derive(Default)]
pub(crate) struct Timers {
    all: Vec<Timer>,
    next_id: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimerKey {
    Interval { process: u32, which: i32 },
    Posix { process: u32, id: u32 },
    File { inode: u64 },
}

struct Timer {
    key: TimerKey,
    clock: u64,
    deadline: Deadline,
    /// The period, or zero for a one-shot timer.
    interval: u64,
    /// For a timerfd, the number of expirations since it was last read. For any other timer, the number that
    /// its last signal represented.
    expirations: u64,
    action: Action,
}

/// The effect of an expiration.
enum Action {
    None,
    Signal(Signal),
    Write(PipeWriter),
}

impl Timer {
    /// Returns the time until the next expiration, or zero if the timer is disarmed.
    fn remaining(&self, now: Clocks) -> u64 {
        self.deadline.remaining(now).map_or(0, |remaining| remaining.max(1_000))
    }

    fn arm(&mut self, now: Clocks, value: u64, interval: u64, is_absolute: bool) {
        self.deadline = match (value == 0 || is_cpu_clock(self.clock), is_absolute) {
            (true, _) => Deadline::Never,
            (false, true) => Deadline::at(self.clock, value),
            (false, false) => Deadline::after(now, value),
        };
        (self.interval, self.expirations) = (interval, 0);
    }

    /// Moves the deadline of a periodic timer past `now`, or disarms a one-shot timer. Returns the number of
    /// expirations.
    fn expire(&mut self, now: Clocks) -> u64 {
        let (time, now) = match &mut self.deadline {
            Deadline::Monotonic(time) if self.interval > 0 => (time, now.monotonic),
            Deadline::Wall(time) if self.interval > 0 => (time, now.wall),
            _ => {
                self.deadline = Deadline::Never;
                return 1;
            }
        };
        let count = now.saturating_sub(*time) / self.interval + 1;
        *time = time.saturating_add(count.saturating_mul(self.interval));
        count
    }

    /// Writes the timer's setting as an `itimerspec` or `itimerval`.
    fn write_setting(&self, output: Option<Pointer>, now: Clocks, unit: Resolution) -> Outcome {
        if let Some(output) = output {
            output.write_time(self.interval, unit)?;
            output.offset(16).write_time(self.remaining(now), unit)?;
        }
        Ok(succeed(0))
    }
}

impl Timers {
    pub(crate) fn deadlines(&self) -> impl Iterator<Item = Deadline> {
        self.all.iter().map(|timer| timer.deadline)
    }

    /// Deletes the timers that do not survive an `exec`.
    pub(crate) fn on_exec(&mut self, id: u32) {
        self.all.retain(|timer| !matches!(timer.key, TimerKey::Posix { process, .. } if process == id));
    }

    pub(crate) fn on_exit(&mut self, id: u32) {
        self.on_exec(id);
        self.all.retain(|timer| !matches!(timer.key, TimerKey::Interval { process, .. } if process == id));
    }

    /// Returns and resets the expiration count of `file`, a pipe with the given inode. Returns `None` if it
    /// is not a timerfd.
    pub(crate) fn take_expirations(&mut self, file: &OwnedFd, inode: u64) -> Option<u64> {
        let timer = self.get(TimerKey::File { inode }).ok()?;
        if timer.expirations > 0 {
            while is_ready(file, PollFlags::POLLIN) && nix::unistd::read(file, &mut [0; 256]) == Ok(256) {}
        }
        Some(std::mem::take(&mut timer.expirations))
    }

    fn get(&mut self, key: TimerKey) -> Result<&mut Timer, Errno> {
        self.all.iter_mut().find(|timer| timer.key == key).ok_or(Errno::EINVAL)
    }

    fn add(&mut self, key: TimerKey, clock: u64, action: Action) {
        self.all.push(Timer { key, clock, deadline: Deadline::Never, interval: 0, expirations: 0, action });
    }

    /// Returns one of a process's three interval timers, creating it on first use.
    fn interval_timer(&mut self, process: u32, which: i32) -> Result<&mut Timer, Errno> {
        let key = TimerKey::Interval { process, which };
        if self.get(key).is_err() {
            let alarm = Signal::to_process(process, SIGALRM, SignalInfo::FROM_KERNEL);
            match which {
                libc::ITIMER_REAL => self.add(key, 0, Action::Signal(alarm)),
                libc::ITIMER_VIRTUAL | libc::ITIMER_PROF => self.add(key, CPU_CLOCK, Action::None),
                _ => {}
            }
        }
        self.get(key)
    }

    /// Deletes the timerfds that the program has closed.
    fn remove_closed_files(&mut self) {
        // The write end of a pipe reports an error if there is no reader.
        self.all.retain(
            |timer| !matches!(&timer.action, Action::Write(pipe) if is_ready(pipe, PollFlags::empty())),
        );
    }
}

impl Supervisor {
    /// Fires one expired timer. Returns whether there was one.
    pub(crate) fn fire_timer(&mut self) -> bool {
        let now = self.clock.now();
        let expired = self.timers.all.iter_mut().filter(|timer| timer.deadline.has_expired(now));
        let Some(timer) = expired.min_by_key(|timer| timer.deadline.expiry(now)) else { return false };
        let count = timer.expire(now);
        match &mut timer.action {
            Action::None => {}
            Action::Write(pipe) if is_ready(&*pipe, PollFlags::empty()) => self.timers.remove_closed_files(),
            Action::Write(pipe) => {
                timer.expirations += count;
                // This fails only if the pipe is full, in which case it is readable already.
                let _ = pipe.write(&[0]);
            }
            Action::Signal(signal) => {
                timer.expirations = count;
                let signal = Signal { info: SignalInfo { detail: overrun(count), ..signal.info }, ..*signal };
                self.deliver_signal(signal);
            }
        }
        true
    }
}

impl<H> Context<'_, H> {
    /// Handles `setitimer`.
    pub(crate) fn set_interval_timer(
        &mut self,
        which: i32,
        new: Option<Pointer>,
        old: Option<Pointer>,
    ) -> Outcome {
        let (now, process, unit) =
            (self.program.clock.now(), self.thread().process, Resolution::Microseconds);
        let (interval, value) = new.map_or(Ok((0, 0)), |new| read_setting(new, unit))?;
        let timer = self.program.timers.interval_timer(process, which)?;
        timer.write_setting(old, now, unit).inspect(|_| timer.arm(now, value, interval, false))
    }
}

impl Caller<'_> {
    pub(crate) fn get_interval_timer(&mut self, which: i32, output: Option<Pointer>) -> Outcome {
        let (now, process) = (self.program.clock.now(), self.thread().process);
        self.program.timers.interval_timer(process, which)?.write_setting(
            output,
            now,
            Resolution::Microseconds,
        )
    }

    pub(crate) fn set_alarm(&mut self, seconds: u32) -> Outcome {
        let (now, process) = (self.program.clock.now(), self.thread().process);
        let timer = self.program.timers.interval_timer(process, libc::ITIMER_REAL)?;
        let remaining = timer.remaining(now);
        timer.arm(now, u64::from(seconds) * SECOND, 0, false);
        // A pending alarm is never reported as zero seconds.
        Ok(succeed((remaining.saturating_add(SECOND / 2) / SECOND).max(remaining.min(1)).cast_signed()))
    }

    /// Finds one of the caller's POSIX timers.
    pub(crate) fn posix_timer(&mut self, id: u32) -> Result<TimerKey, Errno> {
        let key = TimerKey::Posix { process: self.thread().process, id };
        self.program.timers.get(key).map(|timer| timer.key)
    }

    /// Finds a timerfd. With `is_reset`, discards its expirations.
    pub(crate) fn timerfd(&mut self, fd: Fd, is_reset: bool) -> Result<TimerKey, Errno> {
        let file = self.file(fd)?.into();
        let inode = fstat(&file)?.st_ino;
        if is_reset {
            self.program.timers.take_expirations(&file, inode);
        }
        Ok(TimerKey::File { inode })
    }

    pub(crate) fn get_timer(&mut self, key: TimerKey, output: Option<Pointer>) -> Outcome {
        self.program.timers.get(key)?.write_setting(output, self.program.clock.now(), Resolution::Nanoseconds)
    }

    pub(crate) fn set_timer(
        &mut self,
        key: TimerKey,
        flags: i32,
        new: Pointer,
        old: Option<Pointer>,
    ) -> Outcome {
        let (timer, now, unit) =
            (self.program.timers.get(key)?, self.program.clock.now(), Resolution::Nanoseconds);
        let (interval, value) = read_setting(new, unit)?;
        timer
            .write_setting(old, now, unit)
            .inspect(|_| timer.arm(now, value, interval, flags & libc::TIMER_ABSTIME != 0))
    }

    pub(crate) fn count_overruns(&mut self, id: u32) -> Outcome {
        let key = self.posix_timer(id)?;
        Ok(succeed(overrun(self.program.timers.get(key)?.expirations).into()))
    }

    pub(crate) fn delete_timer(&mut self, id: u32) -> Outcome {
        let key = self.posix_timer(id)?;
        self.program.timers.all.retain(|timer| timer.key != key);
        Ok(succeed(0))
    }

    pub(crate) fn create_posix_timer(
        &mut self,
        clock: u64,
        event: Option<Pointer>,
        output: Pointer,
    ) -> Outcome {
        let (id, process) = (self.program.timers.next_id, self.thread().process);
        // A `sigevent` consists of the value, the signal, the notification method and a thread ID.
        let (value, number, method, thread) = match event.map(Pointer::read_words).transpose()? {
            None => (id.into(), SIGALRM, libc::SIGEV_SIGNAL, 0),
            Some([value, how, thread]) => (value, how & 0xffff_ffff, (how >> 32) as i32, thread as u32),
        };
        let info = SignalInfo { code: libc::SI_TIMER, source: id, detail: 0, value };
        let signal = Signal::to_process(process, number, info);
        let action = match method {
            _ if clock as i32 > libc::CLOCK_TAI => return Err(Errno::EINVAL),
            libc::SIGEV_NONE => Action::None,
            _ if !(1..=LAST_SIGNAL).contains(&number) => return Err(Errno::EINVAL),
            libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => Action::Signal(signal),
            libc::SIGEV_THREAD_ID => {
                Action::Signal(Signal { thread: Some(self.program.real_id(thread)), ..signal })
            }
            _ => return Err(Errno::EINVAL),
        };
        output.write(&id.to_ne_bytes())?;
        self.program.timers.next_id += 1;
        self.program.timers.add(TimerKey::Posix { process, id }, clock, action);
        Ok(succeed(0))
    }

    pub(crate) fn create_timerfd(&mut self, clock: u64, flags: OFlag) -> Outcome {
        let is_supported = matches!(
            clock as i32,
            libc::CLOCK_REALTIME | libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME..=libc::CLOCK_BOOTTIME_ALARM
        );
        if !is_supported || !(OFlag::O_NONBLOCK | OFlag::O_CLOEXEC).contains(flags) {
            return Err(Errno::EINVAL);
        }
        self.program.timers.remove_closed_files();
        let (reader, writer) = io::pipe().map_err(|_| Errno::EMFILE)?;
        fcntl(&reader, FcntlArg::F_SETFL(flags & OFlag::O_NONBLOCK))?;
        fcntl(&writer, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        self.program.timers.add(
            TimerKey::File { inode: fstat(&reader)?.st_ino },
            clock,
            Action::Write(writer),
        );
        self.return_file(reader, flags.contains(OFlag::O_CLOEXEC))
    }
}

/// Reads the interval and the initial value from an `itimerspec` or `itimerval`.
fn read_setting(setting: Pointer, unit: Resolution) -> Result<(u64, u64), Errno> {
    Ok((setting.read_time(unit)?, setting.offset(16).read_time(unit)?))
}

/// Returns the overrun count of a signal that represents this many expirations.
fn overrun(expirations: u64) -> u32 {
    expirations.saturating_sub(1).min(i32::MAX as u64) as u32
}
