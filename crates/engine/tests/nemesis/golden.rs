//! Compares a random fault schedule with a golden file. Published results depend on schedules, so a change needs a reason.

use super::common::{all_kinds, nemesis_until, plain_context};
use quorate_engine::id::NodeSet;
use quorate_engine::nemesis::{Nemesis, NemesisContext};
use quorate_engine::time::SECOND;

#[test]
fn schedules_match_golden_values() {
    let regions = [NodeSet::range(0, 3), NodeSet::range(3, 5)];
    let context = NemesisContext { regions: &regions, ..plain_context(5) };
    let nemesis = Nemesis { swarm: true, max_unavailable: Some(2), ..nemesis_until(10 * SECOND, all_kinds(5)) };
    let lines: Vec<String> =
        nemesis.schedule(42, &[], &context).iter().map(|entry| format!("{} {}\n", entry.at.0, entry.fault)).collect();
    assert_eq!(lines.concat(), include_str!("golden.txt"), "{}", lines.concat());
}
