//! The `quorate` command, extended with the protocol `flooding`. Try `cargo run -- run scenario.toml`.

mod protocol;

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate::command(quorate::builtin().and(&[protocol::PROTOCOL]))
}

#[cfg(test)]
mod tests {
    use super::protocol::PROTOCOL;

    #[test]
    fn every_message_reaches_every_node() {
        quorate::scenario("scenario.toml").with(&PROTOCOL).seeds(200).assert_holds();
    }

    #[test]
    fn message_loss_is_detected_without_retransmission() {
        quorate::scenario("scenario.toml").with(&PROTOCOL).set("variant=no-repeats").seeds(200).assert_finds("nothing-lost");
    }
}
