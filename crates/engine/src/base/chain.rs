//! A *chain* is the sequence of messages and forced writes that has led to an event. It begins with a timer, the start of a node, or
//! a client's request. Every pending event carries a summary of its chain.

/// One word, so that it moves between a register and an entry of the queue without repacking. From the lowest bit, it holds the
/// depth (16 bits), the [`Work`] (3), the [skipped](Chain::skipped) messages (3), nothing (10), and the parent plus one (32).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Chain(u64);

const WORK_SHIFT: u32 = 16;
const WORK_MASK: u64 = 7 << WORK_SHIFT;
const SKIPPED_SHIFT: u32 = 19;
const SKIPPED_MAX: u16 = 7;
const PARENT_SHIFT: u32 = 32;

/// What a message or a forced write is for. [`crate::headlines`] decides that, and only in a run that measures it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Work(u8);

impl Work {
    pub(crate) const IDLE: Work = Work(0);
    /// The chain began with the request of an update, or of a read.
    pub(crate) const UPDATE_REQUEST: Work = Work(1);
    pub(crate) const READ_REQUEST: Work = Work(2);
    /// The chain began without a request, and went on while an update, or only a read, was outstanding.
    pub(crate) const PENDING_UPDATE: Work = Work(3);
    pub(crate) const PENDING_READ: Work = Work(4);
    /// Nothing was outstanding, but an update had succeeded. The end of the run shows whether this was its tail, or idle.
    pub(crate) const LATE: Work = Work(5);
    /// The whole chain is idle, whatever is outstanding. See [`crate::Context::report_maintenance`].
    pub(crate) const MAINTENANCE: Work = Work(6);

    /// An array of this length needs no check of an [index](Work::index).
    pub(crate) const SLOTS: usize = 8;

    #[inline(always)]
    pub(crate) fn index(self) -> usize {
        usize::from(self.0) % Work::SLOTS
    }

    #[inline(always)]
    pub(crate) fn is_requested(self) -> bool {
        matches!(self, Work::UPDATE_REQUEST | Work::READ_REQUEST)
    }

    /// Whether the rest of the chain is the same work.
    #[inline(always)]
    pub(crate) fn is_passed_on(self) -> bool {
        matches!(self, Work::UPDATE_REQUEST | Work::READ_REQUEST | Work::PENDING_UPDATE | Work::PENDING_READ)
    }
}

impl Chain {
    pub(crate) const EMPTY: Chain = Chain(0);

    #[inline(always)]
    pub(crate) fn new(depth: u16, work: Work) -> Chain {
        Chain(u64::from(depth) | u64::from(work.0) << WORK_SHIFT)
    }

    /// The number of messages. It saturates.
    #[inline(always)]
    pub(crate) fn depth(self) -> u16 {
        self.0 as u16
    }

    #[inline(always)]
    pub(crate) fn work(self) -> Work {
        Work(((self.0 & WORK_MASK) >> WORK_SHIFT) as u8)
    }

    /// The messages that led to the original of a retry in this chain, and that [`Chain::depth`] lacks. It saturates.
    #[inline(always)]
    pub(crate) fn skipped(self) -> u16 {
        (self.0 >> SKIPPED_SHIFT) as u16 & SKIPPED_MAX
    }

    /// The depth, if a retry continues the chain of its original.
    #[inline(always)]
    pub(crate) fn full_depth(self) -> u16 {
        self.depth().saturating_add(self.skipped())
    }

    /// Makes [`Chain::full_depth`] this, if it is not less than the depth.
    #[inline]
    pub(crate) fn with_full_depth(self, full_depth: u16) -> Chain {
        let skipped = full_depth.saturating_sub(self.depth()).min(SKIPPED_MAX);
        Chain(self.0 & !(u64::from(SKIPPED_MAX) << SKIPPED_SHIFT) | u64::from(skipped) << SKIPPED_SHIFT)
    }

    /// All but the parent, which is all that the queue keeps.
    #[inline(always)]
    pub(crate) fn to_bits(self) -> u32 {
        self.0 as u32
    }

    #[inline(always)]
    pub(crate) fn from_bits(bits: u32) -> Chain {
        Chain(bits.into())
    }

    /// The chain with one more message.
    #[inline(always)]
    pub(crate) fn extended(self) -> Chain {
        Chain(self.0.wrapping_add(u64::from(self.depth() < u16::MAX)))
    }

    /// The chain of an event that has also waited for a chain of `depth` messages.
    #[inline]
    pub(crate) fn at_least(self, depth: u16) -> Chain {
        Chain(self.0 & !u64::from(u16::MAX) | u64::from(self.depth().max(depth))).with_full_depth(self.full_depth())
    }

    #[inline(always)]
    pub(crate) fn with_work(self, work: Work) -> Chain {
        Chain(self.0 & !WORK_MASK | u64::from(work.0) << WORK_SHIFT)
    }

    /// `entry` is that of the last message or forced write in the event log.
    pub(crate) fn with_parent(self, entry: usize) -> Chain {
        let parent = u32::try_from(entry + 1).expect("an event log has fewer than 2^32 entries");
        Chain(u64::from(self.to_bits()) | u64::from(parent) << PARENT_SHIFT)
    }

    pub(crate) fn parent(self) -> Option<usize> {
        ((self.0 >> PARENT_SHIFT) as usize).checked_sub(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_are_independent() {
        let chain = Chain::new(u16::MAX - 1, Work::PENDING_READ).with_parent(0).extended().extended().at_least(7);
        assert_eq!((chain.depth(), chain.work(), chain.parent()), (u16::MAX, Work::PENDING_READ, Some(0)));
        let stored = Chain::from_bits(chain.with_work(Work::READ_REQUEST).to_bits());
        assert_eq!((stored.depth(), stored.work(), stored.parent()), (u16::MAX, Work::READ_REQUEST, None));
        let retried = Chain::new(1, Work::IDLE).with_full_depth(3).with_work(Work::PENDING_READ).extended();
        assert_eq!((retried.depth(), retried.full_depth(), retried.work()), (2, 4, Work::PENDING_READ));
        assert_eq!([3, 5].map(|depth| retried.at_least(depth).full_depth()), [4, 5]);
    }
}
