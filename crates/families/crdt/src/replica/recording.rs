//! Replays a recorded session of collaborative text editing. Each author (user) works at one replica, and each edit must be
//! applied to the text that its author saw. To *prepare* an edit is to turn its positions into an operation on character ids.
//!
//! - With operation-based replication, a replica holds back the operations that its author had not yet seen. The replica's text
//!   then equals the text that the author saw, so each edit can be prepared during the run.
//! - With state-based or delta-based replication, a replica cannot hold back part of a merge, so its text may be ahead of the
//!   recording. All edits are therefore prepared before the run, on a separate text per author.
//!
//! Edits depend only on the recording, so a replica that lost its disk repeats the same edits with the same ids (dots).

use super::super::data::{AnyCrdt, AnyOperation};
use super::super::types::text::{Change, Text};
use super::super::types::{self, Crdt, CrdtConfig, Dot, Origin, PrepareContext, PrepareResult, TextEdit, VersionVector};
use super::message::{Envelope, Request, Response};
use super::node::{Ctx, Replica};
use super::options::{Options, Replication};
use quorate::job::{ClientOperation, ScheduledOperation};
use quorate_engine::collections::CompactSort;
use quorate_engine::{NodeId, OpId};
use std::rc::Rc;

#[derive(Debug)]
pub struct Recording {
    /// All edits. Invariant: each edit comes after all edits that its author had seen.
    pub(crate) edits: Vec<RecordedEdit>,
    /// For each author, the indices into `edits` of that author's edits, in order.
    edits_by_author: Vec<Vec<usize>>,
}

#[derive(Debug)]
pub struct RecordedEdit {
    pub request_id: OpId,
    pub dot: Dot,
    /// The insertions and deletions that make up the edit, in order.
    pub(crate) text_edits: Vec<TextEdit>,
    /// A version vector indexed by author: the number of edits of each author that causally precede this edit.
    seen_counts: Rc<Vec<u32>>,
    /// The operation that was prepared before the run, or why the edit is invalid. `None` if the edit is prepared during the run.
    prepared: Option<PrepareResult<Rc<Envelope>>>,
}

/// A step in the reconstruction of an author's text.
pub(crate) enum ReplayStep<'a> {
    /// The author has received another author's edit.
    Received(Dot),
    BeforeEdit(&'a RecordedEdit),
    AfterEdit,
}

type ReplayVisitor<'a> = dyn FnMut(NodeId, ReplayStep<'_>, &Text) + 'a;

impl Recording {
    /// Extracts the recording from the clients' requests. Returns `None` if the workload has no recorded edits.
    pub(crate) fn from_workload(workload: &[ScheduledOperation], options: &Options) -> Option<Rc<Recording>> {
        let mut recording = Recording { edits: Vec::new(), edits_by_author: Vec::new() };
        for (scheduled, operation_index) in workload.iter().zip(0..) {
            let ClientOperation::Edit { edits, required_version: Some(seen_counts) } = &scheduled.ask else { continue };
            let author_count = recording.edits_by_author.len().max(seen_counts.len()).max(scheduled.to.index() + 1);
            recording.edits_by_author.resize(author_count, Vec::new());
            let author_edits = &mut recording.edits_by_author[scheduled.to.index()];
            author_edits.push(recording.edits.len());
            recording.edits.push(RecordedEdit {
                request_id: OpId(operation_index),
                dot: Origin::initial(scheduled.to).dot(author_edits.len() as u32),
                text_edits: edits.clone(),
                seen_counts: Rc::new(seen_counts.clone()),
                prepared: None,
            });
        }
        if recording.edits.is_empty() {
            return None;
        }
        if options.replication != Replication::Operation {
            let changes = recording.replay_offline(&options.config, &mut |_, _, _| {});
            for (edit, change) in recording.edits.iter_mut().zip(changes) {
                edit.prepared = Some(change.map(|change| Rc::new(edit.to_envelope(change))));
            }
        }
        Some(Rc::new(recording))
    }

    pub fn author_count(&self) -> u32 {
        self.edits_by_author.len() as u32
    }

