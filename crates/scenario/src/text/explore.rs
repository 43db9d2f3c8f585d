//! Parses `[explore]`, the bounds of an exhaustive search.

use super::error::Problems;
use super::schema::scenario::EXPLORE;
use super::spanned_value::SpannedValue;
use super::{tree::EMPTY_TABLE, with_empty_context};
use quorate_engine::explore::{Exploration, SearchBounds};
use quorate_engine::setup::Settings;

/// Stands for a `depth` or a number of `operations` that the scenario does not set. `Exploration::default` has it too.
pub const UNSET: u32 = u32::MAX;

/// The engine keeps the bounds in two types.
pub type Bounds = (SearchBounds, Exploration);

pub fn bounds_of(settings: &Settings) -> Bounds {
    let defaults = || with_empty_context(&EMPTY_TABLE, |table| parse_explore(table, &mut Problems::default()));
    settings.search_bounds.zip(settings.exploration.clone()).unwrap_or_else(defaults)
}

pub(super) fn parse_explore(section: &SpannedValue<'_>, problems: &mut Problems) -> Bounds {
    let blank = SearchBounds { depth: UNSET, states: 0, losses: 0, duplications: 0, crashes: 0 };
    EXPLORE.read_all(section, (blank, Exploration::default()), problems)
}
