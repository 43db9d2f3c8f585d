//! Formats numbers as exact decimals with suitable units.

/// The base unit of values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    Seconds,
    Bytes,
    /// A fraction from 0 to 1, shown in per cent.
    Share,
    /// A plain number.
    Count,
}

/// A unit for display: its size in base units, and its symbol.
pub(crate) type DisplayUnit = (f64, &'static str);

const SECONDS: [DisplayUnit; 6] = [(1e-9, "ns"), (1e-6, "µs"), (1e-3, "ms"), (1.0, "s"), (60.0, "min"), (3_600.0, "h")];
const BYTES: [DisplayUnit; 5] = [(1.0, "B"), (1e3, "kB"), (1e6, "MB"), (1e9, "GB"), (1e12, "TB")];
const COUNTS: [DisplayUnit; 4] = [(1.0, ""), (1e6, "millions"), (1e9, "billions"), (1e12, "trillions")];

impl Unit {
    /// The unit for an axis whose largest value is `value_max`. An axis that ends at 1.2 s uses milliseconds, because its ticks
    /// would otherwise be fractions.
    pub(crate) fn axis_unit(self, value_max: f64) -> DisplayUnit {
        let largest_unit = |units: &[DisplayUnit], value_min: &dyn Fn(DisplayUnit) -> f64| {
            units.iter().copied().rev().find(|unit| value_max >= value_min(*unit)).unwrap_or(units[0])
        };
        match self {
            // Switch to minutes or hours only at 10 min or 10 h.
            Unit::Seconds => largest_unit(&SECONDS, &|(size, _)| if size >= 60.0 { size * 10.0 } else { size * 1.5 }),
            Unit::Bytes => largest_unit(&BYTES, &|(size, _)| size * 1.5),
            Unit::Share => (0.01, "%"),
            Unit::Count => largest_unit(&COUNTS, &|(size, _)| size * 1.5),
        }
    }

    /// The display unit with this symbol, such as `ms`.
    pub(crate) fn with_symbol(self, symbol: &str) -> Option<DisplayUnit> {
        let units: &[DisplayUnit] = match self {
            Unit::Seconds => &SECONDS,
            Unit::Bytes => &BYTES,
            Unit::Share => &[(0.01, "%")],
            Unit::Count => &COUNTS[1..],
        };
        units.iter().chain(self.other_spellings()).copied().find(|(_, known)| *known == symbol)
    }

    fn other_spellings(self) -> &'static [DisplayUnit] {
        match self {
            Unit::Seconds => &[
                (1e-6, "us"),
                (1e-6, "μs"),
                (1e-6, "microseconds"),
                (1e-3, "msec"),
                (1e-3, "milliseconds"),
                (1.0, "sec"),
                (1.0, "seconds"),
                (60.0, "minutes"),
            ],
            Unit::Bytes => &[
                (1.0, "bytes"),
                (1e3, "KB"),
                (1_024.0, "KiB"),
                (1_048_576.0, "MiB"),
                (1_073_741_824.0, "GiB"),
                (0.125, "bit"),
                (0.125, "bits"),
                (0.125, "b"),
                (125.0, "kbit"),
                (125.0, "Kbit"),
                (125.0, "kb"),
                (125.0, "Kb"),
                (125e3, "Mbit"),
                (125e3, "Mb"),
                (125e6, "Gbit"),
                (125e6, "Gb"),
            ],
            Unit::Share => &[(0.01, "percent")],
            Unit::Count => &[(1e3, "thousands")],
        }
    }

    /// The unit for a single value: the largest unit that does not exceed the value. Times never use minutes or hours.
    fn value_unit(self, value: f64) -> DisplayUnit {
        let largest_unit = |units: &[DisplayUnit]| units.iter().copied().rev().find(|(size, _)| value.abs() >= *size * 0.999_999);
        match self {
            Unit::Seconds => largest_unit(&SECONDS[..4]).unwrap_or(if value == 0.0 { SECONDS[3] } else { SECONDS[0] }),
            Unit::Bytes => largest_unit(&BYTES).unwrap_or(BYTES[0]),
            Unit::Share => (0.01, "%"),
            Unit::Count => (1.0, ""),
        }
    }
}

