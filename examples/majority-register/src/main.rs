//! The `quorate` command, extended with one more protocol: a register replicated with majority quorums.

mod protocol;

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate::command(quorate::builtin().and(&[protocol::PROTOCOL]))
}

#[cfg(test)]
mod tests {
    use super::protocol::PROTOCOL;

    #[test]
    fn reads_are_linearizable_despite_crashes_and_partitions() {
        quorate::scenario("scenario.toml").with(&PROTOCOL).seeds(quorate_effort::effort(5, 1_000)).assert_holds();
    }

    #[test]
    fn a_read_without_write_back_is_caught() {
        quorate::scenario("scenario.toml")
            .with(&PROTOCOL)
            .set("variant=no-write-back")
            .seeds(quorate_effort::effort(5, 1_000))
            .assert_finds("linearizable");
    }
}
