//! The checks that need final reads. A read is final if it starts at least `settle` after the last update and the last fault, while
//! no partition or pause is in force. A scenario without such a read is undecided, so shrinking cannot turn a loss into a late copy.

use super::{Run, run_check};
use quorate_check::checks::Check;
use quorate_check::history::{Answer, Call, History, Operation, Value};
use quorate_engine::fault::Fault;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::time::{MILLISECOND, format_duration};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::judge::Finding;
use std::cmp::Reverse;

pub(super) const EMPTY: Answer = Answer::Value(Value::NULL);

pub(super) fn is_read(operation: &Operation) -> bool {
    matches!(operation.call, Call::Read | Call::Poll | Call::Take)
}

impl Run<'_> {
    pub(super) fn last_update(&self) -> Option<Time> {
        self.history.operations.iter().rfind(|operation| !is_read(operation)).and_then(|update| self.outcome_of(update).invoked())
    }

    /// The time from which reads are final. The error says why there is none.
    fn settled_at(&self) -> Result<Time, String> {
        let faults = self.outcome.faults();
        let loses_all =
            |episode| matches!(faults.fault_of(episode), Some(Fault::Degrade(_, degradation)) if degradation.loss.is_always());
        if faults.lasting(&[Impairment::Degraded]).any(loses_all) {
            return Err("links may lose every message until the end, so no read is final; let that end".to_string());
        }
        if let Some(obstacle) = faults.obstacle_among(&[Impairment::Partitioned, Impairment::RelayDown, Impairment::Paused]) {
            return Err(format!("{obstacle}, so no read is final; let it end"));
        }
        Ok(faults.last_disruption().max(self.state.faults.last_active).max(self.last_update()).unwrap_or(Time::ZERO)
            + self.options.settle)
    }

    /// The final reads that were answered. The error says why they do not suffice.
    pub(super) fn final_reads(&self) -> Result<(Vec<&Operation>, Option<String>), String> {
        let settled_at = self.settled_at()?;
        // A dequeue that gets an element leaves open what else the queue has.
        let is_partial = |read: &Operation| read.call == Call::Take && read.answer().is_some_and(|answer| *answer != EMPTY);
        let is_final =
            |read: &&Operation| is_read(read) && !is_partial(read) && self.outcome_of(read).invoked() >= Some(settled_at);
        let (answered, failed): (Vec<&Operation>, Vec<&Operation>) =
            self.history.operations.iter().filter(is_final).partition(|read| read.is_ok());
        let is_among = |node: NodeId, reads: &[&Operation]| reads.iter().any(|read| self.outcome_of(read).to == node);
        let has_reply =
            |read: &Operation| self.calls[read.id as usize].1.is_some() || self.outcome_of(read).completed().is_some();
        let contacts = self.setup.settings.contacts.clone().unwrap_or_else(|| NodeSet::range(0, self.setup.nodes));
        let unread = contacts.iter().filter(|node| self.is_up[node.index()] && !is_among(*node, &answered));
        let doubt = unread.max_by_key(|node| (is_among(*node, &failed), Reverse(*node))).map(|node| {
            let problem = match &self.state.lives[node.index()] {
                _ if !is_among(node, &failed) => "got no final read; read from = \"all\"",
                Some(life) if life.waits_for_server() => "had not got ready again, and so answered no final read",
                _ if failed.iter().any(|read| self.outcome_of(read).to == node && has_reply(read)) => {
                    "answered no final read, except with an error; if a connection may be stale, read again, with count = 2"
                }
                _ => "answered no final read",
            };
            format!("{} is up, but {problem}", self.options.node_names[node.index()])
        });
        if answered.is_empty() {
            let (at, settle) =
                (format_duration(settled_at.0.next_multiple_of(100 * MILLISECOND)), format_duration(self.options.settle));
            return Err(doubt.filter(|_| !failed.is_empty()).unwrap_or_else(|| {
                format!(
                    "no read starts {settle} after the last update and fault, so none is final; add [workload.reads] with \
                     from = \"all\" and at = \"{at}\" or later, within the duration, or lower the option settle"
                )
            }));
        }
        Ok((answered, doubt))
    }

    /// Applies `check` to the updates and the final reads.
    pub(super) fn judge_final_reads(&self, check: &Check) -> Finding {
        if self.history.operations.is_empty() {
            return Finding::default();
        }
        let (reads, doubt) = match self.final_reads() {
            Ok(found) => found,
            Err(reason) => return Finding::undecided(reason),
        };
        let updates = self.history.operations.iter().filter(|operation| !is_read(operation));
        let History { model, init, time, names, .. } = self.history;
        let operations = updates.chain(reads).cloned().collect();
        let history =
            History { model: *model, init: init.clone(), source: String::new(), time: *time, operations, names: names.clone() };
        self.judge(check, &history).or_else(|| doubt.map(Finding::undecided).unwrap_or_default())
    }

    /// A message that no poll returned is lost if a final search missed it too.
    pub(super) fn judge_logs(&self, check: &Check) -> Finding {
        if let Some(evidence) = &self.state.clients.consumers.false_commit {
            return Finding::violated(evidence);
        }
        let judgement = run_check(check, self.history);
        let Some(unseen) = judgement.facts.get("missing").and_then(|missing| missing.as_str()) else {
            return self.in_terms_of_nodes(check, judgement);
        };
        let is_search =
            |read: &&Operation| self.calls[read.id as usize].0.poll.as_ref().is_some_and(|poll| poll.session.is_none());
        match self.final_reads() {
            Ok((reads, None)) if reads.iter().any(is_search) => {
                Finding::violated(format!("lost: {unseen}; the final reads asked for them"))
            }
            Ok((_, None)) => Finding::undecided(format!("{unseen}; only [workload.reads] searches all logs, so end with those")),
            Ok((_, Some(doubt))) | Err(doubt) => Finding::undecided(format!("{unseen}; {doubt}")),
        }
    }
}
