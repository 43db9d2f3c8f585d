//! The option `tolerate-reordering`: a follower keeps appends that have overtaken earlier ones. A rejection would make the leader
//! send its whole pipeline again (Ongaro's thesis, §10.2.2).

use super::log::{Entries, Index, Term};
use super::message::{Append, AppendResult, Message};
use super::server::{Ctx, Raft};
use quorate::retransmission::reordering::ReorderWindow;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{NodeId, SharedContent};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct EarlyAppends {
    /// The follower has accepted an append of this term. Until then, a gap is no sign of reordering.
    term: Term,
    /// The entries from the leader of `term` that wait, by `prevLogIndex`.
    held: ChunkMap<Index, SharedContent<Entries>>,
    /// Whether an append in `held` is still unanswered.
    owes_response: bool,
    window: ReorderWindow,
}

impl Raft {
    /// Keeps an append that lies beyond the end of the log. Returns whether it did.
    pub(super) fn hold_early_append(&mut self, append: &Append) -> bool {
        let is_early = append.previous.index > self.log.last_index() && !append.entries.0.is_empty();
        let Some(early) = self.early_appends.as_mut().filter(|early| is_early && early.term == append.term) else { return false };
        early.held.insert(append.previous.index, append.entries.clone());
        early.owes_response = true;
        true
    }

    /// Called after the follower has accepted an append up to `match_index`. Adds the held entries that now fit, and returns the
    /// new match index. They need no test of `prevLogTerm`, because they come from the same leader's log.
    pub(super) fn merge_early_appends(&mut self, ctx: Ctx<'_, '_>, mut match_index: Index, is_repeat: bool) -> Index {
        let Some(mut early) = self.early_appends.take() else { return match_index };
        if early.term != self.term {
            (early.term, early.held) = (self.term, ChunkMap::new());
            early.window.restart();
        }
        if !is_repeat {
            early.window.arrived(ctx, match_index);
        }
        while early.held.first_key_value().is_some_and(|(previous, _)| *previous <= match_index)
            && let Some((previous, entries)) = early.held.pop_first()
        {
            self.merge_entries(ctx, previous, &entries.0);
            match_index = match_index.max(previous + entries.0.len() as u64);
        }
        self.early_appends = Some(early);
        match_index
    }

    /// Rejects the held appends once the gap before them counts as a loss. Each message of the leader is an occasion to look, so
    /// the follower needs no timer.
    pub(super) fn report_overdue_gap(&mut self, ctx: Ctx<'_, '_>, leader: NodeId, round: u64) {
        let (term, generation, hint) = (self.term, self.me.generation, self.log.last_position());
        let Some(early) = self.early_appends.as_mut().filter(|early| early.term == term && early.owes_response) else { return };
        let Some((&missing, _)) = early.held.last_key_value().filter(|(previous, _)| **previous > hint.index) else { return };
        if early.window.patience(ctx, hint.index + 1, missing, ctx.options().heartbeat_interval) == 0 {
            early.owes_response = false;
            let result = AppendResult::Conflicts { missing, hint };
            ctx.send(leader, Message::AppendResponse { term, result, is_heartbeat: false, round, generation });
        }
    }
}
