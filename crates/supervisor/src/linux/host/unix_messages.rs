//! Keeps real IDs and times out of the messages of Unix sockets. See `SCM_CREDENTIALS` in `unix(7)` and `SO_TIMESTAMP` in
//! `socket(7)`.
//!
//! The kernel attaches these to a message itself, so the program makes the real call, and the result is then rewritten.

use std::collections::VecDeque;
use std::fs::File;
use std::time::{SystemTime, UNIX_EPOCH};

use libc::{SCM_CREDENTIALS, SOL_SOCKET};
use nix::errno::Errno;
use nix::sys::socket::UnixAddr;

use super::control_messages::{
    CONTROL_OFFSET, ControlMessage, encode_message, encode_time, parse_messages, timestamp_unit,
};
use super::dispatch::{Context, Outcome};
use super::identity::USER_ID;
use crate::linux::arguments::Pointer;
use crate::linux::syscalls::{Decision, succeed};

/// The number of recent sends whose time is kept.
const MAX_SEND_TIMES: usize = 4_096;

/// The real time in microseconds, and the virtual time in nanoseconds, of each recent send on a Unix socket.
pub(super) type SendTimes = VecDeque<(u64, u64)>;

/// Returns the `sockaddr_un` of an abstract name.
fn encode_address(address: &UnixAddr) -> Vec<u8> {
    [&[libc::AF_UNIX as u8, 0, 0], address.as_abstract().unwrap_or_default()].concat()
}

impl Context<'_> {
    /// Returns the `ucred` of the process with this real ID. A process outside the program appears to be `init`.
    pub(super) fn credentials(&self, process: u32) -> Vec<u8> {
        [self.program.threads.virtual_id(process).unwrap_or(1), USER_ID, USER_ID]
            .map(u32::to_ne_bytes)
            .concat()
    }

    /// Makes the caller connect its socket to a real address, so that the peer gets the caller's credentials.
    pub(super) fn connect_as_caller(&mut self, destination: &UnixAddr) -> Result<usize, Errno> {
        let address = encode_address(destination);
        let [pointer] = self.store([&address])?;
        self.execute(libc::SYS_connect, [self.call.args[0], pointer, address.len() as u64, 0, 0, 0])
            .map(|_| 0)
    }

    /// Sends without blocking if the call's destination must be replaced or it names credentials. Otherwise returns `None`.
    pub(super) fn send_as_caller(&mut self, destination: Option<UnixAddr>) -> Result<Option<usize>, Errno> {
        if let Some(times) = &mut self.program.guest.unix_send_times {
            times.drain(..times.len().saturating_sub(MAX_SEND_TIMES));
            let real = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
            times.push_back((real as u64, self.program.clock.now().wall));
        }
        let (credentials, others): (Vec<ControlMessage>, _) = self
            .read_control_messages()?
            .into_iter()
            .partition(|(key, _)| *key == (SOL_SOCKET, SCM_CREDENTIALS));
        let process = self.thread().process;
        if credentials.iter().any(|(_, claimed)| *claimed != self.credentials(process)) {
            return Err(Errno::EPERM);
        } else if destination.is_none() && credentials.is_empty() {
            return Ok(None);
        }
        let (mut args, flags) = (self.call.args, (libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL) as u64);
        // The kernel adds the sender's own credentials if the receiver wants them.
        let control: Vec<u8> = others.iter().flat_map(encode_message).collect();
        let address = destination.as_ref().map(encode_address).unwrap_or_default();
        let [name, messages, header] = self.store([&address, &control, &[0; size_of::<libc::msghdr>()]])?;
        if self.call.number == libc::SYS_sendto {
            (args[3], args[4], args[5]) = (args[3] | flags, name, address.len() as u64);
        } else {
            let mut fields: [u64; 7] = self.pointer(args[1]).read_words()?;
            if destination.is_some() {
                (fields[0], fields[1]) = (name, address.len() as u64);
            }
            (fields[4], fields[5]) = (messages, control.len() as u64);
            self.pointer(header).write_words(&fields)?;
            (args[1], args[2]) = (header, args[2] | flags);
        }
        self.execute(self.call.number, args).map(|count| Some(count as usize))
    }

    /// Handles `recvmsg` in a program that has asked for credentials or timestamps.
    pub(super) fn receive_unix(&mut self, file: File) -> Outcome {
        let (mut args, decision) = (self.call.args, self.program.read_file(&self.call, file.into())?);
        let control = self.pointer(args[1]).offset(CONTROL_OFFSET);
        if !matches!(decision, Decision::PassThrough) || control.read_words::<2>()?.contains(&0) {
            return Ok(decision);
        }
        args[2] |= libc::MSG_DONTWAIT as u64;
        let count = self.execute(libc::SYS_recvmsg, args)?;
        let [address, length] = control.read_words()?;
        self.rewrite_messages(self.pointer(address), length as usize).map(|()| succeed(count))
    }

    fn rewrite_messages(&self, control: Pointer, length: usize) -> Result<(), Errno> {
        let mut bytes = Vec::new();
        for (key, mut data) in parse_messages(&control.read_bytes(length)?)? {
            // The last message may be truncated.
            let padded = [&data[..], &[0; 16]].concat();
            let word = |index: usize| u64::from_ne_bytes(padded.as_chunks().0[index]);
            let replacement = if key == (SOL_SOCKET, SCM_CREDENTIALS) && word(0) as u32 != 0 {
                self.credentials(word(0) as u32)
            } else if let Some(unit) = timestamp_unit(key) {
                let real = word(0) * 1_000_000 + word(1) * unit / 1_000;
                let send =
                    self.program.guest.unix_send_times.iter().flatten().rfind(|(time, _)| *time <= real);
                encode_time(send.map_or(self.program.clock.now().wall, |(_, time)| *time), unit)
            } else {
                Vec::new()
            };
            data.iter_mut().zip(replacement).for_each(|(old, new)| *old = new);
            bytes.extend(encode_message(&(key, data)));
        }
        control.write(&bytes[..length.min(bytes.len())])
    }
}
