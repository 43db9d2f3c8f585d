//! Parses `[protocol.NAME]` and `variant`. Each protocol declares its own options and its variants with planted bugs.

use super::data::{parse_data, parse_numbers};
use super::error::{ParseResult, Problems};
use super::latency::parse_free_form_duration;
use super::spanned_value::SpannedValue;
use super::tree::{Position, SyntaxNode};
use crate::expect::declared_names::unknown_names;
use crate::plan::{default_at_round_trip, resend_intervals, scaled_timer};
use crate::text::schema::help::option_takes;
use quorate_engine::time::format_duration;
use quorate_harness::hosted::intern;
use quorate_harness::options::{Choice, Field, OptionType, OptionValue, Values, fields_of_table, table_keys};
use quorate_harness::registry::{Protocol, ProtocolRef};

/// The name of a protocol's correct variant, which has no planted bug.
pub const RIGHT_VARIANT: &str = "right";

/// The key of `[protocol]` that names the protocol to run, in a scenario with options for several.
pub const CHOICE_KEY: &str = "use";

/// Maximum number of combinations of random options. The limit exists because validation tries every combination.
const COMBINATIONS_MAX: u64 = 4_096;

/// The protocol of a scenario and its options.
pub(crate) struct ProtocolChoice {
    pub(crate) protocol: ProtocolRef,
    /// The option values. A random option holds its first candidate value.
    pub(crate) options: Values,
    /// The candidate values of each random option.
    pub(crate) random_options: Vec<(&'static str, Vec<OptionValue>)>,
}

/// Parses the protocol and its options. `check_keys` has already verified that the scenario chooses a registered protocol.
pub(crate) fn parse_protocol(root: &SpannedValue<'_>, problems: &mut Problems) -> Option<ProtocolChoice> {
    let (protocol, options) = problems.record(find_protocol(root))?;
    let section = root.get("protocol")?;
    for unknown in unknown_names(protocol.0, protocol.rules()) {
        problems.add(section.problem(unknown).with_help("correct the protocol's declaration in Rust"));
    }
    // The options of the other protocols are read too, so that their parameters count as used. Their problems matter unless an
    // override has chosen the protocol, because then the other overrides need not suit them.
    let mut ignored = Problems::default();
    let other_problems = if matches!(section.node.position, Position::Override(_)) { &mut ignored } else { &mut *problems };
    let idle = super::python::idle_python_tables(&section);
    for (name, options) in section.entries().filter(|(name, _)| *name != protocol.name && !idle.contains(name)) {
        if let Some(other) = section.context.registry.find_ref(name) {
            parse_options(other, Some(options), other_problems);
        }
    }
    Some(parse_options(protocol, options, problems))
}

fn parse_options(protocol: &ProtocolRef, options: Option<SpannedValue<'_>>, problems: &mut Problems) -> ProtocolChoice {
    let mut choice =
        ProtocolChoice { protocol: protocol.clone(), options: Values::defaults(protocol.options), random_options: Vec::new() };
    if let Some(options) = options {
        parse_table(&options, protocol.options, "", &mut choice, problems);
        super::own_requests::choose_workload(&options, &mut choice);
    }
    ProtocolChoice { protocol: choice.protocol.for_options(&choice.options), ..choice }
}

/// Gives the resend intervals their values for a round trip of so many ns.
pub(super) fn follow_round_trip(root: &SpannedValue<'_>, protocol: &ProtocolRef, round_trip: f64, options: &mut Values) {
    for field in following_intervals(root.node, protocol) {
        options.set_value(field.name, default_at_round_trip(field, protocol, round_trip));
    }
}

pub(super) const TIMER_SCALE: &str = "timer-scale";
const TIMER_SCALE_MAX: f64 = 1e6;

pub(super) fn parse_timer_scale(value: &SpannedValue<'_>) -> ParseResult<u32> {
    match value.plain_number()? {
        scale if (0.0..=TIMER_SCALE_MAX).contains(&scale) => Ok((libm::ceil(scale) as u32).max(1)),
        _ => Err(value.problem(format!("{} is out of range; write a number from 1 to {TIMER_SCALE_MAX}", value.describe()))),
    }
}

/// Lengthens the timers that the scenario omits.
pub(super) fn scale_timers(root: &SyntaxNode, protocol: &ProtocolRef, scale: u32, options: &mut Values) {
    let written = root.get("protocol").and_then(|section| section.get(protocol.name));
    let is_omitted = |field: &&Field| written.is_none_or(|written| written.get(field.name).is_none());
    for field in protocol.options.iter().filter(is_omitted) {
        if let Some(scaled) = options.get(field.name).and_then(|value| scaled_timer(field, protocol, scale, &value)) {
            options.set_value(field.name, scaled);
        }
    }
}

/// The resend intervals that follow the round trip: all, or none if the scenario sets one, which the others might then contradict.
pub(crate) fn following_intervals(root: &SyntaxNode, protocol: &ProtocolRef) -> Vec<&'static Field> {
    let written = root.get("protocol").and_then(|section| section.get(protocol.name));
    let is_written = |field: &Field| written.is_some_and(|options| options.get(field.name).is_some());
    if resend_intervals(protocol).any(is_written) { Vec::new() } else { resend_intervals(protocol).collect() }
}

