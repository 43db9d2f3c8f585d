//! Builds the report of a payments run: checks the final ledger, computes the metrics, and adds details as JSON (`evidence`),
//! including a complaint from each customer who was overcharged.

use super::message::Charge;
use super::monitor::Rule;
use super::node::{LEDGER_NODE, PaymentNode};
use super::options::Mistake;
use quorate::job::Report;
use quorate::measurements::Measurements;
use quorate::run::is_refuted;
use quorate::run_view::RunView;
use quorate_check::Verdict;
use quorate_derive::metrics;
use quorate_engine::OpId;
use quorate_engine::collections::ChunkMap;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::seconds;
use quorate_patterns::sums::Request;
use serde_json::{Value, json};

const COMPLAINTS_SHOWN_MAX: usize = 10;

/// A payment that a client requested, with the outcome that the client saw and the ledger's charges for the payment.
struct Payment<'a> {
    payment_id: OpId,
    account: u32,
    amount: u32,
    outcome: &'a OperationOutcome,
    charges: &'a [Charge],
}

pub(super) fn report(run: &RunView<'_, PaymentNode>, report: &mut Report) {
    let Some(ledger_node) = run.replicas.get(LEDGER_NODE.index()).and_then(Option::as_ref) else {
        let verdict = Verdict::Unknown(format!("{LEDGER_NODE} is down at the end, so the ledger cannot be read"));
        report.judge(Rule::PaidIsCharged, verdict);
        return;
    };
    let mut charges_by_id: ChunkMap<OpId, Vec<Charge>> = ChunkMap::new();
    ledger_node.ledger.iter().for_each(|charge| charges_by_id.entry(charge.payment_id).or_default().push(*charge));
    let to_payment = |(((request, _), outcome), index): ((&(Request, _), _), u32)| {
        let Request::Add { key: account, amount } = *request else { return None };
        let charges = charges_by_id.get(&OpId(index)).map_or(&[][..], Vec::as_slice);
        Some(Payment { payment_id: OpId(index), account, amount, outcome, charges })
    };
    let operations = run.client_calls.iter().zip(&report.outcome.operations);
    let payments: Vec<Payment<'_>> = operations.zip(0..).filter_map(to_payment).collect();
    let verdict = check_payments(&payments, &charges_by_id);
    let duplicate_count = run.monitor.duplicate_count;
    report.metrics.extend(measure(&payments, duplicate_count));
    let count_payments = |condition: &dyn Fn(&Payment<'_>) -> bool| payments.iter().filter(|payment| condition(payment)).count();
    let sent_count = count_payments(&|payment| payment.outcome.status != OperationStatus::Unsent);
    let complaints = payments.iter().filter_map(describe_complaint).take(COMPLAINTS_SHOWN_MAX);
    report.evidence = run.details_if_requested(|| json!({
        "pattern": (!is_refuted(report, &[Rule::ChargedOnce.name()])).then_some("idempotent_design"),
        "operation": match run.options.mistake {
            Some(Mistake::WithoutIds) => "Process payment",
            _ => "Process payment ID=n",
        },
        "ids_kept_sec": run.options.effective_id_lifetime().map(seconds), // how long the ledger remembers a payment id
        "payments": {
            "asked": sent_count, // payments that clients sent
            "tried_again_by_clients": payments.iter().map(|payment| u64::from(payment.outcome.retries())).sum::<u64>(),
            "acknowledged": count_payments(&|payment| payment.outcome.status == OperationStatus::Ok),
            "delivered_to_books": ledger_node.ledger.len() as u64 + duplicate_count, // deliveries to the ledger
            "turned_away_by_id": duplicate_count, // duplicates that were not charged
            "charged": count_payments(&|payment| !payment.charges.is_empty()),
            "charged_more_than_once": count_payments(&|payment| payment.charges.len() > 1),
        },
        "customers": {
            "meant_to_pay": payments.iter().filter(|payment| !payment.charges.is_empty()).map(|payment| u64::from(payment.amount)).sum::<u64>(),
            "paid": ledger_node.ledger.iter().map(|charge| u64::from(charge.amount)).sum::<u64>(),
            "say": complaints.collect::<Vec<Value>>(),
        },
    }));
    report.judge(Rule::PaidIsCharged, verdict);
}

#[metrics(pub(super) METRICS)]
fn measure(payments: &[Payment<'_>], duplicate_count: u64) -> Measurements {
    let count_extra = |payment: &Payment<'_>| payment.charges.len().saturating_sub(1) as u64;
    /// duplicate charges
    #[harm]
    count!("payments.double_charged", payments.iter().map(count_extra).sum::<u64>());
    /// total amount of the duplicate charges
    #[harm]
    count!("payments.overcharged", payments.iter().map(|payment| count_extra(payment) * u64::from(payment.amount)).sum::<u64>());
    /// duplicate deliveries that the ledger recognised by id and did not charge
    count!("payments.turned_away", duplicate_count);
}

/// Checks that acknowledged payments are charged, that refused payments are not, and that every charge matches a requested
/// payment. Double charges are caught by the monitor.
fn check_payments(payments: &[Payment<'_>], charges_by_id: &ChunkMap<OpId, Vec<Charge>>) -> Verdict {
    for Payment { payment_id, account, amount, outcome, charges } in payments {
        let description = || format!("payment {} (amount {amount}, account {account})", payment_id.0);
        if outcome.status == OperationStatus::Ok && charges.is_empty() {
            return Verdict::Violation(format!("{} was acknowledged but is not in the ledger", description()));
        }
        if outcome.status == OperationStatus::Refused && !charges.is_empty() {
            return Verdict::Violation(format!("{} was refused but is in the ledger", description()));
        }
        if let Some(mismatch) = charges.iter().find(|charge| charge.account != *account || charge.amount != *amount) {
            let evidence = format!("{} was charged as {} to account {}", description(), mismatch.amount, mismatch.account);
            return Verdict::Violation(evidence);
        }
    }
    // `payments` is sorted by `payment_id`, so a binary search works.
    let is_payment = |payment_id: &OpId| payments.binary_search_by_key(payment_id, |payment| payment.payment_id).is_ok();
    let unexpected_charge = charges_by_id.keys().find(|payment_id| !is_payment(payment_id));
    unexpected_charge.map_or(Verdict::Ok, |payment_id| Verdict::Violation(format!("charge {} matches no payment", payment_id.0)))
}

/// The customer's complaint if the payment was charged more than once, and otherwise `None`.
fn describe_complaint(payment: &Payment<'_>) -> Option<Value> {
    let Payment { payment_id, account, amount, charges, .. } = payment;
    let charge_count = charges.len() as u64;
    (charge_count > 1).then(|| {
        json!({
            "account": account,
            "payment": payment_id.0,
            "says": format!("I paid {amount} once but was charged {charge_count} times, {} in total.", charge_count * u64::from(*amount)),
            "charged_at_sec": charges.iter().map(|charge| seconds(charge.charged_at)).collect::<Vec<f64>>(),
        })
    })
}
