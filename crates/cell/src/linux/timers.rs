//! Timers in virtual time. See `setitimer(2)`, `timer_create(2)` and `timerfd_create(2)`.
//!
//! A timerfd is the read end of a pipe, to which the supervisor writes a byte when the timer expires. The
//! kernel therefore handles `epoll`, `dup` and `fork`, and reports when the last copy is closed.
//!
//! Timers that count CPU time never expire, because computation takes no virtual time.

use std::io::{self, PipeWriter, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::stat::fstat;

use crate::linux::clock::is_cpu_clock;
use crate::linux::kernel::{FdSlot, SignalInfo, Syscall};
use crate::linux::memory::{self, Resolution};
use crate::linux::signals::{LAST_SIGNAL, Signal};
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
enum TimerKey {
    Interval { process: u32, which: u32 },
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

    /// Writes the timer's setting as an `itimerspec` or `itimerval`, unless `address` is null.
    fn write_setting(&self, thread: u32, address: u64, now: Clocks, unit: Resolution) -> Result<(), Errno> {
        if address == 0 {
            return Ok(());
        }
        memory::write_time(thread, address, self.interval, unit)?;
        memory::write_time(thread, address + 16, self.remaining(now), unit)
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
    fn interval_timer(&mut self, process: u32, which: u32) -> Result<&mut Timer, Errno> {
        let key = TimerKey::Interval { process, which };
        if self.get(key).is_err() {
            let alarm = Signal { process, thread: None, number: SIGALRM, info: SignalInfo::FROM_KERNEL };
            match which.cast_signed() {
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

    /// Handles one of the [timer calls](crate::linux::filter::TIMER_CALLS), and returns its result.
    pub(crate) fn timer_call(&mut self, call: &Syscall) -> Result<i64, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        let (now, process) = (self.clock.now(), self.threads.process_of(thread)?.id);
        let posix_key = TimerKey::Posix { process, id: args[0] as u32 };
        match number {
            libc::SYS_alarm => {
                let timer = self.timers.interval_timer(process, 0)?;
                let remaining = timer.remaining(now);
                timer.arm(now, u64::from(args[0] as u32) * SECOND, 0, false);
                // A pending alarm is never reported as zero seconds.
                let seconds = (remaining.saturating_add(SECOND / 2) / SECOND).max(remaining.min(1));
                return Ok(seconds.cast_signed());
            }
            libc::SYS_getitimer => {
                let timer = self.timers.interval_timer(process, args[0] as u32)?;
                timer.write_setting(thread, args[1], now, Resolution::Microseconds)?;
            }
            libc::SYS_setitimer => {
                let unit = Resolution::Microseconds;
                let (interval, value) =
                    if args[1] == 0 { (0, 0) } else { read_setting(thread, args[1], unit)? };
                let timer = self.timers.interval_timer(process, args[0] as u32)?;
                timer.write_setting(thread, args[2], now, unit)?;
                timer.arm(now, value, interval, false);
            }
            libc::SYS_timer_create => self.create_posix_timer(process, call)?,
            libc::SYS_timer_getoverrun => return Ok(overrun(self.timers.get(posix_key)?.expirations).into()),
            libc::SYS_timer_delete => {
                self.timers.get(posix_key)?;
                self.timers.all.retain(|timer| timer.key != posix_key);
            }
            libc::SYS_timerfd_create => return self.create_timerfd(call),
            libc::SYS_timer_gettime => {
                self.timers.get(posix_key)?.write_setting(thread, args[1], now, Resolution::Nanoseconds)?;
            }
            libc::SYS_timer_settime => set_time(self.timers.get(posix_key)?, call, now)?,
            _ => {
                let file = self.duplicate_fd(thread, args[0])?;
                let inode = fstat(&file)?.st_ino;
                let key = TimerKey::File { inode };
                if number == libc::SYS_timerfd_gettime {
                    self.timers.get(key)?.write_setting(thread, args[1], now, Resolution::Nanoseconds)?;
                } else {
                    self.timers.take_expirations(&file, inode);
                    set_time(self.timers.get(key)?, call, now)?;
                }
            }
        }
        Ok(0)
    }

    fn create_posix_timer(&mut self, process: u32, call: &Syscall) -> Result<(), Errno> {
        let Syscall { thread, args: [clock, event, id_address, ..], .. } = *call;
        let id = self.timers.next_id;
        // A `sigevent` consists of the value, the signal, the notification method and a thread ID.
        let field = |offset: u64| memory::read_u32(thread, event + offset);
        let (value, number, method) = match event {
            0 => (id.into(), SIGALRM, libc::SIGEV_SIGNAL),
            _ => (memory::read_u64(thread, event)?, field(8)?.into(), field(12)?.cast_signed()),
        };
        let signal = Signal {
            process,
            thread: None,
            number,
            info: SignalInfo { code: libc::SI_TIMER, source: id, detail: 0, value },
        };
        let action = match method {
            _ if clock as i32 > libc::CLOCK_TAI => return Err(Errno::EINVAL),
            libc::SIGEV_NONE => Action::None,
            _ if !(1..=LAST_SIGNAL).contains(&number) => return Err(Errno::EINVAL),
            libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => Action::Signal(signal),
            libc::SIGEV_THREAD_ID => {
                Action::Signal(Signal { thread: Some(self.real_id(field(16)?)), ..signal })
            }
            _ => return Err(Errno::EINVAL),
        };
        memory::write(thread, id_address, &id.to_ne_bytes())?;
        self.timers.next_id += 1;
        self.timers.add(TimerKey::Posix { process, id }, clock, action);
        Ok(())
    }

    fn create_timerfd(&mut self, call: &Syscall) -> Result<i64, Errno> {
        let (clock, flags) = (call.args[0], OFlag::from_bits_retain(call.args[1] as i32));
        let is_supported = matches!(
            clock as i32,
            libc::CLOCK_REALTIME | libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME..=libc::CLOCK_BOOTTIME_ALARM
        );
        if !is_supported || !(OFlag::O_NONBLOCK | OFlag::O_CLOEXEC).contains(flags) {
            return Err(Errno::EINVAL);
        }
        self.timers.remove_closed_files();
        let (reader, writer) = io::pipe().map_err(|_| Errno::EMFILE)?;
        fcntl(&reader, FcntlArg::F_SETFL(flags & OFlag::O_NONBLOCK))?;
        fcntl(&writer, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let slot = if flags.contains(OFlag::O_CLOEXEC) { FdSlot::CloseOnExec } else { FdSlot::Inherited };
        let fd = self.listener.add_fd(call, reader.as_fd(), slot)?;
        self.timers.add(TimerKey::File { inode: fstat(&reader)?.st_ino }, clock, Action::Write(writer));
        Ok(fd.into())
    }
}

/// Handles `timer_settime` and `timerfd_settime`, which take the same arguments.
fn set_time(timer: &mut Timer, call: &Syscall, now: Clocks) -> Result<(), Errno> {
    let Syscall { thread, args: [_, flags, new, old, ..], .. } = *call;
    let (interval, value) = read_setting(thread, new, Resolution::Nanoseconds)?;
    timer.write_setting(thread, old, now, Resolution::Nanoseconds)?;
    timer.arm(now, value, interval, flags as i32 & libc::TIMER_ABSTIME != 0);
    Ok(())
}

/// Reads the interval and the initial value from an `itimerspec` or `itimerval`.
fn read_setting(thread: u32, address: u64, unit: Resolution) -> Result<(u64, u64), Errno> {
    Ok((memory::read_time(thread, address, unit)?, memory::read_time(thread, address + 16, unit)?))
}

/// Returns the overrun count of a signal that represents this many expirations.
fn overrun(expirations: u64) -> u32 {
    expirations.saturating_sub(1).min(i32::MAX as u64) as u32
}
