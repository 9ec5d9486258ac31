//! The types of system call arguments.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::fcntl::OFlag;

use crate::linux::memory::{self, Resolution};

/// A type that a thread can pass in a register. As in the kernel, a narrow type ignores the upper bits.
pub(crate) trait Argument {
    fn decode(thread: u32, register: u64) -> Self;
}

macro_rules! decode_as {
    ($($type:ty: $convert:expr,)+) => {$(
        impl Argument for $type {
            fn decode(_: u32, register: u64) -> Self {
                let convert: fn(u64) -> Self = $convert;
                convert(register)
            }
        }
    )+};
}

decode_as! {
    u64: |register| register,
    i64: u64::cast_signed,
    u32: |register| register as u32,
    i32: |register| register as i32,
    Fd: |register| Fd(register as i32),
    OFlag: |register| OFlag::from_bits_retain(register as i32),
}

/// One of the program's file descriptors.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fd(pub(crate) i32);

/// The value of a directory argument that selects the working directory.
pub(crate) const CWD: Fd = Fd(libc::AT_FDCWD);

/// An address in the program's memory. Accesses fail with `EFAULT` if it is invalid.
#[derive(Clone, Copy)]
pub(crate) struct Pointer {
    thread: u32,
    address: u64,
}

impl Argument for Pointer {
    fn decode(thread: u32, address: u64) -> Self {
        Self { thread, address }
    }
}

/// A pointer that may be null.
impl Argument for Option<Pointer> {
    fn decode(thread: u32, address: u64) -> Self {
        (address != 0).then_some(Pointer { thread, address })
    }
}

impl Pointer {
    pub(crate) fn thread(self) -> u32 {
        self.thread
    }

    pub(crate) fn address(self) -> u64 {
        self.address
    }

    pub(crate) fn offset(self, bytes: u64) -> Self {
        Self { address: self.address.wrapping_add(bytes), ..self }
    }

    pub(crate) fn read_bytes(self, length: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; length];
        memory::read_into(self.thread, self.address, &mut bytes)?;
        Ok(bytes)
    }

    pub(crate) fn read_u32(self) -> Result<u32, Errno> {
        memory::read_u32(self.thread, self.address)
    }

    /// Reads a structure whose fields are 64-bit words.
    pub(crate) fn read_words<const N: usize>(self) -> Result<[u64; N], Errno> {
        let mut words = [[0; 8]; N];
        memory::read_into(self.thread, self.address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    pub(crate) fn read_path(self) -> Result<PathBuf, Errno> {
        Ok(OsString::from_vec(memory::read_c_string(self.thread, self.address)?).into())
    }

    pub(crate) fn read_timespec(self) -> Result<u64, Errno> {
        self.read_time(Resolution::Nanoseconds)
    }

    pub(crate) fn read_time(self, resolution: Resolution) -> Result<u64, Errno> {
        memory::read_time(self.thread, self.address, resolution)
    }

    pub(crate) fn write_time(self, time: u64, resolution: Resolution) -> Result<(), Errno> {
        memory::write_time(self.thread, self.address, time, resolution)
    }

    pub(crate) fn write(self, bytes: &[u8]) -> Result<(), Errno> {
        memory::write(self.thread, self.address, bytes)
    }

    pub(crate) fn write_words(self, words: &[u64]) -> Result<(), Errno> {
        memory::write_words(self.thread, self.address, words)
    }

    /// See [`memory::write_sized`].
    pub(crate) fn write_sized(self, length: Self, bytes: &[u8]) -> Result<(), Errno> {
        memory::write_sized(self.thread, self.address, length.address, bytes)
    }
}
