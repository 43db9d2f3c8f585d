//! Safe access to a stopped thread: its registers, memory and signals.
//!
//! A ptrace request fails only if something has killed the thread. The next [`wait`] reports that, so requests return no error.

use std::cell::Cell;
use std::io;

use libc::*;

use super::Errno;
use super::abi::{Plain, SIGNAL_SET_SIZE, SignalInfo, Unit, from_bytes, to_bytes, zeroed};
use super::clock::SECOND;

pub(super) type Registers = user_regs_struct;
/// An address in the memory of a thread.
type Place = (Tracee, u64);

thread_local! {
    /// The path that was read last, with its place, until any memory may have changed. Several handlers look at a call's path.
    static LAST_PATH: Cell<Option<(Place, Vec<u8>)>> = const { Cell::new(None) };
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stop {
    /// Before a system call.
    Call,
    /// Within a call that has created a thread or a process.
    Created,
    /// Within a successful `execve`.
    Executed,
    /// Before the delivery of a signal.
    Signal(c_int),
    /// The thread has ended, with this wait status.
    Gone(c_int),
}

/// Waits for a thread, or for any thread in a process group if the id is negative.
pub(super) fn wait(id: pid_t, flags: c_int) -> io::Result<(Tracee, Stop)> {
    let mut status = 0;
    let tid = loop {
        // SAFETY: the pointer refers to a local value.
        match super::checked(unsafe { waitpid(id, &raw mut status, __WALL | flags) }) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => break result?,
        }
    };
    crate::STOP_COUNT.set(crate::STOP_COUNT.get() + u64::from(WIFSTOPPED(status)));
    // ptrace(2): the event is in the bits above the signal.
    let stop = match status >> 16 {
        _ if !WIFSTOPPED(status) => Stop::Gone(status),
        PTRACE_EVENT_SECCOMP => Stop::Call,
        PTRACE_EVENT_CLONE | PTRACE_EVENT_FORK | PTRACE_EVENT_VFORK => Stop::Created,
        PTRACE_EVENT_EXEC => Stop::Executed,
        _ => Stop::Signal(WSTOPSIG(status)),
    };
    Ok((Tracee(tid), stop))
}

/// Sends a signal to a process, or to a process group if the id is negative.
pub(super) fn send_signal(id: pid_t, signal: c_int) {
    // SAFETY: takes no pointer.
    unsafe { kill(id, signal) };
}

/// A thread, by its real id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Tracee(pub(super) pid_t);

impl Tracee {
    /// # Safety
    /// If the request takes `data` as a pointer, it must refer to a value of the right type.
    unsafe fn request(self, request: c_long, address: u64, data: u64) -> bool {
        LAST_PATH.set(None);
        // SAFETY: passed on to the caller.
        unsafe { syscall(SYS_ptrace, request, c_long::from(self.0), address, data) == 0 }
    }

    /// # Safety
    /// The request must store a `T`.
    unsafe fn fetch<T: Plain>(self, request: c_long, address: u64) -> T {
        let mut value = zeroed::<T>();
        // SAFETY: passed on to the caller.
        unsafe { self.request(request, address, &raw mut value as u64) };
        value
    }

    pub(super) fn set_options(self) -> io::Result<()> {
        let children = PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK;
        let options = children | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACEEXEC | PTRACE_O_EXITKILL;
        // SAFETY: the data is a number.
        let done = unsafe { self.request(PTRACE_SETOPTIONS.into(), 0, options as u64) };
        if done { Ok(()) } else { Err(io::Error::last_os_error()) }
    }

    /// Continues the thread, and delivers the signal unless it is 0.
    pub(super) fn resume(self, signal: c_int) {
        // SAFETY: the data is a number.
        unsafe { self.request(PTRACE_CONT.into(), 0, signal as u64) };
    }

    /// Continues the thread for one instruction, and delivers the signal unless it is 0.
    pub(super) fn step(self, signal: c_int) {
        // SAFETY: the data is a number.
        unsafe { self.request(PTRACE_SINGLESTEP.into(), 0, signal as u64) };
    }