/// Parses a table of options and the named tables in it. `prefix` is its path below `[protocol.NAME]`, with a final dot.
fn parse_table(table: &SpannedValue<'_>, fields: &[Field], prefix: &str, choice: &mut ProtocolChoice, problems: &mut Problems) {
    for field in fields {
        let Some(value) = table.get(field.name) else { continue };
        let Some(values) = problems.record(parse_candidates(&value, field)) else { continue };
        let path = if prefix.is_empty() { field.name } else { intern(&format!("{prefix}{}", field.name)) };
        choice.options.set_value(path, values[0].clone());
        let count = values.len() as u64;
        if count > 1 {
            choice.random_options.push((path, values));
        }
        let counts = choice.random_options.iter().map(|(_, values)| values.len() as u64);
        let combinations = counts.fold(1, u64::saturating_mul);
        // Only the option that passes the limit is reported.
        if combinations > COMBINATIONS_MAX && combinations / count <= COMBINATIONS_MAX {
            let message = format!("too many combinations of random options: {combinations}; write at most {COMBINATIONS_MAX}");
            problems.add(value.problem(message));
        }
    }
    for key in table_keys(fields) {
        for (name, inner) in table.get(key).iter().flat_map(SpannedValue::entries) {
            let path = format!("{prefix}{key}.{name}");
            choice.options.add_table(&path);
            parse_table(&inner, &fields_of_table(fields, key), &(path + "."), choice, problems);
        }
    }
}

/// Parses an option's candidate values: a single value, or `{ any = [..] }`, from which each seed draws one value.
fn parse_candidates(value: &SpannedValue<'_>, field: &Field) -> ParseResult<Vec<OptionValue>> {
    let takes_table = match field.kind {
        OptionType::Distribution { .. } => value.get("any").is_none(),
        other => matches!(other, OptionType::Data { .. }),
    };
    if !value.is_table() || takes_table {
        return parse_option(value, field).map(|only| vec![only]);
    }
    let ("any", any) = value.require_single_entry("a random option")? else {
        return Err(value.problem("expected a value, or { any = [..] } to pick one at random"));
    };
    let values = any.list().ok_or_else(|| any.problem("expected a list of at least two values"))?;
    let parsed: Vec<OptionValue> = values.iter().map(|item| parse_option(item, field)).collect::<ParseResult<_>>()?;
    if parsed.len() < 2 {
        return Err(any.problem("needs at least two values"));
    }
    Ok(parsed)
}

/// Returns the protocol name as written, without checking that the protocol exists.
pub(crate) fn protocol_name<'a>(section: &SpannedValue<'a>) -> Option<&'a str> {
    match chosen_name(section) {
        Some(name) => name.text().ok(),
        None => section.entries().next().map(|(name, _)| name),
    }
}