    pub fn has_precomputed_operations(&self) -> bool {
        self.edits.iter().any(|edit| edit.prepared.is_some())
    }

    /// An author's edits in order, skipping the first `applied_count`.
    fn remaining_edits(&self, author: NodeId, applied_count: u32) -> impl Iterator<Item = &RecordedEdit> {
        let author_edits = self.edits_by_author.get(author.index()).and_then(|indices| indices.get(applied_count as usize..));
        author_edits.unwrap_or_default().iter().map(|edit_index| &self.edits[*edit_index])
    }

    /// Replays the session offline with one text per author, calling `visit` with the author and that author's text at each step.
    /// Returns each edit's operation, or the reason why the edit is invalid.
    pub(crate) fn replay_offline(&self, config: &CrdtConfig, visit: &mut ReplayVisitor<'_>) -> Vec<PrepareResult<Change>> {
        // For each author: (the author's text, number of edits received from each author).
        let mut texts = vec![(Text::default(), vec![0_u32; self.edits_by_author.len()]); self.edits_by_author.len()];
        let mut changes: Vec<PrepareResult<Change>> = Vec::with_capacity(self.edits.len());
        for edit in &self.edits {
            let author = edit.dot.origin.node;
            let (text, received_counts) = &mut texts[author.index()];
            // Deliver the edits that the author had seen and has not received yet, in recording order.
            let mut edits_to_deliver: Vec<usize> = Vec::new();
            let counts = received_counts.iter_mut().zip(edit.seen_counts.iter());
            for (author_edits, (received_count, seen_count)) in self.edits_by_author.iter().zip(counts) {
                edits_to_deliver.extend(author_edits.get(*received_count as usize..*seen_count as usize).unwrap_or_default());
                *received_count = (*received_count).max(*seen_count);
            }
            edits_to_deliver.compact_sort();
            for edit_index in edits_to_deliver {
                if let Some(Ok(change)) = changes.get(edit_index) {
                    text.apply(config, self.edits[edit_index].dot, change);
                    visit(author, ReplayStep::Received(self.edits[edit_index].dot), text);
                }
            }
            let mut context = PrepareContext { dot: edit.dot, wall_clock: 0, random_below: &mut |_| 0 };
            let change = text.prepare(config, &edit.request(), &mut context);
            if let Ok(change) = &change {
                visit(author, ReplayStep::BeforeEdit(edit), text);
                text.apply(config, edit.dot, change);
                visit(author, ReplayStep::AfterEdit, text);
            }
            received_counts[author.index()] = edit.dot.number;
            changes.push(change);
        }
        changes
    }
}

impl RecordedEdit {
    fn request(&self) -> types::Request {
        types::Request::Edit(self.text_edits.clone())
    }

    /// Wraps the prepared `change` with this edit's id and causal past, ready to be replicated.
    fn to_envelope(&self, change: Change) -> Envelope {
        let mut causal_past = VersionVector::default();
        for (node, count) in (0..).map(NodeId).zip(self.seen_counts.iter()).filter(|(_, count)| **count > 0) {
            causal_past.extend_to(Origin::initial(node).dot(*count));
        }
        Envelope { dot: self.dot, causal_past, operation: AnyOperation::Text(change) }
    }

    /// Whether the author had seen the operation `dot` when making this edit.
    pub(super) fn had_seen(&self, dot: Dot) -> bool {
        self.seen_counts.get(dot.origin.node.index()).is_some_and(|count| dot.number <= *count)
    }

    /// Whether `state` includes all effects of this edit. The edit must have been prepared before the run. Inspects the text,
    /// because a version vector may lack an operation that did not change the text.
    fn is_included_in(&self, state: &AnyCrdt) -> bool {
        let (Some(Ok(envelope)), AnyCrdt::Text(text)) = (&self.prepared, state) else { return false };
        matches!(&envelope.operation, AnyOperation::Text(change) if text.includes(self.dot, change))
    }
}

