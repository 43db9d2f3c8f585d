//! A machine: a client and a server, each a supervised [`Node`], that share a [`network`] interface and a [`disk`].
//!
//! Both programs run in each slice, as on two cores. Packets enter at the start of a slice and leave at its end, also those between
//! the two programs.

mod connection;
mod console;
pub(super) mod disk;
mod layout;
mod mapped;
pub(super) mod network;
mod private;
mod storage;
mod test_programs;

use quorate_collections::ChunkMap;
use std::cell::{Cell, RefCell};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

pub(super) use self::connection::BUFFER_SIZE;
use self::disk::{Disk, Scope};
pub(super) use self::layout::Layout;
use self::network::Network;
use self::private::PrivateFolder;
use super::aliases::Aliases;
use super::calls::user::User;
use super::calls::{Segment, UnixNames};
use super::channels::Channels;
use super::file_times::TimeTable;
use super::node::Node;
use super::random::Random;
use super::task::{Id, State, Wait};
use crate::hosting::Hosting;
use crate::records::Records;
use crate::storage::{FailedSync, Storage};
use crate::{Clocks, CountingLoops, FileTimes, Launch, MachineLaunch, Next, Packet, Process, Slice, Spinner, TestSlice};

/// What the programs of a machine share.
pub(super) struct Devices {
    pub(super) hosting: Hosting,
    pub(super) has_network: bool,
    /// Whether a program has used inotify.
    pub(super) has_watches: Cell<bool>,
    pub(super) name: String,
    /// The content of `/etc/hosts`.
    pub(super) hosts: String,
    pub(super) network: RefCell<Network>,
    pub(super) unix_names: RefCell<UnixNames>,
    pub(super) segments: RefCell<Vec<Segment>>,
    pub(super) private: PrivateFolder,
    pub(super) disk: RefCell<Disk>,
    pub(super) file_times: Rc<RefCell<TimeTable>>,
    pub(super) user: Cell<Option<User>>,
    /// See [`crate::Console::inputs`]. `None` unless they are watched.
    pub(super) inputs: RefCell<Option<ChunkMap<PathBuf, bool>>>,
    /// The forced writes that threads have begun in this slice.
    pub(super) syncs: RefCell<Vec<Sync>>,
}

/// A thread that waits for the disk.
pub(super) struct Sync {
    /// The real id of the program's process group, and the thread within the program.
    pub(super) waiter: (libc::pid_t, Id),
    pub(super) scope: Scope,
    pub(super) change_count: u64,
    /// What the call returns if it succeeds.
    pub(super) result: i64,
}

struct Program {
    launch: Launch,
    is_server: bool,
    test: Option<test_programs::Test>,
    /// `None` until a server starts again.
    node: Option<Node>,
    /// The monotonic time from which it has work.
    due: u64,
}

pub(super) struct Machine {
    programs: Vec<Program>,
    devices: Rc<Devices>,
    random: Random,
    restart_after: Option<u64>,
    arrived: Vec<Packet>,
    /// The forced writes in progress, by [`Slice::sync`].
    syncs: ChunkMap<u64, Vec<Sync>>,
    sync_count: u64,
    failed_sync: FailedSync,
    /// Fails the next slice.
    disk_error: Option<io::Error>,
    /// The monotonic time at which the last slice began.
    now: u64,
    records: Records,
    test_slices: Vec<TestSlice>,
    loops: CountingLoops,
}

