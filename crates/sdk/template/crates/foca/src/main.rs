//! The `quorate` command with the library as a protocol. Try `cargo run --features command -- run scenario.toml`.

fn main() -> std::process::ExitCode {
    quorate_sdk::command(quorate_sdk::builtin().and(&[adapter::PROTOCOL]))
}
