//! Tests the example through its command line.

mod commands;
mod page;
