//! The values at which a slider stops.

/// Round numbers from a twentieth of `centre` to twenty times `centre`, within the bounds. The result ascends and includes
/// `centre`. Every whole number up to 10 is round, because small counts matter one by one.
pub(crate) fn ladder(centre: u64, low: u64, high: u64) -> Vec<u64> {
    const REACH: u64 = 20;
    let scaled =
        |power: u32| [10_u64, 15, 20, 30, 50, 70].into_iter().filter_map(move |step| step.checked_mul(10_u64.pow(power)));
    let reach = (centre / REACH).max(low)..=centre.max(1).saturating_mul(REACH).min(high);
    let mut values: Vec<u64> = (0..10).chain((0..18).flat_map(scaled)).filter(|value| reach.contains(value)).collect();
    if let Err(position) = values.binary_search(&centre) {
        values.insert(position, centre);
    }
    values
}
