//! Tracks the entries and votes on each Raft server's disk, so that the safety monitor can check that a majority has stored them.

use super::by_index::ByIndex;
use super::config::Server;
use super::log::{Index, Position, Term};
use super::message::Record;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{NodeId, OpId};

/// The disks of all servers.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Disks {
    /// The current disk of each node, with its [`Server::generation`]: a number that increases whenever the disk is replaced.
    current: Vec<(u64, Disk)>,
    /// These disks remain as evidence for the elections and commits that relied on them.
    replaced: ChunkMap<Server, Disk>,
}

/// The persistent state of one server (Raft paper, figure 2).
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Disk {
    term: Term,
    voted_for: Option<NodeId>,
    /// The term and the operation of each entry after the snapshot.
    log: ByIndex<(Term, Option<OpId>)>,
    snapshot_last: Position,
}

impl Disks {
    /// Adds a record that became durable on a node.
    #[inline]
    pub(super) fn add_record(&mut self, node: NodeId, record: &Record) {
        if self.current.len() <= node.index() {
            self.current.resize_with(node.index() + 1, Default::default);
        }
        let (generation, disk) = &mut self.current[node.index()];
        if let Record::NewGeneration(new_generation) = *record
            && new_generation != *generation
        {
            let old_generation = std::mem::replace(generation, new_generation);
            self.replaced.insert(Server { node, generation: old_generation }, std::mem::take(disk));
        }
        disk.apply_record(record);
    }

    /// What a snapshot up to `last` replaces on a node's disk: the last index of its snapshot, and the commands after that. There
    /// are no commands if the log has another entry at that index.
    pub(super) fn replaced_by(&self, node: NodeId, last: Position) -> (Index, impl Iterator<Item = (Index, OpId)>) {
        let disk = self.current.get(node.index()).map(|(_, disk)| disk);
        let matching = disk.filter(|disk| disk.term_at(last.index) == Some(last.term));
        let entries = matching.into_iter().flat_map(|disk| disk.log.iter()).take_while(move |(index, _)| *index <= last.index);
        let commands = entries.filter_map(|(index, (_, operation))| Some((index, (*operation)?)));
        (disk.map_or(0, |disk| disk.snapshot_last.index), commands)
    }

    #[inline]
    fn disk_of(&self, server: Server) -> Option<&Disk> {
        let (generation, disk) = self.current.get(server.node.index())?;
        if *generation == server.generation { Some(disk) } else { self.replaced.get(&server) }
    }

    /// Whether the server's vote is on disk. Also true if the disk holds a later term, whose record has replaced the vote.
    pub(super) fn has_vote(&self, server: Server, term: Term, candidate: NodeId) -> bool {
        let disk = self.disk_of(server);
        disk.is_some_and(|disk| disk.term > term || (disk.term == term && disk.voted_for == Some(candidate)))
    }

    /// Whether the server has the entry on disk, either in its log or in its snapshot.
    pub(super) fn has_entry(&self, server: Server, index: Index, term: Term) -> bool {
        self.disk_of(server).is_some_and(|disk| index <= disk.snapshot_last.index || disk.term_at(index) == Some(term))
    }
}

impl Disk {
    #[inline]
    fn term_at(&self, index: Index) -> Option<Term> {
        self.log.get(index).map(|(term, _)| *term)
    }

    /// Applies a record, as a server does when it recovers.
    fn apply_record(&mut self, record: &Record) {
        match record {
            Record::Term(term, voted_for) => (self.term, self.voted_for) = (*term, *voted_for),
            Record::Entry(index, entry) => {
                self.log.truncate_from(*index); // an entry overwrites the log from its index on
                self.log.insert(*index, (entry.term, entry.operation()));
            }
            Record::Snapshot(snapshot) => {
                let last = snapshot.last;
                if self.term_at(last.index) == Some(last.term) {
                    self.log.remove_upto(last.index);
                } else {
                    self.log = ByIndex::default();
                }
                self.snapshot_last = last;
            }
            Record::NewGeneration(_) => *self = Disk::default(),
        }
    }
}
