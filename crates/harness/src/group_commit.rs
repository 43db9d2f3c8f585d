//! The option `group-commit` of protocols that were released without it. A [`Journal`](crate::journal::Journal) does the batching.

use crate::options::schemas::{improve_default, mark_added};
use crate::options::{Field, OptionRules, OptionValue, Tuning, Value};
use quorate_engine::{Actor, Context};

pub const GROUP_COMMIT: Field = Field::flag(
    "group-commit",
    false,
    "If true, all writes that arrive during one forced write (fsync) share the next. If false, each write is forced separately.",
);

/// Makes [`GROUP_COMMIT`] the default of schema 2.
pub fn declare_group_commit(rules: &mut OptionRules) {
    mark_added(rules, GROUP_COMMIT.name);
    improve_default(rules, GROUP_COMMIT.name, OptionValue::Basic(Value::Flag(true)));
    rules.tunes(GROUP_COMMIT.name, Tuning::GroupCommit);
}

pub fn uses_group_commit<A: Actor>(ctx: &Context<'_, A>) -> bool {
    GROUP_COMMIT.added_value(ctx) != 0
}
