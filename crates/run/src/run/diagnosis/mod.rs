//! Finds why a run was slow or costly, and the keys that decide it. `docs/cost-reports.md` lists the symptoms.
//!
//! These symptoms have thresholds:
//!
//! - `duelling-candidates`: a connected majority had no leader for five of the longest election timeouts.
//! - `busy-disk`: a disk has at least 20 forced writes, which wait more than twice as long as they take. A disk that is busy for
//!   80 % of the measurement window also counts in two cases. In the first, group commit is off, and an operation takes longer
//!   than three writes. In the second, the run is overloaded or fails a tenth of its operations, and the longest write takes
//!   over half the mean latency.
//! - `busy-host`, `busy-link`: a host, link or interface is busy for 90 % of the window. A link or interface also counts if its
//!   full queue drops at least 20 messages and at least 5 % as many as it serves, or more than it serves.
//! - `full-pipeline`: the run is overloaded, and no resource, timeout or election explains it.
//! - `limiting-option`: waits for a pipeline, a window, `linger` or a backoff make up a tenth of the time of all operations. A
//!   pipeline that fills behind a bottleneck or during an outage does not count.
//! - `limited-tail`: such waits are shorter, but hit one operation in a hundred, and last a tenth of `op.latency_p99` on average.
//! - `overridden-timeout`: repeats waited for that tenth, and 1.5 times as long as an interval that the scenario has changed.
//! - `above-closed-form`: `messages.vs_formula` exceeds 1.1. The line names each cause of at least 15 % of the excess. Without a
//!   known cause, the symptom is `unexplained-cost`.
//! - `early-repeats`: at least 10 needless retries exceed a tenth of the protocol's own messages, or are such a cause. The
//!   symptom is `reordering` if other messages prompted them, over unordered links with jitter.
//! - `resent-backlog`: retries after a loss, and messages lost to partitions and crashes, each reach both 10,000 and the number
//!   of the protocol's own messages.
//!
//! A flag is named only if the protocol has it and it is off. A round trip is twice the median delay of the run's messages. To
//! explain needless retries or failed operations, a report also tries a round trip with a forced write, and a *slow* one: twice
//! the 95th percentile.

mod limits;
mod messages;
mod options;
mod resources;
mod timeouts;

use super::RunReport;
use crate::value::NoteKind;
use options::TunedOptions;
use quorate_engine::outcome::Outcome;
use quorate_scenario::expect::RunResults;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Symptom {
    FullDisk,
    ShortTimeout,
    DuellingCandidates,
    BusyDisk,
    BusyHost,
    BusyLink,
    FullPipeline,
    LimitingOption,
    LimitedTail,
    OverriddenTimeout,
    AboveClosedForm,
    /// Like `AboveClosedForm`, but no known cause accounts for the excess.
    UnexplainedCost,
    EarlyRepeats,
    Reordering,
    ResentBacklog,
}

impl Symptom {
    /// Such a symptom is also a caveat of its run, so that tables and figures mark the values that it moves.
    pub(crate) fn caveat(self) -> Option<NoteKind> {
        match self {
            Symptom::LimitingOption | Symptom::OverriddenTimeout => Some(NoteKind::LimitedByOption),
            Symptom::LimitedTail => Some(NoteKind::LimitedTail),
            Symptom::EarlyRepeats | Symptom::Reordering => Some(NoteKind::NeedlessRetries),
            _ => None,
        }
    }

    /// The name in JSON, and the label in text.
    pub(crate) fn names(self) -> (&'static str, &'static str) {
        match self {
            Symptom::FullDisk => ("full-disk", "Disk full"),
            Symptom::ShortTimeout => ("short-timeout", "Timeout"),
            Symptom::DuellingCandidates => ("duelling-candidates", "Elections"),
            Symptom::BusyDisk => ("busy-disk", "Bottleneck"),
            Symptom::BusyHost => ("busy-host", "Bottleneck"),
            Symptom::BusyLink => ("busy-link", "Bottleneck"),
            Symptom::FullPipeline => ("full-pipeline", "Bottleneck"),
            Symptom::LimitingOption => ("limiting-option", "Limit"),
            Symptom::LimitedTail => ("limited-tail", "Limit"),
            Symptom::OverriddenTimeout => ("overridden-timeout", "Limit"),
            Symptom::AboveClosedForm => ("above-closed-form", "Excess"),
            Symptom::UnexplainedCost => ("unexplained-cost", "Excess"),
            Symptom::EarlyRepeats => ("early-repeats", "Retries"),
            Symptom::Reordering => ("reordering", "Retries"),
            Symptom::ResentBacklog => ("resent-backlog", "Retries"),
        }
    }
}

