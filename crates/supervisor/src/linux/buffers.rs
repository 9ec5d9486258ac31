//! The buffers, flags and addresses of the calls that read or write a file or socket.

use nix::errno::Errno;

use crate::linux::kernel::Syscall;
use crate::linux::memory;

/// The address and length of each buffer of a call.
pub(crate) type Buffers = Vec<(u64, u64)>;

/// Returns the buffers of a call.
pub(crate) fn locate(call: &Syscall) -> Result<Buffers, Errno> {
    let Syscall { thread, number, args: [_, address, count, ..], .. } = *call;
    let (list, count) = match number {
        libc::SYS_readv | libc::SYS_preadv | libc::SYS_writev | libc::SYS_pwritev | libc::SYS_pwritev2 => {
            (address, count)
        }
        libc::SYS_sendmsg | libc::SYS_recvmsg => {
            (memory::read_u64(thread, address + 16)?, memory::read_u64(thread, address + 24)?)
        }
        _ => return Ok(vec![(address, count)]),
    };
    read_list(thread, list, count)
}

/// Reads an array of `iovec` structures.
pub(crate) fn read_list(thread: u32, list: u64, count: u64) -> Result<Buffers, Errno> {
    if count > libc::UIO_MAXIOV as u64 {
        return Err(Errno::EINVAL);
    }
    let mut bytes = vec![0; 16 * count as usize];
    memory::read_into(thread, list, &mut bytes)?;
    let split = |pair: u128| (pair as u64, (pair >> 64) as u64);
    Ok(bytes.as_chunks().0.iter().map(|pair| split(u128::from_ne_bytes(*pair))).collect())
}

pub(crate) fn capacity(buffers: &[(u64, u64)]) -> u64 {
    buffers.iter().fold(0, |total, (_, length)| total.saturating_add(*length))
}

/// Copies as many of `bytes` as fit into `buffers`, and returns the number copied.
pub(crate) fn scatter(thread: u32, buffers: &[(u64, u64)], bytes: &[u8]) -> Result<usize, Errno> {
    let mut rest = bytes;
    for &(address, length) in buffers {
        if rest.is_empty() {
            break;
        }
        let (chunk, tail) = rest.split_at(rest.len().min(length as usize));
        memory::write(thread, address, chunk)?;
        rest = tail;
    }
    Ok(bytes.len() - rest.len())
}

/// Returns the first `length` bytes of `buffers`.
pub(crate) fn gather(thread: u32, buffers: &[(u64, u64)], length: u64) -> Result<Vec<u8>, Errno> {
    // The kernel has about the same limit.
    let mut bytes = vec![0; length.min(i32::MAX as u64) as usize];
    let mut rest = &mut bytes[..];
    for &(address, length) in buffers {
        let (chunk, tail) = rest.split_at_mut(rest.len().min(length as usize));
        memory::read_into(thread, address, chunk)?;
        rest = tail;
    }
    Ok(bytes)
}

/// Returns the `MSG_*` flags of a call.
pub(crate) fn message_flags(call: &Syscall) -> i32 {
    match call.number {
        libc::SYS_recvfrom | libc::SYS_sendto => call.args[3] as i32,
        libc::SYS_recvmsg | libc::SYS_sendmsg => call.args[2] as i32,
        _ => 0,
    }
}

/// Returns a pointer to the peer's `sockaddr`, or 0 if the call has none, and a second value: the length of the `sockaddr` if
/// the call sends, or a pointer to that length if the call receives.
pub(crate) fn peer_address(call: &Syscall) -> Result<(u64, u64), Errno> {
    let Syscall { thread, number, args, .. } = *call;
    Ok(match number {
        libc::SYS_sendto | libc::SYS_recvfrom => (args[4], args[5]),
        libc::SYS_sendmsg => {
            (memory::read_u64(thread, args[1])?, memory::read_u32(thread, args[1] + 8)?.into())
        }
        libc::SYS_recvmsg => (memory::read_u64(thread, args[1])?, args[1] + 8),
        _ => (0, 0),
    })
}

/// Removes the first `count` bytes from `buffers`.
pub(crate) fn skip(mut buffers: Buffers, mut count: u64) -> Buffers {
    for (address, length) in &mut buffers {
        let skipped = count.min(*length);
        (*address, *length, count) = (*address + skipped, *length - skipped, count - skipped);
    }
    buffers
}

/// Returns whether a call sends anything but ordinary data: control messages, urgent data or a destination.
pub(crate) fn has_extras(call: &Syscall) -> Result<bool, Errno> {
    Ok(message_flags(call) & libc::MSG_OOB != 0
        || peer_address(call)?.0 != 0
        || call.number == libc::SYS_sendmsg && memory::read_u64(call.thread, call.args[1] + 40)? != 0)
}
