//! Tests the engine through its public interface. All tests share one program, so that they are linked once and run side by side.

mod actions;
mod clients;
mod disks;
mod explore;
mod faults;
mod nemesis;
mod network;
mod support;
mod timer_storms;
mod topology;
mod world;
