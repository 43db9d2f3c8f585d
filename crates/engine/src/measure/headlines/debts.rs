//! Counts the responses that connected nodes owe to clients. Every step takes constant time, even the loss of a node.

use crate::base::id::NodeId;

/// One response that a node owes.
#[derive(Clone, Copy)]
pub(super) struct Debt {
    pub(super) node: NodeId,
    /// The debt is void if its node has a later generation.
    generation: u32,
}

/// Counts are indexed by whether the operation only reads.
#[derive(Clone, Copy, Default)]
struct Account {
    counts: [u32; 2],
    generation: u32,
}

#[derive(Clone, Default)]
pub(super) struct Debts {
    /// Ends with the last node that has ever owed anything.
    accounts: Vec<Account>,
    totals: [u32; 2],
}

impl Debts {
    #[inline]
    pub(super) fn add(&mut self, node: NodeId, is_read: bool) -> Debt {
        if self.accounts.len() <= node.index() {
            self.accounts.resize(node.index() + 1, Account::default());
        }
        let account = &mut self.accounts[node.index()];
        account.counts[usize::from(is_read)] += 1;
        self.totals[usize::from(is_read)] += 1;
        Debt { node, generation: account.generation }
    }

    #[inline]
    pub(super) fn remove(&mut self, debt: Debt, is_read: bool) {
        let account = &mut self.accounts[debt.node.index()];
        if account.generation == debt.generation {
            account.counts[usize::from(is_read)] -= 1;
            self.totals[usize::from(is_read)] -= 1;
        }
    }

    pub(super) fn cancel_all(&mut self, node: NodeId) {
        if let Some(account) = self.accounts.get_mut(node.index()) {
            self.totals = [self.totals[0] - account.counts[0], self.totals[1] - account.counts[1]];
            *account = Account { counts: [0; 2], generation: account.generation.wrapping_add(1) };
        }
    }

    #[inline]
    pub(super) fn has_update(&self) -> bool {
        self.totals[0] > 0
    }

    #[inline]
    pub(super) fn has_read(&self) -> bool {
        self.totals[1] > 0
    }
}
