//! Parses `[schedule]`, the scripted outcomes that replace random draws: each node's draws, and each message's fate (lost, or
//! delivered after a delay). The matching formatters live here too, so that both directions stay in sync.

use super::error::{ParseResult, Problems};
use super::spanned_value::SpannedValue;
use crate::plan::Schedule;
use crate::units::{parse_duration, quoted};
use quorate_engine::id::NodeId;
use quorate_engine::link::{DropCause, Transit, TransitCorruption};
use quorate_engine::outcome::Digest;
use quorate_engine::script::{Fate, NodeDraw, Outcomes, Script};
use quorate_engine::time::{Nanos, format_duration};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The keys of `[schedule]` that script a node's random draws, each with its kind of draw.
pub(crate) const DRAWS: [(&str, NodeDraw); 4] =
    [("choices", NodeDraw::Choice), ("timers", NodeDraw::Timer), ("writes", NodeDraw::Write), ("services", NodeDraw::Service)];

pub(crate) fn parse_schedule(section: Option<SpannedValue<'_>>, node_count: u32, problems: &mut Problems) -> Schedule {
    let Some(section) = section else { return Schedule::default() };
    let digest = problems.optional(&section, "digest", parse_digest);
    let version = problems.optional(&section, "version", |version| version.text().map(String::from));
    let mut script = Script::default();
    for value in section.list_at("messages") {
        problems.record(add_fates(&mut script, &value, node_count));
    }
    for (name, draw) in DRAWS {
        for value in section.list_at(name) {
            problems.record(add_draws(&mut script, draw, &value, node_count));
        }
    }
    Schedule { digest, version, script: Arc::new(script) }
}

pub(crate) const LATE_TIMERS: &str = "late-timers";

/// A [`Script`] has no field for these entries of `[schedule]`, so they belong to the settings.
pub(crate) fn parse_late_timers(
    section: Option<SpannedValue<'_>>,
    node_count: u32,
    problems: &mut Problems,
) -> BTreeMap<NodeId, Outcomes<Nanos>> {
    let mut timers = BTreeMap::new();
    for value in section.iter().flat_map(|section| section.list_at(LATE_TIMERS)) {
        let owner = value.require("node").and_then(|node| parse_endpoint(&node, node_count));
        problems.record(owner.and_then(|owner| add_outcomes(timers.entry(owner).or_default(), &value, "value", parse_duration)));
    }
    timers
}

fn parse_digest(value: &SpannedValue<'_>) -> ParseResult<Digest> {
    let text = value.text()?;
    let number = u128::from_str_radix(text, 16).ok().filter(|_| text.len() == 32);
    number.map(Digest).ok_or_else(|| value.problem(format!("{} is not a digest; write 32 hexadecimal digits", quoted(text))))
}

fn add_fates(script: &mut Script, value: &SpannedValue<'_>, node_count: u32) -> ParseResult<()> {
    let (from, to) = (parse_endpoint(&value.require("from")?, node_count)?, parse_endpoint(&value.require("to")?, node_count)?);
    if from == to {
        return Err(value.problem("a message from a node to itself never crosses a link; write two different nodes"));
    }
    add_outcomes(script.messages.entry((from, to)).or_default(), value, "fate", parse_fate)
}

fn add_draws(script: &mut Script, draw: NodeDraw, value: &SpannedValue<'_>, node_count: u32) -> ParseResult<()> {
    let node = NodeId(value.require("node")?.integer(0..=node_count - 1)?);
    let parse = |text: &str| match draw {
        NodeDraw::Choice => text.parse().map_err(|_| format!("{} is not a whole number", quoted(text))),
        NodeDraw::Timer | NodeDraw::Write | NodeDraw::Service => parse_duration(text),
    };
    add_outcomes(script.draws.entry((draw, node)).or_default(), value, "value", parse)
}

/// Parses the whitespace-separated outcomes under `key` and numbers them consecutively. The entry's `nth` is 1-based, whereas
/// `outcomes` is 0-based.
fn add_outcomes<T>(
    outcomes: &mut Outcomes<T>,
    value: &SpannedValue<'_>,
    key: &str,
    parse: impl Fn(&str) -> Result<T, String>,
) -> ParseResult<()> {
    let first_number = value.optional("nth", |nth| nth.integer(1..=u32::MAX))?.unwrap_or(1) - 1;
    let list = value.require(key)?;
    let text = list.text()?;
    if text.trim().is_empty() {
        return Err(list.problem("is empty; write at least one outcome, or remove the entry"));
    }
    for (index, word) in (0..).zip(text.split_whitespace()) {
        let number = first_number.checked_add(index).ok_or_else(|| list.problem("has more outcomes than a run can use"))?;
        let outcome = parse(word).map_err(|message| list.problem(message))?;
        if outcomes.insert(number, outcome).is_some() {
            return Err(list.problem(format!("outcome {} is given twice; remove one", number + 1)));
        }
    }
    Ok(())
}

