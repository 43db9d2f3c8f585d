//! Parses price files. Each row is a price tier: a traffic class, the monthly volume at which the tier starts, and the price. The
//! price is in dollars per GB, unless a header states another unit.

use crate::table::{Prices, TRAFFIC_CLASSES, Tier};
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::cells::numbers::{self, NumberFormat, words};
use quorate_scenario::text::cells::records::Records;
use quorate_scenario::text::cells::{self, Cell, Diagnostic, Sheet};
use quorate_scenario::text::error::{Errors, ParseResult, Problem};
use quorate_scenario::text::files::format_warning;
use quorate_scenario::text::regions::normalize_region_name;
use quorate_scenario::text::{Source, decode_utf8};
use quorate_scenario::units::{bytes_per_unit, parse_bytes, quoted};

const EXAMPLE_ROW: &str = "between-regions, 100GB, 0.09";

const TIERS_MAX: usize = 10_000;

pub(crate) fn parse_price_file(source: &Source<'_>) -> Result<Prices, Errors> {
    let mut warnings = Vec::new();
    let tiers = decode_utf8(source.bytes).and_then(|text| parse_tiers(text, &mut warnings));
    let tiers = tiers.map_err(|problem| Errors::new(&source.name, vec![*problem]))?;
    let warnings = warnings.iter().map(|warning| format_warning(&source.name, source.bytes, warning)).collect();
    Ok(Prices { tiers, warnings })
}

fn to_problem(error: Diagnostic) -> Box<Problem> {
    Problem::without_position(error.message).with_span(error.span)
}

fn parse_tiers(text: &str, warnings: &mut Vec<Diagnostic>) -> ParseResult<[Vec<Tier>; TRAFFIC_CLASSES.len()]> {
    let (header, rows, format) = read_rows(text, warnings).map_err(to_problem)?;
    let mut tiers: [Vec<Tier>; TRAFFIC_CLASSES.len()] = Default::default();
    for [class, from, price] in &rows {
        let problem = |cell: &Cell<'_>, message: String| to_problem(cell.diagnostic(message));
        let index = class_index(class.text).ok_or_else(|| {
            let message = format!("unknown traffic class {}{}", quoted(class.text), did_you_mean(class.text, TRAFFIC_CLASSES));
            problem(class, message).with_names("traffic classes", &TRAFFIC_CLASSES)
        })?;
        let from_bytes = header.parse_volume(&format.normalize(from.text)).map_err(|message| problem(from, message))? as f64;
        match tiers[index].last() {
            None if from_bytes > 0.0 => {
                return Err(problem(
                    from,
                    format!("the first tier of {} must begin at 0GB; for a free tier, write the price 0", class.text),
                ));
            }
            Some(previous) if previous.from_bytes >= from_bytes => {
                return Err(problem(from, format!("write the tiers of {} in ascending order", class.text)));
            }
            _ => {}
        }
        let invalid_price =
            || problem(price, format!("invalid price {}; write dollars per GB, such as 0.09", quoted(price.text)));
        let dollars_per_gb = header.parse_price(&format.normalize(price.text)).ok_or_else(invalid_price)?;
        tiers[index].push(Tier { from_bytes, dollars_per_gb });
    }
    match TRAFFIC_CLASSES.iter().zip(&tiers).find(|(_, tiers)| tiers.is_empty()) {
        Some((class, _)) => {
            Err(Problem::without_position(format!("there is no price for {class}; add a row such as {class}, 0GB, 0")))
        }
        None => Ok(tiers),
    }
}

fn class_index(name: &str) -> Option<usize> {
    let name = normalize_region_name(name);
    TRAFFIC_CLASSES.iter().position(|class| *class == name)
}

/// The traffic class, the volume and the price.
type Row<'a> = [Cell<'a>; 3];

