//! What a plan has gained since its release. A setting that the engine reads belongs in its `Settings` instead.

use quorate_harness::internal::Schema;

/// The further fields of a [`Plan`](super::Plan). The default describes a plan that a program has built itself.
#[derive(Clone, PartialEq, Default, Debug)]
pub(crate) struct Additions {
    pub(crate) schema: Schema,
}