impl Machine {
    pub(super) fn start<'l>(launch: &'l MachineLaunch, hosting: &Hosting) -> Result<Machine, (Option<&'l Launch>, io::Error)> {
        let mut random = Random::new(launch.seed);
        let (name, address) = launch.hosts[launch.index].clone();
        let hosts = launch.hosts.iter().map(|(name, address)| format!("{address} {name}\n"));
        let aliases = hosting.portable.as_ref().map(|portable| Aliases::new(portable, &launch.folder)).transpose();
        let layout = aliases.and_then(|aliases| Layout::new(&launch.folder, aliases)).map_err(|error| (None, error))?;
        let mut network = Network::new(address, launch.hosts.iter().map(|(_, address)| *address).collect(), random.split());
        network.shares_idle_addresses = hosting.portable.is_some();
        let devices = Rc::new(Devices {
            hosting: hosting.clone(),
            has_network: launch.has_network,
            has_watches: Cell::default(),
            name,
            user: Cell::new(User::implied()),
            inputs: RefCell::default(),
            hosts: ["127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n".to_string()].into_iter().chain(hosts).collect(),
            network: network.into(),
            unix_names: RefCell::default(),
            segments: RefCell::default(),
            private: PrivateFolder::new(&launch.folder).map_err(|error| (None, error))?,
            disk: Disk::new(layout).into(),
            file_times: Rc::new(TimeTable::new().into()),
            syncs: RefCell::default(),
        });
        let mut programs = Vec::new();
        for (launch, is_server) in [(&launch.server, true), (&launch.client, false)] {
            let Some(launch) = launch else { continue };
            let node = Node::start(launch, Some(devices.clone()), hosting).map_err(|error| (Some(launch), error))?;
            programs.push(Program { launch: launch.clone(), is_server, test: None, node: Some(node), due: 0 });
        }
        let restart_after = launch.restart_after;
        let (arrived, syncs, sync_count, failed_sync, disk_error, now, records, test_slices) = Default::default();
        Ok(Machine {
            programs,
            devices,
            random,
            restart_after,
            arrived,
            syncs,
            sync_count,
            failed_sync,
            disk_error,
            now,
            records,
            test_slices,
            loops: CountingLoops::default(),
        })
    }

    /// Lets the threads look again whose sockets have had an event.
    fn wake_programs(&mut self) {
        let woken = std::mem::take(&mut self.devices.network.borrow_mut().woken);
        for Program { node, due, .. } in &mut self.programs {
            if let Some(node) = node.as_mut().filter(|node| node.sockets.owns_any(&woken)) {
                node.note_input(Channels::NETWORK);
                *due = 0;
            }
        }
    }

    /// Lets the threads look again whose Unix sockets the program at `index` may have changed.
    fn wake_neighbours(&mut self, index: usize, now: u64) {
        // A program that has ended has closed its sockets.
        let has_acted = |node: &mut Node| std::mem::take(&mut node.sockets.has_acted) && node.sockets.uses_names;
        if !self.programs[index].node.as_mut().is_none_or(has_acted) {
            return;
        }
        for (_, Program { node, due, .. }) in self.programs.iter_mut().enumerate().filter(|(other, _)| *other != index) {
            if let Some(node) = node.as_mut().filter(|node| node.sockets.uses_names) {
                node.note_input(Channels::SOCKETS);
                *due = now.min(*due);
            }
        }
    }

    /// Lets the threads look again that watch files which the program at `index` may have changed.
    fn wake_watchers(&mut self, index: usize, now: u64) {
        if !self.programs[index].node.as_mut().is_none_or(|node| std::mem::take(&mut node.watches.has_touched_files)) {
            return;
        }
        for (_, Program { node, due, .. }) in self.programs.iter_mut().enumerate().filter(|(other, _)| *other != index) {
            if let Some(node) = node.as_mut().filter(|node| node.watches.is_used) {
                node.changed |= Channels::FILE_EVENTS;
                *due = now.min(*due);
            }
        }
    }

    /// Adds what a program does to the machine's slice. Returns the end of the machine, if this is one.
    fn run_program(&mut self, index: usize, now: Clocks, slice: &mut Slice) -> io::Result<Option<Next>> {
        let program = &mut self.programs[index];
        let node = match &mut program.node {
            Some(node) => node,
            none => {
                let launch = Launch { seed: self.random.next(), ..program.launch.clone() };
                none.insert(Node::start(&launch, Some(self.devices.clone()), &self.devices.hosting)?)
            }
        };
        node.share_loops(&self.loops);
        let own = node.run(now)?;
        self.records.append(node.take_records());
        if program.test.is_some() {
            slice.until = slice.until.max(own.until);
            self.test_slices.extend(program.finish_test_slice(now.monotonic, own));
            return Ok(None);
        }
        if program.is_server { &mut slice.errors } else { &mut slice.output }.extend(own.output);
        slice.errors.extend(own.errors);
        slice.lacking.extend(own.lacking);
        slice.until = slice.until.max(own.until);
        program.due = match (own.next, self.restart_after) {
            (Next::Busy, _) => own.until,
            (Next::Sleeps(until), _) => until,
            (Next::Waits, _) => u64::MAX,
            (Next::Ended(how), Some(delay)) if program.is_server => {
                node.close_sockets(|_| true);
                program.node = None;
                slice.notes.push(format!("has a server that {how}, and will start it again"));
                own.until + delay
            }
            (Next::Ended(how), None) if program.is_server => return Ok(Some(Next::ServerEnded(how))),
            (end, _) => return Ok(Some(end)),
        };
        Ok(None)
    }

    fn client(&mut self) -> Option<(&mut Node, &mut u64)> {
        let client = self.programs.iter_mut().find(|program| !program.is_server && program.test.is_none())?;
        Some((client.node.as_mut()?, &mut client.due))
    }
}

