//! A *caveat* says that a run was not the experiment that its scenario describes, such as a crash that found no leader.

use quorate_scenario::metrics::Trait;
use quorate_scenario::metrics::headlines::{IDLE_BYTES, IDLE_MESSAGES};
use quorate_scenario::numbers::{count_with_noun, format_count};
use serde_json::{Value, json};

/// Follows a value that has a caveat, and begins the line that explains it.
pub const MARK: &str = "*";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum CaveatKind {
    EndedEarly,
    CutShort,
    /// Only stored results have this. A class whose nodes share memory is now refused.
    SharedMemory,
    FaultWithoutEffect,
    TriggerWithoutEffect,
    StepWithoutEffect,
    /// The scenario has asked for this, so it matters only to a measure that takes `duration` for the length of the run.
    StoppedAtConvergence,
    UnknownEffects,
    UnknownEnd,
    ProbeTraffic,
    LimitedByOption,
    LimitedTail,
    NeedlessRetries,
    Unjudged,
}

const NAMES: [(CaveatKind, &str); 14] = [
    (CaveatKind::EndedEarly, "ended-early"),
    (CaveatKind::CutShort, "cut-short"),
    (CaveatKind::SharedMemory, "shared-memory"),
    (CaveatKind::FaultWithoutEffect, "fault-without-effect"),
    (CaveatKind::TriggerWithoutEffect, "trigger-without-effect"),
    (CaveatKind::StepWithoutEffect, "step-without-effect"),
    (CaveatKind::StoppedAtConvergence, "stopped-at-convergence"),
    (CaveatKind::UnknownEffects, "unknown-effects"),
    (CaveatKind::UnknownEnd, "unknown-end"),
    (CaveatKind::ProbeTraffic, "probe-traffic"),
    (CaveatKind::LimitedByOption, "limited-by-option"),
    (CaveatKind::LimitedTail, "limited-tail"),
    (CaveatKind::NeedlessRetries, "needless-retries"),
    (CaveatKind::Unjudged, "unjudged"),
];

/// What a value rests on, as far as that decides which caveats concern it.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Concern {
    pub uses_duration: bool,
    has_traffic: bool,
    /// Whether it has a metric that is no cost.
    has_service: bool,
    pub(crate) has_tail: bool,
}

impl Concern {
    /// That of all values of a run that are not computed from `duration`.
    pub const ANY: Concern = Concern { uses_duration: false, has_traffic: true, has_service: true, has_tail: true };

    pub fn of_metrics<'m>(mut names: impl Iterator<Item = &'m str> + Clone) -> Concern {
        Concern {
            uses_duration: false,
            has_traffic: names.clone().any(|name| Trait::Traffic.is_of(name)),
            has_tail: names.clone().any(|name| Trait::Tail.is_of(name)),
            has_service: names.any(|name| !Trait::Cost.is_of(name) && ![IDLE_MESSAGES, IDLE_BYTES].contains(&name)),
        }
    }

    pub fn any(uses_duration: bool) -> Concern {
        Concern { uses_duration, ..Concern::ANY }
    }
}

