//! Limits on retransmissions. A transfer over a slow link takes longer than any timeout, and copies that are sent at a fixed rate
//! then queue up faster than the link drains. So protocols repeat a large transfer only on evidence that it was lost: an answer
//! to a later message. Where there is no such evidence, they back off.

/// A retransmission of up to this many log entries is not much larger than a heartbeat, and so needs no evidence of a loss.
pub const SMALL_TRANSFER_ENTRIES_MAX: u64 = 4;

/// Thins out the answers to a peer that repeats its request until a large answer has arrived.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct RepeatedRequest {
    count: u32,
}

impl RepeatedRequest {
    /// Counts a request, and returns whether to answer it: the 1st, the 4th, and every 16th.
    pub fn deserves_answer(&mut self) -> bool {
        self.count = self.count.wrapping_add(1);
        matches!(self.count, 1 | 4) || self.count.is_multiple_of(16)
    }
}
