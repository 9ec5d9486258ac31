//! Compiles one column of the [table of system calls](super::table) to a seccomp filter.

use libc::sock_filter;

use crate::linux::policy::Mode;
use crate::linux::table::{CALL_LIMIT, Class, classify};

/// Offsets in `seccomp_data` of the system call number, the architecture and the low half of the first
/// argument.
const NUMBER_OFFSET: u32 = 0;
const ARCH_OFFSET: u32 = 4;
const FIRST_ARGUMENT_OFFSET: u32 = 16;
/// `AUDIT_ARCH_X86_64`
const X86_64: u32 = 0xc000_003e;

/// A condition on an argument: its index, a mask, and the values that the masked bits may have.
pub(crate) type Test = (u32, i32, &'static [i32]);

/// The arguments with which a call is intercepted. With any others, the kernel executes it at full speed.
#[derive(Clone, Copy)]
pub(crate) enum When {
    Always,
    /// One of the conditions holds.
    If(&'static [Test]),
    /// None of the conditions holds.
    Unless(&'static [Test]),
}

const NOTIFY: u32 = libc::SECCOMP_RET_USER_NOTIF;
const ALLOW: u32 = libc::SECCOMP_RET_ALLOW;
const RETURN_ZERO: u32 = libc::SECCOMP_RET_ERRNO;
const ENOSYS: u32 = libc::SECCOMP_RET_ERRNO | libc::ENOSYS.cast_unsigned();
const EPERM: u32 = libc::SECCOMP_RET_ERRNO | libc::EPERM.cast_unsigned();

/// Builds the filter as a BPF program.
pub(crate) fn filter(mode: Mode) -> Vec<sock_filter> {
    let action = |class| match class {
        Class::PassThrough => ALLOW,
        Class::Ignored => RETURN_ZERO,
        Class::HasFallback => ENOSYS,
        Class::Privileged(_) if mode == Mode::Node => EPERM,
        Class::Simulated(..) | Class::Privileged(_) | Class::Unsupported(_) => NOTIFY,
    };
    let default = action(classify(mode, CALL_LIMIT));
    let mut filter =
        vec![load(ARCH_OFFSET), skip_unless(X86_64, 1), skip(1), ret(ENOSYS), load(NUMBER_OFFSET)];
    for call in 0..CALL_LIMIT {
        let body = match classify(mode, call) {
            Class::Simulated(When::If(tests), _) => choose(tests, NOTIFY, ALLOW),
            Class::Simulated(When::Unless(tests), _) => choose(tests, ALLOW, NOTIFY),
            class if action(class) == default => continue,
            class => vec![ret(action(class))],
        };
        filter.push(skip_unless(number(call), body.len() as u8));
        filter.extend(body);
    }
    filter.push(ret(default));
    filter
}

/// Returns the instructions that choose between two actions.
fn choose(tests: &[Test], if_any: u32, otherwise: u32) -> Vec<sock_filter> {
    let mut body = Vec::new();
    for &(argument, mask, values) in tests {
        body.extend([
            load_argument(argument),
            instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, 0, mask.cast_unsigned()),
        ]);
        body.extend(values.iter().flat_map(|value| [skip_unless(value.cast_unsigned(), 1), ret(if_any)]));
    }
    body.push(ret(otherwise));
    body
}

fn number(call: i64) -> u32 {
    u32::try_from(call).expect("the numbers of system calls are small")
}

fn instruction(code: u32, jump_if_false: u8, value: u32) -> sock_filter {
    let code = u16::try_from(code).expect("BPF opcodes fit in 16 bits");
    sock_filter { code, jt: 0, jf: jump_if_false, k: value }
}

/// Loads a word of `seccomp_data`.
fn load(offset: u32) -> sock_filter {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, offset)
}

/// Loads the low half of an argument.
fn load_argument(index: u32) -> sock_filter {
    load(FIRST_ARGUMENT_OFFSET + 8 * index)
}

/// Skips the next `count` instructions unless the loaded word equals `value`.
fn skip_unless(value: u32, count: u8) -> sock_filter {
    instruction(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, count, value)
}

/// Skips the next `count` instructions.
fn skip(count: u32) -> sock_filter {
    instruction(libc::BPF_JMP | libc::BPF_JA, 0, count)
}

fn ret(action: u32) -> sock_filter {
    instruction(libc::BPF_RET | libc::BPF_K, 0, action)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Interprets the filter for a call whose arguments are zero. No call is made.
    fn action(mode: Mode, call: i64) -> u32 {
        let (program, mut next, mut word) = (filter(mode), 0, 0);
        loop {
            let sock_filter { code, jf, k, .. } = program[next];
            next += 1;
            match u32::from(code) & 7 {
                libc::BPF_LD => word = [number(call), X86_64].get(k as usize / 4).copied().unwrap_or(0),
                libc::BPF_ALU => word &= k,
                libc::BPF_RET => return k,
                _ if u32::from(code) & libc::BPF_JEQ == 0 => next += k as usize,
                _ => next += usize::from(if word == k { 0 } else { jf }),
            }
        }
    }

    #[test]
    fn calls_that_change_the_machine_never_reach_the_kernel() {
        for call in [
            libc::SYS_clock_settime,
            libc::SYS_settimeofday,
            libc::SYS_sethostname,
            libc::SYS_reboot,
            libc::SYS_mount,
            libc::SYS_init_module,
        ] {
            assert!(matches!(classify(Mode::Host, call), Class::Privileged(_)), "{call}");
            assert_eq!([action(Mode::Host, call), action(Mode::Node, call)], [NOTIFY, EPERM], "{call}");
        }
        assert_eq!(
            [action(Mode::Host, libc::SYS_adjtimex), action(Mode::Node, libc::SYS_adjtimex)],
            [NOTIFY, EPERM]
        );
        assert_eq!([action(Mode::Host, libc::SYS_brk), action(Mode::Node, libc::SYS_brk)], [ALLOW, ALLOW]);
    }

    #[test]
    fn a_host_reports_unknown_calls() {
        for call in [400, CALL_LIMIT, 1 << 30 | libc::SYS_brk] {
            assert!(matches!(classify(Mode::Host, call), Class::Unsupported(_)), "{call}");
            assert_eq!(action(Mode::Host, call), NOTIFY);
        }
    }
}
