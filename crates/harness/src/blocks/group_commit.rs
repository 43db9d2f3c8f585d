//! The option `group-commit` that protocols share. A [`Journal`](crate::journal::Journal) does the batching.

use crate::jobs::options::{Field, OptionRules, Tuning};

pub const GROUP_COMMIT: Field = Field::flag(
    "group-commit",
    true,
    "If true, all writes that arrive during one forced write (fsync) share the next. If false, each write is forced separately.",
);

pub fn declare_group_commit(rules: &mut OptionRules) {
    rules.tunes(GROUP_COMMIT.name, Tuning::GroupCommit);
}
