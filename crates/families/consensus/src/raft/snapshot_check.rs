//! Checks what a snapshot on a disk stores (Raft paper, §7; thesis §5.1, §6.3): the index and term of its last entry, the
//! configuration, the state, and the responses that keep a retried command from being applied twice.

use super::config::Configuration;
use super::log::{Index, Term};
use super::message::Snapshot;
use quorate_engine::{OpId, Wire};

/// What the committed log says about the last entry of a snapshot.
pub(super) struct Committed<'a> {
    pub(super) term: Term,
    pub(super) digest: u64,
    pub(super) configuration_index: Index,
    pub(super) configuration: &'a Configuration,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct SnapshotCheck {
    /// The commands that snapshots have replaced, in log order, each with the digest of its response in the first such snapshot.
    commands: Vec<(Index, OpId, Option<u64>)>,
}

impl SnapshotCheck {
    /// Returns what is wrong with a snapshot that replaces `commands` and the disk's snapshot up to `previous_last`.
    pub(super) fn find_flaw(
        &mut self,
        snapshot: &Snapshot,
        previous_last: Index,
        commands: impl Iterator<Item = (Index, OpId)>,
        committed: &Committed<'_>,
    ) -> Option<String> {
        let Snapshot { last, configuration, configuration_index, machine } = snapshot;
        if last.term != committed.term {
            return Some(format!("names term {}, but that entry has term {}", last.term, committed.term));
        }
        // A server that lost its disk does not know the initial members.
        let is_unknown = *configuration_index == 0 && *configuration == Configuration::default();
        if *configuration_index != committed.configuration_index || (configuration != committed.configuration && !is_unknown) {
            return Some(format!(
                "has {configuration:?} from entry {configuration_index}, instead of {:?} from entry {}",
                committed.configuration, committed.configuration_index
            ));
        }
        // Reading the whole of each snapshot would take quadratic time. Do so whenever the log has doubled.
        let reads_all = last.index.checked_ilog2() != previous_last.checked_ilog2();
        if machine.digest() != committed.digest || (reads_all && machine.compute_digest() != committed.digest) {
            return Some("differs from the state after that entry".to_string());
        }
        let response_to = |operation| machine.cached_response(operation).map(Wire::wire_digest);
        let known_upto = self.commands.last().map_or(0, |(index, ..)| *index);
        let new_commands = commands.filter(|(index, _)| *index > known_upto);
        self.commands.extend(new_commands.map(|(index, operation)| (index, operation, response_to(operation))));
        let start = if reads_all { 0 } else { self.commands.partition_point(|(index, ..)| *index <= previous_last) };
        let mut included = self.commands[start..].iter().take_while(|(index, ..)| *index <= last.index);
        let (index, ..) = included.find(|(_, operation, response)| response.is_none() || *response != response_to(*operation))?;
        Some(format!("lacks the response to the command in entry {index}"))
    }
}
