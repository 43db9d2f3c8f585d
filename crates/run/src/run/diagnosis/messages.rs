//! Explains messages beyond the closed form, and needless retries.

use super::options::{TunedOptions, list_waits};
use super::timeouts::RoundTrip;
use super::{Diagnosis, Symptom, has_faults};
use crate::run::RunReport;
use quorate_engine::collections::CompactSort;
use quorate_engine::link::DropCause;
use quorate_engine::link::LinkClass;
use quorate_engine::outcome::Outcome;
use quorate_engine::{ClosedForm, MessagePurpose, Nanos};
use quorate_harness::options::Tuning;
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::analysis::account::MessageAccount;
use quorate_scenario::numbers::{count_with_noun, format_count, format_number};
use std::cmp::Reverse;

/// A cost up to this share above its ideal gets no line.
const TOLERANCE: f64 = 0.1;
/// A cause of less than this share of an excess is not named.
const SHARE_MIN: f64 = 0.15;
/// With fewer units of work, the start of the protocol may well outweigh them.
const UNITS_MIN: u64 = 20;
const NEEDLESS_MIN: u64 = 10;
/// Fewer retries during a fault are no noticeable work.
const BACKLOG_RETRIES_MIN: u64 = 10_000;
const KINDS_LISTED_MAX: usize = 3;

/// Whether needless retries have raised the cost by over a tenth.
pub(super) fn is_wasteful(outcome: &Outcome) -> bool {
    let needless = outcome.retries.total().needless();
    let work = outcome.headlines.as_ref().map_or(0, |data| (data.traffic.updates + data.traffic.reads).messages);
    needless >= NEEDLESS_MIN && needless as f64 > TOLERANCE * work.saturating_sub(needless) as f64
}

pub(super) fn diagnose(run: &RunReport<'_>, options: &TunedOptions<'_>) -> Vec<Diagnosis> {
    let account = MessageAccount::of(&run.outcome);
    let needless = account.retries.needless();
    let mut is_wasteful = needless as f64 > TOLERANCE * account.own as f64;
    let mut found = Vec::new();
    if let (Some(form), Some(factor)) = (account.closed_form, account.over_closed_form())
        && factor > 1.0 + TOLERANCE
    {
        let excess = (factor - 1.0) * form.messages_per_unit * form.units as f64;
        is_wasteful |= needless as f64 >= SHARE_MIN * excess;
        found.push(explain_excess(run, &account, form, excess));
    }
    if is_wasteful && needless >= NEEDLESS_MIN {
        found.extend(explain_needless(run, &account, options));
    }
    found.extend(explain_backlog(run, &account, options));
    found
}

/// Retries to unreachable nodes outnumber the first transmissions. If the backlog grows, they grow with the square of the fault.
fn explain_backlog(run: &RunReport<'_>, account: &MessageAccount<'_>, options: &TunedOptions<'_>) -> Option<Diagnosis> {
    let messages = run.outcome.ledger.between_replicas();
    let unreachable = messages.dropped[DropCause::Partition as usize] + messages.dropped[DropCause::Down as usize];
    if account.retries.after_loss.min(unreachable) < account.own.max(BACKLOG_RETRIES_MIN) {
        return None;
    }
    let waits = options.waits_below(Tuning::ResendInterval, Nanos::MAX);
    let hint = if waits.is_empty() { String::new() } else { format!("; see {}", list_waits(&waits)) };
    let (retries, sent) = (format_count(account.retries.after_loss), format_count(messages.sent));
    let text =
        format!("{retries} of {sent} messages are due to losses: nodes keep resending their backlog to unreachable peers{hint}");
    Some(Diagnosis::new(Symptom::ResentBacklog, text, options.keys(&waits)))
}

fn explain_excess(run: &RunReport<'_>, account: &MessageAccount<'_>, form: &ClosedForm, excess: f64) -> Diagnosis {
    let mut kinds = account.uncovered.clone();
    kinds.compact_sort_by_key(|(_, count)| Reverse(*count));
    let names: Vec<&str> = kinds.iter().take(KINDS_LISTED_MAX).map(|(name, _)| *name).collect();
    let uncovered = format!("outside the formula ({}{})", names.join(", "), if names.len() < kinds.len() { ", …" } else { "" });
    let mut parts = vec![
        (account.retries_of_work.needless() as f64, "needless retries".to_string()),
        (account.retries_of_work.after_loss as f64, "retries after a loss".to_string()),
        (kinds.iter().map(|(_, count)| *count as f64).sum(), uncovered),
    ];
    let rest = excess - parts.iter().map(|(count, _)| count).sum::<f64>();
    let (cause, key) = explain_first_sends(run, form, rest).unzip();
    let is_explained = cause.is_some() || rest <= TOLERANCE * form.messages_per_unit * form.units as f64;
    parts.push((rest, cause.unwrap_or_else(|| "further first transmissions".to_string())));
    parts.retain(|(count, _)| *count >= SHARE_MIN * excess);
    parts.compact_sort_by_key(|(count, _)| Reverse(*count as u64));
    let per_unit = |count: f64| format_number(libm::round(count / form.units as f64 * 100.0) / 100.0);
    let mut text = format!(
        "{} messages per {}, for a closed form of {}: {}",
        per_unit((account.own + account.retries_of_work.sent()) as f64),
        form.unit,
        format_number(form.messages_per_unit),
        parts.iter().map(|(count, cause)| format!("{} {cause}", per_unit(*count))).collect::<Vec<_>>().join("; ")
    );
    let mut keys: Vec<String> = key.flatten().filter(|_| rest >= SHARE_MIN * excess).into_iter().map(String::from).collect();
    // A loss also causes elections and recoveries.
    let lost = run.outcome.ledger.between_replicas().dropped[DropCause::Loss as usize];
    if lost > 0 {
        text += &format!("; links lost {} in all (network.loss)", count_with_noun(lost, "message"));
        keys.push("network.loss".into());
    }
    Diagnosis {
        symptom: if is_explained { Symptom::AboveClosedForm } else { Symptom::UnexplainedCost },
        text,
        keys,
        is_expected: form.units < UNITS_MIN || has_faults(&run.outcome),
    }
}

