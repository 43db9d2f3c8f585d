//! The branches of a plan: moments from which its runs take their random draws from another seed.

use super::Plan;
use quorate_engine::setup::Branch;

impl Plan {
    /// The value of the key `branches`, in order of time.
    pub fn branches(&self) -> &[Branch] {
        &self.settings.branches
    }

    /// Replaces the branches. Their times must be strictly ascending.
    pub fn set_branches(&mut self, branches: Vec<Branch>) {
        self.settings.branches = branches;
    }
}

/// The branches of a run that follows `parent` up to the moment of `branch`.
pub fn branch_off(parent: &[Branch], branch: Branch) -> Vec<Branch> {
    parent.iter().copied().filter(|earlier| earlier.at < branch.at).chain([branch]).collect()
}