/// One line of a report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Diagnosis {
    pub(crate) symptom: Symptom,
    pub(crate) text: String,
    /// The keys that the text names, with their full paths.
    pub(crate) keys: Vec<String>,
    /// The short report omits a cost that is to be expected: that of faults, or of the start of a very short run.
    pub(crate) is_expected: bool,
}

impl Diagnosis {
    fn new(symptom: Symptom, text: String, keys: Vec<String>) -> Diagnosis {
        Diagnosis { symptom, text, keys, is_expected: false }
    }
}

/// The runs of one plan that have a symptom.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DiagnosedRuns {
    pub(crate) count: u64,
    pub(crate) first_seed: u64,
    pub(crate) first: Diagnosis,
}

/// The diagnoses of any number of runs, in the order of the symptoms.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct DiagnosisTally(pub(crate) Vec<DiagnosedRuns>);

impl DiagnosisTally {
    /// Empty for a run of a swarm, whose seeds provoke such symptoms on purpose.
    pub fn of(run: &RunReport<'_>) -> DiagnosisTally {
        if is_of_swarm(run) {
            return DiagnosisTally::default();
        }
        DiagnosisTally(run.diagnoses().into_iter().map(|first| DiagnosedRuns { count: 1, first_seed: run.seed, first }).collect())
    }

    /// Adds the runs of later seeds.
    pub fn add(&mut self, later: DiagnosisTally) {
        let key = |runs: &DiagnosedRuns| (runs.first.symptom, runs.first.is_expected);
        for runs in later.0 {
            match self.0.binary_search_by_key(&key(&runs), key) {
                Ok(index) => self.0[index].count += runs.count,
                Err(index) => self.0.insert(index, runs),
            }
        }
    }
}

impl RunReport<'_> {
    /// Causes come before their consequences. Empty for a healthy run.
    pub(crate) fn diagnoses(&self) -> Vec<Diagnosis> {
        if let Some(result) = self.as_drawn(|run| run.diagnoses()) {
            return result;
        }
        let options = TunedOptions::new(self.plan, self.seed);
        let mut found = Vec::new();
        found.extend(resources::full_disks(self, &options));
        found.extend(timeouts::short_timeouts(self, &options).or_else(|| timeouts::duelling_candidates(self, &options)));
        found.extend(resources::busy_disk(self, &options));
        found.extend(resources::busy_host(self));
        found.extend(resources::busy_link(self));
        if found.is_empty() {
            found.extend(resources::full_pipeline(self, &options));
        }
        found.extend(limits::limiting_option(self, &options, !found.is_empty()));
        found.extend(limits::overridden_timeout(self, &options));
        found.extend(messages::diagnose(self, &options));
        found
    }

    /// The diagnoses of options and retries that move a value by over a tenth.
    pub(crate) fn causes_of_marks(&self) -> Vec<Diagnosis> {
        let is_wasteful = messages::is_wasteful(&self.outcome);
        if is_of_swarm(self) || !is_wasteful && !limits::may_be_limited(self) {
            return Vec::new();
        }
        let marks =
            |found: &Diagnosis| found.symptom.caveat().is_some_and(|kind| is_wasteful || kind != NoteKind::NeedlessRetries);
        self.diagnoses().into_iter().filter(|found| !found.is_expected && marks(found)).collect()
    }
}

fn is_of_swarm(run: &RunReport<'_>) -> bool {
    run.plan.draws.is_some() || run.plan.is_drawn || run.plan.nemesis.is_some()
}

fn has_faults(outcome: &Outcome) -> bool {
    !outcome.faults().episodes().is_empty()
}

fn fails_without_faults(run: &RunReport<'_>) -> bool {
    !has_faults(&run.outcome) && run.metric("availability").is_some_and(|share| share < 0.9)
}
