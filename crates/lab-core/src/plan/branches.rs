//! The branches of a plan: moments from which its runs take their random draws from another seed.

use super::Plan;
use quorate_engine::setup::Branch;

impl Plan {
    /// The value of the key `branches`, in order of time.
    pub fn branches(&self) -> &[Branch] {
        &self.links.settings().branches
    }

    /// Replaces the branches. Their times must be strictly ascending.
    pub fn set_branches(&mut self, branches: Vec<Branch>) {
        let settings = self.links.settings().clone().with_branches(branches);
        self.links = self.links.clone().with_settings(settings);
    }

    pub(crate) fn edit_branches(&mut self, edit: impl FnOnce(&mut Vec<Branch>)) {
        let mut branches = self.branches().to_vec();
        edit(&mut branches);
        if branches != self.branches() {
            self.set_branches(branches);
        }
    }
}

/// The branches of a run that follows `parent` up to the moment of `branch`.
pub(crate) fn branch_off(parent: &[Branch], branch: Branch) -> Vec<Branch> {
    parent.iter().copied().filter(|earlier| earlier.at < branch.at).chain([branch]).collect()
}
