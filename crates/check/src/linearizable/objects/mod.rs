//! The sequential specifications against which histories are linearized. Each module also converts the operations of a history
//! into operations of its object.

pub(super) mod counter;
pub(super) mod lock;
pub(super) mod register;
pub(super) mod removal_times;
pub(super) mod sequence;
pub(super) mod set;
pub(super) mod text;
pub(super) mod text_origins;
