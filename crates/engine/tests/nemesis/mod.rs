//! Tests of the nemesis, which draws a random fault schedule from a seed: durations, consistency, the fault-free end of a run,
//! the limit on unavailable nodes, partition shapes, and the independence of fault kinds.

mod common;
mod golden;
mod independent;
mod lengths;
mod model;
mod replayed;
mod shapes;
mod swarm;
