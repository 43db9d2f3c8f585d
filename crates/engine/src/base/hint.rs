//! A hint for the compiler's layout of the main loop.

/// Marks the calling branch as rare, so that the other branch follows without a jump. Has no effect on results.
#[cold]
#[inline(always)]
pub(crate) const fn cold_path() {}
