//! Single-steps a thread to find out whether only another thread can end its loop.
//!
//! That is the case if its registers and the memory that it touches return to an earlier state, or if all that changes is a
//! counter on which no branch and no address depends.

use std::collections::{BTreeMap, BTreeSet};

use anachron_sorted::SortedSet;
use iced_x86::{Decoder, DecoderOptions, FlowControl, InstructionInfoFactory, Mnemonic, OpAccess, Register};

use crate::linux::kernel::vector_registers;
use crate::linux::memory;
use crate::linux::trace::StoppedThread;

/// Indexes into a `user_regs_struct`.
const ORIG_RAX: usize = 15;
const FLAGS: usize = 18;
const STACK_POINTER: usize = 19;

const RESUME_FLAG: u64 = 1 << 16;

/// The most ranges of memory that a tight loop touches.
const TIGHT_RANGES: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    Flags,
    Register(Register),
    Byte(u64),
}

/// The data flow of an instruction.
#[derive(Default)]
struct Effects {
    reads: Vec<Location>,
    writes: Vec<Location>,
    /// The inputs that determine an address or the next instruction.
    controls: Vec<Location>,
}

impl Effects {
    fn add(&mut self, location: Location, access: OpAccess) {
        // The stack pointer is the same in every iteration.
        if location != Location::Register(Register::RSP) {
            self.reads.extend((access != OpAccess::Write).then_some(location));
            self.writes.extend((!matches!(access, OpAccess::Read | OpAccess::CondRead)).then_some(location));
        }
    }
}

/// What a thread has done while it was single-stepped.
#[derive(Default)]
pub(crate) struct Trace {
    /// The instruction pointer and the registers before each instruction.
    states: Vec<(u64, [u64; 27])>,
    effects: Vec<Effects>,
    /// The address and length of each range of memory that was touched.
    pub(crate) ranges: BTreeSet<(u64, usize)>,
    pub(crate) has_pause: bool,
}

fn state(thread: &StoppedThread) -> (u64, [u64; 27]) {
    let mut words = thread.register_words();
    // `orig_rax` and this flag record how the thread was interrupted.
    (words[ORIG_RAX], words[FLAGS]) = (0, words[FLAGS] & !RESUME_FLAG);
    (thread.registers.rip, words)
}

impl Trace {
    /// Steps a thread for `limit` instructions or, with `ends_at_cycle`, until it has its initial registers again. Returns `None`
    /// if it reaches an instruction that no spin loop has.
    pub(crate) fn record(thread: &mut StoppedThread, limit: usize, ends_at_cycle: bool) -> Option<Self> {
        let (mut trace, mut factory, mut is_valid) = (Self::default(), InstructionInfoFactory::new(), true);
        let proceeds = |thread: &StoppedThread| {
            trace.states.len() < limit
                && !(ends_at_cycle && trace.states.first() == Some(&state(thread)))
                && {
                    is_valid = trace.add(thread, &mut factory).is_some();
                    is_valid
                }
        };
        thread.step_while(proceeds).ok()?;
        is_valid.then_some(trace)
    }

