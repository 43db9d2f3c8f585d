//! Computes the price of network traffic from a price list with tiers by monthly volume.

use crate::table::parse::parse_price_file;
use quorate_scenario::text::{Errors, Source};

/// The kinds of link that have a price, under the names that the engine's message counts use.
pub(crate) const TRAFFIC_CLASSES: [&str; 3] = ["in-zone", "in-region", "between-regions"];

const BYTES_PER_GB: f64 = 1e9;

#[derive(Clone, PartialEq, Debug)]
pub struct Prices {
    /// The tiers of each of the [`TRAFFIC_CLASSES`], by ascending volume. The first tier begins at 0 bytes.
    pub(crate) tiers: [Vec<Tier>; TRAFFIC_CLASSES.len()],
    pub(crate) warnings: Vec<String>,
}

/// The price of the bytes from `from_bytes` up to the next tier.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Tier {
    pub(crate) from_bytes: f64,
    pub(crate) dollars_per_gb: f64,
}

impl Prices {
    /// Parses a price file in UTF-8. [`quorate_check::decode`] converts other encodings.
    ///
    /// # Errors
    /// Fails on the first invalid cell, or if a traffic class has no price.
    pub fn parse(source: &Source<'_>) -> Result<Prices, Errors> {
        parse_price_file(source)
    }

    /// One line for each ambiguous number or skipped part of the file.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// The price of a month's traffic. Each byte is charged at the tier in which it falls.
    pub(super) fn dollars(&self, bytes_by_class: [f64; TRAFFIC_CLASSES.len()]) -> f64 {
        let mut dollars = 0.0;
        for (tiers, mut bytes) in self.tiers.iter().zip(bytes_by_class) {
            for tier in tiers.iter().rev() {
                dollars += (bytes - tier.from_bytes).max(0.0) / BYTES_PER_GB * tier.dollars_per_gb;
                bytes = bytes.min(tier.from_bytes);
            }
        }
        dollars
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Prices, String> {
        let source = Source { name: "prices.csv".to_string(), bytes: text.as_bytes() };
        Prices::parse(&source).map_err(|errors| errors.problems[0].message.clone())
    }

    const PRICES: &str = "traffic, from, dollars per GB\nin-zone, 0GB, 0\nin-region, 0GB, 0.02\n\
        between-regions, 0GB, 0\nbetween-regions, 100GB, 0.09\nbetween-regions, 1000GB, 0.05\n";

    #[test]
    fn each_byte_is_charged_at_its_own_tier() {
        let prices = parse(PRICES).unwrap();
        for (gigabytes, dollars) in [
            ([500.0, 0.0, 0.0], 0.0),
            ([0.0, 50.0, 0.0], 1.0),
            ([0.0, 0.0, 100.0], 0.0),
            ([0.0, 0.0, 110.0], 0.9),
            ([0.0, 50.0, 2_000.0], 1.0 + 81.0 + 50.0),
        ] {
            let charged = prices.dollars(gigabytes.map(|amount| amount * 1e9));
            assert!((charged - dollars).abs() < 1e-9, "{gigabytes:?}: {charged}");
        }
    }

    #[test]
    fn invalid_price_files_are_rejected() {
        for (from, to, message) in [
            ("in-zone,", "in-zones,", "did you mean \"in-zone\"?"),
            ("in-zone, 0GB, 0\n", "", "no price for in-zone"),
            ("in-region, 0GB", "in-region, 5GB", "must begin at 0GB"),
            ("1000GB", "100GB", "ascending"),
            ("0.09", "-1", "invalid price"),
            ("0.09", "0.09, 4", "found 4 cells"),
            ("100GB", "much", "much"),
        ] {
            let error = parse(&PRICES.replacen(from, to, 1)).unwrap_err();
            assert!(error.contains(message), "{to}: {error}");
        }
    }
}
