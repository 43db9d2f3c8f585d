//! Defines [`SpannedValue`], through which the section parsers navigate the syntax tree and convert values to basic types. Every
//! error carries the value's location and path.

use super::error::{ParseResult, Problem};
use super::files::Files;
use super::tree::{Content, EMPTY_TABLE, Position, SyntaxNode};
use crate::arithmetic::{Dimension, Parameters, Rational, may_multiply_d};
use crate::escape::one_line;
use crate::suggest::did_you_mean;
use crate::units::{self, Rate, quoted};
use quorate_engine::collections::CompactSort;
use quorate_engine::random::Probability;
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_harness::registry::Registry;
use std::cell::RefCell;
use std::ops::RangeInclusive;

/// Of more allowed words, as of the protocols, an error lists only the nearest.
const LISTED_WORDS_MAX: usize = 60;
const NEAREST_WORDS: usize = 5;

/// A node of the syntax tree, with its key path (such as `faults[2].at`) and its evaluation context.
#[derive(Clone, Debug)]
pub struct SpannedValue<'a> {
    pub node: &'a SyntaxNode,
    pub path: String,
    pub context: ValueContext<'a>,
}

/// The parameters, files and protocols that a value can refer to.
#[derive(Clone, Copy, Debug)]
pub struct ValueContext<'a> {
    pub(crate) parameters: &'a Parameters,
    pub(crate) files: &'a Files,
    pub(crate) registry: &'a Registry,
    /// Whether the scenario describes past runs: a recording, or the copy in a result, a sweep or a certificate. Text that is
    /// refused as misleading then keeps the meaning with which it ran.
    pub(crate) is_stored: bool,
    pub(super) comment_rules: super::stored::CommentRules,
    /// Collects the warnings about values and included files.
    pub(crate) warnings: &'a RefCell<Vec<String>>,
    /// Collects what was understood of the data files.
    pub(crate) data_files: &'a RefCell<Vec<crate::plan::DataFile>>,
    /// Within `[workload]`, the JSON of all bodies of requests that it spells out, in order.
    pub(crate) bodies: &'a [String],
}

