//! The `quorate` command, extended with one more protocol: a load balancer.

mod protocol;

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate::command(quorate::builtin().and(&[protocol::PROTOCOL]))
}
