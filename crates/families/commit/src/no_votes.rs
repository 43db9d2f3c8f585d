//! The option `vote-no`: participants that refuse a transaction for a reason of their own.

use crate::{AbortReason, CommonOptions, TxId};
use quorate::options::OptionType;
use quorate::prelude::*;

const VOTE_NO: Field = Field {
    name: "vote-no",
    kind: OptionType::Data { holds_numbers: true },
    doc: "Makes participants vote no, as if an account would be overdrawn, so the client gets a refusal without a retry. Write \
     { nodes = 2 }, { probability = 0.1 } or { nodes = [1, 2], operations = 0 }. An omitted key means any node, any operation \
     (they count from 0), or a probability of 1 for each vote.",
};

const KEYS: [&str; 3] = ["nodes", "operations", "probability"];

/// The numbers that the scenario gives for each of the [`KEYS`].
#[derive(Clone, Debug)]
pub(crate) struct NoVotes(Vec<(String, Vec<f64>)>);

impl Options for NoVotes {
    const FIELDS: &'static [Field] = &[VOTE_NO];

    fn from_job(job: &Job<'_>) -> Result<NoVotes, OptionError> {
        let Some(OptionValue::Data(serde_json::Value::Object(table))) = job.options.get(VOTE_NO.name) else {
            return Ok(NoVotes(Vec::new()));
        };
        let numbers = |value: &serde_json::Value| {
            let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            items.iter().filter_map(serde_json::Value::as_f64).collect()
        };
        Ok(NoVotes(table.iter().map(|(key, value)| (key.clone(), numbers(value))).collect()))
    }
}

impl NoVotes {
    fn numbers(&self, key: &str) -> Option<&[f64]> {
        self.0.iter().find(|(other, _)| other == key).map(|(_, numbers)| numbers.as_slice())
    }

    /// Call this when a participant would otherwise vote yes.
    pub(crate) fn objection<A: Actor>(&self, ctx: &mut Context<'_, A>, tx: TxId) -> Option<AbortReason> {
        if self.0.is_empty() {
            return None;
        }
        let [nodes, operations, probability] = KEYS.map(|key| self.numbers(key));
        let includes = |list: Option<&[f64]>, number: u32| list.is_none_or(|list| list.contains(&number.into()));
        let is_selected = includes(nodes, ctx.node().0) && includes(operations, tx.operation.0);
        // Only this reason is final.
        (is_selected && probability.is_none_or(|only| ctx.chance(only[0]))).then_some(AbortReason::InsufficientFunds)
    }

    pub(crate) fn validate(&self, job: &Job<'_>, common: &CommonOptions) -> Result<(), OptionError> {
        let are_below =
            |numbers: &[f64], limit: f64| numbers.iter().all(|number| number.fract() == 0.0 && (0.0..limit).contains(number));
        let operation_count = if job.setup.populations.is_empty() { job.workload.len() as f64 } else { u32::MAX.into() };
        for (key, numbers) in &self.0 {
            let message = match key.as_str() {
                "nodes" if !are_below(numbers, common.participant_count.into()) => {
                    format!("only participants vote; write nodes from 0 to {}", common.participant_count - 1)
                }
                "operations" if !are_below(numbers, operation_count) => {
                    format!("the workload has no such operation; write whole numbers from 0 and below {operation_count}")
                }
                "probability" if !matches!(numbers[..], [0.0..=1.0]) => "write one probability from 0 to 1".to_string(),
                _ if KEYS.contains(&key.as_str()) => continue,
                _ => format!("unknown key {key:?}; write nodes, operations or probability"),
            };
            return Err(OptionError { field: VOTE_NO.name, message });
        }
        Ok(())
    }
}