impl<'a> SpannedValue<'a> {
    pub(crate) fn root(node: &'a SyntaxNode, context: ValueContext<'a>) -> SpannedValue<'a> {
        SpannedValue { node, path: String::new(), context }
    }

    fn child(&self, node: &'a SyntaxNode, path: String) -> SpannedValue<'a> {
        SpannedValue { node, path, context: self.context }
    }

    /// Returns `None` if the key is absent or this value is not a table.
    pub fn get(&self, key: &str) -> Option<SpannedValue<'a>> {
        let entry = self.node.entries().iter().find(|entry| entry.key == key)?;
        Some(self.child(&entry.node, self.child_path(key)))
    }

    /// Like [`SpannedValue::get`], but a missing table is an empty one, in which every key has its default.
    pub(crate) fn table_or_empty(&self, key: &str) -> SpannedValue<'a> {
        self.get(key).unwrap_or_else(|| self.emptied())
    }

    pub(crate) fn emptied(&self) -> SpannedValue<'a> {
        self.child(&EMPTY_TABLE, self.path.clone())
    }

    /// Like [`SpannedValue::get`], but a missing key is an error.
    pub fn require(&self, key: &str) -> ParseResult<SpannedValue<'a>> {
        self.get(key).ok_or_else(|| self.problem(format!("missing key \"{key}\"")))
    }

    /// Parses the value of `key`, or returns `None` if the key is absent.
    pub fn optional<T>(&self, key: &str, parse: impl FnOnce(&SpannedValue<'a>) -> ParseResult<T>) -> ParseResult<Option<T>> {
        self.get(key).map(|value| parse(&value)).transpose()
    }

    /// Returns the items of the list under `key`, or no items if the key is absent or not a list.
    pub fn list_at(&self, key: &str) -> Vec<SpannedValue<'a>> {
        self.get(key).and_then(|value| value.list()).unwrap_or_default()
    }

    /// Iterates over the keys and values of a table in file order.
    pub fn entries(&self) -> impl Iterator<Item = (&'a str, SpannedValue<'a>)> + '_ {
        self.node.entries().iter().map(|entry| (entry.key.as_str(), self.child(&entry.node, self.child_path(&entry.key))))
    }

    /// Returns the path that `key` has, or would have, in this table.
    pub(crate) fn child_path(&self, key: &str) -> String {
        let mut path = String::with_capacity(self.path.len() + 1 + key.len());
        if !self.path.is_empty() {
            path.push_str(&self.path);
            path.push('.');
        }
        path + key
    }

    /// Returns the items of a list, or `None` for any other value.
    pub fn list(&self) -> Option<Vec<SpannedValue<'a>>> {
        match &self.node.content {
            Content::List(items) => {
                let item = |(index, node)| self.child(node, format!("{}[{index}]", self.path));
                Some(items.iter().enumerate().map(item).collect())
            }
            _ => None,
        }
    }

    /// Returns the items of a list. Any other value is treated as a list of one item.
    pub fn items(&self) -> Vec<SpannedValue<'a>> {
        self.list().unwrap_or_else(|| vec![self.clone()])
    }

    /// Returns the items of a two-element list. Otherwise fails with a message that shows `example`.
    pub(crate) fn pair(&self, example: &str) -> ParseResult<[SpannedValue<'a>; 2]> {
        let items = self.list().and_then(|items| <[SpannedValue<'a>; 2]>::try_from(items).ok());
        items.ok_or_else(|| self.problem(format!("expected a list of two values, such as {example}")))
    }

    pub(crate) fn with_bodies(self, bodies: &'a [String]) -> SpannedValue<'a> {
        SpannedValue { context: ValueContext { bodies, ..self.context }, ..self }
    }

    /// Whether the user has set the key. An old default that the migration has filled in does not count.
    pub(crate) fn states(&self, key: &str) -> bool {
        self.node.get(key).is_some_and(|value| !matches!(value.position, Position::Migration))
    }

    pub fn is_table(&self) -> bool {
        matches!(self.node.content, Content::Table(_))
    }

    pub fn problem(&self, message: impl Into<String>) -> Box<Problem> {
        self.node.position.problem(&self.path, message).with_label("here")
    }

    pub(crate) fn warn(&self, message: &str) {
        self.context.warnings.borrow_mut().push(format!("warning: {}: {}", self.path, one_line(message)));
    }

    /// Creates a problem that points at the value of `key`, or at this table if the key is absent.
    pub fn problem_at(&self, key: &str, message: impl Into<String>) -> Box<Problem> {
        self.get(key).as_ref().unwrap_or(self).problem(message)
    }

    /// Like [`SpannedValue::problem_at`], but points at the key itself.
    pub fn problem_at_key(&self, key: &str, message: impl Into<String>) -> Box<Problem> {
        let entry = self.node.entries().iter().find(|entry| entry.key == key);
        let position = entry.map_or(&self.node.position, |entry| &entry.key_position);
        position.problem(&self.child_path(key), message).with_label("here")
    }

    /// Formats the value for an error message. Lists and tables appear as "a list" and "a table".
    pub fn describe(&self) -> String {
        match &self.node.content {
            Content::Text(text) => quoted(text),
            Content::Integer(Some(number)) => number.to_string(),
            Content::Integer(None) => "a number of more than 38 digits".to_string(),
            Content::Float(number) => format!("{number:?}"),
            Content::Boolean(flag) => flag.to_string(),
            Content::Date(date) => date.clone(),
            Content::List(_) | Content::Table(_) => self.node.kind().to_string(),
        }
    }

    fn type_error<T>(&self, expected: &str) -> ParseResult<T> {
        Err(self.problem(format!("expected {expected}, found {}", self.describe())))
    }

    /// Like [`SpannedValue::type_error`], and gives the plain number if the value is one in another notation.
    fn number_error<T>(&self, expected: &str) -> ParseResult<T> {
        let text = match &self.node.content {
            Content::Text(text) => text.trim().to_string(),
            Content::Float(number) if number.fract() == 0.0 => format!("{number}"),
            _ => String::new(),
        };
        let is_number = |text: &&str| text.parse::<f64>().is_ok_and(f64::is_finite) && !text.starts_with('.');
        let without = |suffix: &str| text.strip_suffix(suffix).map(str::trim_end).filter(is_number);
        let advice = match (without("%"), ["", "x", "ppm"].into_iter().find_map(without)) {
            (Some(number), _) => format!("; write {number}, or \"ceil({number}% * nodes)\" for a share of the nodes"),
            (_, Some(number)) => format!("; write {number}"),
            _ => String::new(),
        };
        Err(self.problem(format!("expected {expected}, found {}{advice}", self.describe())))
    }

    /// Like [`SpannedValue::text`], but also takes a number or a flag from `--set`, where text needs no quotes.
    pub(crate) fn text_as_typed(&self) -> ParseResult<&'a str> {
        let Position::Override(assignment) = &self.node.position else { return self.text() };
        let typed = assignment.split_once('=').map(|(_, value)| value.trim()).filter(|typed| !typed.starts_with(['[', '{']));
        self.text().or_else(|problem| typed.ok_or(problem))
    }

    pub fn text(&self) -> ParseResult<&'a str> {
        match &self.node.content {
            Content::Text(text) => Ok(text),
            Content::Integer(_) | Content::Float(_) | Content::Boolean(_) | Content::Date(_) => {
                Err(self.problem(format!("expected text, found {0}; write \"{0}\"", self.describe())))
            }
            Content::List(_) | Content::Table(_) => self.type_error("text"),
        }
    }

    pub fn boolean(&self) -> ParseResult<bool> {
        match &self.node.content {
            Content::Boolean(flag) => Ok(*flag),
            _ => self.type_error("true or false"),
        }
    }

    /// Parses an integer, or an integer expression, within `bounds`.
    pub fn integer<T: TryFrom<i128> + Into<i128> + Copy>(&self, bounds: RangeInclusive<T>) -> ParseResult<T> {
        let (low, high): (i128, i128) = ((*bounds.start()).into(), (*bounds.end()).into());
        let (number, description) = self.whole_number()?;
        // The maximum of an integer type means nothing to users, so mention it only if the value exceeds it.
        let has_meaningful_maximum = ![i128::from(u32::MAX), i128::from(i64::MAX), i128::from(u64::MAX)].contains(&high);
        let allowed = match number {
            Some(number) if (low..=high).contains(&number) => {
                return T::try_from(number).or_else(|_| self.type_error("a whole number"));
            }
            _ if has_meaningful_maximum => format!("from {low} to {high}"),
            Some(number) if number < low => format!("of at least {low}"),
            _ => format!("of at most {high}"),
        };
        Err(self.problem(format!("{description} is out of range; write a whole number {allowed}")))
    }

    /// Returns the integer (`None` if it overflows `i128`) and its description for error messages.
    fn whole_number(&self) -> ParseResult<(Option<i128>, String)> {
        let text = match &self.node.content {
            Content::Integer(number) => return Ok((*number, self.describe())),
            Content::Text(text) => text,
            _ => return self.number_error("a whole number"),
        };
        let Some(quantity) = self.expression(text, "a whole number", Dimension::Plain)? else {
            return self.number_error("a whole number");
        };
        let number = self.to_integer(text, quantity.value)?;
        Ok((Some(number), format!("{}, which is {number},", quoted(text))))
    }

    /// Parses a number or a percentage.
    pub fn number(&self) -> ParseResult<f64> {
        self.percentage().map_or_else(|| self.plain_number(), |share| Ok(share.to_f64()))
    }

    /// Returns 1/10 for `"10%"`, and `None` for a value that is no percentage.
    pub(crate) fn percentage(&self) -> Option<Rational> {
        if let Content::Text(text) = &self.node.content { units::parse_percentage(text) } else { None }
    }

    /// Parses a number for which a percentage would not mean hundredths.
    pub(crate) fn plain_number(&self) -> ParseResult<f64> {
        match &self.node.content {
            Content::Integer(Some(number)) => Ok(*number as f64),
            Content::Float(number) if number.is_finite() => Ok(*number),
            Content::Text(text) => match self.expression(text, "a number", Dimension::Plain)? {
                Some(quantity) => Ok(quantity.value.to_f64()),
                None => self.number_error("a number"),
            },
            _ => self.type_error("a number"),
        }
    }

    /// Parses a number from 0 to 1, or a percentage.
    pub(crate) fn probability(&self) -> ParseResult<Probability> {
        if self.percentage().is_some_and(|share| !(0.0..=1.0).contains(&share.to_f64())) {
            return Err(self.problem(format!("{} is not a probability; write \"0%\" to \"100%\"", self.describe())));
        }
        units::to_probability(self.number()?).map_err(|message| self.problem(message))
    }

    pub(crate) fn duration(&self) -> ParseResult<Nanos> {
        self.quantity(&QuantityParser {
            parse_literal: units::parse_duration,
            from_rational: units::to_duration,
            dimension: Dimension::Time,
            expected: EXPECTED_DURATION,
            missing_unit_message: units::missing_duration_unit_message,
        })
    }

    pub(crate) fn positive_duration(&self) -> ParseResult<Nanos> {
        match self.duration()? {
            0 => Err(self.problem(format!("{} is too short; write a duration above 0s", self.describe()))),
            nanos => Ok(nanos),
        }
    }

    /// Parses a point in time, which must be before `end`, the end of the run.
    pub(crate) fn time_before(&self, end: Nanos) -> ParseResult<Time> {
        match self.duration()? {
            nanos if nanos >= end => Err(self.problem(format!(
                "{} is not before the end of the run at {}; write an earlier time",
                format_duration(nanos),
                format_duration(end)
            ))),
            at => Ok(Time(at)),
        }
    }

    /// Reads how long this table's fault or change lasts, from `for` or `until`. It starts at `from`, and the run ends at `end`.
    pub(crate) fn lifetime(&self, from: Time, end: Nanos) -> ParseResult<Option<Nanos>> {
        let is_endless = |value: &SpannedValue<'_>| {
            value.text().is_ok_and(|text| ["forever", "never", "end"].contains(&text) && !value.contains_parameter(text))
        };
        if let Some((key, value)) = self.lifetime_entry().filter(|(_, value)| is_endless(value)) {
            return Err(
                value.problem(format!("{} is not a duration; remove \"{key}\" to last to the end of the run", value.describe()))
            );
        }
        let Some(until) = self.get("until") else { return self.optional("for", |value| value.duration_until(from, end)) };
        let time = Time(until.duration()?);
        if time <= from {
            return Err(
                until.problem(format!("{time} is not after the start at {from}; write a later time, or for = \"{time}\""))
            );
        }
        if time.0 > end {
            let end = format_duration(end);
            return Err(
                until.problem(format!("{time} is after the end of the run; write at most \"{end}\", or remove \"until\""))
            );
        }
        let duration = time.since(from);
        match self.get("for") {
            Some(_) => Err(until.problem(format!(
                "the entry also has \"for\"; write only for = \"{}\" to end at {time}",
                format_duration(duration)
            ))),
            None => Ok(Some(duration)),
        }
    }

    /// The key that [`SpannedValue::lifetime`] reads, with its value.
    pub(crate) fn lifetime_entry(&self) -> Option<(&'static str, SpannedValue<'a>)> {
        ["until", "for"].into_iter().find_map(|key| Some((key, self.get(key)?)))
    }

    /// Parses the value of `for`: a positive duration that starts at `from` and ends no later than `end`, the end of the run.
    fn duration_until(&self, from: Time, end: Nanos) -> ParseResult<Nanos> {
        let duration = self.positive_duration()?;
        match from.0.checked_add(duration) {
            Some(until) if until <= end => Ok(duration),
            _ => Err(self.problem(format!(
                "{} starting at {from} outlasts the run, which ends at {}; write at most \"{}\", or remove \"for\"",
                format_duration(duration),
                format_duration(end),
                format_duration(end - from.0)
            ))),
        }
    }

    pub(crate) fn signed_duration(&self) -> ParseResult<i64> {
        self.quantity(&QuantityParser {
            parse_literal: units::parse_signed_duration,
            from_rational: units::to_signed_duration,
            dimension: Dimension::Time,
            expected: EXPECTED_DURATION,
            missing_unit_message: units::missing_duration_unit_message,
        })
    }

    /// Parses a size such as `"1KB"`.
    pub(crate) fn bytes(&self) -> ParseResult<u64> {
        self.quantity(&QuantityParser {
            parse_literal: units::parse_bytes,
            from_rational: units::to_bytes,
            dimension: Dimension::Data,
            expected: "a size such as \"1KB\"",
            missing_unit_message: units::missing_size_unit_message,
        })
    }

    /// Parses a bandwidth such as `"10MB/s"` or `"1Gbit/s"`. The result is at least 1.
    pub(crate) fn bytes_per_second(&self) -> ParseResult<u64> {
        self.quantity(&QuantityParser {
            parse_literal: units::parse_bytes_per_second,
            from_rational: units::to_bytes_per_second,
            dimension: Dimension::Bandwidth,
            expected: "a bandwidth such as \"10MB/s\"",
            missing_unit_message: units::missing_bandwidth_unit_message,
        })
    }

    /// Parses an event rate such as `"500/s"`.
    pub(crate) fn rate(&self) -> ParseResult<Rate> {
        self.quantity(&QuantityParser {
            parse_literal: units::parse_rate,
            from_rational: units::to_rate,
            dimension: Dimension::Rate,
            expected: "a rate such as \"500/s\"",
            missing_unit_message: units::missing_rate_unit_message,
        })
    }

    /// Parses a literal or an expression. For a commonly misspelled literal, the error suggests the correct spelling.
    fn quantity<T>(&self, parser: &QuantityParser<T>) -> ParseResult<T> {
        let text = match &self.node.content {
            Content::Text(text) => text,
            Content::Integer(_) | Content::Float(_) => return Err(self.problem((parser.missing_unit_message)(&self.describe()))),
            _ => return self.type_error(parser.expected),
        };
        let literal_error = match (parser.parse_literal)(text) {
            Ok(value) if may_multiply_d(text, self.context.parameters) => {
                return self.expression(text, parser.expected, parser.dimension).map(|_| value);
            }
            Ok(value) => return Ok(value),
            Err(message) => self.problem(message),
        };
        if self.percentage().is_some() && parser.dimension == Dimension::Time {
            return Err(self.problem(format!("expected a duration; for a share of the run, write \"{text} * duration\"")));
        }
        // Treat "10MB/sec" as a malformed literal, not as a division.
        if parser.is_rate() && units::looks_like_rate(text) && !self.contains_parameter(text) {
            return Err(literal_error);
        }
        let corrected = units::corrected_spelling(text).filter(|corrected| (parser.parse_literal)(corrected).is_ok());
        let as_expression = || units::duration_as_expression(text).filter(|_| parser.dimension == Dimension::Time);
        if let Some(corrected) = corrected.or_else(|| as_expression().filter(|_| !self.contains_parameter(text))) {
            return Err(self.problem(format!("cannot read {}; write {}", quoted(text), quoted(&corrected))));
        }
        let quantity = self.expression(text, parser.expected, parser.dimension)?.ok_or(literal_error)?;
        (parser.from_rational)(quantity.value, text).map_err(|message| self.problem(message))
    }

    /// Parses a string that must be one of `words`.
    pub(crate) fn one_of<'w>(&self, words: impl IntoIterator<Item = &'w str> + Clone) -> ParseResult<&'w str> {
        self.name_among("value", words)
    }

    /// Like [`SpannedValue::one_of`], with a noun for the error message.
    pub(crate) fn name_among<'w>(&self, noun: &str, words: impl IntoIterator<Item = &'w str> + Clone) -> ParseResult<&'w str> {
        let text = match &self.node.content {
            Content::Text(text) => text.as_str(),
            Content::List(_) | Content::Table(_) => return self.type_error("text"),
            _ => "",
        };
        words.clone().into_iter().find(|word| *word == text).ok_or_else(|| {
            let mut allowed: Vec<_> = words.clone().into_iter().map(quoted).collect();
            if allowed.len() > LISTED_WORDS_MAX {
                let further = format!("and {} more, which quorate list has", allowed.len() - NEAREST_WORDS);
                allowed.compact_sort_by_key(|word| strsim::levenshtein(word.trim_matches('"'), text));
                allowed.splice(NEAREST_WORDS.., [further]);
            }
            let suggestion = did_you_mean(text, words);
            self.problem(format!("unknown {noun} {}{suggestion}", self.describe()))
                .with_help(format!("allowed values: {}", allowed.join(", ")))
        })
    }

    /// Parses a keyword and returns the value that `words` maps it to.
    pub fn choice<T: Copy>(&self, words: &[(&'static str, T)]) -> ParseResult<T> {
        let chosen = self.one_of(words.iter().map(|(word, _)| *word))?;
        Ok(words.iter().find(|(word, _)| *word == chosen).expect("`one_of` returns one of the words").1)
    }

    /// Returns the key and value of a single-entry table, such as `{ uniform = [..] }`. `table_name` names the table in error
    /// messages.
    pub(crate) fn require_single_entry(&self, table_name: &str) -> ParseResult<(&'a str, SpannedValue<'a>)> {
        let mut entries = self.entries();
        match (entries.next(), entries.next()) {
            (Some(only), None) => Ok(only),
            (Some((first, _)), Some((second, _))) => {
                Err(self.problem(format!("{table_name} cannot have both \"{first}\" and \"{second}\"; remove one")))
            }
            (None, _) => Err(self.problem(format!("{table_name} needs exactly one key, but this table is empty"))),
        }
    }
}

const EXPECTED_DURATION: &str = "a duration such as \"5ms\"";

/// The functions and error wording needed to parse one kind of quantity, such as a duration.
struct QuantityParser<T> {
    parse_literal: fn(&str) -> Result<T, String>,
    /// Converts the result of an expression. The second argument is the expression's text, for error messages.
    from_rational: fn(Rational, &str) -> Result<T, String>,
    dimension: Dimension,
    expected: &'static str,
    /// Builds the error message for a number without a unit.
    missing_unit_message: fn(&str) -> String,
}

impl<T> QuantityParser<T> {
    fn is_rate(&self) -> bool {
        matches!(self.dimension, Dimension::Rate | Dimension::Bandwidth)
    }
}
