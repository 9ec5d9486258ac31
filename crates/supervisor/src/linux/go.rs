//! Saves most of the round trips to the supervisor that a Go program would make.
//!
//! - Reads from non-blocking connections and polls without a timeout never block. A [stub](crate::linux::kernel::go_stub)
//!   makes them directly, up to a limit for each instant, so that busy-waiting is still detected.
//! - The runtime's monitor thread is parked until a thread blocks in a call that holds up other goroutines.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use crate::Supervisor;
use crate::linux::cycles::{find_all, is_go};
use crate::linux::kernel::{Syscall, go_stub};
use crate::linux::proc::{mappings, open_memory};
use crate::linux::scheduler::MONITOR_SLEEP_NS;
use crate::linux::threads::{State, Thread};
use crate::linux::wait::{Condition, Deadline};

/// `mov rsi, rcx; mov rdi, rbx; syscall` in `Syscall6`, and `mov eax, 281; syscall` in `runtime.epollwait`, each with the offset
/// of its entry point in the stub.
const SITES: [(&[u8], u64); 2] =
    [(&[0x48, 0x89, 0xce, 0x48, 0x89, 0xdf, 0x0f, 0x05], 0), (&[0xb8, 0x19, 0x01, 0, 0, 0x0f, 0x05], 8)];

/// What precedes those instructions in Go's runtime, but not in C code that is linked with it: `mov r10, rsi; mov rdx, rdi`, and
/// `mov r8, 0`.
const PREFIXES: [&[u8]; 2] = [&[0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa], &[0x49, 0xc7, 0xc0, 0, 0, 0, 0]];

const PARKED_NS: u64 = 250_000_000;
const MILLISECOND: u64 = 1_000_000;

pub(crate) fn is_go_program(process: u32) -> bool {
    let mut page = [0; 4_096];
    File::open(format!("/proc/{process}/exe")).and_then(|file| file.read_exact_at(&mut page, 0)).is_ok()
        && is_go(&page)
}

/// Stores the stub in the padding after the code of a new Go program. Returns false if it does not fit, or if the code is not
/// recognized.
pub(crate) fn install_stub(process: u32) -> io::Result<bool> {
    let code = mappings(process).into_iter().find(|mapping| mapping.is_executable && mapping.inode != 0);
    let (code, memory) = (code.ok_or(io::ErrorKind::NotFound)?, open_memory(process)?);
    // The last instruction may end with zeros.
    let (stub, mut padding) = (code.end - go_stub().len() as u64, vec![0; go_stub().len() + 16]);
    memory.read_exact_at(&mut padding, stub - 16)?;
    if padding.iter().any(|byte| *byte != 0) {
        return Ok(false);
    }
    memory.write_all_at(go_stub(), stub)?;
    let mut is_recognized = false;
    for ((site, entry), prefix) in SITES.into_iter().zip(PREFIXES) {
        let Some(found) = find_all(&memory, &code, &[prefix, site].concat()).next() else { continue };
        let (start, length) = (found + prefix.len() as u64, site.len() - 2);
        let [a, b, c, d] = ((stub + entry - start - length as u64) as u32).to_le_bytes();
        memory.write_all_at(&[0x90, 0xe8, a, b, c, d][6 - length..], start)?; // nop; call
        is_recognized = true;
    }
    Ok(is_recognized)
}

/// Returns whether a wait is one of those in which the runtime keeps an idle thread. glibc's futex calls look different.
fn is_idle_wait(call: &Syscall, condition: &Condition) -> bool {
    match condition {
        Condition::Futex { expected: 0, .. } => {
            call.args[1] as i32 == libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG
        }
        // The runtime asks for this many events.
        Condition::Files(_) => call.number == libc::SYS_epoll_pwait && call.args[2] as i32 == 128,
        _ => false,
    }
}

impl Supervisor {
    /// Returns a later deadline for a wait of a Go program, if that saves work. Wakes the monitor thread if the wait needs it.
    pub(crate) fn adjust_go_wait(
        &mut self,
        index: usize,
        call: &Syscall,
        condition: &Condition,
        deadline: Deadline,
    ) -> Option<Deadline> {
        let (process, now) = (
            self.threads.process_of(call.thread).ok().filter(|process| process.patches.is_go)?,
            self.clock.now(),
        );
        let (length, is_sleep) = (deadline.remaining(now), call.number == libc::SYS_nanosleep);
        if is_sleep && length == Some(MONITOR_SLEEP_NS) {
            process.go_monitor.get_or_insert(call.thread);
        }
        let (id, monitor) = (process.id, process.go_monitor?);
        if is_idle_wait(call, condition) {
            // Go rounds its timeout down, wakes too early, and then waits for one more millisecond.
            let length =
                length.filter(|length| *length > MILLISECOND && call.number == libc::SYS_epoll_pwait)?;
            return Some(Deadline::after(now, length + MILLISECOND));
        } else if call.thread != monitor || !is_sleep {
            self.wake_monitors();
            return None;
        }
        let holds_up = |thread: &Thread| match &thread.state {
            State::Blocked(wait) => !is_idle_wait(&wait.call, &wait.condition),
            state => matches!(state, State::Sleeping),
        };
        let is_needed = self
            .threads
            .all
            .iter()
            .any(|other| other.process == id && other.id != monitor && holds_up(other));
        let thread = &mut self.threads.all[index];
        if !is_needed {
            (thread.is_idle_monitor, thread.short_sleeps) = (true, 0);
            return Some(Deadline::after(now, PARKED_NS));
        }
        // The monitor replaces a thread once it has seen it blocked twice. Being parked has made it back off.
        (thread.short_sleeps < 2).then(|| {
            thread.short_sleeps += 1;
            Deadline::after(now, MONITOR_SLEEP_NS)
        })
    }
}
