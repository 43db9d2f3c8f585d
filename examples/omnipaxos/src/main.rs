//! The `quorate` command, extended with the replicated log of the `omnipaxos` crate. Try `cargo run -- run scenario.toml`.

mod packet;
mod protocol;
mod storage;

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate::command(quorate::builtin().and(&[protocol::PROTOCOL]))
}

#[cfg(test)]
mod tests {
    use super::protocol::PROTOCOL;
    use quorate::ScenarioTest;
    use quorate_engine::exploration::SearchBounds;
    use quorate_engine::latency::Distribution;
    use quorate_engine::setup::Setup;
    use quorate_engine::time::{MILLISECOND, SECOND};
    use quorate_harness::job::{Job, JobError, ReportDetail};
    use quorate_harness::options::Values;

    fn scenario(file: &str) -> ScenarioTest {
        quorate::scenario(file).with(&PROTOCOL)
    }

    #[test]
    fn the_registers_are_linearizable_in_spite_of_crashes_partitions_and_lost_messages() {
        scenario("scenario.toml").seeds(1_000).assert_holds();
    }

    #[test]
    fn planted_mistakes_are_found() {
        for mistake in ["send-before-sync", "execute-again"] {
            scenario("scenario.toml").set(&format!("variant={mistake}")).seeds(1_000).assert_finds("linearizable");
        }
    }

    // The following tests reproduce bugs in `omnipaxos`. They will fail once a later version fixes those bugs.

    #[test]
    fn nodes_decide_different_entries_if_messages_overtake_each_other() {
        let reordering = r#"network.reordering={ probability = 0.1, extra = { uniform = ["50ms", "200ms"] } }"#;
        scenario("scenario.toml").set(reordering).seeds(1_000).assert_finds("one-log");
    }

    #[test]
    fn the_leader_loses_its_followers_if_messages_overtake_each_other() {
        scenario("late-messages.toml").seeds(100).assert_finds("served");
    }

    #[test]
    fn a_node_that_crashed_when_it_was_about_to_lead_never_catches_up() {
        scenario("stranded-node.toml").seeds(1).assert_finds("converges");
    }

    #[test]
    fn a_lost_entry_is_not_sent_again() {
        scenario("lost-entry.toml").seeds(1).assert_finds("answered");
    }

    #[test]
    fn the_exhaustive_search_refuses_the_protocol() {
        let setup = Setup::plain(1, 3, SECOND, Distribution::Constant { ns: MILLISECOND });
        let options = Values::defaults(PROTOCOL.options);
        let job =
            Job { setup: &setup, options: &options, variant: "right", workload: &[], text: None, keep: ReportDetail::Metrics };
        let bounds = SearchBounds { depth: 3, states: 100, losses: 0, duplications: 0, crashes: 0 };
        let result = (PROTOCOL.explore)(&job, &bounds);
        assert!(matches!(result, Err(JobError::Unexplorable("the crate omnipaxos cannot copy its state"))));
    }
}
