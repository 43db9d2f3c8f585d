//! Counts what a statistic over many runs rests on, and what it leaves out.

use super::caveats::runs_among;
use super::phase::FixedFaults;
use super::unanswered::{Unanswered, refused_percent};
use quorate_engine::Nanos;
use quorate_scenario::omissions::{LIMITS, Limit, Omission, SHARES, Share, note_on};
use quorate_scenario::reading::Reading;
use quorate_scenario::statistics::LatencyScope;

/// A smaller share of unfinished waits is not reported. The end of a run usually cuts off a few.
const UNFINISHED_SHARE_MIN: f64 = 0.05;

/// A share over the runs that have it.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
struct PooledShare {
    runs: u64,
    count: u64,
    total: u64,
}

impl PooledShare {
    fn add(&mut self, other: PooledShare) {
        self.runs += other.runs;
        self.count += other.count;
        self.total += other.total;
    }
}

/// Each count is one of runs, unless it says otherwise.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub struct Coverage {
    pub runs: u64,
    /// The value is *never*.
    pub never: u64,
    /// A statistic that falls on those runs exceeds this. Meaningless unless there are any.
    pub exceeded: Option<f64>,
    /// The run has a number, but its formula has taken a value that is *never* as infinite.
    pub(crate) compared_never: u64,
    /// A condition has a value although one of its metrics is undefined.
    pub(crate) incomplete: u64,
    pub(crate) undecided: u64,
    pub undefined: u64,
    /// The most by which a value that is an upper bound may be too high.
    resolution: Nanos,
    /// In the order of [`LIMITS`].
    limits: [u64; LIMITS.len()],
    /// The runs with waits that outlasted them, those waits, and all waits of those runs.
    waits: PooledShare,
    oldest_wait: Option<Nanos>,
    /// In the order of [`SHARES`].
    shares: [PooledShare; SHARES.len()],
    /// Only for a latency: the operations of all runs that it omits, if they are many.
    pub unanswered: Option<Unanswered>,
    /// Only for a latency: the percentage of refusals among the answers, if it is large.
    pub(crate) refused: Option<f64>,
    /// The faults whose fixed time biases the statistic, and the runs of the points at which it does.
    pub(super) biased: Option<(FixedFaults, u64)>,
}

impl Coverage {
    pub(crate) fn complete(runs: u64) -> Coverage {
        Coverage { runs, ..Coverage::default() }
    }

    pub(crate) fn without_operations(self) -> Coverage {
        Coverage { unanswered: None, refused: None, ..self }
    }

    pub(crate) fn add_run(&mut self, reading: Reading) {
        self.runs += 1;
        match reading {
            Reading::Number(_) => {}
            Reading::Never(exceeded) => self.add_never(1, exceeded),
            Reading::Undefined | Reading::NoTime => self.undefined += 1,
        }
    }

    fn add_never(&mut self, count: u64, exceeded: Option<f64>) {
        self.exceeded = if self.never == 0 { exceeded } else { self.exceeded.zip(exceeded).map(|(one, other)| one.min(other)) };
        self.never += count;
    }

    /// Counts the marks of one run. Those that several metrics of a formula share count once.
    pub(crate) fn add_omissions(&mut self, omissions: impl Iterator<Item = Omission>) {
        let before = *self;
        for omission in omissions {
            match omission {
                Omission::UpperBound(resolution) => self.resolution = self.resolution.max(resolution),
                Omission::Limit(limit) => self.limits[limit as usize] = before.limits[limit as usize] + 1,
                Omission::UnfinishedWaits { count, total, oldest } if self.waits == before.waits => {
                    self.add_waits(PooledShare { runs: 1, count, total }, oldest)
                }
                Omission::Share(Share { kind, count, total }) if self.shares[kind as usize] == before.shares[kind as usize] => {
                    self.shares[kind as usize].add(PooledShare { runs: 1, count, total })
                }
                Omission::UnfinishedWaits { .. } | Omission::Share(_) => {}
            }
        }
    }

    fn add_waits(&mut self, waits: PooledShare, oldest: Option<Nanos>) {
        self.waits.add(waits);
        self.oldest_wait = self.oldest_wait.max(oldest);
    }

