//! Planted mistakes that a released enum has no variant for. `#[variant(also = Other)]` on that enum lists those of another one.

use crate::options::{Variants, join_items};
use crate::registry::Variant;
use quorate_engine::internal::planted_mistake_name;
use quorate_engine::{Actor, Context};

/// Whether the run has this mistake.
#[inline]
pub fn is_planted<A: Actor, M: Variants + PartialEq>(ctx: &Context<'_, A>, mistake: M) -> bool {
    planted_mistake_name(ctx).and_then(M::from_name) == Some(mistake)
}

pub const fn join_variants<const COUNT: usize>(lists: &[&[Variant]]) -> [Variant; COUNT] {
    join_items(lists, Variant { name: "", summary: "", caught_by: "" })
}
