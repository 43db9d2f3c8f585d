//! The checks of a protocol, as `#[derive(Checks)]` declares them.

#![warn(missing_docs)]

use crate::protocol::actions::ActionCheck;
use crate::protocol::actor::Actor;
use crate::protocol::monitor::Monitor;
use std::any::Any;

/// The name and description of a check.
#[derive(Clone, Copy, Debug)]
pub struct CheckInfo {
    /// The name in expectations and reports.
    pub name: &'static str,
    /// The property that the check verifies.
    pub summary: &'static str,
    /// What a violation means.
    pub kind: CheckKind,
}

/// What the violation of a check means.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum CheckKind {
    /// Each finding says whether it is about liveness. A longer run may undo a violation that no monitor has seen.
    #[default]
    General,
    /// No later event undoes a violation.
    Safety,
    /// The check is about service in time, which no protocol promises.
    Progress,
    /// A violation is waste, and no harm.
    Cost,
    /// The check is about the user's code itself, and a violation ends the run.
    Conduct,
    /// A violation is a step that leads to harm. Reports list it after the harm.
    Action,
    /// The protocol gave only a verdict, which does not say whether it is about liveness.
    Unstated,
}

impl CheckKind {
    /// Reports list checks in ascending order of rank.
    pub fn rank(self) -> u8 {
        u8::from(self == CheckKind::Action)
    }
}

impl CheckInfo {
    /// Declares a check. `summary` states the property, such as `no id is issued twice`.
    pub const fn new(name: &'static str, summary: &'static str) -> CheckInfo {
        CheckInfo { name, summary, kind: CheckKind::General }
    }

    /// The same check with another kind.
    #[must_use]
    pub const fn of_kind(self, kind: CheckKind) -> CheckInfo {
        CheckInfo { kind, ..self }
    }
}

/// An enum that derives `Checks`, with one variant for each check of the protocol `A`.
pub trait Checks<A: Actor> {
    /// The value for [`Actor::RULES`].
    const ALL: Rules<A>;
}

/// The checks of a protocol, each with its judge. Only `#[derive(Checks)]` builds this.
pub struct Rules<A: Actor> {
    /// The name of the enum.
    #[doc(hidden)]
    pub source: &'static str,
    /// The checks that the monitor judges, or the end of the run.
    #[doc(hidden)]
    pub checks: &'static [CheckInfo],
    #[doc(hidden)]
    pub monitored: &'static [&'static str],
    #[doc(hidden)]
    pub actions: &'static [ActionCheck<A>],
    #[doc(hidden)]
    pub timed: &'static [&'static str],
    /// How to judge a finished run. The type belongs to the harness, which this crate cannot name.
    #[doc(hidden)]
    pub judging: &'static dyn Any,
}

impl<A: Actor> Rules<A> {
    pub(crate) const NONE: Rules<A> = Rules { source: "", checks: &[], monitored: &[], actions: &[], timed: &[], judging: &() };
}

/// All checks of a protocol's messages and replies.
pub(crate) fn action_checks<A: Actor>() -> impl Iterator<Item = &'static ActionCheck<A>> {
    A::RULES.actions.iter().chain(A::ACTION_CHECKS)
}

/// The names of those [`action_checks`] that are invariants, or of the others.
pub fn action_check_names<A: Actor>(of_invariants: bool) -> Vec<&'static str> {
    // A loop compiles faster than iterators, and this is compiled for each protocol.
    let mut names = Vec::new();
    for check in action_checks::<A>() {
        if check.is_invariant() == of_invariants {
            names.push(check.name());
        }
    }
    names
}

/// All checks that a protocol's monitor judges. A monitor that several protocols share may list the same checks as the rules.
pub fn monitored_checks<A: Actor>() -> Vec<&'static str> {
    union(A::RULES.monitored, A::Monitor::PROPERTIES)
}

fn union(first: &[&'static str], second: &[&'static str]) -> Vec<&'static str> {
    let mut names = first.to_vec();
    names.extend(second.iter().filter(|name| !first.contains(name)));
    names
}
