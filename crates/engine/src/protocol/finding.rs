//! The result of a check, as data. `quorate_harness::judge` makes findings, and turns them into text.

#![warn(missing_docs)]

use crate::base::id::{NodeId, OpId};
use crate::base::time::Time;
use crate::protocol::rules::CheckKind;

/// What a check concluded.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
#[non_exhaustive]
pub enum Status {
    /// The property holds in every case that the check saw.
    #[default]
    Held,
    /// The property is violated.
    Violated,
    /// The check could not decide.
    Undecided,
    /// The property does not hold yet, and the run ended too soon to tell whether it will.
    TooShort,
    /// The check does not apply to this run.
    NotJudged,
    /// The run had no case for the check to judge.
    NothingSeen,
    /// The property is violated, but the protocol does not promise it in this run.
    Unpromised,
    /// The property holds, although the protocol does not promise it in this run.
    HeldUnpromised,
}

impl Status {
    /// Whether the check has a verdict in this run: it held, was violated, or tried in vain to decide.
    pub fn is_judged(self) -> bool {
        matches!(self, Status::Held | Status::Violated) || self.is_undecided()
    }

    /// Whether the check applies to the run, but neither held nor was violated.
    pub fn is_undecided(self) -> bool {
        matches!(self, Status::Undecided | Status::TooShort)
    }

    /// The name in JSON reports.
    pub fn name(self) -> &'static str {
        match self {
            Status::Held => "held",
            Status::Violated => "violated",
            Status::Undecided => "undecided",
            Status::TooShort => "too-short",
            Status::NotJudged => "not-judged",
            Status::NothingSeen => "nothing-seen",
            Status::Unpromised => "unpromised",
            Status::HeldUnpromised => "held-unpromised",
        }
    }
}

/// The result of one check in one run. The default is a check that held.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// The name of the check.
    pub check: &'static str,
    /// The declared kind of the check.
    pub kind: CheckKind,
    /// The conclusion.
    pub status: Status,
    /// What the check saw, if it contradicts the property.
    pub evidence: String,
    /// Why the evidence does not decide the check, or why there is none.
    pub reason: String,
    /// Whether the evidence is that something has not happened yet, which a longer run may change.
    pub is_liveness: bool,
    /// The nodes in the evidence.
    pub nodes: Vec<NodeId>,
    /// The operations in the evidence.
    pub operations: Vec<OpId>,
    /// The times in the evidence.
    pub times: Vec<Time>,
    /// How many cases the check judged, such as answers or elections. `None` if it does not say.
    pub cases: Option<u64>,
    /// Whether the run is too short because a deadline that the protocol states has not passed.
    pub has_time_left: bool,
    /// The violation fails the run only because the scenario expects the check: it is not promised, or a fault prevents progress.
    pub is_excused: bool,
    /// The run is too short, and a longer one decides the check only if the clients stop before its end.
    pub needs_quiet_clients: bool,
    /// Only an obstacle or a crash excuses the violation. Further runs must tell whether that is its cause.
    pub is_obstructed: bool,
    /// If replicas have not converged: each live one, with a number that is equal for equal states.
    pub final_states: Vec<(NodeId, u64)>,
}

impl Finding {
    /// A property that is violated for good.
    pub fn violated(evidence: impl Into<String>) -> Finding {
        Finding { status: Status::Violated, evidence: evidence.into(), ..Finding::default() }
    }

    /// Something that must happen in the end, and has not. That fails a run only if no fault prevented it, and the run was long enough.
    pub fn stalled(evidence: impl Into<String>) -> Finding {
        Finding { is_liveness: true, ..Finding::violated(evidence) }
    }

    /// [`Finding::stalled`] if there is evidence, and otherwise a check that held.
    pub fn stalled_if(evidence: Option<String>) -> Finding {
        evidence.map(Finding::stalled).unwrap_or_default()
    }

    /// A check that could not decide.
    pub fn undecided(reason: impl Into<String>) -> Finding {
        Finding::default().because(Status::Undecided, reason)
    }

