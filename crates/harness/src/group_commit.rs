//! The option `group-commit` of the protocols in which schema 2 turns it on. A [`Journal`](crate::journal::Journal) does the batching.

use crate::options::schemas::improve_default;
use crate::options::{Field, OptionRules, OptionValue, Tuning};

pub const GROUP_COMMIT: Field = Field::flag(
    "group-commit",
    false,
    "If true, all writes that arrive during one forced write (fsync) share the next. If false, each write is forced separately.",
);

/// Makes [`GROUP_COMMIT`] the default of schema 2.
pub fn declare_group_commit(rules: &mut OptionRules) {
    improve_default(rules, GROUP_COMMIT.name, OptionValue::Flag(true));
    rules.tunes(GROUP_COMMIT.name, Tuning::GroupCommit);
}
