//! Messages forged by a byzantine PBFT replica. Most forgeries replace the batch with the null request (an empty batch), so that
//! forgeries by different replicas have matching digests.

use super::forged_certificates::{forge_decision, replace_batch, seen_messages, seen_pre_prepares};
use super::forged_view_change::{forge_new_view, forge_view_change};
use super::message::*;
use crate::forgery::{
    byzantine_replicas, find_double_vote, forge_vote, is_recipient_byzantine, select, select_forgery, tamper_with_batch,
    tamper_with_requests,
};
use crate::vote::{Digest, Phase, Vote, empty_batch};
use quorate::machine::Machine;
use quorate::prelude::Forger;
use quorate_engine::SharedContent;

/// Returns a forged replacement for `message`, or `None` to send the original. `random` varies the forgery.
pub(super) fn forge(message: &Message, random: u64, forger: &Forger<'_>) -> Option<Message> {
    if is_recipient_byzantine(forger) {
        return None;
    }
    Some(match message {
        Message::PrePrepare(pre_prepare) => Message::PrePrepare(forge_pre_prepare(pre_prepare, forger)),
        Message::Vote(vote) => {
            send_lie_about_slot(vote, random / 16, forger);
            Message::Vote(forge_vote(**vote, Digest::of(&empty_batch()), random, forger))
        }
        Message::ViewChange(view_change) => {
            Message::ViewChange(forger.sign_as(forger.sender(), forge_view_change(view_change, forger)))
        }
        Message::NewView(new_view) => Message::NewView(forger.sign_as(new_view.signer(), forge_new_view(new_view, forger))),
        Message::Status(status) => {
            let votes = seen_messages(forger).filter_map(|seen| if let Message::Vote(vote) = seen { Some(vote) } else { None });
            find_double_vote(votes, forger)
                .into_iter()
                .for_each(|vote| forger.also_send(forger.recipient(), Message::Vote(vote)));
            Message::Status(Status { view: status.view + 1, ..*status })
        }
        Message::Requests(requests) => Message::Requests(tamper_with_requests(requests, forger)),
        Message::Retransmitted(message) => Message::Retransmitted(Box::new(forge(message, random, forger)?)),
        Message::Decisions(decisions) => {
            let forge = |real: &Committed| forge_decision(real.view, real.sequence, empty_batch(), random, forger);
            Message::Decisions(decisions.iter().map(forge).collect())
        }
        Message::State(checkpoint) => {
            let snapshot = Snapshot::new(Machine::default());
            // Send an empty state machine. If the real snapshot has the same digest, it is empty too, and the original is sent.
            let snapshot = Some(snapshot).filter(|snapshot| Digest::of(snapshot) != checkpoint.proof.digest)?;
            Message::State(SharedContent::new(StableCheckpoint { proof: checkpoint.proof.clone(), snapshot }))
        }
    })
}

/// Returns a rival of `original`, and supports it with the votes of all byzantine replicas.
fn forge_pre_prepare(original: &PrePrepare, forger: &Forger<'_>) -> PrePrepare {
    let rival = match select_forgery(original, 8) {
        0 | 1 => replace_batch(&original.vote, tamper_with_batch(&original.batch, forger), forger),
        // The signature is that of the real batch.
        2 => PrePrepare { vote: original.vote.clone(), batch: empty_batch() },
        _ => replace_batch(&original.vote, empty_batch(), forger),
    };
    send_votes_for(&rival, forger);
    if forger.shared_choice(original).is_multiple_of(4) {
        forger.also_send(forger.recipient(), Message::PrePrepare(original.clone()));
    }
    rival
}

/// Sends the prepares and commits of all byzantine replicas. Includes a prepare of the primary, which must not count.
pub(super) fn send_votes_for(pre_prepare: &PrePrepare, forger: &Forger<'_>) {
    for signer in byzantine_replicas(forger) {
        for phase in [Phase::Prepare, Phase::Commit] {
            forger.also_send(forger.recipient(), Message::Vote(forger.sign_as(signer, Vote { phase, ..*pre_prepare.vote })));
        }
    }
}

/// Accompanies a prepare or commit with a claim that its slot is decided, or with a proposal that the sender may not make.
fn send_lie_about_slot(vote: &Vote, random: u64, forger: &Forger<'_>) {
    if vote.phase == Phase::Checkpoint {
        return;
    }
    let (kind, choice) = (random % 8, random / 8);
    let claim = |batch| Message::Decisions(vec![forge_decision(vote.view, vote.sequence, batch, choice / 64, forger)]);
    let seen_batch = |is_wanted: &dyn Fn(&Vote) -> bool| {
        select(seen_pre_prepares(forger).filter(|seen| is_wanted(&seen.vote)), choice).map(|seen| seen.batch.clone())
    };
    let lie = match kind {
        0 => Some(claim(empty_batch())),
        // The real batch, which may yet be lost in a view change.
        1 => seen_batch(&|seen| seen.digest == vote.digest).map(claim),
        // The batch of another slot or view, for which genuine votes exist.
        2 => seen_batch(&|seen| seen.digest != vote.digest && (seen.view == vote.view || seen.sequence == vote.sequence))
            .map(claim),
        3 => {
            let proposal = Vote { phase: Phase::Proposal, sequence: vote.sequence + (choice % 2) as u32, ..*vote };
            let rival = replace_batch(&forger.sign_as(forger.sender(), proposal), empty_batch(), forger);
            Some(Message::PrePrepare(rival))
        }
        _ => None,
    };
    lie.into_iter().for_each(|lie| forger.also_send(forger.recipient(), lie));
}
