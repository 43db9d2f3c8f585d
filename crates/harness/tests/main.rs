//! Tests the shared parts of protocols on the engine.

extern crate quorate_harness as quorate;

mod rounds;
mod timers;
