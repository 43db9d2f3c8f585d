//! Total order by agreed sequence numbers: ABCAST of ISIS (Birman and Joseph, "Reliable communication in the presence of failures",
//! 1987), in the form that textbooks give. The sender sends its message to all. Each process proposes a number above all that it
//! has proposed or seen agreed, and queues the message under that number. The sender announces the highest proposal as the agreed
//! number. A process delivers the head of its queue once that has its agreed number. This takes 3(n - 1) messages and three delays.
//!
//! Proposals and agreed numbers are on disk before they take effect, so the order holds under any crashes. Progress needs every
//! process: there are no views that could exclude one, so all wait until a crashed process is back with its disk.
//!
//! Nothing is acknowledged. The sender repeats its message until it has all proposals, and a receiver repeats its proposal until it
//! has the agreed number.

mod actions;
mod lemmas;
mod limits;
mod message;
mod node;
pub(crate) mod options;
mod queue;

use crate::checks::{self, AGREEMENT, NO_CREATION, NO_DUPLICATION, ORDERED};
use crate::costs::{self, MessageTimelines};
use crate::request::ChannelBroadcast;
use crate::{promises, resending};
use node::Process;
use options::Options;
use quorate::delivery_order::DeliveryOrder;
use quorate::orders::declare_promised_order;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate::run::CONVERGES;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Isis>();

const LIVENESS: [&str; 2] = [AGREEMENT, CONVERGES.name];

struct Isis;

impl Declaration for Isis {
    type Actor = Process;
    type Object = ChannelBroadcast;

    const NAME: &'static str = "isis-broadcast";
    const FAMILY: &'static str = "order";
    const SUMMARY: &'static str = "total order without a leader: all propose a sequence number, and the sender picks the highest";
    const SOURCE: &'static str = "Birman and Joseph 1987";
    const CONVERGES: bool = true;
    const IS_QUIESCENT: bool = true;
    const CHECKS: &'static [CheckInfo] = &checks::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["delivered"]), &[NO_CREATION, NO_DUPLICATION, ORDERED, "lemmas"]),
        (Cases::Facts(&["broadcast"]), &[AGREEMENT]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = costs::METRICS;
    const SCENARIOS: &'static [&'static str] =
        &["order/isis.toml", "order/isis-cost.toml", "order/isis-swarm.toml", "order/isis-far-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        declare_promised_order(rules, DeliveryOrder::Total);
        rules.include::<Options>();
        resending::declare(rules, "resend");
        rules.never_draw(&[ADAPTIVE_RESEND.name]);
        rules.promise(&LIVENESS, promises::all_survive());
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        crate::state::report_deliveries(run, report);
        checks::add_to_report(run, report);
        promises::excuse_loss_of_any(run, report);
        let timelines = MessageTimelines::collect(run);
        report.add_metrics(costs::measure(run, report, &timelines, &[]));
        report.set_closed_form(costs::closed_form(run, 3.0 * f64::from(run.job.setup.nodes - 1)));
        report.evidence = run.details_if_requested(|| {
            json!({
                "not_everywhere": timelines.describe_missing_deliveries(),
                "processes": costs::describe_processes(run, Process::delivered_ids),
            })
        });
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
