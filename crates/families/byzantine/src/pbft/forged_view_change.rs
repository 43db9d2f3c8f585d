//! The view-change and new-view messages of a byzantine PBFT replica. They try to make a new view forget a committed batch.

use super::forged_certificates::{forge_certificate, replace_batch, seen_messages, seen_pre_prepares};
use super::forgery::send_votes_for;
use super::message::{CheckpointProof, Message, NewView, PrePrepare, Prepared, ViewChange};
use super::view_change::implied_batches;
use crate::forgery::{Padding, byzantine_replicas, select_forgery};
use crate::options::quorum;
use crate::vote::{Digest, Phase, Vote, empty_batch};
use quorate::prelude::{ChunkMap, Forger, NodeId, Signed};
use quorate_engine::collections::CompactSort;

/// Asks for a later view, claims a later checkpoint, or invents, alters, backdates or omits the prepared certificates.
pub(super) fn forge_view_change(original: &ViewChange, forger: &Forger<'_>) -> ViewChange {
    let choice = forger.shared_choice(original);
    let with_prepared = |prepared| ViewChange { prepared, ..original.clone() };
    let with_each = |forge: &dyn Fn(&Prepared) -> Prepared| with_prepared(original.prepared.iter().map(forge).collect());
    match select_forgery(original, 10) {
        // Primaries rotate, so adding the number of replicas to the view selects the same primary.
        0 | 1 => ViewChange { view: original.view + forger.nodes(), ..original.clone() },
        2 | 3 => with_each(&|real| invent_null_certificate(real, original.view - 1, choice, forger)),
        4 => with_each(&|real| Prepared {
            pre_prepare: PrePrepare { batch: empty_batch(), ..real.pre_prepare.clone() },
            ..real.clone()
        }),
        5 => with_prepared(oldest_certificates(original, forger)),
        6 => {
            let sequence =
                original.prepared.last().map_or(original.checkpoint.sequence, |last| last.pre_prepare.vote.sequence) + 1;
            let vote = Vote { phase: Phase::Checkpoint, view: 0, sequence, digest: original.checkpoint.digest };
            let votes = forge_certificate(vote, quorum(forger.nodes()), None, choice, forger);
            ViewChange { checkpoint: CheckpointProof { sequence, digest: vote.digest, votes }, ..with_prepared(Vec::new()) }
        }
        _ => with_prepared(Vec::new()),
    }
}

/// Claims that the null request was prepared in `view`, in the slot of `real`.
fn invent_null_certificate(real: &Prepared, view: u32, choice: u64, forger: &Forger<'_>) -> Prepared {
    // Primaries rotate, so the signer of any pre-prepare tells the primary of every view.
    let (known, nodes) = (&real.pre_prepare.vote, forger.nodes());
    let primary = NodeId((known.signer().0 + view % nodes + nodes - known.view % nodes) % nodes);
    let pre_prepare = replace_batch(&forger.sign_as(primary, Vote { view, ..**known }), empty_batch(), forger);
    let prepare = Vote { phase: Phase::Prepare, ..*pre_prepare.vote };
    Prepared { pre_prepare, prepares: forge_certificate(prepare, quorum(nodes) - 1, Some(primary), choice, forger) }
}

/// For each slot above the checkpoint, the genuine certificate of the earliest view that the byzantine replicas can assemble.
fn oldest_certificates(original: &ViewChange, forger: &Forger<'_>) -> Vec<Prepared> {
    let mut oldest: ChunkMap<u32, Prepared> =
        original.prepared.iter().map(|prepared| (prepared.pre_prepare.vote.sequence, prepared.clone())).collect();
    let count = quorum(forger.nodes()) as usize - 1;
    for seen in seen_pre_prepares(forger) {
        let Vote { view, sequence, .. } = *seen.vote;
        let view_to_beat = oldest.get(&sequence).map_or(original.view, |known| known.pre_prepare.vote.view);
        if sequence <= original.checkpoint.sequence || view >= view_to_beat {
            continue;
        }
        let rival = forger.has_key_of(seen.vote.signer()).then(|| replace_batch(&seen.vote, empty_batch(), forger));
        for pre_prepare in rival.into_iter().chain([seen.clone()]) {
            let prepare = Vote { phase: Phase::Prepare, ..*pre_prepare.vote };
            let backups = forger.possible_signers(&prepare).into_iter().filter(|signer| *signer != seen.vote.signer());
            let prepares: Vec<_> = backups.take(count).map(|signer| forger.sign_as(signer, prepare)).collect();
            if prepares.len() == count {
                oldest.insert(sequence, Prepared { pre_prepare, prepares });
            }
        }
    }
    oldest.into_values().collect()
}

