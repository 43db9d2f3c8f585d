//! What `#[derive(Checks)]` builds and calls.

use super::CasesOfChecks;
use crate::base::constants::{ConstList, const_str_eq};
use crate::jobs::job::Report;
use crate::judging::run_view::RunView;
use quorate_engine::Actor;

/// The part of [`Actor::RULES`] that applies to a finished run.
pub struct Judging<A: Actor> {
    pub cases: &'static [CasesOfChecks],
    /// Adds the findings of all checks with `at_end`.
    pub at_end: fn(&RunView<'_, A>, &mut Report),
}

impl<A: Actor> Judging<A> {
    /// `None` if the actor sets no `RULES`.
    pub(crate) fn of_actor() -> Option<&'static Judging<A>> {
        A::RULES.judging.downcast_ref()
    }
}

/// The kinds of these variants of an enum of facts or messages. `table` is that enum's `KINDS_BY_VARIANT`.
///
/// # Panics
/// At compile time, if a variant has no kind.
pub const fn kinds_of(table: &[(&str, &'static str)], variants: &[&str]) -> ConstList<&'static str> {
    let mut kinds: ConstList<&str> = ConstList::new("");
    let mut index = 0;
    while index < variants.len() {
        let count_before = kinds.as_slice().len();
        let mut row = 0;
        while row < table.len() {
            if const_str_eq(table[row].0, variants[index]) {
                kinds.push(table[row].1);
            }
            row += 1;
        }
        assert!(
            kinds.as_slice().len() > count_before,
            "runs do not count this variant: remove its `no_trigger` or `monitor_only`, or name an embedded kind in quotes"
        );
        index += 1;
    }
    kinds
}