/// The value that names the protocol to run, or `None` if only a table of options names it.
pub(crate) fn chosen_name<'a>(section: &SpannedValue<'a>) -> Option<SpannedValue<'a>> {
    if section.is_table() { section.get(CHOICE_KEY).filter(|name| !name.is_table()) } else { Some(section.clone()) }
}

/// Looks up the protocol. Also returns its table of options, unless the scenario gives only the name.
fn find_protocol<'a>(root: &SpannedValue<'a>) -> ParseResult<(&'a ProtocolRef, Option<SpannedValue<'a>>)> {
    let section = root.require("protocol")?;
    let protocol = protocol_name(&section).and_then(|name| section.context.registry.find_ref(name));
    let protocol = protocol.ok_or_else(|| section.problem("unknown protocol; see quorate list protocols"))?;
    Ok((protocol, section.get(protocol.name)))
}

/// Parses one value of an option. An error includes the option's documentation as help.
pub(super) fn parse_option(value: &SpannedValue<'_>, field: &Field) -> ParseResult<OptionValue> {
    let out_of_range = |allowed: String| Err(value.problem(format!("{} is out of range; write {allowed}", value.describe())));
    let parsed = match field.kind {
        OptionType::Integer { low, high, .. } if field.name.contains("percent") && value.percentage().is_some() => {
            let percent =
                value.text()?.trim_end_matches(['%', ' ']).parse().ok().filter(|percent| (low..=high).contains(percent));
            let allowed = || out_of_range(format!("a whole percentage from {low}% to {high}%"));
            percent.map_or_else(allowed, |percent| Ok(OptionValue::Integer(percent)))
        }
        OptionType::Integer { low, high, .. } => value.integer(low..=high).map(OptionValue::Integer),
        OptionType::Duration { low, high, .. } => match value.duration() {
            Ok(nanos) if !(low..=high).contains(&nanos) => {
                out_of_range(format!("a duration from {} to {}", format_duration(low), format_duration(high)))
            }
            parsed => parsed.map(OptionValue::Duration),
        },
        OptionType::Choice { choices, .. } => {
            value.one_of(choices.iter().map(|choice: &Choice| choice.name)).map(OptionValue::Choice)
        }
        OptionType::Flag { .. } => value.boolean().map(OptionValue::Flag),
        OptionType::Float { low, high, .. } => match value.number() {
            Ok(number) if !(low..=high).contains(&number) => {
                out_of_range(format!("a {}", option_takes(field).replace(", ", " from ")))
            }
            parsed => parsed.map(OptionValue::Float),
        },
        OptionType::Distribution { .. } => parse_free_form_duration(value).map(OptionValue::Distribution),
        OptionType::Text { .. } => value.text_as_typed().map(|text| OptionValue::Text(text.to_string())),
        OptionType::Words { .. } => match value.list() {
            Some(items) => items.iter().map(|item| item.text().map(String::from)).collect(),
            None => value.text().map(|text| text.split_whitespace().map(String::from).collect()),
        }
        .map(OptionValue::Words),
        OptionType::Data { holds_numbers: true } => parse_numbers(value).map(OptionValue::Data),
        OptionType::Data { holds_numbers: false } => parse_data(value).map(OptionValue::Data),
    };
    parsed.map_err(|problem| {
        let help = problem.help.as_ref().map_or(String::new(), |help| format!("{help}. "));
        problem.with_help(help + field.doc)
    })
}

/// Parses `variant`, which must be "right" or one of the protocol's planted variants.
pub(crate) fn parse_variant(root: &SpannedValue<'_>, protocol: &Protocol) -> ParseResult<&'static str> {
    let names = std::iter::once(RIGHT_VARIANT).chain(protocol.variants.iter().map(|variant| variant.name));
    Ok(root.optional("variant", |variant| variant.one_of(names))?.unwrap_or(RIGHT_VARIANT))
}
