//! Tests protocols that users write with this crate.

extern crate quorate_sdk as quorate;

mod own_checks;
mod own_protocol;
mod problems;
