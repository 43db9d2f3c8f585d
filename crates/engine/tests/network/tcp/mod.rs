//! Tests of TCP: its times against a closed form and against ns-3, and its promises under faults.

mod delays;
mod faults;
mod scheduling;
mod times;
mod writer;
