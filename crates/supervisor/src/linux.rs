//! The supervisor for Linux on x86-64.

mod arguments;
mod blocked_threads;
mod buffers;
mod call_counter;
mod call_sites;
mod clock;
mod cycles;
mod exec;
mod file_owners;
mod filter;
mod functions;
mod futex;
mod go;
mod host;
pub(crate) mod kernel;
mod launcher;
mod loop_trace;
mod memory;
mod mutex_loops;
mod patches;
mod pipes;
mod policy;
mod poll;
mod proc;
mod random_device;
mod reads;
mod sampler;
mod scheduler;
mod signals;
mod sockets;
mod spin_loops;
mod stack;
mod startup;
mod supervisor;
mod syscalls;
mod table;
mod threads;
mod timers;
mod trace;
mod wait;
mod watchdog;

pub use host::{
    ChildCrash, DATA_DIRECTORY, DiskFaults, DiskImage, Host, Packet, PacketEncoder, PowerLossMode,
    SDK_OUTPUT, Usage,
};
pub use supervisor::Supervisor;