impl Replica {
    /// The next edit of the recorded author who works at this replica.
    pub(super) fn next_recorded_edit<'a>(&self, ctx: &Ctx<'a>) -> Option<&'a RecordedEdit> {
        let origin = self.origin;
        ctx.options().recording.as_deref()?.remaining_edits(origin.node, self.version_vector.count(origin)).next()
    }

    pub(crate) fn missing_edit_count(&self, recording: &Recording) -> usize {
        let is_missing = |edit: &&RecordedEdit| match edit.prepared {
            Some(_) => !edit.is_included_in(&self.state),
            None => !self.version_vector.contains(edit.dot),
        };
        recording.edits.iter().filter(is_missing).count()
    }

    /// Whether this replica has all edits that the author of `edit` had seen. If `edit` is prepared during the run, the replica
    /// must have exactly those edits and no others. Progress is cached in `included_edit_counts`.
    fn has_caught_up_with_author(&mut self, recording: &Recording, edit: &RecordedEdit) -> bool {
        if edit.prepared.is_none() {
            let count = |node| self.version_vector.count(Origin::initial(node));
            return (0..).map(NodeId).zip(edit.seen_counts.iter()).all(|(node, seen_count)| count(node) == *seen_count);
        }
        self.included_edit_counts.resize(recording.edits_by_author.len(), 0);
        let counts = self.included_edit_counts.iter_mut().zip(edit.seen_counts.iter());
        for (author_edits, (included_count, seen_count)) in recording.edits_by_author.iter().zip(counts) {
            while *included_count < *seen_count {
                if !recording.edits[author_edits[*included_count as usize]].is_included_in(&self.state) {
                    return false;
                }
                *included_count += 1;
            }
        }
        true
    }

    /// Starts the author's next edit if its request and its dependencies have arrived. Returns whether a request was consumed.
    pub(super) fn start_recorded_edit(&mut self, ctx: &mut Ctx<'_>, recording: &Recording) -> bool {
        let Some(&(request_id, _)) = self.waiting_requests.front() else { return false };
        let next_edit = self.next_recorded_edit(ctx);
        if next_edit.is_none_or(|edit| request_id < edit.request_id) {
            // This replica made the edit before a crash, and a peer has since sent the edit back. Only the reply is missing.
            self.waiting_requests.pop_front();
            ctx.reply(request_id, Response::Done);
            return true;
        }
        let Some(edit) = next_edit.filter(|edit| edit.request_id == request_id) else { return false };
        if !self.has_caught_up_with_author(recording, edit) {
            return false;
        }
        match &edit.prepared {
            None => return self.start_next_request(ctx),
            Some(Ok(envelope)) => self.log_write(ctx, Some(request_id), Rc::clone(envelope)),
            Some(Err(reason)) => self.refuse(ctx, request_id, reason),
        }
        self.waiting_requests.pop_front();
        true
    }

    /// Inserts a request for a recorded edit into the queue, sorted by id. Ignores a duplicate.
    pub(super) fn queue_recorded_request(&mut self, request_id: OpId, request: Request) {
        let queue_index = self.waiting_requests.partition_point(|(queued, _)| *queued < request_id);
        if self.waiting_requests.get(queue_index).is_none_or(|(queued, _)| *queued != request_id) {
            self.waiting_requests.insert(queue_index, (request_id, request));
        }
    }

    /// Queues the requests for all remaining edits again, because a crash or the network may have lost them.
    pub(super) fn requeue_remaining_edits(&mut self, ctx: &mut Ctx<'_>, recording: &Recording) {
        let (author, applied_count) = (self.origin.node, self.version_vector.count(self.origin));
        if let Some(last_edit) = applied_count.checked_sub(1).and_then(|last| recording.remaining_edits(author, last).next()) {
            // Repeat the reply to the last edit: the replica may have crashed after the edit became durable but before replying.
            ctx.reply(last_edit.request_id, Response::Done);
        }
        for edit in recording.remaining_edits(author, applied_count) {
            let request = Request { data_request: edit.request(), seen_counts: Some(Rc::clone(&edit.seen_counts)) };
            self.queue_recorded_request(edit.request_id, request);
        }
        self.make_progress(ctx);
    }
}
