//! Finds out what a program's descriptor refers to, through `/proc`.

use std::os::unix::fs::{FileTypeExt, MetadataExt};

use libc::{EBADF, O_NONBLOCK, makedev};

use super::Errno;
use super::files::FileId;
use super::machine::network::SocketId;
use super::node::Node;
use super::streams::Stream;
use super::tracee::numbers;

/// A set of things that threads wait for. Things share bits, so a thread may try its call again in vain, which takes no virtual time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Channels(u64);

impl Channels {
    pub(super) const NONE: Channels = Channels(0);
    pub(super) const ALL: Channels = Channels(!0);
    pub(super) const INPUT: Channels = Channels(1 << 0);
    pub(super) const SOCKETS: Channels = Channels(1 << 1);
    pub(super) const CHILDREN: Channels = Channels(1 << 2);
    pub(super) const LOCKS: Channels = Channels(1 << 3);
    pub(super) const SIGNALS: Channels = Channels(1 << 4);
    pub(super) const FIFOS: Channels = Channels(1 << 5);
    const EVENTFDS: Channels = Channels(1 << 6);
    const FIRST_PIPE_BIT: u32 = 7;

    fn of_pipe(virtual_inode: u64) -> Channels {
        Channels(1 << Self::FIRST_PIPE_BIT << (virtual_inode % u64::from(u64::BITS - Self::FIRST_PIPE_BIT)))
    }

    pub(super) fn meets(self, other: Channels) -> bool {
        self.0 & other.0 != 0
    }
}

impl std::ops::BitOrAssign for Channels {
    fn bitor_assign(&mut self, other: Channels) {
        self.0 |= other.0;
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Standard(Stream),
    Random,
    /// A file, folder or device that never makes a call wait.
    File(FileId),
    /// A real Unix socket.
    Socket,
    /// A simulated socket.
    Network(SocketId),
    Signals,
    /// A pipe, eventfd or epoll set.
    Channel,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Descriptor {
    pub(super) kind: Kind,
    /// The status flags, unless it is a file or a device.
    pub(super) flags: i32,
    /// What its readiness depends on.
    pub(super) channels: Channels,
}

impl Descriptor {
    pub(super) fn blocks(self) -> bool {
        self.flags & O_NONBLOCK == 0
    }
}

impl Node {
    pub(super) fn descriptor(&mut self, thread: usize, number: u64) -> Result<Descriptor, Errno> {
        let number = number as i32;
        if let Some(&known) = self.task(thread).descriptors.get(&number) {
            return Ok(known);
        }
        let descriptor = self.inspect(thread, number)?;
        self.task(thread).descriptors.insert(number, descriptor);
        Ok(descriptor)
    }

    fn inspect(&mut self, thread: usize, number: i32) -> Result<Descriptor, Errno> {
        let tracee = self.threads[thread].tracee;
        let metadata = std::fs::metadata(format!("/proc/{}/fd/{number}", tracee.0)).map_err(|_| Errno(EBADF))?;
        let (file_type, inode) = (metadata.file_type(), metadata.ino());
        let never_waits = |kind| Ok(Descriptor { kind, flags: 0, channels: Channels::NONE });
        // random(4): these are the numbers of /dev/random and /dev/urandom.
        if file_type.is_char_device() && [makedev(1, 8), makedev(1, 9)].contains(&metadata.rdev()) {
            return never_waits(Kind::Random);
        }
        if file_type.is_dir() || file_type.is_char_device() || file_type.is_file() && Some(metadata.dev()) != anonymous_device() {
            return never_waits(Kind::File((metadata.dev(), inode)));
        }
        let info = tracee.describe(&format!("fdinfo/{number}"));
        let (kind, channels) = if file_type.is_socket() {
            (self.sockets.by_inode.get(&inode).map_or(Kind::Socket, |&socket| Kind::Network(socket)), Channels::SOCKETS)
        } else if file_type.is_fifo() {
            match self.streams.identify(inode) {
                Some(Stream::Input) => (Kind::Standard(Stream::Input), Channels::INPUT),
                Some(stream) => (Kind::Standard(stream), Channels::NONE),
                None => (Kind::Channel, Channels::of_pipe(self.files.virtual_inode((metadata.dev(), inode)))),
            }
        } else if info.contains("eventfd-count:") {
            (Kind::Channel, Channels::EVENTFDS)
        } else if info.contains("sigmask:") {
            (Kind::Signals, Channels::SIGNALS)
        } else {
            (Kind::Channel, self.epoll_channels(thread, number, &info))
        };
        Ok(Descriptor { kind, flags: numbers(&info, "flags:", 8).next().unwrap_or(0) as i32, channels })
    }

    fn epoll_channels(&mut self, thread: usize, number: i32, info: &str) -> Channels {
        // The provisional entry ends the recursion if a member's number has been reused for a set that contains this one.
        self.task(thread).descriptors.insert(number, Descriptor { kind: Kind::Channel, flags: 0, channels: Channels::ALL });
        let mut channels = Channels::NONE;
        for member in numbers(info, "tfd:", 10) {
            channels |= self.descriptor(thread, member).map_or(Channels::ALL, |member| member.channels);
        }
        channels
    }

    /// Empties the cache, and lets all waiting threads look again. Descriptors share their flags, also across processes.
    pub(super) fn forget_descriptors(&mut self) {
        self.tasks.values_mut().for_each(|task| task.descriptors.clear());
        self.sockets.sets.clear();
        self.changed = Channels::ALL;
    }

    /// Like [`Node::forget_descriptors`], but only for what depends on the members of epoll sets.
    pub(super) fn forget_epoll_sets(&mut self) {
        self.tasks.values_mut().for_each(|task| task.descriptors.retain(|_, known| known.kind != Kind::Channel));
        self.sockets.sets.clear();
        self.changed = Channels::ALL;
    }
}

/// The device of eventfds and epoll sets, which some kernels show as regular files.
fn anonymous_device() -> Option<u64> {
    use std::os::fd::FromRawFd;
    static DEVICE: std::sync::OnceLock<Option<u64>> = std::sync::OnceLock::new();
    *DEVICE.get_or_init(|| {
        // SAFETY: takes no pointer, and nothing else owns the new descriptor.
        let file = unsafe { std::fs::File::from_raw_fd(super::checked(libc::eventfd(0, libc::EFD_CLOEXEC)).ok()?) };
        Some(file.metadata().ok()?.dev())
    })
}
