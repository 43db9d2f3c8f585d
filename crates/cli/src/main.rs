//! The `quorate` command, with the built-in protocols.

use std::process::ExitCode;

/// Running many seeds allocates and frees a lot of memory, which mimalloc reuses without system calls.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    quorate::command(quorate::builtin())
}
