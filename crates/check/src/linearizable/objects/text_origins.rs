//! Determines the origin of each string that was read from a key-value store: the put that wrote its beginning, before any
//! appends. The linearizability search can then treat the string as a register that holds an origin, and need not try the puts
//! in every order.

use quorate_collections::ChunkMap;
use std::ops::Bound;

/// The strings that were put and appended under one key.
pub(in crate::linearizable) struct TextOrigins<'a> {
    /// The number assigned to each string that was put. The initial string has the number [`INITIAL`].
    puts: ChunkMap<&'a [u8], u32>,
    appended: ChunkMap<&'a [u8], ()>,
}

/// Identifies the put that wrote the beginning of a string.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::linearizable) enum Origin {
    /// The number assigned to the put's string. If no put matches, this is an unused number, which no operation writes.
    Text(u32),
    /// Several puts match, or origins were not computed.
    Unknown,
}

/// The origin number of a key's initial string.
pub(in crate::linearizable) const INITIAL: u32 = 0;

impl<'a> TextOrigins<'a> {
    pub(in crate::linearizable) fn new(initial: &'a str) -> TextOrigins<'a> {
        TextOrigins { puts: ChunkMap::from([(initial.as_bytes(), INITIAL)]), appended: ChunkMap::new() }
    }

    pub(in crate::linearizable) fn add_put(&mut self, text: &'a str) {
        let next_number = self.puts.len() as u32;
        self.puts.entry(text.as_bytes()).or_insert(next_number);
    }

    pub(in crate::linearizable) fn add_append(&mut self, text: &'a str) {
        if !text.is_empty() {
            self.appended.insert(text.as_bytes(), ());
        }
    }

    pub(super) fn origin_of_put(&self, text: &str) -> Origin {
        Origin::Text(self.puts[text.as_bytes()])
    }

    pub(super) fn origin_of_read(&self, text: &str) -> Origin {
        let text = text.as_bytes();
        let may_continue_with_appends = |origin: &&[u8]| {
            let rest = &text[origin.len()..];
            rest.is_empty() || prefixes(&self.appended, rest).next().is_some()
        };
        let mut origins = prefixes(&self.puts, text).filter(may_continue_with_appends);
        match (origins.next(), origins.next()) {
            (None, _) => Origin::Text(self.puts.len() as u32),
            (Some(origin), None) => Origin::Text(self.puts[origin]),
            (Some(_), Some(_)) => Origin::Unknown,
        }
    }
}

/// The keys of a map that are prefixes of `text`, the longest first.
fn prefixes<'t, V>(keys: &'t ChunkMap<&[u8], V>, text: &'t [u8]) -> impl Iterator<Item = &'t [u8]> {
    let mut bound = Bound::Included(text);
    std::iter::from_fn(move || {
        loop {
            // Take the greatest key within the bound. Any greater key sorts after the remaining prefixes of `text`.
            let (key, _) = keys.range::<[u8], _>((Bound::Unbounded, bound)).next_back()?;
            let common = &text[..key.iter().zip(text).take_while(|(byte, other)| byte == other).count()];
            if common.len() == key.len() {
                bound = Bound::Excluded(common);
                return Some(common);
            }
            bound = Bound::Included(common);
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_origin_is_the_put_before_the_appends() {
        let mut origins = TextOrigins::new("");
        ["ab", "b", "xyz"].into_iter().for_each(|text| origins.add_put(text));
        ["c", "bc", ""].into_iter().for_each(|text| origins.add_append(text));
        for (text, expected) in [
            ("", Origin::Text(INITIAL)),
            ("ab", Origin::Text(1)),
            ("abc", Origin::Text(1)),
            ("cbcc", Origin::Text(INITIAL)),
            ("xyzbc", Origin::Text(3)),
            // Either the put of b, or the initial text with an append.
            ("bc", Origin::Unknown),
            // No put followed by appends produces these texts.
            ("xy", Origin::Text(4)),
            ("abd", Origin::Text(4)),
        ] {
            assert_eq!(origins.origin_of_read(text), expected, "{text}");
        }
    }
}