/// Starts the view with null requests in place of the real batches. The message either contradicts its view-change messages,
/// or rests on view-change messages that omit those batches.
pub(super) fn forge_new_view(original: &NewView, forger: &Forger<'_>) -> NewView {
    let nulls = original.pre_prepares.iter().map(|real| replace_batch(&real.vote, empty_batch(), forger));
    let choice = forger.shared_choice(&original.view);
    let view_changes = match choice % 8 {
        0 | 1 => return NewView { pre_prepares: nulls.collect(), ..original.clone() },
        2..=4 => empty_view_changes(original, Padding::select(choice / 8), forger),
        5 | 6 => least_informed_view_changes(original, |view| view < original.view, forger),
        _ => least_informed_view_changes(original, |view| view == original.view, forger),
    };
    let sign = |(sequence, batch)| {
        let proposal = Vote { phase: Phase::Proposal, view: original.view, sequence, digest: Digest::of(&batch) };
        PrePrepare { vote: forger.sign_as(forger.sender(), proposal), batch }
    };
    let pre_prepares = implied_batches(&view_changes, true).into_iter().map(sign).collect();
    for null in nulls {
        send_votes_for(&null, forger);
        forger.also_send(forger.recipient(), Message::PrePrepare(null));
    }
    NewView { view: original.view, view_changes, pre_prepares }
}

/// View-change messages of the byzantine replicas that report no certificate, with padding.
fn empty_view_changes(original: &NewView, padding: Padding, forger: &Forger<'_>) -> Vec<Signed<ViewChange>> {
    let checkpoints = original.view_changes.iter().map(|view_change| &view_change.checkpoint);
    let Some(checkpoint) = checkpoints.min_by_key(|checkpoint| checkpoint.sequence) else { return Vec::new() };
    let empty = ViewChange { view: original.view, checkpoint: checkpoint.clone(), prepared: Vec::new() };
    let signers = padding.apply(&byzantine_replicas(forger), quorum(forger.nodes()), (0..forger.nodes()).map(NodeId));
    signers.into_iter().map(|signer| forger.sign_as(signer, empty.clone())).collect()
}

/// Empty view-change messages of the byzantine replicas, and those genuine ones of honest replicas that report the least. Uses
/// only messages for the views that `is_usable` accepts.
fn least_informed_view_changes(
    original: &NewView,
    is_usable: impl Fn(u32) -> bool,
    forger: &Forger<'_>,
) -> Vec<Signed<ViewChange>> {
    let seen = seen_messages(forger).flat_map(|seen| match seen {
        Message::ViewChange(view_change) => std::slice::from_ref(view_change),
        Message::NewView(new_view) => &new_view.view_changes,
        _ => &[],
    });
    let mut candidates: Vec<_> = seen.filter(|view_change| is_usable(view_change.view)).collect();
    candidates.compact_sort_by_key(|view_change| view_change.checkpoint.sequence as usize + view_change.prepared.len());
    let mut chosen = empty_view_changes(original, Padding::None, forger);
    for candidate in candidates {
        if chosen.len() < quorum(forger.nodes()) as usize && chosen.iter().all(|other| other.signer() != candidate.signer()) {
            chosen.push(candidate.clone());
        }
    }
    chosen
}
