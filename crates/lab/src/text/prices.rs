//! Parses price files. Each row is a price tier: a traffic class, the monthly volume at which the tier starts, and dollars per
//! GB.

use super::cells::{Cell, parse_rows};
use super::error::{Errors, ParseResult, Problem};
use super::{Source, decode_utf8, did_you_mean};
use crate::table::{Prices, TRAFFIC_CLASSES, Tier};
use crate::units::{parse_bytes, quoted};

const EXAMPLE_ROW: &str = "between-regions, 100GB, 0.09";

pub(crate) fn parse_price_file(source: &Source<'_>) -> Result<Prices, Errors> {
    parse_prices(source.bytes).map_err(|problem| Errors::new(&source.name, vec![*problem]))
}

fn parse_prices(bytes: &[u8]) -> ParseResult<Prices> {
    let rows = parse_rows(decode_utf8(bytes)?, |line| [';', '\t'].into_iter().find(|c| line.contains(*c)).or(Some(',')));
    let rows = rows.map_err(|(span, message)| Problem::without_position(message).with_span(span))?;
    let has_header = rows.first().is_some_and(|row| row[0].text.trim_start_matches('\u{feff}').eq_ignore_ascii_case("traffic"));
    let mut prices = Prices { tiers: Default::default() };
    for row in &rows[usize::from(has_header)..] {
        let problem = |cell: &Cell<'_>, message: String| Problem::without_position(message).with_span(cell.span.clone());
        let [class, from, price] = &row[..] else {
            return Err(problem(&row[0], format!("found {} cells; write three, such as {EXAMPLE_ROW}", row.len())));
        };
        let index = TRAFFIC_CLASSES.iter().position(|name| *name == class.text).ok_or_else(|| {
            let message = format!("unknown traffic class {}{}", quoted(class.text), did_you_mean(class.text, TRAFFIC_CLASSES));
            problem(class, message).with_names("traffic classes", &TRAFFIC_CLASSES)
        })?;
        let from_bytes = parse_bytes(from.text).map_err(|message| problem(from, message))? as f64;
        match prices.tiers[index].last() {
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
        let dollars_per_gb =
            price.text.trim_start_matches('$').parse::<f64>().ok().filter(|price| price.is_finite() && *price >= 0.0);
        let invalid_price =
            || problem(price, format!("invalid price {}; write dollars per GB, such as 0.09", quoted(price.text)));
        prices.tiers[index].push(Tier { from_bytes, dollars_per_gb: dollars_per_gb.ok_or_else(invalid_price)? });
    }
    match TRAFFIC_CLASSES.iter().zip(&prices.tiers).find(|(_, tiers)| tiers.is_empty()) {
        Some((class, _)) => {
            Err(Problem::without_position(format!("there is no price for {class}; add a row such as {class}, 0GB, 0")))
        }
        None => Ok(prices),
    }
}