    /// All registers beyond [`Tracee::registers`], in the format of XSAVE.
    pub(super) fn vector_registers(self) -> Option<Vec<u8>> {
        const NT_X86_XSTATE: u64 = 0x202;
        let mut bytes = vec![0_u8; 16 << 10];
        let mut buffer = iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
        // SAFETY: the request takes an `iovec`, and stores at most its length.
        unsafe { self.request(PTRACE_GETREGSET.into(), NT_X86_XSTATE, &raw mut buffer as u64) }.then_some(bytes)
    }

    pub(super) fn registers(self) -> Registers {
        // SAFETY: the request stores a `user_regs_struct`.
        unsafe { self.fetch(PTRACE_GETREGS.into(), 0) }
    }

    pub(super) fn set_registers(self, registers: &Registers) {
        // SAFETY: the request reads a `user_regs_struct`.
        unsafe { self.request(PTRACE_SETREGS.into(), 0, &raw const *registers as u64) };
    }

    /// The new thread at [`Stop::Created`].
    pub(super) fn created(self) -> Tracee {
        // SAFETY: the request stores 8 bytes.
        Tracee(unsafe { self.fetch::<u64>(PTRACE_GETEVENTMSG.into(), 0) } as pid_t)
    }

    pub(super) fn signal_mask(self) -> u64 {
        // SAFETY: the request stores 8 bytes.
        unsafe { self.fetch(PTRACE_GETSIGMASK.into(), SIGNAL_SET_SIZE) }
    }

    pub(super) fn set_signal_mask(self, mask: u64) {
        // SAFETY: the request reads 8 bytes.
        unsafe { self.request(PTRACE_SETSIGMASK.into(), SIGNAL_SET_SIZE, &raw const mask as u64) };
    }

    pub(super) fn signal_info(self) -> SignalInfo {
        // SAFETY: the request stores a `siginfo_t`.
        unsafe { self.fetch(PTRACE_GETSIGINFO.into(), 0) }
    }

    pub(super) fn set_signal_info(self, info: &SignalInfo) {
        // SAFETY: the request reads a `siginfo_t`.
        unsafe { self.request(PTRACE_SETSIGINFO.into(), 0, &raw const *info as u64) };
    }

    pub(super) fn send_signal(self, process: pid_t, signal: c_int) {
        // SAFETY: takes no pointer.
        unsafe { syscall(SYS_tgkill, process, self.0, signal) };
    }

    /// Replaces a word, even in read-only memory, and returns the previous one.
    pub(super) fn patch(self, address: u64, word: u64) -> u64 {
        // SAFETY: the first request stores 8 bytes, and the second takes a number.
        unsafe {
            let previous = self.fetch(PTRACE_PEEKTEXT.into(), address);
            self.request(PTRACE_POKETEXT.into(), address, word);
            previous
        }
    }

    pub(super) fn read_into<T: Plain>(self, address: u64, values: &mut [T]) -> Result<(), Errno> {
        let size = size_of_val(values);
        let local = iovec { iov_base: values.as_mut_ptr().cast(), iov_len: size };
        let remote = iovec { iov_base: address as *mut c_void, iov_len: size };
        // SAFETY: the local range is the slice, for which all bytes are valid.
        let copied = unsafe { process_vm_readv(self.0, &raw const local, 1, &raw const remote, 1, 0) };
        if copied as usize == size { Ok(()) } else { Err(Errno(EFAULT)) }
    }

    pub(super) fn write_all<T: Plain>(self, address: u64, values: &[T]) -> Result<(), Errno> {
        LAST_PATH.set(None);
        let size = size_of_val(values);
        let local = iovec { iov_base: to_bytes(values).as_ptr().cast_mut().cast(), iov_len: size };
        let remote = iovec { iov_base: address as *mut c_void, iov_len: size };
        // SAFETY: the local range is the slice, which is only read.
        let copied = unsafe { process_vm_writev(self.0, &raw const local, 1, &raw const remote, 1, 0) };
        if copied as usize == size { Ok(()) } else { Err(Errno(EFAULT)) }
    }

    pub(super) fn read<T: Plain>(self, address: u64) -> Result<T, Errno> {
        let mut value = zeroed();
        self.read_into(address, std::slice::from_mut(&mut value)).map(|()| value)
    }

