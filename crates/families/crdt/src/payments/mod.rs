//! Idempotent payments. Node 0 keeps the ledger, and clients may contact any node. Every other node is a gateway, which forwards
//! payments to the ledger and retries after a timeout, so delivery is at-least-once. To charge each payment exactly once,
//! the ledger stores the payment's id with its charge, and acknowledges a known id without charging again (the "call identifier"
//! of Birrell and Nelson, "Implementing remote procedure calls", 1984; Helland, "Idempotence is not a medical condition", 2012).
//!
//! The ledger cannot keep payment ids forever. Their lifetime, set by the option `remember`, must exceed the whole retry period.
//!
//! For a ledger that survives the loss of a disk, see `primary-backup`. For accounts that must not be overdrawn, see
//! `two-phase-commit` with `object = "bank"`.

mod actions;
mod costs;
pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod report;

use monitor::Rule;
use node::PaymentNode;
use options::Options;
use quorate::options::conditions::custom;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate_patterns::sums::{Request, Sums};

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Payments>();

struct Payments;

impl Declaration for Payments {
    type Actor = PaymentNode;
    /// The client interface: each key is an account, whose value is the sum of its charges.
    type Object = Sums<()>;

    const NAME: &'static str = "payments";
    const FAMILY: &'static str = "crdt";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 always keeps the ledger");
    const SUMMARY: &'static str =
        "idempotent payments: delivered at least once, but charged only once thanks to deduplication by id";
    const SOURCE: &'static str = "Helland 2012";
    const CONVERGES: bool = true;
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::NotNeeded;
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/payments.toml",
        "crdt/payments-swarm.toml",
        "crdt/payments-cost-swarm.toml",
        "museum/idempotency-expiry.toml",
        "crdt/payments-stress-swarm.toml",
        "crdt/payments-loss-swarm.toml",
    ];

    fn request(_: &Options, operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match operation {
            ClientOperation::Update { amount, .. } if !(1..=i64::from(u32::MAX)).contains(amount) => {
                Err(format!("the payment amount {amount} is out of range; use 1 to {}", u32::MAX))
            }
            _ => Self::Object::request(operation_number, operation),
        }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        rules.tunes("resend", Tuning::ResendInterval);
        // Nothing else bounds the delay of a copy.
        let remembers =
            custom("remember at least as long as the run", |scope| scope.number("remember") >= scope.job.setup.duration as f64);
        rules.promise(&[Rule::ChargedOnce.name(), Rule::PaidIsCharged.name(), "payments.double_charged"], remembers);
    }

    fn report(run: &RunView<'_, PaymentNode>, report: &mut Report) {
        report::report(run, report);
        report.set_closed_form(costs::closed_form(report));
    }
}
