//! The checks and metrics of `speculation`.

use super::message::{Fact, Write};
use super::node::Node;
use crate::log_audit::{Audited, ensure};
use quorate::judge::lost_disk;
use quorate::machine::{Request, Response};
use quorate::measurements::ratio;
use quorate::prelude::*;
use quorate_engine::time::seconds;

pub(super) const SERIAL_COMMITS: CheckInfo = CheckInfo::new(
    "serial-commits",
    "the store's disk has each acknowledged transaction once, and each commit adds its amount to the one before",
);

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    report.judge_first([(SERIAL_COMMITS, serial_commits(run))]);
    report.excuse_all(lost_disk(&report.outcome));
    report.metrics = measure(run, report);
}

fn serial_commits(run: &RunView<'_, Node>) -> Audited {
    let (mut values, mut committed) = (ChunkMap::new(), ChunkSet::new());
    for &(_, Write { state, key, operation }) in &run.monitor.0 {
        let (index, old, new) = (operation.index(), values.insert(key, state.value).unwrap_or(0), state.value);
        let amount = match run.client_calls.get(index) {
            Some(&(Request::Add(requested, amount), _)) if requested == key => amount,
            _ => return Err(format!("operation {index} changed key {key}, but no client asked for that")),
        };
        ensure!(committed.insert(index), "operation {index} was committed twice");
        ensure!(
            old.wrapping_add(amount) == new,
            "operation {index} adds {amount} to key {key}, but changed it from {old} to {new}"
        );
    }
    for (index, _) in run.client_calls.iter().enumerate().filter(|(_, (_, response))| *response == Some(Response::Done)) {
        ensure!(committed.contains(&index), "operation {index} was acknowledged, but is not on the store's disk");
    }
    Ok(())
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, report: &Report) -> Measurements {
    let (mut finished, mut conflicts, mut right, mut ahead, mut wasted_sec) = (0, 0, 0, 0, 0.0);
    for (_, _, fact) in run.facts {
        match *fact {
            Fact::Finished { ran_ahead, had_conflict } => {
                finished += 1;
                conflicts += u64::from(had_conflict);
                right += u64::from(ran_ahead != had_conflict);
                ahead += u64::from(ran_ahead);
            }
            Fact::RolledBack { wasted, .. } => wasted_sec += seconds(wasted),
            Fact::RanAhead { .. } => {}
        }
    }
    /// Share of the finished transactions whose cached value was replaced before they committed
    share!("speculation.conflicts", ratio(conflicts, finished));
    /// Share of the finished transactions whose prediction was right
    share!("speculation.accuracy", ratio(right, finished));
    /// Share of the finished transactions that began without a lock
    share!("speculation.ran_ahead", ratio(ahead, finished));
    /// Attempts whose work was discarded
    fact_count!("speculation.rollbacks", &report.outcome, "rolled-back");
    /// Time for discarded work and for rollbacks, per finished transaction
    #[total]
    seconds!("speculation.wasted", (finished > 0).then(|| wasted_sec / finished as f64));
    /// Transactions that live workers had not finished at the end
    count!("speculation.open", run.live().map(|(_, node)| node.worker.open_count()).sum::<usize>());
}
