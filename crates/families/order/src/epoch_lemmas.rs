//! The check `lemmas` of sequencers and tokens that can be replaced. Their proof is that of Paxos. A number is *chosen* once a majority
//! has stored one message under it in one epoch, and all lower numbers were chosen in that epoch or earlier.
//!
//! | a process that | must have |
//! |---|---|
//! | starts an epoch | a majority's promises of this very epoch |
//! | promises an epoch | reported each chosen message that it helped to choose, after the number that the request names |
//! | stores a message under a chosen number, in that epoch or later | the chosen message |
//! | stores a message that completes a majority | promised no later epoch |

use crate::MessageId;
use crate::epoch::Epoch;
use crate::sequencing::{Logged, Sealing, Sequencing};
use quorate::invariants::{Support, require};
use quorate::prelude::*;

pub(crate) const CHECK: CheckInfo = CheckInfo::new(
    "lemmas",
    "a new epoch has the promises of a majority, which report all that a majority has stored, and it keeps those numbers",
);

#[derive(Default)]
pub(crate) struct EpochLemmas {
    channels: ChunkMap<u32, Channel>,
    /// The proof assumes that disks keep their records.
    has_lost_records: bool,
}

#[derive(Default)]
struct Channel {
    /// Index `i` has the number `i + 1`.
    chosen: Vec<Choice>,
    /// For the later numbers.
    votes: ChunkMap<(u64, Epoch), Choice>,
    /// By receiver and epoch: the highest number that a request has named.
    requests: ChunkMap<(NodeId, Epoch), u64>,
    /// The processes whose promises have reached the creator of each epoch.
    promises: Support<Epoch>,
    /// The latest epoch that each process has promised in a message.
    promised: ChunkMap<NodeId, Epoch>,
}

struct Choice {
    id: MessageId,
    epoch: Epoch,
    voters: Vec<NodeId>,
}

impl EpochLemmas {
    fn judged_channel<A: Actor>(&mut self, step: &Step<'_, A>, channel: u32) -> Option<&mut Channel> {
        let is_judged = !self.has_lost_records && step.byzantine.is_empty();
        is_judged.then(|| self.channels.entry(channel).or_default())
    }
}

impl<A: Sequencing> Invariant<A> for EpochLemmas {
    fn note(&mut self, step: &Step<'_, A>, input: &Input<'_, A>) {
        self.has_lost_records |= matches!(input, Input::Restart { has_lost_records: true });
        let Input::Message(from, message) = *input else { return };
        let Some((channel_id, epoch, sealing)) = A::sealing(message) else { return };
        let Some(channel) = self.judged_channel(step, channel_id) else { return };
        match sealing {
            Sealing::Request(after) => {
                let highest = channel.requests.entry((step.node, epoch)).or_default();
                *highest = after.max(*highest);
            }
            Sealing::Promise(_) if A::is_replica(step.options, channel_id, from) => channel.promises.add(epoch, from),
            Sealing::Promise(_) => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, A>, _: NodeId, message: &A::Message) -> Result<(), String> {
        let Some((channel, epoch, Sealing::Promise(reported))) = A::sealing(message) else { return Ok(()) };
        self.judged_channel(step, channel).map_or(Ok(()), |channel| channel.check_promise(step.node, epoch, &reported))
    }

    fn check_fact(&mut self, step: &Step<'_, A>, fact: &A::Fact) -> Result<(), String> {
        let Some((channel, epoch)) = A::started_epoch(fact).filter(|(_, epoch)| epoch.round > 0) else { return Ok(()) };
        let others_needed = majority(A::replica_count(step, channel)) as usize - 1;
        let channel = self.judged_channel(step, channel);
        channel.map_or(Ok(()), |channel| channel.promises.check(&epoch, others_needed, "a promise of this epoch"))
    }

    fn check_record(&mut self, step: &Step<'_, A>, record: &A::Record) -> Result<(), String> {
        let Some(Logged::Accepted((channel_id, number), epoch, id)) = A::logged(step.options, record) else { return Ok(()) };
        let Some(channel) = self.judged_channel(step, channel_id) else { return Ok(()) };
        if let Some(chosen) = channel.chosen.get(number as usize - 1) {
            let conflict = format_args!("a majority has stored {} under that number in {:?}", chosen.id, chosen.epoch);
            return require(id == chosen.id || epoch < chosen.epoch, conflict);
        }
        if !A::is_replica(step.options, channel_id, step.node) {
            return Ok(());
        }
        let promised = channel.promised.get(&step.node).copied().unwrap_or(epoch);
        let quorum = majority(A::replica_count(step, channel_id)) as usize;
        let voter_count = channel.add_vote(step.node, number, Choice { id, epoch, voters: Vec::new() });
        channel.extend_chosen(quorum);
        require(epoch >= promised || voter_count != quorum, format_args!("it has promised {promised:?}"))
    }
}

impl Channel {
    /// Returns the number of votes for `choice`.
    fn add_vote(&mut self, voter: NodeId, number: u64, choice: Choice) -> usize {
        let voters = &mut self.votes.entry((number, choice.epoch)).or_insert(choice).voters;
        if !voters.contains(&voter) {
            voters.push(voter);
        }
        voters.len()
    }

    /// An epoch drops what follows a gap, so an older majority for the next number chooses nothing.
    fn extend_chosen(&mut self, quorum: usize) {
        loop {
            let number = self.chosen.len() as u64 + 1;
            let earliest = self.chosen.last().map_or(Epoch::default(), |choice| choice.epoch);
            let mut candidates = self.votes.range((number, earliest)..).take_while(|((other, _), _)| *other == number);
            let Some((&key, _)) = candidates.find(|(_, choice)| choice.voters.len() >= quorum) else { return };
            self.chosen.extend(self.votes.remove(&key));
            while let Some(stale) = self.votes.first_entry().filter(|entry| entry.key().0 <= number) {
                stale.remove();
            }
        }
    }

    fn check_promise(&mut self, node: NodeId, epoch: Epoch, reported: &[(u64, MessageId)]) -> Result<(), String> {
        let promised = self.promised.entry(node).or_insert(epoch);
        *promised = epoch.max(*promised);
        let Some(&after) = self.requests.get(&(node, epoch)) else { return Err("nobody has asked for this promise".to_string()) };
        let asked = (after + 1..).zip(self.chosen.get(after as usize..).unwrap_or_default());
        let mut owed = asked.filter(|(_, choice)| choice.epoch < epoch && choice.voters.contains(&node));
        owed.try_for_each(|(number, choice)| {
            let is_reported = reported.binary_search(&(number, choice.id)).is_ok();
            require(is_reported, format_args!("it omits {}, which it and a majority have stored as number {number}", choice.id))
        })
    }
}
