//! Ballots, commands and proposals as declared state.

use super::ballot::Ballot;
pub(super) use crate::ballot::value_of;
use quorate_engine::state::Datum;

pub(super) fn proposal(ballot: Ballot, value: Datum) -> Datum {
    Datum::map([("ballot", ballot.into()), ("value", value)])
}
