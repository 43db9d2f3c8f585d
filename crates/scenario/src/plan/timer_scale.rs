//! Lengthens the defaults of a protocol's timers by the scenario's `timer-scale`.

use quorate_harness::options::tuning::tunings;
use quorate_harness::options::{Field, OptionType, OptionValue, Tuning};
use quorate_harness::registry::ProtocolRef;

/// The value of an omitted timer that is `unscaled` otherwise. Returns `None` if the scale does not lengthen the option.
pub(crate) fn scaled_timer(field: &Field, protocol: &ProtocolRef, scale: u32, unscaled: &OptionValue) -> Option<OptionValue> {
    let (OptionType::Duration { default, high, .. }, OptionValue::Duration(unscaled)) = (field.kind, unscaled) else {
        return None;
    };
    let scaled = default.saturating_mul(scale.into()).min(high);
    // An interval that follows the round trip may already be longer.
    let is_longer = scale > 1 && scaled > *unscaled && field.table_key().is_none();
    let is_timer = || !tunings(protocol.rules()).contains(&(field.name, Tuning::NoTimer));
    (is_longer && is_timer()).then_some(OptionValue::Duration(scaled))
}
