//! The checks of histories speak of processes and picoseconds. A program's author needs nodes and times.

use super::{FINAL_READS, NOTHING_LOST, Run, UNIQUE};
use crate::envelope::excerpt;
use quorate_engine::Time;
use quorate_engine::collections::ChunkSet;
use quorate_engine::time::format_duration;
use serde_json::{Map, Value};

/// A longer list of operations would hide the evidence.
const LISTED_MAX: usize = 4;

pub(crate) fn format_time(time: Time) -> String {
    format_duration(time.0 / 1_000 * 1_000)
}

impl Run<'_> {
    /// Rewrites or extends the evidence of a violation. `facts` are those of the check.
    pub(super) fn name_nodes(&self, check: &str, evidence: String, facts: &Map<String, Value>) -> String {
        let fact = |name: &str| facts.get(name).unwrap_or(&Value::Null);
        let listed = fact("operations").as_array().into_iter().flatten().filter_map(|id| Some(id.as_u64()? as usize));
        let mut ids: Vec<usize> = listed.collect();
        if !fact("anomalies").is_null() {
            // The evidence calls operation 7 "T7".
            let named = evidence
                .split(|character: char| !character.is_alphanumeric())
                .filter_map(|word| word.strip_prefix('T')?.parse().ok());
            ids = named.filter(|id| *id < self.calls.len()).collect::<ChunkSet<usize>>().into_iter().collect();
        }
        let node = |id: usize| &self.options.node_names[self.outcome.operations[id].to.index()];
        let when =
            |id: usize| format!("at {} (operation {id})", format_time(self.outcome.operations[id].invoked().unwrap_or_default()));
        let element = excerpt(&fact("element").to_string());
        match (&ids[..], fact("fault").as_str()) {
            (&[update, read], Some("missing" | "lost")) if check == NOTHING_LOST.name && !self.calls[update].0.is_read() => {
                format!(
                    "{} acknowledged {element} {}, but the final read of {} {} lacks it",
                    node(update),
                    when(update),
                    node(read),
                    when(read)
                )
            }
            (&[read], Some("phantom")) if check == NOTHING_LOST.name => {
                format!("the final read of {} {} has {element}, which no client has sent", node(read), when(read))
            }
            (&[read], _) if check == FINAL_READS.name && evidence.contains(" returned ") => {
                let (_, result) = evidence.split_once(" returned ").unwrap_or_default();
                format!("the final read of {} {} returned {result}", node(read), when(read))
            }
            (&[first, second], _) if check == UNIQUE.name && evidence.contains(" both got ") => {
                let (_, id) = evidence.split_once(" both got ").unwrap_or_default();
                format!("{} generated {id} {}, and {} again {}", node(first), when(first), node(second), when(second))
            }
            (ids, _) if (1..=LISTED_MAX).contains(&ids.len()) => {
                let describe = |id: &usize| format!("{} got the {} {}", node(*id), self.calls[*id].0.operation_name(), when(*id));
                let descriptions: Vec<String> = ids.iter().map(describe).collect();
                match evidence.contains('\n') {
                    true => format!("{evidence}{}\n  {}", remedy(&evidence), descriptions.join("\n  ")),
                    false => format!("{}; {}", self.name_clients(evidence, ids), descriptions.join(", and ")),
                }
            }
            _ => evidence,
        }
    }

    /// Replaces the processes of these operations by their clients. A client is several processes if it gave up on operations.
    fn name_clients(&self, evidence: String, ids: &[usize]) -> String {
        let operations = self.history.operations.iter().filter(|operation| ids.contains(&(operation.id as usize)));
        operations.fold(evidence, |text, operation| {
            let (process, client) = (format!("process {}", operation.process), format!("c{}", self.outcome_of(operation).client));
            [" ", ")", "'"].iter().fold(text, |text, end| text.replace(&format!("{process}{end}"), &format!("{client}{end}")))
        })
    }
}

/// Advice for a frequent mistake, as an indented line.
fn remedy(evidence: &str) -> &'static str {
    if evidence.contains(" 0 was never written") { "\n  a key that was never written must read as null" } else { "" }
}
