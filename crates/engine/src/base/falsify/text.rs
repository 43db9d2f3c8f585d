//! Puts a lie into words, for traces.

use super::search::ITEM;
use crate::base::id::NodeId;
use crate::base::wire::fields::Value;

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
    /// Like `Swapped`, but the liar has made the value up. The values of both come from the fields of the messages.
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
    pub(crate) fn describe(&self, genuine: Option<Value<'_>>, falsified: Option<Value<'_>>) -> String {
        let step = |&(name, index): &(&str, usize)| if name == ITEM { format!("[{index}]") } else { format!(".{name}") };
        let path: String = self.path.iter().map(step).collect();
        let difference = || {
            let mut differences = Vec::new();
            if let (Some(before), Some(after)) = (&genuine, &falsified) {
                add_differences("", before, after, &mut differences);
            }
            match &differences[..] {
                [] => format!("{path} changed"),
                [only] => only.clone(),
                [first, ..] => format!("{first}, among other fields"),
            }
        };
        let change = match &self.change {
            Change::Value(before, after) => format!("{path} changed from {before} to {after}"),
            Change::None | Change::Replaced => difference(),
            Change::Swapped => format!("{}, as in another message", difference()),
            Change::Added => format!("{path} added from another message"),
            Change::Dropped(index) => format!("{path}[{index}] dropped"),
            Change::Repeated(index) => format!("{path}[{index}] repeated"),
            Change::Cleared(1) => format!("{path} changed from 1 item to none"),
            Change::Cleared(length) => format!("{path} changed from {length} items to none"),
        };
        let change = change.strip_prefix('.').map_or_else(|| format!("content{change}"), str::to_string);
        let signers: Vec<String> = self.replaced_signers.iter().map(NodeId::to_string).collect();
        match signers.is_empty() {
            true => change,
            false => format!("{change}, and signed by liars in place of {}", signers.join(" ")),
        }
    }
}

/// Adds the innermost fields that differ, each as `.view changed from 3 to 4`.
fn add_differences(path: &str, before: &Value<'_>, after: &Value<'_>, differences: &mut Vec<String>) {
    let keys = |value| Value::fields(value).iter().map(|field| &field.key);
    match (before, after) {
        _ if before == after => {}
        // A signed value. A change of its signers comes second.
        (Value::Sequence(one), Value::Sequence(other)) if one[0] != other[0] => {
            add_differences(path, &one[0], &other[0], differences);
            differences.extend((one[1..] != other[1..]).then(|| format!("{path} has other signers")));
        }
        (Value::Group { name, open, fields }, _)
            if *name == after.name() && *name != "NodeId" && keys(before).eq(keys(after)) =>
        {
            for (index, (one, other)) in fields.iter().zip(after.fields()).enumerate() {
                let step = match open {
                    '(' if fields.len() == 1 => String::new(),
                    '(' => format!(".{index}"),
                    _ if one.name().starts_with(char::is_alphabetic) => format!(".{}", one.name()),
                    _ => format!("[{index}]"),
                };
                add_differences(&format!("{path}{step}"), &one.value, &other.value, differences);
            }
        }
        _ => differences.push(format!("{path} changed from {} to {}", describe_briefly(before), describe_briefly(after))),
    }
}

fn describe_briefly(value: &Value<'_>) -> String {
    match (value, value.to_string()) {
        (Value::Group { name: "NodeId", fields, .. }, _) => format!("n{}", fields[0].value),
        (_, text) if text.chars().count() <= VALUE_CHARACTERS_MAX => text,
        (Value::Group { name: "", fields, .. }, _) => {
            format!("{} item{}", fields.len(), if fields.len() == 1 { "" } else { "s" })
        }
        (Value::Word(_), _) => "a long text".to_string(),
        _ => format!("{}(…)", value.name()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::UpdateId;
    use crate::base::wire::Wire;
    use std::collections::BTreeMap;

    #[track_caller]
    fn check<T: Wire + Clone + 'static>(before: T, after: T, expected: &str) {
        let lie = Lie { change: Change::Replaced, ..Lie::default() };
        assert_eq!(lie.describe(Value::of(&before), Value::of(&after)), expected);
    }

    #[test]
    fn a_lie_names_the_innermost_field_that_differs() {
        let id = |origin, number| UpdateId { origin: NodeId(origin), number };
        check(Some(id(0, 12)), Some(id(0, 13)), "number changed from 12 to 13");
        check(id(0, 1), id(1, 2), "origin changed from n0 to n1, among other fields");
        check((1u8, None), (1, Some((1u8, true))), "1 changed from None to Some((1, true))");
        check(vec![1u8, 2], vec![1, 3], "content[1] changed from 2 to 3");
        check(vec![], vec![1u8; 50], "content changed from [] to 50 items");
        check(None, Some(vec![1u8; 50]), "content changed from None to Some(…)");
        check(BTreeMap::from([(1u8, 2u8)]), BTreeMap::from([(3, 2)]), "content changed from {1: 2} to {3: 2}");
        check("no fields", "to read", "content changed");
    }
}
