//! Tells whether a replica is behind another that is [connected](crate::headlines) to it, or on its side of the partitions. It cannot
//! catch up with any other, so those do not count.

use super::agreement::Agreement;
use super::arrivals::Input;
use super::{Convergence, Participation};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::protocol::actor::UpdateGuarantee;

/// One bit for each node, in words as those of the holders of an update.
#[derive(Clone, Default, Debug)]
pub(super) struct Connected {
    cut_off: Vec<u64>,
    /// The replicas that are live and connected.
    counted: Vec<u64>,
    /// The digests of the replicas that are cut off.
    cut_off_digests: Agreement,
    /// Ends with the last node that has ever had a side.
    side_of: Vec<Option<u8>>,
    side_digests: Vec<Agreement>,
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
        Connected { cut_off: vec![0; counted.len()], counted, ..Connected::default() }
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
        if let Some(Some(side)) = self.side_of.get(node.index()) {
            self.side_digests[usize::from(*side)].replace(old, new);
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

    pub(crate) fn set_side(&mut self, node: NodeId, side: Option<u8>) {
        let digest = self.published_digest(node);
        let Connected { side_of, side_digests, .. } = &mut self.connected;
        if let Some(old) = side_of.get_mut(node.index()).and_then(Option::take) {
            side_digests[usize::from(old)].replace(digest, None);
        }
        let Some(side) = side else { return };
        side_of.resize(side_of.len().max(node.index() + 1), None);
        side_of[node.index()] = Some(side);
        side_digests.resize(side_digests.len().max(usize::from(side) + 1), Agreement::default());
        side_digests[usize::from(side)].replace(None, digest);
    }

    pub(super) fn count_if_connected(&mut self, node: NodeId) {
        let is_counted = self.participation[node.index()] == Participation::Live && !self.connected.is_cut_off(node);
        self.connected.set_counted(node, is_counted);
        if is_counted {
            self.updates.forget_even_spread();
        }
    }

    /// Whether two replicas of one side publish different digests, or a connected one lacks a required update that another holds.
    #[inline]
    pub(crate) fn has_lagging_replica(&mut self) -> bool {
        let Connected { cut_off_digests, side_digests, .. } = &self.connected;
        if !self.agreement.is_unanimous_without(cut_off_digests) || !side_digests.iter().all(Agreement::is_unanimous) {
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
