//! In most protocols, every update reaches every replica. The cost of an update that does less cannot be compared with theirs.

use super::OptionRules;
use crate::jobs::job::Job;

/// If the updates of a job do less: a clause that says so, and names the key that makes them alike.
pub(super) type NarrowerUpdates = fn(&Job<'_>) -> Option<String>;

pub fn declare_narrower_updates(rules: &mut OptionRules, describe: NarrowerUpdates) {
    rules.narrower_updates = Some(describe);
}

pub fn narrower_updates(rules: &OptionRules, job: &Job<'_>) -> Option<String> {
    rules.narrower_updates?(job)
}

/// For a protocol in which this option is the number of nodes that store a key.
pub fn fewer_copies(job: &Job<'_>, protocol: &str, option: &str) -> Option<String> {
    let (copies, nodes) = (job.options.integer(option), job.setup.nodes);
    (copies < nodes.into())
        .then(|| format!("an update reaches {copies} of {nodes} nodes; set protocol.{protocol}.{option} = {nodes}"))
}