/// Whether the first row has all columns, and the second is a tier.
fn starts_with_tiers(records: &mut Records<'_>) -> bool {
    let [first, second, ..] = records.first_rows() else { return false };
    let is_tier = |row: &[Cell<'_>]| row.iter().rev().nth(2).is_some_and(|class| class_index(class.text).is_some());
    first.iter().filter(|cell| !cell.text.is_empty()).count() >= 3 && is_tier(cells::trimmed(second))
}

fn read_rows<'a>(text: &'a str, warnings: &mut Vec<Diagnostic>) -> Result<(Header, Vec<Row<'a>>, NumberFormat), Diagnostic> {
    let (mut header, mut index_columns) = (None, 0);
    let mut rows: Vec<Row<'a>> = Vec::new();
    let records = Sheet::from(text).records(&format!("write rows such as {EXAMPLE_ROW}"), warnings, &starts_with_tiers)?;
    records.for_each_row(warnings, |row| {
        let row = cells::trimmed(row);
        let named = &row[cells::unnamed_columns(row)..];
        let has_only_names = || named.len() >= 3 && !named.iter().any(|cell| numbers::starts_with_digit(cell.text));
        let is_header =
            || named[0].text.eq_ignore_ascii_case("traffic") || class_index(named[0].text).is_none() && has_only_names();
        if header.is_none() && rows.is_empty() && is_header() {
            (header, index_columns) = (Some(named.to_vec()), row.len() - named.len());
            return Ok(());
        }
        let row = row.get(index_columns..).filter(|row| !row.is_empty()).unwrap_or(row);
        let Ok(tier) = <&Row<'a>>::try_from(row) else {
            return Err(row[0].diagnostic(format!("found {} cells; write three, such as {EXAMPLE_ROW}", row.len())));
        };
        if rows.len() == TIERS_MAX {
            return Err(row[0].diagnostic(format!("too many prices; write at most {TIERS_MAX}")));
        }
        rows.push(tier.clone());
        Ok(())
    })?;
    if let Some(class) = header.iter().flatten().skip(1).find(|cell| cell.text.eq_ignore_ascii_case("traffic")) {
        return Err(class.diagnostic("the traffic class must be the first column; write traffic, from, dollars per GB"));
    }
    let header = match header.as_deref() {
        // If spaces separate the cells, they also split `dollars per GB`.
        Some([_, from, price @ ..]) if !price.is_empty() => Header::parse(from, &cells::joined(text, price), warnings)?,
        _ => Header::DEFAULT,
    };
    let format = NumberFormat::detect(rows.iter().flat_map(|row| &row[1..]), records.separator, warnings)?;
    Ok((header, rows, format))
}

/// The units that the header gives to plain numbers.
struct Header {
    volume_unit: Option<&'static str>,
    /// 1 for dollars, 100 for cents.
    units_per_dollar: f64,
    /// The volume that a price buys.
    gigabytes: f64,
}

/// Words in a header that do not change the meaning of the prices.
const NEUTRAL_WORDS: [&str; 12] = ["per", "in", "us", "price", "prices", "cost", "costs", "rate", "list", "unit", "a", "each"];

/// Units that cannot be converted to dollars per byte.
const FOREIGN_WORDS: [&str; 24] = [
    "eur",
    "euro",
    "euros",
    "eurocent",
    "eurocents",
    "gbp",
    "pound",
    "pounds",
    "pence",
    "chf",
    "jpy",
    "yen",
    "cny",
    "rmb",
    "yuan",
    "inr",
    "cad",
    "aud",
    "bit",
    "mbit",
    "gbit",
    "mbps",
    "gbps",
    "hour",
];

impl Header {
    const DEFAULT: Header = Header { volume_unit: None, units_per_dollar: 1.0, gigabytes: 1.0 };

