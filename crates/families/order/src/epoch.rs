//! Epochs, and recovery of the message order when a new epoch starts. A message is *stable*
//! once a majority has accepted it under its sequence number.

use crate::MessageId;
use quorate::prelude::*;

/// The period in which one sequencer, or one token, assigns sequence numbers. A later epoch supersedes all earlier ones. The name
/// comes from CORFU (Balakrishnan et al., NSDI 2012).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct Epoch {
    /// One more than the highest round that `node` had seen when it started this epoch.
    pub round: u32,
    /// The sequencer, or the process that created the token.
    pub node: NodeId,
}

/// The initial epoch, in which node 0 is the sequencer or holds the token.
impl Default for Epoch {
    fn default() -> Epoch {
        Epoch { round: 0, node: NodeId(0) }
    }
}

/// Encodes the epoch as one order-preserving number, which the simulator uses as the leader's term.
impl From<Epoch> for u128 {
    fn from(Epoch { round, node }: Epoch) -> u128 {
        u128::from(round) << 32 | u128::from(node.0)
    }
}

/// A message with its sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Entry<E> {
    /// The sequence number, starting at 1.
    pub number: u64,
    /// The epoch in which the message was accepted. `None` if the message is stable and cannot be replaced.
    pub epoch: Option<Epoch>,
    pub envelope: E,
}

/// Whether delivery stops or skips ahead when the next sequence number is missing.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnGap {
    Stop,
    Skip,
}

/// Computes the entries with which a new epoch starts. `delivered_ids` are the messages up to sequence number `delivered_upto`,
/// and `reported` are the entries of a majority. As in Paxos, each sequence number keeps its stable message, or else the message
/// accepted in the latest epoch.
///
/// The result ends at the first gap, because nothing after a gap can be stable. The result also ends before any message that
/// already appears under a lower number, because the message's second number cannot be stable. Senders retransmit the rest.
pub fn recover_order<'a, E: Copy + 'a>(
    delivered_upto: u64,
    mut delivered_ids: BTreeSet<MessageId>,
    reported: impl Iterator<Item = &'a Entry<E>>,
    id_of: fn(&E) -> MessageId,
) -> Vec<Entry<E>> {
    let mut winner_by_number: ChunkMap<u64, Entry<E>> = ChunkMap::new();
    for entry in reported.filter(|entry| entry.number > delivered_upto) {
        let precedence = |entry: &Entry<E>| (entry.epoch.is_none(), entry.epoch);
        let winner = winner_by_number.entry(entry.number).or_insert(*entry);
        if precedence(entry) > precedence(winner) {
            *winner = *entry;
        }
    }
    let contiguous = (delivered_upto + 1..).map_while(|number| winner_by_number.remove(&number));
    contiguous.take_while(|entry| delivered_ids.insert(id_of(&entry.envelope))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each element of `accepted` is (sequence number, epoch round or `None` if stable, message). `expected` lists messages.
    fn assert_recovers(delivered_upto: u64, accepted: &[(u64, Option<u32>, u32)], expected: &[u32]) {
        let epoch = |round| Epoch { round, node: NodeId(1) };
        let to_entry = |&(number, round, envelope): &(u64, Option<u32>, u32)| Entry { number, epoch: round.map(epoch), envelope };
        let entries: Vec<Entry<u32>> = accepted.iter().map(to_entry).collect();
        let id = |message: &u32| MessageId { origin: NodeId(0), number: *message };
        let order = recover_order(delivered_upto, BTreeSet::new(), entries.iter(), id);
        let messages: Vec<u32> = order.iter().map(|entry| entry.envelope).collect();
        assert_eq!(messages, expected, "wrong order recovered from {accepted:?} after number {delivered_upto}");
    }

    #[test]
    fn an_epoch_begins_with_all_messages_that_may_be_stable() {
        assert_recovers(0, &[], &[]);
        assert_recovers(0, &[(1, Some(1), 7), (2, Some(1), 8)], &[7, 8]);
        // The latest epoch wins, unless a message is stable.
        assert_recovers(0, &[(1, Some(1), 7), (1, Some(2), 8)], &[8]);
        assert_recovers(0, &[(1, Some(0), 7), (1, Some(2), 8), (1, Some(1), 9)], &[8]);
        assert_recovers(0, &[(1, None, 7), (1, Some(2), 8)], &[7]);
        assert_recovers(0, &[(1, Some(2), 8), (1, None, 7)], &[7]);
    }

    #[test]
    fn an_epoch_begins_with_the_messages_before_the_first_gap() {
        assert_recovers(0, &[(1, Some(1), 7), (3, Some(1), 9)], &[7]);
        assert_recovers(0, &[(2, Some(1), 8)], &[]);
        assert_recovers(2, &[(1, None, 1), (3, Some(0), 3), (5, Some(0), 5)], &[3]);
        assert_recovers(2, &[(4, Some(0), 4)], &[]);
    }

    #[test]
    fn a_message_with_two_numbers_keeps_the_lower_one() {
        assert_recovers(0, &[(1, Some(2), 7), (2, Some(2), 8), (3, Some(1), 7), (4, Some(1), 9)], &[7, 8]);
        assert_recovers(0, &[(1, Some(1), 7), (2, Some(2), 7)], &[7]);
        assert_recovers(0, &[(1, Some(1), 5), (2, Some(0), 5), (3, Some(1), 6)], &[5]);
    }
}
