//! Draws a bar chart of how an update spreads: the number of replicas that hold it ("holders") after each round of time.

use quorate_engine::convergence::UpdateCoverage;
use quorate_engine::time::Nanos;
use quorate_scenario::numbers::{format_count, format_nanos};

const BAR_COLUMNS: u64 = 44;
const ROWS_MAX: usize = 20;

/// Selects the last acknowledged update that was not superseded and is still on a live replica. Falls back to the last update.
pub fn update_to_show(updates: &[UpdateCoverage]) -> Option<&UpdateCoverage> {
    let is_current = |update: &&UpdateCoverage| update.acknowledged && !update.superseded && !update.gone;
    updates.iter().rfind(is_current).or(updates.last())
}

/// Draws the full chart, with a row for each round in which the number of holders changed. `...` marks skipped rounds.
pub(super) fn full_chart(update: &UpdateCoverage, node_count: u32, round_length: Nanos) -> String {
    let mut text = format!("  {:>6}  {:>9}  {:>9}\n", "round", "at", "nodes");
    let mut previous_round = None;
    for round in rounds_to_show(&update.by_round, ROWS_MAX) {
        if previous_round.is_some_and(|previous| previous + 1 < round) {
            text += &format!("  {:>6}\n", "...");
        }
        previous_round = Some(round);
        let holders = update.by_round[round];
        let at = format_nanos((update.at + round_length * round as u64).0);
        let bar = bar(holders, node_count);
        text += format!("  {round:>6}  {at:>9}  {:>9}  {bar}", format_count(u64::from(holders))).trim_end();
        text.push('\n');
    }
    text
}

/// Draws a bar proportional to the fraction of replicas that hold the update. A nonzero fraction gets at least one column.
fn bar(holders: u32, node_count: u32) -> String {
    let columns = u64::from(holders) * BAR_COLUMNS / u64::from(node_count.max(1));
    "#".repeat(columns.max(u64::from(holders > 0)) as usize)
}

/// Selects the first round, the last round, and every round in which the number of holders changed. If that gives more than
/// `rows_max` rounds, returns an evenly spaced sample of them.
fn rounds_to_show(by_round: &[u32], rows_max: usize) -> Vec<usize> {
    let last = by_round.len().saturating_sub(1);
    let is_candidate = |&index: &usize| index == 0 || index == last || by_round[index] != by_round[index - 1];
    let candidates: Vec<usize> = (0..by_round.len()).filter(is_candidate).collect();
    if candidates.len() <= rows_max {
        return candidates;
    }
    (0..rows_max).map(|row| candidates[row * (candidates.len() - 1) / (rows_max - 1)]).collect()
}

#[cfg(test)]
mod tests {
    use super::rounds_to_show;

    #[test]
    fn charts_have_few_rows_and_include_both_ends() {
        assert_eq!(rounds_to_show(&[1, 4, 4, 4, 9], 20), [0, 1, 4]);
        assert_eq!(rounds_to_show(&[], 20), [0usize; 0]);
        let long: Vec<u32> = (0..1_000).collect();
        let shown = rounds_to_show(&long, 20);
        assert_eq!((shown.len(), shown[0], shown[19]), (20, 0, 999));
    }
}
