//! Active-active regions: every node is the full replica of one region, and accepts reads and writes.
//!
//! A write is durable at its replica first, and then travels to all others ([`crate::update_log`]). The options say who waits for
//! the distance: nobody, the writer, or the reader too. With quorum writes and confirmed reads, a register is that of Attiya,
//! Bar-Noy and Dolev ("Sharing memory robustly in message-passing systems", 1995).

mod actions;
mod actor;
mod invariants;
mod message;
mod options;
mod report;
mod values;
mod write_order;

use crate::conditions::links_carry_long_messages;
use crate::log_claims::VERSIONS_TRUE;
use crate::resending::enough_patience;
use crate::steps::excuse_lies_and_lost_disks;
use crate::sums;
use actor::Replica;
pub(crate) use options::Mistake;
use options::Settings;
use quorate::judge;
use quorate::machine::Request;
use quorate::options::OptionRules;
use quorate::options::conditions::{is, is_not};
use quorate::prelude::*;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Replica>();

impl Declaration for Replica {
    type Actor = Replica;
    type Object = objects::KeyValue;

    const NAME: &'static str = "multi-region";
    const FAMILY: &'static str = "stores";
    const SUMMARY: &'static str =
        "a replica in each region accepts writes; reads and writes are local, or wait for other regions";
    const SOURCE: &'static str = "Petersen et al. 1997 (anti-entropy); Attiya, Bar-Noy and Dolev 1995 (quorums)";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("it has no leader");
    /// Empty because the options decide what is promised.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Reads, &["regional-reads", "global-reads"]),
        (Cases::Writes, &["counted-once"]),
        (Cases::Answers, &["quorums-heard"]),
        (Cases::Records, &["versions-true"]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "stores/multi-region.toml",
        "stores/multi-region-confirm.toml",
        "stores/multi-region-skew.toml",
        "stores/multi-region-load.toml",
        "stores/multi-region-swarm.toml",
        "stores/multi-region-quorum-swarm.toml",
        "course/postcard.toml",
        "course/majority.toml",
    ];

    fn counts_values(options: &Settings) -> bool {
        options.object().has_values()
    }

    fn request(options: &Settings, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Read { key } => Ok(Request::Read(key)),
            ClientOperation::Update { amount, .. } => {
                sums::validate_amount(amount).and(options.object().request(number, operation))
            }
            _ => Err(quorate::objects::unsupported_message(operation)),
        }
    }

    fn history(options: &Settings) -> HistoryAdapter<Replica> {
        let adapter = judge::history_adapter(options.object());
        if options.object().has_values() { HistoryAdapter { model: Model::Register, ..adapter } } else { adapter }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.promise(&["regional-reads", "global-reads"], is_not("merge", "lww-wall-clock"));
        rules.promise(&["global-reads"], is("writes", "all").or(is("writes", "quorum").and(is("reads", "confirmed"))));
        rules.promise(&["linearizable"], is("merge", "lww").and(is_not("writes", "local")).and(is("reads", "confirmed")));
        rules.promise(&["converges", "counted-once"], links_carry_long_messages());
        rules.promise(&["answered"], enough_patience());
    }

    fn report(run: &RunView<'_, Replica>, report: &mut Report) {
        report::report(run, report);
        excuse_lies_and_lost_disks(report, &[VERSIONS_TRUE, invariants::QUORUMS_HEARD]);
    }
}
