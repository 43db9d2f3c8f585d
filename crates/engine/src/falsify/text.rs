//! Puts a lie into words, for traces.

use super::search::ITEM;
use crate::id::NodeId;
use std::fmt::Debug;

/// The number of characters that a description shows of a value.
const VALUE_CHARACTERS_MAX: usize = 60;

#[derive(Default)]
pub(crate) struct Lie {
    /// The names that lead to the field. Each [`ITEM`] has its index.
    pub(super) path: Vec<(&'static str, usize)>,
    pub(super) change: Change,
    /// The honest signers of the changed part, if the liars have signed it in their place.
    pub(super) replaced_signers: Vec<NodeId>,
}

#[derive(Default)]
pub(super) enum Change {
    #[default]
    None,
    /// The texts of the value before and after.
    Value(String, String),
    /// Like `Swapped`, but the liar has made the value up. Fields need not be `Debug`, so the texts are cut from the messages.
    Replaced,
    Swapped,
    Added,
    Dropped(usize),
    Repeated(usize),
    /// Holds the former length.
    Cleared(usize),
}

impl Lie {
    /// Such as `vote.view changed from 3 to 4`.
    pub(crate) fn describe(&self, genuine: &dyn Debug, falsified: &dyn Debug) -> String {
        let step = |&(name, index): &(&str, usize)| if name == ITEM { format!("[{index}]") } else { format!(".{name}") };
        let path: String = self.path.iter().map(step).collect();
        let path = path.strip_prefix('.').map_or_else(|| format!("content{path}"), str::to_string);
        let values = || {
            let name = self.path.last().map_or("", |(name, _)| name);
            match differing_parts(&format!("{genuine:?}"), &format!("{falsified:?}"), name) {
                Some([before, after]) => format!(" from {before} to {after}"),
                None => String::new(),
            }
        };
        let change = match &self.change {
            Change::Value(before, after) => format!(" changed from {before} to {after}"),
            Change::None | Change::Replaced => format!(" changed{}", values()),
            Change::Swapped => format!(" changed{}, as in another message", values()),
            Change::Added => " added from another message".to_string(),
            Change::Dropped(index) => format!("[{index}] dropped"),
            Change::Repeated(index) => format!("[{index}] repeated"),
            Change::Cleared(length) => format!(" changed from {length} items to none"),
        };
        let signers: Vec<String> = self.replaced_signers.iter().map(NodeId::to_string).collect();
        match signers.is_empty() {
            true => format!("{path}{change}"),
            false => format!("{path}{change}, and signed by liars in place of {}", signers.join(" ")),
        }
    }
}

/// Cuts the fields that differ from two `Debug` texts, without the leading `name`. `None` if the texts are equal.
fn differing_parts(before: &str, after: &str, name: &str) -> Option<[String; 2]> {
    let texts: [Vec<char>; 2] = [before.chars().collect(), after.chars().collect()];
    let common_start = texts[0].iter().zip(&texts[1]).take_while(|(one, other)| one == other).count();
    let ends = texts.each_ref().map(|text| text[common_start..].iter().rev());
    let common_end = ends[0].clone().zip(ends[1].clone()).take_while(|(one, other)| one == other).count();
    let is_delimiter = |letter: &char| ",{[(".contains(*letter);
    // If a list ends in one text and goes on in the other, show it from its start.
    let is_closing = |text: &Vec<char>| text.get(common_start).is_some_and(|letter| "]}".contains(*letter));
    let start = match texts.iter().any(is_closing) {
        true => texts[0][..common_start].iter().rposition(|letter| "[{".contains(*letter)).unwrap_or(0),
        false => texts[0][..common_start].iter().rposition(is_delimiter).map_or(0, |index| index + 1),
    };
    let label = format!("{name}: ");
    let cut = |text: &Vec<char>| {
        // If the cut starts at the changed field, a later difference is only the signature that the change has broken.
        let is_at_field = text[start..].iter().collect::<String>().trim_start().starts_with(&label);
        let end_min = if is_at_field { common_start } else { text.len() - common_end };
        let mut depth = 0;
        let mut is_end = |index: &usize| {
            let is_end = *index >= end_min && depth <= 0 && ",}])".contains(text[*index]);
            depth += i32::from("{[(".contains(text[*index])) - i32::from("}])".contains(text[*index]));
            is_end
        };
        let part: String = text[start..(start..text.len()).find(&mut is_end).unwrap_or(text.len())].iter().collect();
        let part = part.trim();
        let part = part.strip_prefix(&label).unwrap_or(part);
        match part.char_indices().nth(VALUE_CHARACTERS_MAX) {
            Some((end, _)) => format!("{}…", &part[..end]),
            None => part.to_string(),
        }
    };
    (before != after).then(|| texts.each_ref().map(cut))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_differing_fields_are_cut_whole() {
        for (before, after, expected) in [
            ("A { x: 12, y: 5 }", "A { x: 13, y: 5 }", Some(["12", "13"])),
            ("A { w: 1, x: None }", "A { w: 1, x: Some((1, 2)) }", Some(["None", "Some((1, 2))"])),
            ("A { x: [], y: 5 }", "A { x: [1, 2], y: 5 }", Some(["[]", "[1, 2]"])),
            ("A { x: [1], y: 5 }", "A { x: [1, 1], y: 5 }", Some(["[1]", "[1, 1]"])),
            ("A(B { p: 1, q: 2, r: 3 })", "A(B { p: 2, q: 3, r: 3 })", Some(["p: 1, q: 2", "p: 2, q: 3"])),
            ("A { x: Red, y: 5 } signed", "A { x: Green, y: 5 } counterfeit", Some(["Red", "Green"])),
            ("Ping", "Pong", Some(["Ping", "Pong"])),
            ("Ping", "Ping", None),
        ] {
            assert_eq!(differing_parts(before, after, "x"), expected.map(|texts| texts.map(String::from)), "{before} {after}");
        }
    }
}