    fn parse(from: &Cell<'_>, price: &Cell<'_>, warnings: &mut Vec<Diagnostic>) -> Result<Header, Diagnostic> {
        if from.text.contains(['$', '¢']) || words(from.text).any(|word| units_per_dollar(word).is_some()) {
            return Err(from.diagnostic("the price must be the last column; write traffic, from, dollars per GB"));
        }
        let cannot_convert = || {
            let message = format!("cannot convert {} to dollars per GB", quoted(price.text));
            Err(price.diagnostic(message + "; write prices in dollars or cents, per GB or another unit of bytes"))
        };
        if price.text.contains(['€', '£', '¥', '₹']) {
            return cannot_convert();
        }
        let mut header = Header { volume_unit: words(from.text).find_map(byte_unit), ..Header::DEFAULT };
        let mut unknown_word = None;
        let mut previous = "";
        for word in words(price.text).chain(price.text.matches('¢')) {
            let lowercase = word.to_lowercase();
            let is_divisor = previous.eq_ignore_ascii_case("per") || price.text.contains('/');
            let is_multiple = is_divisor && (word.starts_with("10") || numbers::starts_with_digit(word) && word.ends_with('B'));
            if FOREIGN_WORDS.contains(&&*lowercase) || is_multiple {
                return cannot_convert();
            } else if let Some(units) = units_per_dollar(word) {
                header.units_per_dollar = header.units_per_dollar.max(units);
            } else if let Some(bytes) = byte_unit(word).and_then(bytes_per_unit) {
                header.gigabytes = bytes as f64 / 1e9;
            } else if !NEUTRAL_WORDS.contains(&&*lowercase) {
                unknown_word.get_or_insert(word);
            }
            previous = word;
        }
        warnings.extend(unknown_word.map(|word| {
            price.diagnostic(format!("{} in the header is ignored; if it changes the unit, write dollars per GB", quoted(word)))
        }));
        Ok(header)
    }

    fn parse_volume(&self, cell: &str) -> Result<u64, String> {
        let (number, unit) = numbers::split_unit(cell);
        let unit = if unit.is_empty() { self.volume_unit.or((number == "0").then_some("B")) } else { Some(unit) };
        match (numbers::expand_exponent(number), unit) {
            (Some(number), Some(unit)) => parse_bytes(&format!("{number}{unit}")),
            _ => parse_bytes(cell),
        }
    }

    /// Returns dollars per GB. A currency in the cell, as in `$0.09` or `9¢`, takes precedence over the header's.
    fn parse_price(&self, cell: &str) -> Option<f64> {
        let number = cell.trim_matches(|c: char| c.is_alphabetic() || c.is_whitespace() || "$¢".contains(c));
        let units = match cell.replacen(number, "", 1).trim() {
            "" => self.units_per_dollar,
            currency => units_per_dollar(currency)?,
        };
        let price = number.parse::<f64>().ok()? / units / self.gigabytes;
        (price.is_finite() && price >= 0.0).then_some(price)
    }
}

fn units_per_dollar(currency: &str) -> Option<f64> {
    match &*currency.to_lowercase() {
        "$" | "us$" | "usd" | "dollar" | "dollars" => Some(1.0),
        "¢" | "ct" | "cent" | "cents" => Some(100.0),
        _ => None,
    }
}

/// Returns the symbol of a unit of bytes in a header. `Gb` is none, because it may mean gigabits.
fn byte_unit(word: &str) -> Option<&'static str> {
    if word.len() == 2 && word.starts_with(char::is_uppercase) && word.ends_with('b') {
        return None;
    }
    let names = [("B", "byte"), ("KB", "kilobyte"), ("MB", "megabyte"), ("GB", "gigabyte"), ("TB", "terabyte")];
    let binary_names = [("KiB", "kibibyte"), ("MiB", "mebibyte"), ("GiB", "gibibyte"), ("TiB", "tebibyte")];
    let is_meant = |(symbol, name): &(&str, &str)| {
        word.eq_ignore_ascii_case(symbol) || word.trim_end_matches('s').eq_ignore_ascii_case(name)
    };
    names.into_iter().chain(binary_names).find(is_meant).map(|(symbol, _)| symbol)
}