/// A cause that can account for half of `count` first transmissions beyond the closed form, and its key.
fn explain_first_sends(run: &RunReport<'_>, form: &ClosedForm, count: f64) -> Option<(String, Option<&'static str>)> {
    let cost_of = |operations| run.metric(operations).unwrap_or(0.0) * form.messages_per_unit;
    let causes = [
        (run.outcome.ledger.relayed as f64, "hops of relayed messages (network.topology)", Some("network.topology")),
        (cost_of("ops.unknown") + cost_of("ops.refused"), "for operations that did not succeed", None),
        (cost_of("ops.retries"), "for requests that clients repeated", None),
        (
            run.outcome.ledger.between_replicas().duplicated as f64,
            "answers to duplicates (network.duplication)",
            Some("network.duplication"),
        ),
    ];
    match causes.into_iter().find(|(messages, ..)| 2.0 * messages >= count) {
        Some((_, cause, key)) => Some((cause.to_string(), key)),
        None => form.excess_reason.as_ref().map(|reason| (format!("because {reason}"), None)),
    }
}

fn explain_needless(run: &RunReport<'_>, account: &MessageAccount<'_>, options: &TunedOptions<'_>) -> Vec<Diagnosis> {
    let (ledger, retries) = (&run.outcome.ledger, account.retries);
    let is_jittery = |class| ledger.delays_over(class).quantile(0.0) != ledger.delays_over(class).quantile(1.0);
    let mut datagram_classes =
        run.plan.links.links.iter().filter(|link| !link.transport.is_tcp()).map(|link| LinkClass::of(link.class));
    let can_reorder = datagram_classes.any(|class| is_jittery(class) && !run.plan.settings.is_ordered(ledger.name(class)));
    let messages = ledger.between_replicas();
    // One real gap prompts several repeats, too.
    let exceeds_losses = retries.prompted > 4 * messages.lost();
    let reordered = if can_reorder && reacts_to_gaps(run, options) && exceeds_losses { retries.prompted } else { 0 };
    let describe = |count: u64| {
        let is_named = count as f64 >= SHARE_MIN * retries.needless() as f64;
        is_named.then(|| format!("{} of {} messages were needless", format_count(count), format_count(messages.sent)))
    };
    let early = describe(retries.needless() - reordered).map(|amount| explain_early(run, options, &amount));
    let reordering = describe(reordered).map(|amount| {
        let text = format!("{amount}: nodes take reordering for loss (see network.ordered)");
        let diagnosis = Diagnosis::new(Symptom::Reordering, text, vec!["network.ordered".into()]);
        Diagnosis { is_expected: has_faults(&run.outcome), ..options.with_cure(Tuning::Patience, diagnosis) }
    });
    early.into_iter().chain(reordering).collect()
}

/// Whether gaps prompt the protocol's repeats, and not status messages that it sends at its resend interval.
fn reacts_to_gaps(run: &RunReport<'_>, options: &TunedOptions<'_>) -> bool {
    let (mut kinds, retries) = (run.outcome.ledger.kinds().iter().enumerate(), &run.outcome.retries);
    let repeats_recovery =
        kinds.any(|(index, kind)| kind.role == MessagePurpose::Recovery && retries.of_kind(index).prompted > 0);
    repeats_recovery || options.declares(Tuning::Patience) || !options.declares(Tuning::ResendInterval)
}

fn explain_early(run: &RunReport<'_>, options: &TunedOptions<'_>, amount: &str) -> Diagnosis {
    let diagnosis = |cause: &str, keys| Diagnosis::new(Symptom::EarlyRepeats, format!("{amount}: {cause}"), keys);
    for (index, round_trip) in RoundTrip::all(&run.outcome).into_iter().enumerate() {
        let waits = round_trip.shorter_waits(options, Tuning::ResendInterval);
        if !waits.is_empty() {
            let found = options
                .with_cure(Tuning::AdaptiveResend, diagnosis(&round_trip.compare(&waits, &run.outcome), options.keys(&waits)));
            return Diagnosis { is_expected: index > 0 && has_faults(&run.outcome), ..found };
        }
    }
    if has_faults(&run.outcome) || run.outcome.ledger.between_replicas().lost() > 0 {
        return Diagnosis { is_expected: true, ..diagnosis("nodes repeat more than was lost", Vec::new()) };
    }
    let waits = options.waits_below(Tuning::ResendInterval, Nanos::MAX);
    let hint = if waits.is_empty() { String::new() } else { format!("; see {}", list_waits(&waits)) };
    let cause = format!("nodes retried although nothing was lost{hint}");
    options.with_cure(Tuning::AdaptiveResend, diagnosis(&cause, options.keys(&waits)))
}
