//! The unreleased methods of the types of lower crates.

pub(crate) use quorate_run::internal::methods::*;

pub(crate) use crate::sweep::summary::{OverloadedSweepExt as _, UnansweredSweepExt as _};
