//! The forks of byzantine HotStuff replicas. A byzantine leader proposes a block on an older genuine quorum certificate (QC), and
//! all byzantine replicas vote for it. The leader's own actor gets that block and those votes too, and so carries the fork on.

use super::forgery::{forge_qc, seen_messages, sign_proposal};
use super::message::{Block, BlockContent, Message, Proposal, Qc, vote_for_block};
use super::replica::CHAINED_VIEWS_PER_LEADER;
use crate::forgery::byzantine_replicas;
use crate::vote::{Digest, Phase, Vote, empty_batch};
use quorate::prelude::{ChunkMap, Forger};

/// Byzantine replicas fork in half of all turns of a chained leader, and tell no other lie about the blocks of those views.
pub(super) fn is_forking_in(view: u32, forger: &Forger<'_>) -> bool {
    forger.shared_choice(&(view.saturating_sub(1) / CHAINED_VIEWS_PER_LEADER, true)).is_multiple_of(2)
}

/// Returns a genuine QC for a block that is older than the block of `newest`: mostly the latest such block, sometimes any.
pub(super) fn older_qc(newest: &Qc, choice: u64, forger: &Forger<'_>) -> Qc {
    let seen_qcs = seen_messages(forger).filter_map(|seen| match seen {
        Message::NewView { high_qc: qc, .. } | Message::Certified(qc) | Message::Chain { qc, .. } => Some(qc),
        Message::Propose(proposal) => Some(&proposal.justify),
        Message::Status(status) => Some(&status.high_qc),
        _ => None,
    });
    let by_view: ChunkMap<u32, &Qc> = seen_qcs.filter(|qc| qc.view() < newest.view()).map(|qc| (qc.view(), qc)).collect();
    let skipped_count = match choice % 8 {
        0..=3 => 0,
        4 | 5 => 1,
        6 => 2,
        _ => (choice / 8 % (by_view.len() as u64 + 1)) as usize,
    };
    by_view.into_values().nth_back(skipped_count).cloned().unwrap_or(Qc::GENESIS)
}

/// Returns a QC for the block of `older` that claims `view`. Too few replicas have signed it.
pub(super) fn postdate(older: &Qc, view: u32, choice: u64, forger: &Forger<'_>) -> Qc {
    forge_qc(Vote { phase: Phase::Prepare, view, sequence: 0, digest: older.block() }, choice, forger)
}

/// Returns a fork in place of `original`, in the first view of a turn and in one of four later views. Otherwise returns `None`,
/// so that the leader extends the fork if it was certified.
pub(super) fn propose_fork(original: &Proposal, forger: &Forger<'_>) -> Option<Proposal> {
    let (view, newest) = (original.block.view, &original.justify);
    let choice = forger.shared_choice(&view);
    if view % CHAINED_VIEWS_PER_LEADER != 1 && !choice.is_multiple_of(4) {
        return None;
    }
    let base = older_qc(newest, choice >> 8, forger);
    let block = Block::new(BlockContent { view, parent: base.block(), batch: empty_batch() });
    let justify = match choice / 4 % 8 {
        0 | 1 => newest.clone(),
        2 => postdate(&base, newest.view(), choice >> 32, forger),
        _ => base,
    };
    let fork = sign_proposal(block, justify, forger);
    // In chained HotStuff, a replica enters the view only once it has the QC of the previous view.
    if view % CHAINED_VIEWS_PER_LEADER != 1 {
        forger.also_send(forger.recipient(), Message::Certified(newest.clone()));
    }
    // The recipient may be the one that collects the votes.
    for collector in [forger.sender(), forger.recipient()] {
        for signer in byzantine_replicas(forger) {
            forger.also_send(collector, Message::Vote(forger.sign_as(signer, vote_for_block(Phase::Prepare, &fork.block))));
        }
    }
    forger.also_send(forger.sender(), Message::Propose(fork.clone()));
    Some(fork)
}

/// Returns three invented blocks from `first_view` on, above the block of `base`. Their QC would decide the first of them in both
/// forms of HotStuff, but too few replicas have signed it.
pub(super) fn invent_chain(base: &Qc, first_view: u32, choice: u64, forger: &Forger<'_>) -> Message {
    let block = |view, parent| Block::new(BlockContent { view, parent, batch: empty_batch() });
    let first = block(first_view, base.block());
    let second = block(first_view + 1, Digest::of(&first));
    let third = block(first_view + 2, Digest::of(&second));
    Message::Chain { qc: forge_qc(vote_for_block(Phase::Commit, &third), choice, forger), blocks: vec![third, second, first] }
}