    /// A check that does not apply.
    pub fn not_judged(reason: impl Into<String>) -> Finding {
        Finding::default().because(Status::NotJudged, reason)
    }

    /// A check without any case to judge. `reason` says what the run lacks.
    pub fn nothing_seen(reason: impl Into<String>) -> Finding {
        Finding::default().because(Status::NothingSeen, reason).with_cases(0)
    }

    /// Changes the status, and keeps the evidence.
    #[must_use]
    pub fn because(self, status: Status, reason: impl Into<String>) -> Finding {
        Finding { status, reason: reason.into(), ..self }
    }

    /// Makes a violation unpromised if the run broke an assumption of the protocol. It then fails only a run that expects the check.
    ///
    /// ```
    /// # use quorate_engine::finding::{Finding, Status};
    /// let judge = |has_lost_disk: bool| {
    ///     Finding::violated("an acknowledged write is missing").unless(has_lost_disk.then_some("a disk was wiped"))
    /// };
    /// assert_eq!(judge(false).status, Status::Violated);
    /// assert_eq!(judge(true).status, Status::Unpromised);
    /// assert_eq!(judge(true).reason, "a disk was wiped");
    /// ```
    #[must_use]
    pub fn unless(self, broken_assumption: Option<impl ToString>) -> Finding {
        match broken_assumption {
            Some(reason) if self.is_refuted() => self.because(Status::Unpromised, reason.to_string()),
            _ => self,
        }
    }

    /// Like [`Finding::unless`], for an assumption that is costly to check.
    #[must_use]
    pub fn unless_with<R: ToString>(self, broken_assumption: impl FnOnce() -> Option<R>) -> Finding {
        if self.is_refuted() { self.unless(broken_assumption()) } else { self }
    }

    /// Like [`Finding::unless`], for an assumption that only liveness needs.
    #[must_use]
    pub fn stalled_unless(self, broken_assumption: Option<impl ToString>) -> Finding {
        if self.is_liveness { self.unless(broken_assumption) } else { self }
    }

    /// Makes a violation undecided if there is a doubt, such as heavy loss, under which a correct protocol may take any time.
    #[must_use]
    pub fn unless_in_doubt(self, doubt: Option<impl ToString>) -> Finding {
        match doubt {
            Some(reason) if self.status == Status::Violated => self.because(Status::Undecided, reason.to_string()),
            _ => self,
        }
    }

    /// If this check held, the result of a further test of the same property.
    ///
    /// ```
    /// # use quorate_engine::finding::Finding;
    /// let judge = |has_conflict: bool| {
    ///     let agreement = if has_conflict { Finding::violated("two values are decided") } else { Finding::default() };
    ///     agreement.or_else(|| Finding::stalled("n2 has not decided"))
    /// };
    /// // The first failure is the result.
    /// assert_eq!(judge(true).evidence, "two values are decided");
    /// assert_eq!(judge(false).evidence, "n2 has not decided");
    /// ```
    #[must_use]
    pub fn or_else(self, further_test: impl FnOnce() -> Finding) -> Finding {
        if self.status == Status::Held { further_test() } else { self }
    }

    /// Whether the status is [`Status::Violated`].
    pub fn is_violated(&self) -> bool {
        self.status == Status::Violated
    }

    /// Whether the check saw evidence against the property, and nothing has excused it.
    pub fn is_refuted(&self) -> bool {
        matches!(self.status, Status::Violated | Status::TooShort)
    }

    /// Adds a node to the evidence.
    #[must_use]
    pub fn on(mut self, node: NodeId) -> Finding {
        self.nodes.push(node);
        self
    }

    /// Adds an operation to the evidence.
    #[must_use]
    pub fn about(mut self, operation: OpId) -> Finding {
        self.operations.push(operation);
        self
    }

    /// Adds a time to the evidence.
    #[must_use]
    pub fn at(mut self, time: Time) -> Finding {
        self.times.push(time);
        self
    }

    /// States how many cases the check judged.
    #[must_use]
    pub fn with_cases(self, count: usize) -> Finding {
        Finding { cases: Some(count as u64), ..self }
    }
}
