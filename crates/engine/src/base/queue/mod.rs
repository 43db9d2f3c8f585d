//! The event queue: a hierarchical timing wheel with adaptive bucket width, holding 32-byte entries with unique 128-bit keys.
//!
//! The order of entries depends only on their keys; the internal structure affects only speed. The queue knows nothing of clocks,
//! nodes or cancellation. A cancelled event stays in the queue, and the caller must recognise it as stale when it is popped.
//!
//! | file | content |
//! |---|---|
//! | `entry` | [`Key`], [`Tag`], [`Entry`]: the entries and their order |
//! | `payload` | [`Payload`], [`Store`]: the message of an entry, inline or in a slab |
//! | `wheel` | [`Wheel`]: the queue |
//! | `levels` | the wheel's slots and their bitmaps, one level per digit of the key |
//! | `chunks` | the memory pool for the slots |
//! | `bucket` | the open bucket: sorted entries, ready to pop |
//! | `sort` | sorts a slot when it becomes the open bucket |
//! | `tick` | adapts the width of buckets to the observed entries |
//! | `prefetch` | loads the destinations of the next entries into the processor's cache |
//! | `hold` | [`Hold`]: the hold model, a benchmark that compares the wheel with std's binary heap |

mod bucket;
mod chunks;
mod entry;
mod hold;
mod levels;
mod payload;
mod prefetch;
mod sort;
#[cfg(test)]
mod tests;
mod tick;
mod wheel;

pub use entry::{Entry, Key, Tag};
pub use hold::{Heap, Hold, Queue};
pub use payload::{Payload, Store};
pub use wheel::Wheel;
