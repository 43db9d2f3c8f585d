//! Standard input, output and error.
//!
//! The program has real pipes, so that `fstat`, `dup` and `epoll` work. The bytes bypass them: the supervisor copies them from
//! and to the program's memory. The input pipe holds one byte while input is waiting, which makes it readable.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;

/// What a real pipe would take, and so the most that one read returns.
pub(super) const PIPE_CAPACITY: usize = 64 << 10;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stream {
    Input,
    Output,
    Errors,
}

pub(super) struct Streams {
    pub(super) input: VecDeque<u8>,
    pub(super) output: Vec<u8>,
    pub(super) errors: Vec<u8>,
    /// Whether input has arrived since the last `show_readiness`.
    pub(super) arrived: bool,
    /// The device of all pipes without a name.
    pub(super) device: u64,
    readable: bool,
    readers: [File; 3],
    input_writer: File,
    inodes: [u64; 3],
}

fn pipe() -> io::Result<(File, File)> {
    let (reader, writer) = io::pipe()?;
    // SAFETY: takes no pointer. One page is enough, and Linux limits the pages in all pipes of a user.
    unsafe { libc::fcntl(reader.as_raw_fd(), libc::F_SETPIPE_SZ, 4096) };
    Ok((OwnedFd::from(reader).into(), OwnedFd::from(writer).into()))
}

impl Streams {
    /// Also returns the program's ends.
    pub(super) fn new() -> io::Result<(Streams, [File; 3])> {
        let (input, output, errors) = (pipe()?, pipe()?, pipe()?);
        let ends = [input.0.try_clone()?, output.1, errors.1];
        let streams = Streams {
            input: VecDeque::new(),
            output: Vec::new(),
            errors: Vec::new(),
            arrived: false,
            device: input.0.metadata()?.dev(),
            readable: false,
            inodes: [input.0.metadata()?.ino(), output.0.metadata()?.ino(), errors.0.metadata()?.ino()],
            readers: [input.0, output.0, errors.0],
            input_writer: input.1,
        };
        Ok((streams, ends))
    }

    pub(super) fn identify(&self, pipe_inode: u64) -> Option<Stream> {
        let index = self.inodes.iter().position(|&inode| inode == pipe_inode)?;
        Some([Stream::Input, Stream::Output, Stream::Errors][index])
    }

    /// Brings the input pipe up to date before the kernel polls it. New input writes the byte anew, for edge-triggered epoll.
    pub(super) fn show_readiness(&mut self) {
        let arrived = std::mem::take(&mut self.arrived);
        if self.readable && (arrived || self.input.is_empty()) {
            self.readable = self.readers[0].read_exact(&mut [0]).is_err();
        }
        if !self.readable && !self.input.is_empty() {
            self.readable = self.input_writer.write_all(b"\n").is_ok();
        }
    }
}