    /// Records the instruction that a thread is about to execute.
    fn add(&mut self, thread: &StoppedThread, factory: &mut InstructionInfoFactory) -> Option<()> {
        use Mnemonic::{Pushf, Pushfq, Rdrand, Rdseed, Rdtsc, Rdtscp, Syscall, Sysenter};
        let r = &thread.registers;
        // The next page may be unmapped.
        let first = (4_096 - r.rip % 4_096).min(15);
        let bytes = memory::read_ranges(thread.id(), &[(r.rip, first as usize), (r.rip + first, 15)]).ok()?;
        let instruction = Decoder::with_ip(64, &bytes, r.rip, DecoderOptions::NONE).decode();
        if matches!(instruction.flow_control(), FlowControl::Interrupt | FlowControl::Exception)
            // The x87 registers form a stack, so their names do not identify them.
            || instruction.fpu_stack_increment_info().increment() != 0
            || [Syscall, Sysenter, Pushf, Pushfq, Rdtsc, Rdtscp, Rdrand, Rdseed]
                .contains(&instruction.mnemonic())
        {
            return None;
        }
        let general = [
            r.rax, r.rcx, r.rdx, r.rbx, r.rsp, r.rbp, r.rsi, r.rdi, r.r8, r.r9, r.r10, r.r11, r.r12, r.r13,
            r.r14, r.r15,
        ];
        let value = |register: Register, _, _| match register {
            Register::FS => Some(r.fs_base),
            Register::GS => Some(r.gs_base),
            _ if register.is_segment_register() => Some(0),
            _ => register.is_gpr().then(|| general[register.full_register().number()]),
        };
        let (info, mut effects) = (factory.info(&instruction), Effects::default());
        let locate = |register: Register| Location::Register(register.full_register());
        for used in info.used_registers() {
            let keeps_rest = used.access() == OpAccess::Write && used.register().size() < 4;
            effects
                .add(locate(used.register()), if keeps_rest { OpAccess::ReadWrite } else { used.access() });
        }
        effects.reads.extend((instruction.rflags_read() != 0).then_some(Location::Flags));
        effects.writes.extend((instruction.rflags_modified() != 0).then_some(Location::Flags));
        for access in info.used_memory().iter().filter(|it| it.access() != OpAccess::NoMemAccess) {
            // A repeated string instruction has no size.
            let size = Some(access.memory_size().size()).filter(|size| *size > 0)?;
            let address = access.virtual_address(0, value)?;
            self.ranges.insert((address, size));
            (address..).take(size).for_each(|byte| effects.add(Location::Byte(byte), access.access()));
            effects.controls.extend([access.base(), access.index()].map(locate));
        }
        if instruction.flow_control() != FlowControl::Next {
            effects.controls.extend(&effects.reads);
        }
        self.effects.push(effects);
        self.has_pause |= instruction.mnemonic() == Mnemonic::Pause;
        self.states.push(state(thread));
        Some(())
    }

    /// Moves the thread that has just executed this trace to a point of the cycle that does not depend on where the trace
    /// started. Returns `None` if the trace is not a cycle.
    pub(crate) fn settle_in_cycle(&self, thread: &mut StoppedThread) -> Option<()> {
        let ranges = &self.ranges.iter().copied().collect::<Vec<_>>();
        let snapshot = |thread: &StoppedThread| {
            Some((
                state(thread),
                vector_registers(thread.id()).ok()?,
                memory::read_ranges(thread.id(), ranges).ok()?,
            ))
        };
        let before = snapshot(thread).filter(|(state, ..)| self.states.first() == Some(state))?;
        let again = Self::record(thread, self.states.len(), false)?;
        if again.states != self.states || snapshot(thread)? != before {
            return None;
        }
        // Only memory may distinguish two points of the cycle.
        let mut indexes = BTreeMap::new();
        for (index, state) in self.states.iter().enumerate() {
            indexes.entry(state).and_modify(|unique| *unique = None).or_insert(Some(index));
        }
        Self::record(thread, indexes.into_values().flatten().next()?, false).map(drop)
    }

    /// Returns the length of the path that the trace repeats, if its branches and addresses do not depend on earlier iterations.
    pub(crate) fn counting_period(&self) -> Option<usize> {
        let path: Vec<(u64, u64)> =
            self.states.iter().map(|(address, words)| (*address, words[STACK_POINTER])).collect();
        let period = (1..=path.len() / 3).find(|period| path[*period..] == path[..path.len() - period])?;
        // A location varies if it may depend on an earlier iteration. The first pass finds those that are overwritten.
        let iteration = &self.effects[..period];
        let mut varying: BTreeSet<Location> =
            iteration.iter().flat_map(|effects| &effects.writes).copied().collect();
        let is_endless = iteration.iter().chain(iteration).enumerate().all(
            |(index, Effects { reads, writes, controls })| {
                let [input_varies, control_varies] =
                    [reads, controls].map(|inputs| inputs.iter().any(|it| varying.contains(it)));
                varying.retain(|location| !writes.contains(location));
                varying.extend(writes.iter().filter(|_| input_varies));
                index < period || !control_varies
            },
        );
        is_endless.then_some(period)
    }

    /// Returns the number of instructions.
    pub(crate) fn len(&self) -> usize {
        self.states.len()
    }

    /// Returns whether the trace has several iterations of a loop that touches a few variables.
    pub(crate) fn is_tight(&self) -> bool {
        let instructions: SortedSet<u64> = self.states.iter().map(|(address, _)| *address).collect();
        (1..=TIGHT_RANGES).contains(&self.ranges.len()) && 4 * instructions.len() <= self.states.len()
    }
}
