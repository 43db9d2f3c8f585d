//! Tells whether a [connected](crate::headlines) replica is behind another. A replica that is cut off cannot catch up, so it
//! does not count.

use super::agreement::Agreement;
use super::arrivals::Input;
use super::{Convergence, Participation, UpdateGuarantee};
use crate::id::NodeId;
use crate::time::Time;

/// One bit for each node, in words as those of the holders of an update.
#[derive(Clone, Debug)]
pub(super) struct Connected {
    cut_off: Vec<u64>,
    /// The replicas that are live and connected.
    counted: Vec<u64>,
    /// The digests of the replicas that are cut off.
    cut_off_digests: Agreement,
}

fn position(node: NodeId) -> (usize, u64) {
    (node.index() / 64, 1 << (node.index() % 64))
}

fn set_bit(words: &mut [u64], node: NodeId, is_set: bool) {
    let (word, bit) = position(node);
    words[word] = if is_set { words[word] | bit } else { words[word] & !bit };
}

impl Connected {
    pub(super) fn new(nodes: u32) -> Connected {
        let word = |first: u32| u64::MAX >> 64u32.saturating_sub(nodes - first);
        let counted: Vec<u64> = (0..nodes).step_by(64).map(word).collect();
        Connected { cut_off: vec![0; counted.len()], counted, cut_off_digests: Agreement::default() }
    }

    #[inline]
    fn is_cut_off(&self, node: NodeId) -> bool {
        let (word, bit) = position(node);
        self.cut_off[word] & bit != 0
    }

    #[inline]
    pub(super) fn replace_digest(&mut self, node: NodeId, old: Option<u64>, new: Option<u64>) {
        if self.is_cut_off(node) {
            self.cut_off_digests.replace(old, new);
        }
    }

    pub(super) fn set_counted(&mut self, node: NodeId, is_counted: bool) {
        set_bit(&mut self.counted, node, is_counted);
    }
}

impl Convergence {
    pub(crate) fn set_connected(&mut self, now: Time, node: NodeId, is_connected: bool) {
        assert_eq!(self.connected.is_cut_off(node), is_connected, "the connection of {node} has not changed");
        let digest = self.published_digest(node);
        let (old, new) = if is_connected { (digest, None) } else { (None, digest) };
        self.connected.cut_off_digests.replace(old, new);
        set_bit(&mut self.connected.cut_off, node, !is_connected);
        self.count_if_connected(node);
        self.tell_arrivals(now, || Input::Connected(node, is_connected));
    }

    pub(super) fn count_if_connected(&mut self, node: NodeId) {
        let is_counted = self.participation[node.index()] == Participation::Live && !self.connected.is_cut_off(node);
        self.connected.set_counted(node, is_counted);
        if is_counted {
            self.updates.forget_even_spread();
        }
    }

    /// Whether two connected replicas publish different digests, or one lacks a required update that another holds.
    #[inline]
    pub(crate) fn has_lagging_replica(&mut self) -> bool {
        if !self.agreement.is_unanimous_without(&self.connected.cut_off_digests) {
            return true;
        }
        let may_lack_update = self.updates.missing_count > 0 && self.updates.guarantee == UpdateGuarantee::All;
        may_lack_update && self.is_replicated() && self.updates.is_spread_unevenly(&self.connected.counted)
    }

    #[inline]
    pub(crate) fn is_replicated(&self) -> bool {
        !self.published_digests.is_empty()
    }
}
