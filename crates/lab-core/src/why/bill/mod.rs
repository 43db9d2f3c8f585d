//! The bill of a latency: the items of its critical path, which add up to it exactly. `docs/latency.md` describes them.

mod losses;
mod path;
mod print;
mod subject;
mod waits;
mod words;

pub use print::PathSegment;
pub use subject::BillSubject;
pub(crate) use subject::ConvergenceStart;

use path::{Item, critical_path};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::trace::TracedOperation;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::WaitGraph;
use quorate_engine::{Nanos, NodeId};
use quorate_run::run::RunFailure;
use quorate_run::run::logged::{LoggedRun, record_whole_seed};
use quorate_run::value::NoteKind;
use quorate_scenario::plan::Plan;
use std::cmp::Reverse;
use waits::{Wait, list_waits};
use words::Words;

/// A finished run with its wait graph.
pub struct BilledRun<'p> {
    run: LoggedRun<'p>,
    describe_request: fn(&TracedOperation) -> String,
}

/// The critical paths of one wait, or of several.
pub struct Bill<'r> {
    words: Words<'r>,
    subject: &'r BillSubject,
    /// The number of waits that the bill adds up.
    count: u64,
    /// The number of finished waits from which they were chosen.
    finished_count: u64,
    unfinished_count: u64,
    /// The largest first.
    totals: Vec<Total>,
    /// The longest wait of the bill, whose items are `path`.
    longest: Wait,
    path: Vec<Item>,
}

/// All items of one kind and name.
struct Total {
    example: Item,
    duration: u128,
    count: u64,
    /// Set if all items are at one node.
    node: Option<NodeId>,
}

impl<'p> BilledRun<'p> {
    /// Names the options that made work wait, which a path shows only as a wait for other work.
    pub fn limits(&self) -> Vec<String> {
        self.run.caveats.only(NoteKind::LimitedByOption).lines()
    }

    /// `plan` must have drawn the values of this seed.
    ///
    /// # Errors
    /// Like [`quorate_run::run::run_seed`].
    pub fn new(plan: &'p Plan, seed: u64, describe_request: fn(&TracedOperation) -> String) -> Result<BilledRun<'p>, RunFailure> {
        record_whole_seed(plan, seed, |settings| settings.records_waits = true).map(|run| BilledRun { run, describe_request })
    }

    /// # Errors
    /// Returns the reason if the run has no such wait.
    pub fn bill<'r>(&'r self, subject: &'r BillSubject) -> Result<Bill<'r>, String> {
        let run = &self.run;
        let graph = run.trace.wait_graph().ok_or_else(|| {
            let millions = WaitGraph::STEPS_MAX / 3_000_000;
            format!("a bill covers about {millions} million messages at most; use a shorter duration or fewer nodes")
        })?;
        let (mut waits, unfinished_count) = list_waits(run, graph, &subject.source)?;
        waits.compact_sort_by_key(|wait| (wait.until.since(wait.from), Reverse(wait.end)));
        let (selected, words) = (subject.part.select(&waits), Words { run, graph, describe_request: self.describe_request });
        let (mut totals, mut path) = (ChunkMap::<(Delay, Option<&str>), Total>::new(), Vec::new());
        for wait in selected {
            path = critical_path(graph, &run.outcome.operations, wait.followed, wait.from, wait.end);
            let sum: Nanos = path.iter().map(Item::duration).sum();
            assert_eq!(sum, wait.until.since(wait.from), "the items of {wait:?} do not add up: {path:?}");
            for item in &path {
                let first = Total { example: *item, duration: 0, count: 0, node: Some(item.node) };
                let total = totals.entry((item.delay, words.name(item))).or_insert(first);
                total.duration += u128::from(item.duration());
                total.count += 1;
                total.node.take_if(|node| *node != item.node);
            }
        }
        let mut totals: Vec<Total> = totals.into_values().collect();
        totals.compact_sort_by_key(|total| Reverse(total.duration));
        let (count, finished_count) = (selected.len() as u64, waits.len() as u64);
        Ok(Bill { words, subject, count, finished_count, unfinished_count, totals, longest: selected[selected.len() - 1], path })
    }
}
