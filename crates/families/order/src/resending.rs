//! The options with which the family's protocols repeat messages.

use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

/// Declares `adaptive-resend`, which applies whenever the option `interval` does.
pub(crate) fn declare(rules: &mut OptionRules, interval: &'static str) {
    rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
    rules.tunes(interval, Tuning::ResendInterval);
    if let Some(condition) = rules.condition(interval).cloned() {
        rules.require(ADAPTIVE_RESEND.name, condition);
    }
}
