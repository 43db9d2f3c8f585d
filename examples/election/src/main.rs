//! The `quorate` command, extended with the protocol `election`. Try `cargo run -- run scenario.toml`.

mod protocol;

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate::command(quorate::builtin().and(&[protocol::PROTOCOL]))
}