    /// Reads only the first `size` bytes of a structure, and leaves the other fields zero.
    pub(super) fn read_head<T: Plain>(self, address: u64, size: usize) -> Result<T, Errno> {
        self.read_all(address, size).map(|bytes| from_bytes(&bytes))
    }

    pub(super) fn read_all<T: Plain + Clone>(self, address: u64, count: usize) -> Result<Vec<T>, Errno> {
        let mut values = vec![zeroed(); count];
        self.read_into(address, &mut values).map(|()| values)
    }

    /// Does nothing for a null pointer.
    pub(super) fn write<T: Plain>(self, address: u64, value: T) -> Result<(), Errno> {
        if address == 0 { Ok(()) } else { self.write_all(address, &[value]) }
    }

    pub(super) fn read_path(self, address: u64) -> Result<String, Errno> {
        self.read_path_bytes(address).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
    }

    pub(super) fn read_path_bytes(self, address: u64) -> Result<Vec<u8>, Errno> {
        let known = LAST_PATH.take().filter(|(place, _)| *place == (self, address));
        let path = known.map_or_else(|| self.read_text(address), |(_, path)| Ok(path))?;
        LAST_PATH.set(Some(((self, address), path.clone())));
        Ok(path)
    }

    fn read_text(self, mut address: u64) -> Result<Vec<u8>, Errno> {
        let mut bytes = Vec::new();
        while bytes.len() < PATH_MAX as usize {
            // An aligned piece never crosses into a page that may be unmapped.
            let piece = self.read_all::<u8>(address, 256 - address as usize % 256)?;
            bytes.extend(piece.iter().take_while(|&&byte| byte != 0));
            if piece.contains(&0) {
                return Ok(bytes);
            }
            address += piece.len() as u64;
        }
        Err(Errno(ENAMETOOLONG))
    }

    /// Reads a `timespec` or a `timeval` as ns. nanosleep(2): a negative time or a fraction of a second or more is EINVAL.
    pub(super) fn read_time(self, address: u64, unit: Unit) -> Result<i64, Errno> {
        let timespec { tv_sec, tv_nsec } = self.read(address)?;
        let is_valid = tv_sec >= 0 && (0..SECOND / unit as i64).contains(&tv_nsec);
        if is_valid { Ok(unit.to_ns(tv_sec, tv_nsec)) } else { Err(Errno(EINVAL)) }
    }

    pub(super) fn write_time(self, address: u64, ns: i64, unit: Unit) -> Result<(), Errno> {
        self.write(address, unit.encode(ns))
    }

    /// A null pointer means no timeout.
    pub(super) fn read_timeout(self, address: u64, unit: Unit) -> Result<Option<i64>, Errno> {
        (address != 0).then(|| self.read_time(address, unit)).transpose()
    }

    /// For a main thread that has ended. The kernel reports that only after the other threads of its process are reaped.
    pub(super) fn reap_siblings(self) {
        let threads = std::fs::read_dir(format!("/proc/{}/task", self.0)).into_iter().flatten().flatten();
        for id in threads.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).filter(|&id| id != self.0) {
            // SAFETY: the status pointer may be null.
            unsafe { waitpid(id, std::ptr::null_mut(), __WALL | WNOHANG) };
        }
    }

    /// The file name of the thread's program.
    pub(super) fn program(self) -> String {
        let program = std::fs::read_link(format!("/proc/{}/exe", self.0)).unwrap_or_default();
        program.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Reads a file in the thread's folder of `/proc`. The text is empty if the file is missing.
    pub(super) fn describe(self, file: &str) -> String {
        String::from_utf8_lossy(&std::fs::read(format!("/proc/{}/{file}", self.0)).unwrap_or_default()).into_owned()
    }
}

/// The numbers that follow a key, such as `flags:`, at the start of lines in a file of `/proc`.
pub(super) fn numbers<'a>(text: &'a str, key: &'a str, radix: u32) -> impl Iterator<Item = u64> + 'a {
    text.lines().filter_map(move |line| u64::from_str_radix(line.strip_prefix(key)?.split_whitespace().next()?, radix).ok())
}
