//! Tests the protocols through the registry, as users run them. All tests share one binary to save build time, because each test
//! binary has to link all protocols.

mod byzantine;
mod common;
mod elections;
mod leader_changes;
mod lost_promises;
mod registry;
mod replication;
mod reports;
mod rounds;
mod rumors;
mod script;
mod three_phase;
mod two_phase;

/// The command's allocator. With the system's, these tests spend a tenth of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
