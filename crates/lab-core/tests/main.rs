//! Integration tests of the library, from scenario files to reports. They share one test binary, because every binary has to link
//! all protocols.

extern crate quorate_harness as quorate;

mod accepted;
mod branches;
mod clients;
mod common;
mod consistency;
mod diagnoses;
mod disks;
mod documentation;
mod draw;
mod drawn_bounds;
mod errors;
mod event_measures;
mod faults;
mod files;
mod found;
mod freed_records;
mod guesses;
mod guide;
mod json;
mod latency;
mod migration;
mod mutations;
mod nemesis;
mod overlap;
mod overload;
mod parameters;
mod plan_and_report;
mod recovery;
mod regions;
mod reports;
mod retries;
mod scaling;
mod schedule;
mod shrink;
mod spill;
mod swarms;
mod table;
mod topology;
mod triggered;
mod valid;
mod wan;
mod wanted_metrics;

/// The command's allocator. With the system's, these tests spend a tenth of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
