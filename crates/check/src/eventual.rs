//! Checks eventual convergence at the end of a run: all live replicas have the same state, and it contains every acknowledged
//! update. The time until convergence is measured elsewhere.

use crate::verdict::Verdict;
use crate::wording::{LISTED_MAX, list_first};
use quorate_collections::{ChunkMap, CompactSort};

/// A live replica at the end of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Replica {
    pub replica: u32,
    /// A hash of its replicated state.
    pub digest: u64,
}

/// An acknowledged update that no later update replaced.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AcknowledgedUpdate {
    /// Identifies the update in violation messages.
    pub name: String,
    /// The number of live replicas that contain the update.
    pub holders: u32,
    /// Whether a replica overwrote the update with an older state.
    pub lost: bool,
}

/// Checks that all live replicas have the same state, and that the state contains every acknowledged update.
pub fn judge(replicas: &[Replica], updates: &[AcknowledgedUpdate]) -> Verdict {
    if replicas.is_empty() {
        return Verdict::Unknown("no replica was up at the end".to_string());
    }
    let live_count = replicas.len() as u32;
    let mut evidence: Vec<String> = describe_disagreement(replicas).into_iter().collect();
    let lost_updates: Vec<&AcknowledgedUpdate> = updates.iter().filter(|update| update.lost).collect();
    if !lost_updates.is_empty() {
        evidence.push(format!("acknowledged but overwritten by an older state: {}", list_names(&lost_updates)));
    }
    let incomplete_updates: Vec<&AcknowledgedUpdate> =
        updates.iter().filter(|update| !update.lost && update.holders < live_count).collect();
    if let Some(rarest_update) = incomplete_updates.iter().min_by_key(|update| update.holders) {
        let holders = rarest_update.holders;
        evidence.push(format!(
            "acknowledged but missing at some live replicas: {} (only {holders} of {live_count} have {})",
            list_names(&incomplete_updates),
            rarest_update.name
        ));
    }
    if evidence.is_empty() { Verdict::Ok } else { Verdict::Violation(evidence.join("; ")) }
}

/// Lists the replicas grouped by state, largest group first. Returns `None` if all states are equal.
fn describe_disagreement(replicas: &[Replica]) -> Option<String> {
    let mut by_digest: ChunkMap<u64, Vec<u32>> = ChunkMap::new();
    for replica in replicas {
        by_digest.entry(replica.digest).or_default().push(replica.replica);
    }
    if by_digest.len() == 1 {
        return None;
    }
    let mut groups: Vec<&Vec<u32>> = by_digest.values().collect();
    groups.compact_sort_by_key(|group| (std::cmp::Reverse(group.len()), group[0]));
    let group_names: Vec<String> =
        groups.iter().take(LISTED_MAX).map(|group| list_first(group, |replica| format!("n{replica}"))).collect();
    let (replica_count, state_count) = (replicas.len(), groups.len());
    Some(format!("{replica_count} live replicas are in {state_count} different states: {}", group_names.join(" | ")))
}

fn list_names(updates: &[&AcknowledgedUpdate]) -> String {
    list_first(updates, |update| update.name.clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_verdict;

    const LOST: bool = true;
    const KEPT: bool = false;

    /// Updates are (number of live replicas that hold it, whether an older state replaced it).
    fn check(digests: &[u64], updates: &[(u32, bool)], expected: &str) {
        let replicas: Vec<Replica> = digests.iter().zip(0..).map(|(&digest, replica)| Replica { replica, digest }).collect();
        let updates: Vec<AcknowledgedUpdate> = updates
            .iter()
            .zip(1..)
            .map(|(&(holders, lost), number)| AcknowledgedUpdate { name: format!("u{number}"), holders, lost })
            .collect();
        assert_verdict(&judge(&replicas, &updates), expected);
    }

    #[test]
    fn converged_replicas_pass() {
        check(&[7, 7, 7], &[], "ok");
        check(&[7, 7, 7], &[(3, KEPT), (3, KEPT)], "ok");
        check(&[7], &[(1, KEPT)], "ok");
    }

    #[test]
    fn violations_are_found() {
        check(&[7, 8, 7], &[(3, KEPT)], "violation: 3 live replicas are in 2 different states: n0, n2 | n1");
        // The replicas agree on a state without the update.
        check(&[7, 7, 7], &[(1, KEPT)], "violation: acknowledged but missing at some live replicas: u1 (only 1 of 3 have u1)");
        // The replicas agree on the old state after all had the new one.
        check(&[7, 7, 7], &[(3, LOST)], "violation: acknowledged but overwritten by an older state: u1");
        check(&[], &[], "unknown: no replica was up");
    }
}
