//! Parses `[[workload.clients]]`. Each entry is a population: a group of clients with the same mix of operations, rate and
//! retries. Also estimates how many operations each population will send, to enforce the limit per run.

use super::error::{ParseResult, Problems};
use super::is_plain_name;
use super::latency::{parse_latency, parse_random_duration};
use super::nodes::{Cluster, parse_node_set};
use super::request_trace::{
    check_entry, highest_drawn_key, highest_planned_key, implied_mix, is_editing_session, number_keys, parse_trace,
};
use super::schema::workload::{ASK, BACKOFF, CLIENTS, MIX, TRANSACTION_LENGTH};
use super::sends::{mix_of_operations, parse_sends};
use super::shares::parse_shares;
use super::spanned_value::SpannedValue;
use super::tree::{Content, SyntaxNode};
use super::workload::{OperationCount, Workload};
use crate::arithmetic::Rational;
use crate::plan::{NetworkPlan, PopulationEntry};
use crate::units::{quoted, to_thousandths};
use quorate_engine::collections::ChunkSet;
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::wire::Wire;
use quorate_engine::workload::{
    Backoff, KeyDistribution, LoadModel, OperationMix, Population, ReplicaChoice, RequestTrace, Zipf,
};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of clients per entry.
const CLIENTS_MAX: u32 = 1_000_000;

/// Maximum number of operations in a transaction.
const TRANSACTION_LENGTH_MAX: u32 = 1_000;

/// Maximum Zipf exponent. With a higher skew, nearly all operations would use the first register.
const SKEW_MAX: f64 = 100.0;

/// Parses the entries in file order and adds their estimated operations to `total`. `client_rtt` is the mean round-trip time
/// between a client and its home, the replica nearest to it. `others` is the rest of the workload. Also returns the traces, by
/// the numbers of their populations.
pub(super) fn parse_clients(
    workload: &SpannedValue<'_>,
    cluster: &Cluster<'_>,
    others: &Workload,
    run_duration: Nanos,
    client_rtt: Nanos,
    total: &mut OperationCount,
    problems: &mut Problems,
) -> (Vec<PopulationEntry>, BTreeMap<u32, Arc<RequestTrace>>) {
    let mut entries = Vec::new();
    let mut used_numbers = ChunkSet::new();
    let (mut traces, mut highest_key) = (Vec::new(), highest_planned_key(&others.planned_operations));
    // The requests under `workload.trace` stand for a last entry with only that key.
    let implied_entry = workload.get("trace").filter(|trace| !is_editing_session(trace)).map(|trace| {
        let only_trace = workload.node.entries().iter().filter(|entry| entry.key == "trace").cloned().collect();
        SyntaxNode { content: Content::Table(only_trace), position: trace.node.position.clone() }
    });
    let implied_entry = implied_entry.as_ref().map(|node| SpannedValue { node, ..workload.clone() });
    for (index, value) in (0..).zip(workload.list_at("clients").into_iter().chain(implied_entry)) {
        let mut parse = || {
            let is_timed = ["rate", "every", "think", "sends"].iter().all(|key| value.get(key).is_none());
            let trace = value.get("trace").filter(|_| value.get("sends").is_none());
            let trace = trace.map(|trace| parse_trace(&trace, is_timed)).transpose()?;
            let rows = trace.as_ref().map(|parsed| &*parsed.trace);
            let mut entry = parse_entry(&value, index, rows, cluster, others.contacts.as_ref(), run_duration, &used_numbers)?;
            total.add(&value, cluster, estimate_operations(&entry.population, rows, client_rtt))?;
            entry.population.first_key = value.optional("keys", parse_first_key)?.unwrap_or(0);
            if rows.is_none_or(|rows| rows.keys.is_empty()) {
                highest_key = highest_key.max(highest_drawn_key(&entry.population));
            }
            traces.extend(trace.map(|trace| (entry.population.number, trace)));
            Ok(entry)
        };
        if let Some(entry) = problems.record(parse()) {
            used_numbers.insert(entry.population.number);
            entries.push(entry);
        }
    }
    if problems.record(number_keys(&mut traces, highest_key)).is_none() {
        return (entries, BTreeMap::new());
    }
    let traces = traces.into_iter().filter_map(|(number, parsed)| Some((number, problems.record(parsed.finish())?)));
    (entries, traces.collect())
}