/// Formats a value with its unit: `432 ms`, `0.5 %`, `12,345`. Rounds to three significant digits, but keeps all digits before
/// the decimal point.
pub fn format_value(value: f64, unit: Unit) -> String {
    let (unit_size, unit_symbol) = unit.value_unit(value);
    let scaled = value / unit_size;
    if scaled != 0.0 && scaled.abs() < 0.999_5e-5 {
        let text = format!("{scaled:.2e}").replace(".00e", "e").replace("0e", "e").replace('-', "−");
        return format!("{text} {unit_symbol}").trim_end().to_string();
    }
    let mut exponent = 0;
    // Find the exponent of the last of three significant digits.
    while exponent > -6 && scaled != 0.0 && scaled.abs() * power_of_ten(-exponent) < 99.95 {
        exponent -= 1;
    }
    let digits = libm::round(scaled * power_of_ten(-exponent)) as i64;
    let text = format_decimal(digits, exponent);
    let text = if exponent < 0 { text.trim_end_matches('0').trim_end_matches('.') } else { &text };
    if unit_symbol.is_empty() { text.to_string() } else { format!("{text} {unit_symbol}") }
}

/// A power of ten. Exact up to 10^22.
pub(crate) fn power_of_ten(exponent: i32) -> f64 {
    let power = (0..exponent.unsigned_abs()).fold(1.0, |power, _| power * 10.0);
    if exponent < 0 { 1.0 / power } else { power }
}

/// The float nearest to `digits * 10^exponent`.
pub(crate) fn scale_digits(digits: i64, exponent: i32) -> f64 {
    if exponent < 0 { digits as f64 / power_of_ten(-exponent) } else { digits as f64 * power_of_ten(exponent) }
}

/// Formats `digits * 10^exponent` without an exponent, with commas between thousands.
pub(crate) fn format_decimal(digits: i64, exponent: i32) -> String {
    let decimals = exponent.min(0).unsigned_abs() as usize;
    let mut text = digits.unsigned_abs().to_string();
    text.push_str(&"0".repeat(if digits == 0 { 0 } else { exponent.max(0) as usize }));
    if text.len() <= decimals {
        text.insert_str(0, &"0".repeat(decimals + 1 - text.len()));
    }
    let (integer_part, fraction) = text.split_at(text.len() - decimals);
    let mut formatted = String::from(if digits < 0 { "−" } else { "" });
    for (index, digit) in integer_part.chars().enumerate() {
        if index > 0 && (integer_part.len() - index) % 3 == 0 {
            formatted.push(',');
        }
        formatted.push(digit);
    }
    if decimals > 0 { format!("{formatted}.{fraction}") } else { formatted }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tiny_values_have_an_exponent() {
        for (value, text) in [(1e-9, "1e−9"), (-1.3e-12, "−1.3e−12"), (1.25e-6, "1.25e−6"), (1e-5, "0.00001")] {
            assert_eq!(format_value(value, Unit::Count), text);
        }
    }

    #[test]
    fn decimals_are_exact() {
        for (digits, exponent, text) in [
            (15, -1, "1.5"),
            (5, -3, "0.005"),
            (-25, 0, "−25"),
            (3, 4, "30,000"),
            (0, 3, "0"),
            (0, -2, "0.00"),
            (1_234_567, -1, "123,456.7"),
        ] {
            assert_eq!(format_decimal(digits, exponent), text);
        }
    }

    #[test]
    fn values_use_a_suitable_unit() {
        for (value, unit, text) in [
            (0.4321, Unit::Seconds, "432 ms"),
            (0.0, Unit::Seconds, "0 s"),
            (1.0, Unit::Seconds, "1 s"),
            (0.000_25, Unit::Seconds, "250 µs"),
            (90.0, Unit::Seconds, "90 s"),
            (0.005, Unit::Share, "0.5 %"),
            (12_345.0, Unit::Count, "12,345"),
            (2_500.0, Unit::Bytes, "2.5 kB"),
        ] {
            assert_eq!(format_value(value, unit), text);
        }
    }
}
