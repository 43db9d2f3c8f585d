//! Parses and formats `branches`: a list such as `1.5s/7,2s/9/priorities`, which needs no quotes on a command line.

use super::error::ParseResult;
use super::spanned_value::SpannedValue;
use crate::units::{parse_duration, quoted};
use quorate_engine::setup::Branch;
use quorate_engine::time::{Nanos, Time};

const PRIORITIES_SUFFIX: &str = "/priorities";

/// A run computes its random faults once for each branch, and keeps them all.
const BRANCHES_MAX: usize = 100;

pub(super) fn parse_branches(value: &SpannedValue<'_>, duration: Nanos) -> ParseResult<Vec<Branch>> {
    parse_list(value.text()?, Time(duration)).map_err(|message| value.problem(message))
}

fn parse_list(text: &str, end: Time) -> Result<Vec<Branch>, String> {
    let mut branches: Vec<Branch> = Vec::new();
    for word in text.split(',').map(str::trim).filter(|word| !word.is_empty()) {
        let branch = parse_branch(word)?;
        if branch.at >= end {
            return Err(format!("{} is not before the end of the run at {end}; write an earlier time", branch.at));
        }
        if let Some(previous) = branches.last().filter(|previous| previous.at >= branch.at) {
            return Err(format!("{} is not after {}; list the branches in order of time", branch.at, previous.at));
        }
        if branches.len() == BRANCHES_MAX {
            return Err(format!("a run has at most {BRANCHES_MAX} branches; remove some"));
        }
        branches.push(branch);
    }
    Ok(branches)
}

fn parse_branch(word: &str) -> Result<Branch, String> {
    let plain = word.strip_suffix(PRIORITIES_SUFFIX);
    let parts = plain.unwrap_or(word).split_once('/').and_then(|(time, seed)| Some((time, seed.parse().ok()?)));
    let advice = "write a time and a seed, such as \"1.5s/7\" or \"1.5s/7/priorities\", and commas between branches";
    let (time, seed) = parts.ok_or_else(|| format!("{} is not a branch; {advice}", quoted(word)))?;
    Ok(Branch::new(Time(parse_duration(time)?), seed).with_priorities(plain.is_some()))
}

/// Formats branches as the value of the key `branches`. `None` if there are none.
pub fn format_branches(branches: &[Branch]) -> Option<String> {
    let suffix = |branch: &Branch| if branch.has_priorities { PRIORITIES_SUFFIX } else { "" };
    let words: Vec<String> = branches.iter().map(|branch| format!("{}/{}{}", branch.at, branch.seed, suffix(branch))).collect();
    (!words.is_empty()).then(|| words.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_round_trip_and_wrong_ones_say_why() {
        let parse = |text: &str| parse_list(text, Time(10_000_000_000));
        for text in ["1.5s/7", "0s/1/priorities,17ns/18446744073709551615"] {
            assert_eq!(format_branches(&parse(text).unwrap()).as_deref(), Some(text));
        }
        assert_eq!(parse(""), Ok(Vec::new()));
        let too_many: String = (0..=BRANCHES_MAX).map(|index| format!("{index}ms/1,")).collect();
        for (text, reason) in [
            ("1s", "is not a branch"),
            ("1s/-1", "is not a branch"),
            ("1s/1/fast", "is not a branch"),
            ("1s/1 2s/2", "commas between"),
            ("soon/1", "invalid duration"),
            ("10s/1", "not before the end"),
            ("2s/1, 2s/2", "in order of time"),
            (&too_many, "at most 100"),
        ] {
            assert!(parse(text).unwrap_err().contains(reason), "{text}");
        }
    }
}