/// Reads `one-at-a-time` into `entries`, which are the result of [`parse_clients`].
pub(super) fn parse_one_at_a_time(workload: &SpannedValue<'_>, entries: &mut [PopulationEntry], problems: &mut Problems) {
    let parse = |flag: &SpannedValue<'_>, population: &Population| match (flag.boolean()?, &population.load_model) {
        (false, _) => Ok(false),
        (true, LoadModel::Open { .. }) if population.operations.is_none() => Ok(true),
        (true, LoadModel::Open { .. }) => Err(flag.problem("cannot be combined with \"operations\"; write \"until\" instead")),
        (true, _) => Err(flag.problem("has an effect only with \"rate\" or \"every\"; remove this key")),
    };
    let values = workload.list_at("clients");
    // An invalid entry is missing from `entries`, and has been reported.
    let is_complete =
        entries.len() == values.len() + usize::from(workload.get("trace").is_some_and(|trace| !is_editing_session(&trace)));
    for (value, entry) in values.iter().zip(entries).filter(|_| is_complete) {
        let flag = problems.optional(value, "one-at-a-time", |flag| parse(flag, &entry.population));
        entry.population.is_one_at_a_time = flag.unwrap_or(false);
    }
}

/// Parses one population. `used_numbers` holds the identifiers ([`Population::number`]) of the earlier entries.
fn parse_entry(
    value: &SpannedValue<'_>,
    index: u32,
    trace: Option<&RequestTrace>,
    cluster: &Cluster<'_>,
    contacts: Option<&NodeSet>,
    run_duration: Nanos,
    used_numbers: &ChunkSet<u32>,
) -> ParseResult<PopulationEntry> {
    let name = value.optional("name", |name| parse_population_name(name, used_numbers))?;
    let from = value.optional("at", |at| at.time_before(run_duration))?.unwrap_or(Time::ZERO);
    let until = Time(value.optional("until", SpannedValue::positive_duration)?.unwrap_or(run_duration).min(run_duration));
    if until <= from {
        return Err(
            value.problem(format!("ends at {until}, before it starts at {from}; write an earlier \"at\" or a later \"until\""))
        );
    }
    let clients = value.optional("count", parse_client_count)?.unwrap_or(1);
    let load_model =
        match trace.and_then(|trace| Some(trace.offset(trace.times.len().checked_sub(1)?)? / u64::from(trace.row_count))) {
            // The engine takes the recorded times instead.
            Some(mean_gap) => LoadModel::Open { interval: Distribution::Constant { ns: mean_gap.max(1) }.into() },
            None => parse_load_model(value, clients, cluster.count, run_duration)?,
        };
    let mix = match &load_model {
        LoadModel::Listed { operations } => Some(mix_of_operations(operations)),
        _ => value.optional("mix", parse_mix)?.or_else(|| implied_mix(trace?)),
    };
    let contacts = contacts.cloned().unwrap_or_else(|| cluster.all_nodes());
    let mut population = Population {
        number: name.as_deref().map_or(index, population_number),
        clients,
        homes: value.optional("homes", |homes| parse_node_set(homes, cluster))?.unwrap_or_else(|| contacts.clone()),
        from,
        until,
        operations: value.optional("operations", |operations_max| operations_max.integer(1..=u32::MAX))?,
        load_model,
        is_one_at_a_time: false,
        mix: mix.unwrap_or(OperationMix { transaction_length: TRANSACTION_LENGTH.default(), ..OperationMix::READS_AND_UPDATES }),
        keys: value.optional("keys", parse_key_distribution)?.unwrap_or(KeyDistribution::Uniform { keys: 1 }),
        first_key: 0,
        has_fresh_keys: false,
        replica_choice: ASK.read(value)?,
        timeout: None,
        retries: None,
    };
    CLIENTS.read_into(value, &mut population)?;
    trace.map_or(Ok(()), |trace| check_entry(value, trace, &population.mix))?;
    let starts_at_home = matches!(population.replica_choice, ReplicaChoice::Home | ReplicaChoice::Sticky);
    if let Some(home) = population.homes.without(&contacts).nth(0).filter(|_| starts_at_home && value.get("sends").is_none()) {
        let message = format!("node {} is not among workload.contacts; choose other homes, or write ask = \"any\"", home.0);
        return Err(value.problem_at("homes", message));
    }
    let odds = value.optional("odds", SpannedValue::probability)?.unwrap_or(Probability::always());
    match (&population.load_model, value.get("mix").and_then(|mix| mix.get("locks"))) {
        (LoadModel::Open { .. }, Some(locks)) if population.mix.locks > 0 => Err(locks
            .problem("clients that use locks must wait for responses; write think = \"10ms\" instead of \"rate\" or \"every\"")),
        _ => Ok(PopulationEntry { name, odds, population }),
    }
}

