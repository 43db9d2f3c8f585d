//! The options with which the family's protocols repeat messages.

use quorate::options::OptionRules;
use quorate::options::schemas::enable_in_schema_2;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

/// Declares `adaptive-resend`, which applies whenever the option `interval` does.
pub(crate) fn declare(rules: &mut OptionRules, interval: &'static str) {
    enable_in_schema_2(rules, ADAPTIVE_RESEND.name);
    rules.tunes(interval, Tuning::ResendInterval);
    if let Some(condition) = rules.condition(interval).cloned() {
        rules.require(ADAPTIVE_RESEND.name, condition);
    }
}
