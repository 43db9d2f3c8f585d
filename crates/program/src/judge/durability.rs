//! Tells when a history of registers cannot show whether a crash has lost writes: nobody read them before they were overwritten.

use super::Run;
use quorate_check::history::{Call, Operation};
use quorate_engine::collections::ChunkMap;
use quorate_engine::fault::Fault;
use quorate_engine::{NodeId, Time};
use quorate_harness::history::picoseconds;
use quorate_harness::metric_info::MetricInfo;

pub(super) const UNREAD_CRASHES: MetricInfo = MetricInfo::count(
    "crashes.unread",
    "For lin-kv: crashes of at least half of the servers after which no client read a key that was written before",
);

impl Run<'_> {
    pub(super) fn durability_metric(&self) -> Option<(&'static str, f64)> {
        if self.options.workload != "lin-kv" {
            return None;
        }
        let (faults, duties) = (self.outcome.faults(), &self.options.duties);
        let has_servers = duties.iter().any(|duty| duty.has_server());
        let holders =
            || (0..).map(NodeId).zip(duties).filter(|(_, duty)| duty.has_server() || !has_servers).map(|(node, _)| node);
        let is_major = |at: &Time| 2 * holders().filter(|node| !faults.is_up(*node, *at)).count() >= holders().count();
        let crashes = faults.changes().iter().filter(|(_, fault)| matches!(fault, Fault::Crash(..))).map(|(at, _)| *at);
        let mut crashes: Vec<Time> = crashes.filter(is_major).collect();
        crashes.dedup();
        Some((UNREAD_CRASHES.name, crashes.into_iter().filter(|at| self.is_unread(picoseconds(*at))).count() as f64))
    }

    /// Whether keys were written before the instant, and the next success on each of them, if any, overwrote it blindly.
    fn is_unread(&self, at: i64) -> bool {
        let successes = || self.history.operations.iter().filter(|operation| operation.is_ok());
        let is_earlier_write =
            |operation: &&Operation| operation.call != Call::Read && operation.response.is_some_and(|end| end <= at);
        let mut next_calls: ChunkMap<_, Option<&Call>> =
            successes().filter(is_earlier_write).map(|write| (write.key, None)).collect();
        for operation in successes().filter(|operation| operation.invoke > at) {
            next_calls.get_mut(&operation.key).into_iter().for_each(|next| _ = next.get_or_insert(&operation.call));
        }
        !next_calls.is_empty() && next_calls.values().all(|next| matches!(next, None | Some(Call::Write(_))))
    }
}
