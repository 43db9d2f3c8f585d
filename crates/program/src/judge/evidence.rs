//! The checks of histories speak of processes and picoseconds. A program's author needs nodes and times.

use super::{FINAL_READS, NOTHING_LOST, Run, UNIQUE};
use crate::envelope::excerpt;
use quorate_check::checks::Judgement;
use quorate_check::history::Operation;
use quorate_check::linearizable::refute::observes_unwritten_zero;
use quorate_engine::OpId;
use quorate_engine::Time;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::time::format_duration;
use quorate_harness::judge::Finding;
use serde_json::Value;

/// A longer list of operations would hide the evidence.
const LISTED_MAX: usize = 4;

pub(crate) fn format_time(time: Time) -> String {
    format_duration(time.0 / 1_000 * 1_000)
}

impl Run<'_> {
    /// The name of the node that answered.
    pub(super) fn node_of(&self, operation: OpId) -> &str {
        &self.options.node_names[self.outcome.responder(operation).index()]
    }

    pub(super) fn when(&self, operation: OpId) -> String {
        let invoked = self.outcome.operations[operation.index()].invoked().unwrap_or_default();
        format!("at {} (operation {})", format_time(invoked), operation.0)
    }

    /// Like [`Run::when`], but with the time of the answer, if there was one.
    pub(super) fn when_answered(&self, operation: OpId) -> String {
        let completed = self.outcome.operations[operation.index()].completed();
        completed.map_or_else(|| self.when(operation), |at| format!("at {} (operation {})", format_time(at), operation.0))
    }

    pub(super) fn blame(&self, evidence: String, operations: &[OpId]) -> Finding {
        let mut finding = Finding::violated(evidence);
        finding.operations = operations.to_vec();
        finding.nodes = operations.iter().map(|operation| self.outcome.responder(*operation)).collect();
        finding
    }

    /// Rewrites or extends the evidence of a violation.
    pub(super) fn name_nodes(&self, check: &str, judgement: &Judgement) -> String {
        let (evidence, fact) =
            (judgement.verdict.evidence().to_string(), |name| judgement.facts.get(name).unwrap_or(&Value::Null));
        let mut ids: Vec<usize> =
            judgement.operations().into_iter().map(|id| id as usize).filter(|id| *id < self.calls.len()).collect();
        if !fact("unplaceable").is_null() {
            let drawn = fact("minimal").as_array().into_iter().flatten().filter_map(Value::as_u64);
            let drawn: Vec<usize> = drawn.map(|id| id as usize).filter(|id| *id < self.calls.len()).collect();
            ids.extend(&drawn);
            return self.name_clients(evidence, &ids) + &self.name_rows(&drawn);
        }
        if !fact("anomalies").is_null() {
            ids.sort_unstable();
        }
        let (node, when) = (|id: usize| self.node_of(OpId(id as u32)), |id: usize| self.when(OpId(id as u32)));
        let element = excerpt(&fact("element").to_string());
        match (&ids[..], fact("fault").as_str()) {
            (&[update, read], Some("missing" | "lost")) if check == NOTHING_LOST.name && !self.calls[update].0.is_read() => {
                format!(
                    "{} acknowledged {element} {}, but the final read of {} {} lacks it",
                    node(update),
                    self.when_answered(OpId(update as u32)),
                    node(read),
                    when(read)
                )
            }
            (&[read], Some("phantom")) if check == NOTHING_LOST.name => {
                format!("the final read of {} {} has {element}, which no client has sent", node(read), when(read))
            }
            (&[read], _) if check == FINAL_READS.name && fact("result").is_string() => {
                let result = fact("result").as_str().unwrap_or_default();
                format!("the final read of {} {} returned {result}", node(read), when(read))
            }
            (&[first, second], _) if check == UNIQUE.name => {
                let id = fact("id").as_str().unwrap_or_default();
                format!("{} generated the id {id} {}, and {} again {}", node(first), when(first), node(second), when(second))
            }
            (ids, _) if (1..=LISTED_MAX).contains(&ids.len()) => {
                let describe = |id: &usize| format!("{} got the {} {}", node(*id), self.calls[*id].0.operation_name(), when(*id));
                let descriptions: Vec<String> = ids.iter().map(describe).collect();
                match evidence.contains('\n') {
                    true => format!("{evidence}{}\n  {}", self.remedy(ids), descriptions.join("\n  ")),
                    false => format!("{}; {}", self.name_clients(evidence, ids), descriptions.join(", and ")),
                }
            }
            _ => evidence,
        }
    }

    /// Lines that give the client and the nodes of each row in a drawing of these operations.
    fn name_rows(&self, ids: &[usize]) -> String {
        let mut rows: ChunkMap<i64, (u32, ChunkSet<&str>)> = ChunkMap::new();
        for operation in self.operations_among(ids) {
            let (_, nodes) = rows.entry(operation.process).or_insert((self.outcome_of(operation).client, ChunkSet::new()));
            nodes.insert(self.node_of(OpId(operation.id as u32)));
        }
        let describe = |(process, (client, nodes)): (&i64, &(u32, ChunkSet<&str>))| {
            format!("p{process} is c{client} at {}", nodes.iter().copied().collect::<Vec<_>>().join(" and "))
        };
        let descriptions: Vec<String> = rows.iter().map(describe).collect();
        descriptions.chunks(LISTED_MAX).map(|line| format!("\n  {}", line.join(", "))).collect()
    }

    /// Replaces the processes of these operations by their clients. A client is several processes if it gave up on operations.
    fn name_clients(&self, evidence: String, ids: &[usize]) -> String {
        let client = |operation| format!("c{}", self.outcome_of(operation).client);
        self.operations_among(ids).fold(evidence, |text, operation| rename_process(text, operation, &client(operation)))
    }

    /// Advice for a frequent mistake in these operations, as an indented line.
    fn remedy(&self, ids: &[usize]) -> &'static str {
        let applies = self.operations_among(ids).any(|operation| observes_unwritten_zero(self.history, operation));
        if applies { "\n  a key that was never written must read as null" } else { "" }
    }

    fn operations_among(&self, ids: &[usize]) -> impl Iterator<Item = &Operation> {
        self.history.operations.iter().filter(|operation| ids.contains(&(operation.id as usize)))
    }
}

/// Gives the process of the operation another name in the evidence of a verdict.
fn rename_process(evidence: String, operation: &Operation, name: &str) -> String {
    let process = operation.process_name();
    [" ", ")", "'"].iter().fold(evidence, |text, end| text.replace(&format!("{process}{end}"), &format!("{name}{end}")))
}