/// Replaces one key of clients that generate their operations. `table` has only that key. Returns `None` if the value is invalid,
/// or if other keys would have to be validated again.
pub(super) fn edit_population(
    population: &mut Population,
    key: &str,
    table: &SpannedValue<'_>,
    node_count: u32,
    run_duration: Nanos,
) -> Option<()> {
    let value = table.get(key)?;
    match (key, &population.load_model) {
        (_, LoadModel::Listed { .. }) => return None,
        ("count", _) => population.clients = parse_client_count(&value).ok()?,
        ("think", LoadModel::Closed { .. }) | ("every" | "rate", LoadModel::Open { .. }) => {
            population.load_model = parse_load_model(table, population.clients, node_count, run_duration).ok()?;
        }
        ("mix", _) => {
            let restricted_kinds = |mix: &OperationMix| (mix.cas > 0, mix.locks > 0);
            population.mix = parse_mix(&value).ok().filter(|mix| restricted_kinds(mix) == restricted_kinds(&population.mix))?;
        }
        ("keys", _) if !matches!(value.node.content, Content::Text(_)) && value.get("first").is_none() => {
            population.keys = parse_key_distribution(&value).ok()?;
        }
        _ => return None,
    }
    Some(())
}

/// The mean round-trip time between a client and its home.
pub(super) fn client_rtt(network: &NetworkPlan) -> Nanos {
    network.client_latency.as_ref().map_or(0, |latency| (2.0 * latency.distribution().mean()) as Nanos)
}

fn parse_client_count(value: &SpannedValue<'_>) -> ParseResult<u32> {
    value.integer(1..=CLIENTS_MAX)
}

fn parse_population_name(value: &SpannedValue<'_>, used_numbers: &ChunkSet<u32>) -> ParseResult<String> {
    let name = value.text()?;
    if !is_plain_name(name) {
        return Err(value.problem(format!("invalid name {}; use only a-z, 0-9 and -", quoted(name))));
    }
    if used_numbers.contains(&population_number(name)) {
        return Err(value.problem(format!("an earlier entry is already named {}; choose a different name", quoted(name))));
    }
    Ok(name.to_string())
}

/// Hashes a name to a population number. Setting the high bit avoids collisions with unnamed populations, which use their index.
fn population_number(name: &str) -> u32 {
    name.wire_digest() as u32 | 1 << 31
}

/// Keys that configure generated operations and therefore conflict with the fixed list in `sends`.
const GENERATOR_KEYS: [&str; 7] = ["at", "until", "operations", "mix", "keys", "ask", "trace"];