impl CaveatKind {
    /// The name in JSON and in the rows of a sweep.
    pub(crate) fn name(self) -> &'static str {
        NAMES.iter().find(|(kind, _)| *kind == self).expect("every kind has a name").1
    }

    pub(crate) fn from_name(name: &str) -> Option<CaveatKind> {
        NAMES.iter().find(|(_, known)| *known == name).map(|(kind, _)| *kind)
    }

    pub(crate) fn concerns(self, value: Concern) -> bool {
        match self {
            CaveatKind::StoppedAtConvergence | CaveatKind::UnknownEnd => value.uses_duration,
            CaveatKind::LimitedByOption => value.has_service,
            CaveatKind::LimitedTail => value.has_tail,
            CaveatKind::NeedlessRetries => value.has_traffic,
            _ => true,
        }
    }

    fn clause(self) -> &'static str {
        match self {
            CaveatKind::EndedEarly => "a violation ended the run early",
            CaveatKind::CutShort => quorate_scenario::expect::checks::CUT_SHORT,
            CaveatKind::SharedMemory => "handlers changed an object that all nodes share; give each node its own, in self",
            CaveatKind::FaultWithoutEffect => "a planned fault had no effect",
            CaveatKind::TriggerWithoutEffect => "a planned fault had no effect, because its trigger never fired",
            CaveatKind::LimitedByOption => "an option limited the run",
            CaveatKind::LimitedTail => "an option held up the slowest operations",
            CaveatKind::NeedlessRetries => "needless retries raised the traffic",
            CaveatKind::Unjudged => {
                "no history or final state was judged, so answers may be wrong; a violation during the run still fails it"
            }
            CaveatKind::StepWithoutEffect => "a step had no effect",
            CaveatKind::ProbeTraffic => "probes made the nodes send messages, which count as traffic and may have spread updates",
            CaveatKind::StoppedAtConvergence => {
                "convergence ended the run before its duration; write time.simulated for the length of a run"
            }
            CaveatKind::UnknownEffects => {
                "it is unknown whether all faults and steps had an effect: an earlier release stored them"
            }
            CaveatKind::UnknownEnd => "it is unknown whether the run lasted for its duration: an earlier release stored them",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunCaveat {
    pub(crate) kind: CaveatKind,
    /// Names the faults, the steps or the check. May be empty.
    pub(crate) detail: String,
}

impl RunCaveat {
    pub(crate) fn plain(kind: CaveatKind) -> RunCaveat {
        RunCaveat { kind, detail: String::new() }
    }
}

/// The runs that have one kind of caveat.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Occurrences {
    count: u64,
    first_seed: u64,
    first: RunCaveat,
}

/// The caveats of some runs, in the order of their kinds.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Caveats {
    runs: u64,
    kinds: Vec<Occurrences>,
}

impl Caveats {
    /// Adds the run of a later seed.
    pub fn add_run(&mut self, seed: u64, caveats: &[RunCaveat]) {
        self.runs += 1;
        caveats.iter().for_each(|caveat| self.count(caveat, 1, seed));
    }

    /// Adds the runs of another point.
    pub(crate) fn merge(&mut self, other: &Caveats) {
        self.runs += other.runs;
        other.kinds.iter().for_each(|runs| self.count(&runs.first, runs.count, runs.first_seed));
    }

    fn count(&mut self, caveat: &RunCaveat, count: u64, seed: u64) {
        match self.kinds.binary_search_by_key(&caveat.kind, |runs| runs.first.kind) {
            Ok(index) => self.kinds[index].count += count,
            Err(index) => self.kinds.insert(index, Occurrences { count, first_seed: seed, first: caveat.clone() }),
        }
    }

    pub fn concerning(&self, value: Concern) -> Caveats {
        self.filter(|kind| kind.concerns(value))
    }

    pub fn only(&self, wanted: CaveatKind) -> Caveats {
        self.filter(|kind| kind == wanted)
    }

    fn filter(&self, is_kept: impl Fn(CaveatKind) -> bool) -> Caveats {
        Caveats { runs: self.runs, kinds: self.kinds.iter().filter(|runs| is_kept(runs.first.kind)).cloned().collect() }
    }

    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty()
    }

    /// One line for each kind, such as `in 22 of 40 runs, a step had no effect (seed 1: …)`.
    pub fn lines(&self) -> Vec<String> {
        self.kinds.iter().map(|runs| self.line(runs)).collect()
    }

    /// Like [`Caveats::lines`], without the examples, for a figure.
    pub fn short_lines(&self) -> Vec<String> {
        self.kinds.iter().map(|runs| self.short_line(runs)).collect()
    }

    fn short_line(&self, runs: &Occurrences) -> String {
        let clause = runs.first.kind.clause();
        if self.runs == 1 { clause.to_string() } else { format!("in {}, {clause}", runs_among(runs.count, self.runs)) }
    }

    fn line(&self, runs: &Occurrences) -> String {
        match runs.first.detail.as_str() {
            "" => self.short_line(runs),
            detail if self.runs == 1 => format!("{} ({detail})", self.short_line(runs)),
            detail => format!("{} (seed {}: {detail})", self.short_line(runs), runs.first_seed),
        }
    }

    pub fn to_json(&self) -> Value {
        let entry = |runs: &Occurrences| json!({ "kind": runs.first.kind.name(), "runs": runs.count, "first_seed": runs.first_seed, "text": self.line(runs) });
        self.kinds.iter().map(entry).collect()
    }
}

/// Such as `19 of 40 runs`.
pub(crate) fn runs_among(count: u64, runs: u64) -> String {
    format!("{} of {}", format_count(count), count_with_noun(runs, "run"))
}