    /// Notes what a latency omits and includes. `total_of` sums a metric over the runs.
    pub(crate) fn add_operations(&mut self, scope: LatencyScope, total_of: impl Fn(&str) -> f64) {
        self.unanswered = Unanswered::in_scope(scope, &total_of);
        let [ok, refused] = ["ops.ok", "ops.refused"].map(|name| total_of(name) / self.runs as f64);
        self.refused = refused_percent(ok, refused);
    }

    /// Adds the runs of another point, without their operations.
    pub(crate) fn merge(&mut self, other: &Coverage) {
        if other.never > 0 {
            self.add_never(other.never, other.exceeded);
        }
        self.runs += other.runs;
        self.compared_never += other.compared_never;
        self.incomplete += other.incomplete;
        self.undecided += other.undecided;
        self.undefined += other.undefined;
        self.resolution = self.resolution.max(other.resolution);
        self.limits.iter_mut().zip(other.limits).for_each(|(count, more)| *count += more);
        self.add_waits(other.waits, other.oldest_wait);
        self.shares.iter_mut().zip(other.shares).for_each(|(share, more)| share.add(more));
        if let Some((faults, runs)) = other.biased {
            let (known, known_runs) = self.biased.unwrap_or((faults, 0));
            // A range that is shorter than a period leaves the bias in place.
            self.biased = Some((if faults.period > known.period { faults } else { known }, known_runs + runs));
        }
    }

    pub(crate) fn unfinished(&self) -> u64 {
        self.never + self.compared_never
    }

    pub(crate) fn is_lower_bound(&self) -> bool {
        self.limits[Limit::LowerBound as usize] > 0
    }

    /// Whether every run has a number of its own, so that no rule for missing values applies.
    pub(crate) fn is_complete(&self) -> bool {
        self.unfinished() + self.incomplete + self.undecided + self.undefined == 0
    }

    /// The clause on the unfinished runs. `is_ranked` says whether the statistic counts them.
    pub(crate) fn remark_on_unfinished(&self, is_ranked: bool) -> Option<String> {
        let treatment = if is_ranked { "ranked above every number" } else { "left out" };
        (self.unfinished() > 0).then(|| format!("{} unfinished, and {treatment}", runs_among(self.unfinished(), self.runs)))
    }

    /// One clause for each other thing that is amiss.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let counted = [
            (self.undecided, "undecided, and counted as not holding"),
            (self.undefined, if self.undefined == self.runs { "without a value" } else { "without a value, and left out" }),
            (self.incomplete, "counted although a metric has no value, with a missing time as infinite"),
        ];
        let counted = counted.into_iter().filter(|(count, _)| *count > 0);
        let mut remarks: Vec<String> =
            counted.map(|(count, words)| format!("{} {words}", runs_among(count, self.runs))).collect();
        let limits = LIMITS.iter().zip(self.limits).map(|((limit, ..), runs)| (runs, Omission::Limit(*limit)));
        let shares = SHARES.iter().zip(self.shares);
        let shares =
            shares.map(|(&(kind, ..), PooledShare { runs, count, total })| (runs, Omission::Share(Share { kind, count, total })));
        for (runs, omission) in limits.chain(shares).filter(|(runs, _)| *runs > 0) {
            remarks.push(self.scope_of(runs) + &note_on(omission));
        }
        remarks.extend((self.resolution > 0).then(|| note_on(Omission::UpperBound(self.resolution))));
        let PooledShare { runs, count, total } = self.waits;
        let oldest = self.oldest_wait;
        if count > 0 && (oldest.is_some() || count as f64 >= UNFINISHED_SHARE_MIN * total as f64) {
            remarks.push(self.scope_of(runs) + &note_on(Omission::UnfinishedWaits { count, total, oldest }));
        }
        remarks.extend(self.unanswered.map(|unanswered| format!("the latency {unanswered}")));
        remarks
            .extend(self.refused.map(|percent| format!("the latency includes refusals, which are {percent} % of the answers")));
        remarks.extend(self.remark_on_phase());
        remarks
    }

    /// The clause on faults whose fixed time biases the statistic.
    pub fn remark_on_phase(&self) -> Option<String> {
        self.biased.map(|(faults, runs)| self.scope_of(runs) + &faults.note())
    }

    /// The start of a remark that is about only so many of the runs.
    fn scope_of(&self, runs: u64) -> String {
        if runs < self.runs { format!("in {}, ", runs_among(runs, self.runs)) } else { String::new() }
    }
}