/// Parses the load model, which decides when clients send operations. Requires exactly one of `rate`, `every`, `think` and
/// `sends`.
fn parse_load_model(value: &SpannedValue<'_>, client_count: u32, node_count: u32, run_duration: Nanos) -> ParseResult<LoadModel> {
    let timing_values = ["rate", "every", "think"].map(|name| value.get(name));
    if let Some(sends) = value.get("sends") {
        let conflicting_keys = ["rate", "every", "think"].into_iter().chain(GENERATOR_KEYS);
        if let Some((name, other)) = conflicting_keys.into_iter().find_map(|name| Some((name, value.get(name)?))) {
            return Err(
                other.problem(format!("\"{name}\" has no effect on the operations listed in \"sends\"; remove one of the keys"))
            );
        }
        return parse_sends(&sends, client_count, node_count, run_duration).map(|operations| LoadModel::Listed { operations });
    }
    match &timing_values {
        [Some(rate), None, None] => Ok(LoadModel::Open { interval: parse_poisson_rate(rate)?.into() }),
        [None, Some(every), None] => match parse_latency(every)? {
            Distribution::Constant { ns: 0 } => Err(every.problem("must be above 0; write every = \"2ms\"")),
            every => Ok(LoadModel::Open { interval: every.into() }),
        },
        [None, None, Some(think)] => Ok(LoadModel::Closed { think_time: parse_random_duration(think)? }),
        [None, None, None] => Err(value.problem(
            "has no rate; write rate = \"500/s\" or every = \"2ms\" for clients that do not wait for responses, or think = \"10ms\" for \
             clients that do",
        )),
        _ => Err(value.problem("has more than one of \"rate\", \"every\" and \"think\"; keep only one")),
    }
}

/// Parses a rate and returns the exponential inter-arrival time of a Poisson process with that rate.
fn parse_poisson_rate(value: &SpannedValue<'_>) -> ParseResult<Distribution> {
    let rate = value.rate()?;
    if rate.count == 0 {
        return Err(value.problem("must be above 0; write rate = \"500/s\", or remove the entry"));
    }
    // Round the mean interval to the nearest nanosecond.
    let mean = (u128::from(rate.period) + u128::from(rate.count) / 2) / u128::from(rate.count);
    if mean == 0 {
        return Err(value.problem(format!("{} is too fast; write at most one operation per nanosecond", value.describe())));
    }
    let interval = Distribution::Exponential { mean_ns: mean as Nanos };
    interval.validate().map_err(|invalid| value.problem(invalid.to_string()))?;
    Ok(interval)
}

/// Shares become the smallest whole weights: 99.8 % and 0.2 % are 499 and 1.
fn parse_mix(value: &SpannedValue<'_>) -> ParseResult<OperationMix> {
    let (names, weights): (Vec<_>, Vec<_>) = value.entries().filter(|(name, _)| *name != TRANSACTION_LENGTH.key.name).unzip();
    if weights.iter().all(|weight| weight.percentage().is_none() && !matches!(weight.node.content, Content::Float(_))) {
        return (MIX.read)(value);
    }
    let shares = parse_shares(value, &weights)?;
    let scaled = |share: &Rational, total: i128| share.checked_mul(Rational::from_integer(total)?);
    let total = shares.iter().try_fold(1, |total: i128, share| total.checked_mul(scaled(share, total)?.denominator()));
    let total = total
        .filter(|total| *total <= 1_000_000)
        .ok_or_else(|| value.problem("the shares are too fine; write steps of 0.0001%"))?;
    let mut entries = value.node.entries().to_vec();
    for (entry, share) in entries.iter_mut().filter(|entry| names.contains(&entry.key.as_str())).zip(&shares) {
        entry.node.content = Content::Integer(scaled(share, total).and_then(Rational::to_integer));
    }
    let node = SyntaxNode { content: Content::Table(entries), position: value.node.position.clone() };
    (MIX.read)(&SpannedValue { node: &node, ..value.clone() })
}

pub(super) fn check_mix(value: &SpannedValue<'_>, mix: &OperationMix) -> ParseResult<()> {
    match mix.weights().iter().max() {
        Some(0) => Err(value.problem("has no weight above 0; add one, such as reads = 9")),
        _ => Ok(()),
    }
}

pub(super) fn parse_transaction_length(value: &SpannedValue<'_>) -> ParseResult<(u32, u32)> {
    let [min, max] = value.pair("[2, 4]")?;
    let (min, max) = (min.integer(1..=TRANSACTION_LENGTH_MAX)?, max.integer(1..=TRANSACTION_LENGTH_MAX)?);
    if min > max {
        return Err(value.problem(format!("the minimum {min} is above the maximum {max}; write [{max}, {min}]")));
    }
    Ok((min, max))
}

