//! Parses `[explore]`, the bounds of an exhaustive search.

use super::error::Problems;
use super::schema::scenario::EXPLORE;
use super::spanned_value::SpannedValue;
use super::{tree::EMPTY_TABLE, with_empty_context};
use quorate_engine::exploration::Exploration;
use quorate_engine::setup::Settings;

/// Stands for a `depth` or a number of `operations` that the scenario does not set. `Exploration::default` has it too.
pub const UNSET: u32 = u32::MAX;

/// The scenario's `[explore]`, or else the defaults of that section.
pub fn exploration_of(settings: &Settings) -> Exploration {
    let defaults = || with_empty_context(&EMPTY_TABLE, |table| parse_explore(table, &mut Problems::default()));
    settings.exploration.clone().unwrap_or_else(defaults)
}

pub(super) fn parse_explore(section: &SpannedValue<'_>, problems: &mut Problems) -> Exploration {
    EXPLORE.read_all(section, Exploration::default(), problems)
}