impl Process for Machine {
    fn write(&mut self, bytes: &[u8]) {
        if let Some((node, due)) = self.client() {
            node.write(bytes);
            *due = 0;
        }
    }

    fn run(&mut self, now: Clocks) -> io::Result<Slice> {
        self.disk_error.take().map_or(Ok(()), Err)?;
        self.now = now.monotonic;
        let devices = self.devices.clone();
        self.arrived.drain(..).for_each(|packet| devices.network.borrow_mut().receive(packet, now.monotonic));
        devices.network.borrow_mut().expire(now.monotonic);
        devices.disk.borrow_mut().write_back(now.monotonic)?;
        self.wake_programs();
        let mut slice = Slice::empty(now.monotonic, Next::Waits);
        for index in 0..self.programs.len() {
            if self.programs[index].due > now.monotonic {
                continue;
            }
            if let Some(next) = self.run_program(index, now, &mut slice)? {
                return Ok(Slice { next, ..slice });
            }
            self.wake_neighbours(index, slice.until);
            self.wake_watchers(index, slice.until);
        }
        slice.backlog = self.client().map_or(0, |(node, _)| node.backlog());
        let syncs = devices.syncs.take();
        if !syncs.is_empty() {
            self.sync_count += 1;
            self.syncs.insert(self.sync_count, syncs);
            slice.sync = Some(self.sync_count);
        }
        let mut network = devices.network.borrow_mut();
        let packets = network.transmit(slice.until);
        (self.arrived, slice.packets) = packets.into_iter().partition(|packet| network.is_own(*packet.destination.ip()));
        let deadlines = [network.deadline(), devices.disk.borrow().deadline(), self.arrived.first().map(|_| 0)];
        slice.next = match self.programs.iter().map(|program| program.due).chain(deadlines.into_iter().flatten()).min() {
            None | Some(u64::MAX) => Next::Waits,
            Some(due) if due <= slice.until => Next::Busy,
            Some(due) => Next::Sleeps(due),
        };
        Ok(slice)
    }

    fn receive(&mut self, packet: Packet) {
        self.arrived.push(packet);
    }

    fn finish_sync(&mut self, sync: u64, has_succeeded: bool) {
        for Sync { waiter: (group, id), scope, change_count, result } in self.syncs.remove(&sync).unwrap_or_default() {
            if has_succeeded {
                self.devices.disk.borrow_mut().sync(scope, change_count);
            }
            let error = if has_succeeded { None } else { self.fail_sync(scope) };
            for Program { node, due, .. } in &mut self.programs {
                let mut threads = node.iter_mut().filter(|node| node.group == group).flat_map(|node| &mut node.threads);
                if let Some(thread) =
                    threads.find(|thread| thread.id == id && matches!(thread.state, State::Blocked(Wait::Disk, _)))
                {
                    thread.state = State::Returning(error.map_or(result, |error| (-error).into()));
                    *due = 0;
                }
            }
        }
    }

    fn take_records(&mut self) -> Records {
        std::mem::take(&mut self.records)
    }

    fn spinner(&self) -> Option<Spinner> {
        self.programs.iter().filter_map(|program| program.node.as_ref()?.spinner()).max_by_key(|spinner| spinner.waited_ns)
    }

    fn share_loops(&mut self, loops: &CountingLoops) {
        self.loops = loops.clone();
    }

    fn console(&mut self) -> Option<&mut dyn crate::Console> {
        Some(self)
    }

    fn take_test_slices(&mut self) -> Vec<TestSlice> {
        std::mem::take(&mut self.test_slices)
    }

    fn file_times(&self, folder: &Path) -> FileTimes {
        self.devices.file_times.borrow().save(folder)
    }

    fn restore_file_times(&mut self, times: FileTimes) {
        self.devices.file_times.borrow_mut().restore(times);
    }

    fn storage(&mut self) -> Option<&mut dyn Storage> {
        Some(self)
    }

    fn lose_power(mut self: Box<Self>) -> io::Result<Option<crate::storage::PowerLoss>> {
        self.programs.clear();
        self.devices.disk.borrow_mut().lose_changes(&mut self.random)
    }
}
