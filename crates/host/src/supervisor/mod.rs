//! Runs a program in virtual time, on Linux for x86-64.
//!
//! A seccomp [`filter`] stops each system call that could block or observe the machine, and ptrace reports the stop. At most
//! one thread of a [`node`] runs at a time, and all others stay in their stops. [`calls`] then answers the call, lets the kernel
//! execute it, or leaves the thread stopped until a virtual event. No thread ever sleeps in the kernel.

#![allow(non_upper_case_globals, reason = "patterns use the names that libc gives to system calls")]

mod abi;
mod affinity;
mod aliases;
mod calls;
mod channels;
mod clock;
mod counter;
mod credentials;
mod descriptors;
mod draws;
mod exec;
mod file_times;
mod files;
mod filter;
mod following;
mod installations;
mod job_control;
mod lifecycle;
mod machine;
mod mappings;
mod node;
mod probe;
mod properties;
mod quiet;
mod random;
mod rdrand;
mod relocate;
mod resume;
mod scheduler;
mod signals;
mod sockets;
mod spawn;
mod spinning;
mod streams;
mod task;
mod tracee;
mod vdso;
mod watchdog;

use std::io;

pub(crate) use probe::check;
pub(crate) use properties::visible_properties;

use crate::hosting::Hosting;
use crate::{Launch, MachineLaunch, Process};

pub(crate) fn start(launch: &Launch, hosting: &Hosting) -> io::Result<Box<dyn Process>> {
    Ok(Box::new(node::Node::start(launch, None, hosting)?))
}

pub(crate) fn start_machine<'l>(
    launch: &'l MachineLaunch,
    hosting: &Hosting,
) -> Result<Box<dyn Process>, (Option<&'l Launch>, io::Error)> {
    Ok(Box::new(machine::Machine::start(launch, hosting)?))
}

/// The error number of a system call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Errno(i32);

impl From<io::Error> for Errno {
    fn from(error: io::Error) -> Errno {
        Errno(error.raw_os_error().unwrap_or(libc::EIO))
    }
}

/// Turns the -1 of a C function into its error.
fn checked<T: PartialEq + From<i8>>(result: T) -> io::Result<T> {
    if result == T::from(-1) { Err(io::Error::last_os_error()) } else { Ok(result) }
}
