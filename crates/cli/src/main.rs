//! The `quorate` command, with the built-in protocols.

mod allocator;

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: allocator::Mimalloc = allocator::Mimalloc;

fn main() -> ExitCode {
    quorate_sdk::embed_python();
    quorate::command(quorate::builtin())
}
