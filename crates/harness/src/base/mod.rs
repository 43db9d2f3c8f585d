//! Small data structures that know no job.

pub(crate) mod constants;
pub mod dense_map;
pub(crate) mod footprint;
pub(crate) mod hash_ring;
pub mod label;
pub mod serial;
pub mod sorted_map;
pub(crate) mod unique;
pub mod version_vector;
