//! Tests of disks: a crash loses exactly the records that were not synced, recovery detects damage, full disks do not cause false
//! acknowledgements, and disk faults have no other effects.

mod damage;
mod exploring;
mod full;
mod isolation;
mod log_node;
mod queue;
mod tails;