/// Parses the number of keys and their popularity: uniform or Zipf.
fn parse_key_distribution(value: &SpannedValue<'_>) -> ParseResult<KeyDistribution> {
    if super::writes::is_word(value, "fresh") {
        return Ok(KeyDistribution::Uniform { keys: 1 });
    }
    if !value.is_table() {
        return Ok(KeyDistribution::Uniform { keys: value.integer(1..=u32::MAX)? });
    }
    let keys = value.require("count")?.integer(1..=u32::MAX)?;
    let Some(zipf) = value.get("zipf") else { return Ok(KeyDistribution::Uniform { keys }) };
    match zipf.number()? {
        skew if skew > 0.0 && skew <= SKEW_MAX => Ok(KeyDistribution::Zipf(Zipf::new(keys, skew))),
        _ => Err(zipf.problem(format!("{} is out of range; write a skew above 0 and up to {SKEW_MAX}", zipf.describe()))),
    }
}

fn parse_first_key(keys: &SpannedValue<'_>) -> ParseResult<u32> {
    let Some(first) = keys.get("first") else { return Ok(0) };
    first.integer(0..=u32::MAX - (keys.require("count")?.integer(1..=u32::MAX)? - 1))
}

/// A backoff that retries immediately. `factor` is in thousandths.
pub const NO_BACKOFF: Backoff = Backoff { initial: 0, factor: 1_000, max: 0, jitter: false };

/// Parses a retry backoff: a plain duration for a constant wait, or a table for exponential backoff.
pub(super) fn parse_backoff(value: &SpannedValue<'_>) -> ParseResult<Backoff> {
    if !value.is_table() {
        let wait = value.duration()?;
        return Ok(Backoff { initial: wait, factor: 1_000, max: wait, jitter: false });
    }
    let mut backoff = Backoff { max: Nanos::MAX, ..NO_BACKOFF };
    // A problem of the two waits is reported before one of a later key.
    let result = BACKOFF.read_into(value, &mut backoff);
    if backoff.max < backoff.initial {
        return Err(value.problem(format!(
            "the first wait of {} is above the maximum of {}; raise \"most\"",
            format_duration(backoff.initial),
            format_duration(backoff.max)
        )));
    }
    result.map(|()| backoff)
}

/// Parses the backoff multiplier and returns it in thousandths.
pub(super) fn parse_backoff_factor(value: &SpannedValue<'_>) -> ParseResult<u32> {
    let number = value.number()?;
    to_thousandths(number).filter(|_| (1.0..=1e6).contains(&number)).ok_or_else(|| {
        value.problem(format!(
            "{} is not a valid factor; write a number from 1 to 1000000, with at most 3 decimals",
            value.describe()
        ))
    })
}

/// Estimates an upper bound on the population's number of operations. Returns 0 if no estimate is possible.
pub(super) fn estimate_operations(population: &Population, trace: Option<&RequestTrace>, client_rtt: Nanos) -> u64 {
    let duration_ns = population.until.since(population.from) as f64;
    let clients = f64::from(population.clients);
    let estimate = match &population.load_model {
        LoadModel::Open { interval } => {
            // Allow six standard deviations above the mean of a Poisson count.
            let mean = duration_ns / interval.distribution().mean().max(1.0);
            mean + 6.0 * libm::sqrt(mean)
        }
        LoadModel::Closed { think_time } => match think_time.distribution().mean() + client_rtt as f64 {
            0.0 => 0.0,
            cycle_ns => clients * (duration_ns / cycle_ns + 1.0),
        },
        LoadModel::Listed { operations } => operations.len() as f64,
    };
    let estimate = match trace {
        Some(trace) if trace.times.is_empty() && estimate > 0.0 => estimate.min(f64::from(trace.row_count)),
        Some(trace) => trace.rows_within(population.until.since(population.from)) as f64,
        None => estimate,
    };
    match population.operations.map(|operations| f64::from(operations) * clients) {
        Some(limit) if estimate == 0.0 || limit < estimate => limit as u64,
        _ => libm::ceil(estimate) as u64,
    }
}
