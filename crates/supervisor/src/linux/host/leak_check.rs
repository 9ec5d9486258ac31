//! Handles the `ptrace` requests with which LeakSanitizer stops a process at its exit, and reads its registers.
//!
//! The sanitizer clones a helper that shares the memory of the process. The helper attaches to each thread, searches the stacks,
//! the registers and the heap for pointers, and detaches. If a request fails, the program exits with an error.

use nix::errno::Errno;

use super::dispatch::{Context, Outcome};
use super::processes::ChildEvent;
use crate::linux::arguments::Pointer;
use crate::linux::syscalls::succeed;
use crate::linux::threads::Process;
use crate::linux::trace::StoppedThread;

/// The `clone` flags that identify the helper.
pub(super) const HELPER_FLAGS: i32 = libc::CLONE_VM | libc::CLONE_UNTRACED;

// The type of `libc`'s constants depends on the C library.
const GET_REGISTERS: u64 = 12;
const ATTACH: u64 = 16;
const DETACH: u64 = 17;
const GET_REGISTER_SET: u64 = 0x4204;

impl Context<'_> {
    /// Handles `ptrace`, which is unsupported for any process but the helper.
    pub(crate) fn trace_parent(&mut self, request: u64, target: u32, set: i32, data: Pointer) -> Outcome {
        let &mut Process { id: helper, parent, is_leak_checker, .. } = self.process()?;
        if !is_leak_checker || !matches!(request, ATTACH | DETACH | GET_REGISTERS | GET_REGISTER_SET) {
            return Err(self.host.unsupported("ptrace", Errno::ENOSYS));
        }
        let thread = self.program.real_id(target);
        let process = self.program.threads.process_of(thread).ok().filter(|process| process.id == parent);
        let process = process.ok_or(Errno::ESRCH)?;
        match request {
            ATTACH => {
                process.is_stopped = true;
                self.program.guest.child_events.push(ChildEvent::attached(helper, target));
            }
            DETACH => process.is_stopped = false,
            GET_REGISTERS => data.write_words(&self.read_registers(thread)?)?,
            // Vector registers hold no pointers across a system call.
            _ if set != libc::NT_PRSTATUS => return Err(Errno::EINVAL),
            _ => {
                let (registers, [address, capacity]) = (self.read_registers(thread)?, data.read_words()?);
                let registers = &registers[..registers.len().min(capacity as usize / 8)];
                self.pointer(address).write_words(registers)?;
                data.offset(8).write_words(&[size_of_val(registers) as u64])?;
            }
        }
        Ok(succeed(0))
    }

    /// Returns the registers of a thread that is not running, and leaves it in the same state.
    fn read_registers(&mut self, thread: u32) -> Result<[u64; 27], Errno> {
        let index = self.program.threads.position(thread).ok_or(Errno::ESRCH)?;
        self.program.threads.all[index].state.call().ok_or(Errno::EIO)?;
        let registers = StoppedThread::interrupt(thread)?.register_words();
        self.await_repeated_call(thread).map(|_| registers)
    }
}