/// Parses a sender or receiver: a node number, or a client such as `client-0`. Client IDs start after the last node ID.
fn parse_endpoint(value: &SpannedValue<'_>, node_count: u32) -> ParseResult<NodeId> {
    let client = value.text().ok().and_then(|text| text.strip_prefix("client-")?.parse::<u32>().ok()?.checked_add(node_count));
    client.map_or_else(|| value.integer(0..=node_count - 1), Ok).map(NodeId)
}

/// The inverse of [`parse_endpoint`].
pub(crate) fn endpoint_json(endpoint: NodeId, node_count: u32) -> serde_json::Value {
    match endpoint.0.checked_sub(node_count) {
        None => endpoint.0.into(),
        Some(client) => format!("client-{client}").into(),
    }
}

const LOST: &str = "lost";
/// The keyword for a message that a full queue dropped.
const OVERFLOW: &str = "overflow";
/// Follows the delay if the message is corrupted and the receiver detects the corruption.
const CORRUPT_SUFFIX: &str = "/corrupt";
/// Follows the delay if corruption goes undetected. The suffix ends with the random number that determines the forged content.
const FORGED_SUFFIX: &str = "/forged-";

/// Parses the fate of a message: `lost`, a delay such as `1ms`, or two delays such as `1ms+5ms` for a duplicated message.
fn parse_fate(text: &str) -> Result<Fate, String> {
    match text {
        LOST => return Ok(Err(DropCause::Loss)),
        OVERFLOW => return Ok(Err(DropCause::Queue)),
        _ => {}
    }
    let (delays, corruption) = if let Some(delays) = text.strip_suffix(CORRUPT_SUFFIX) {
        (delays, Some(TransitCorruption::Detected))
    } else if let Some((delays, number)) = text.split_once(FORGED_SUFFIX) {
        let number = number.parse().map_err(|_| format!("{} does not end in a whole number", quoted(text)))?;
        (delays, Some(TransitCorruption::Undetected(number)))
    } else {
        (text, None)
    };
    let (delay, duplicate) = delays.split_once('+').map_or((delays, None), |(delay, duplicate)| (delay, Some(duplicate)));
    let copy_delay = duplicate.map(parse_duration).transpose()?;
    Ok(Ok(Transit { delay: parse_duration(delay)?, copy_delay, corruption }))
}

pub fn format_fate(fate: &Fate) -> String {
    let transit = match fate {
        Ok(transit) => transit,
        Err(DropCause::Queue) => return OVERFLOW.to_string(),
        Err(_) => return LOST.to_string(),
    };
    let duplicate = transit.copy_delay.map_or(String::new(), |duplicate| format!("+{}", format_duration(duplicate)));
    let corruption = match transit.corruption {
        None => String::new(),
        Some(TransitCorruption::Detected) => CORRUPT_SUFFIX.to_string(),
        Some(TransitCorruption::Undetected(number)) => format!("{FORGED_SUFFIX}{number}"),
    };
    format!("{}{duplicate}{corruption}", format_duration(transit.delay))
}

pub fn format_draw(draw: NodeDraw, outcome: u64) -> String {
    match draw {
        NodeDraw::Choice => outcome.to_string(),
        NodeDraw::Timer | NodeDraw::Write | NodeDraw::Service => format_duration(outcome),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fates_round_trip() {
        let transit = Transit::after(1_500);
        for (fate, text) in [
            (Err(DropCause::Loss), "lost"),
            (Err(DropCause::Queue), "overflow"),
            (Ok(transit), "1.5us"),
            (Ok(Transit { copy_delay: Some(3_000_000), ..transit }), "1.5us+3ms"),
            (Ok(Transit { corruption: Some(TransitCorruption::Detected), ..transit }), "1.5us/corrupt"),
            (Ok(Transit { corruption: Some(TransitCorruption::Undetected(7)), ..transit }), "1.5us/forged-7"),
        ] {
            assert_eq!((format_fate(&fate).as_str(), parse_fate(text)), (text, Ok(fate)));
        }
        for text in ["", "soon", "1", "1ms+", "1ms/forged-x", "1ms/"] {
            assert!(parse_fate(text).is_err(), "{text}");
        }
    }
}
