//! Interns the values and keys of a history, so that checkers compare and index by small numbers.

use crate::visible::quoted;

/// An interned value or key: an index into the history's [`ValueTable`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Value(pub u32);

impl Value {
    /// Stands for `null`, the absence of a value.
    pub const NULL: Value = Value(0);

    /// The value's number as an array index.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// A value before interning, as it appears in the file.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the variants are self-explanatory")]
pub enum Scalar {
    Null,
    Bool(bool),
    Int(i64),
    Text(Box<str>),
}

/// A [`Scalar`] that borrows its string.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the variants are self-explanatory")]
pub enum ScalarRef<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Text(&'a str),
}

impl Scalar {
    /// Borrows the scalar, for example to intern it with [`ValueTable::number`].
    pub fn plain(&self) -> ScalarRef<'_> {
        match self {
            Scalar::Null => ScalarRef::Null,
            Scalar::Bool(value) => ScalarRef::Bool(*value),
            Scalar::Int(value) => ScalarRef::Int(*value),
            Scalar::Text(text) => ScalarRef::Text(text),
        }
    }
}

/// Interns values. Each new value gets the next number. The number 0 is `null`.
#[derive(Clone, Debug)]
pub struct ValueTable {
    scalars: Vec<Scalar>,
    /// Open-addressing hash table of value numbers. Invariant: the length is a power of two, and at least half of the slots are
    /// `EMPTY`.
    slots: Vec<u32>,
    text_bytes: u64,
}

/// Marks a free slot.
const EMPTY: u32 = u32::MAX;
const INITIAL_SLOTS: usize = 64;

impl Default for ValueTable {
    fn default() -> ValueTable {
        let mut table = ValueTable { scalars: Vec::new(), slots: vec![EMPTY; INITIAL_SLOTS], text_bytes: 0 };
        table.number(ScalarRef::Null);
        table
    }
}

impl ValueTable {
    /// Interns a value and returns its number. A value that is not yet in the table gets the next free number.
    pub fn number(&mut self, value: ScalarRef<'_>) -> Value {
        let slot = self.find_slot(value);
        if self.slots[slot] != EMPTY {
            return Value(self.slots[slot]);
        }
        let number = self.scalars.len() as u32;
        assert!(number < EMPTY, "the history has more than {EMPTY} distinct values");
        self.scalars.push(match value {
            ScalarRef::Null => Scalar::Null,
            ScalarRef::Bool(value) => Scalar::Bool(value),
            ScalarRef::Int(value) => Scalar::Int(value),
            ScalarRef::Text(text) => {
                self.text_bytes += text.len() as u64;
                Scalar::Text(text.into())
            }
        });
        self.slots[slot] = number;
        if 2 * self.scalars.len() > self.slots.len() {
            self.grow();
        }
        Value(number)
    }

    /// Interns a whole number.
    pub fn int(&mut self, value: i64) -> Value {
        self.number(ScalarRef::Int(value))
    }

    /// Interns a string, either a value or a key.
    pub fn text(&mut self, value: &str) -> Value {
        self.number(ScalarRef::Text(value))
    }

    /// The number of a value, if it was interned before.
    pub fn find(&self, value: ScalarRef<'_>) -> Option<Value> {
        Some(self.slots[self.find_slot(value)]).filter(|number| *number != EMPTY).map(Value)
    }

    /// Looks up an interned value.
    pub fn scalar(&self, value: Value) -> &Scalar {
        &self.scalars[value.index()]
    }

    /// Formats the value for a message. A string is quoted only if it could be mistaken for something else.
    pub fn describe(&self, value: Value) -> String {
        match self.scalar(value) {
            Scalar::Null => "nothing".to_string(),
            Scalar::Bool(value) => value.to_string(),
            Scalar::Int(value) => value.to_string(),
            Scalar::Text(text) if is_unambiguous_word(text) => text.to_string(),
            Scalar::Text(text) => quoted(text),
        }
    }

    /// The value as JSON.
    pub fn json(&self, value: Value) -> serde_json::Value {
        match self.scalar(value) {
            Scalar::Null => serde_json::Value::Null,
            Scalar::Bool(value) => (*value).into(),
            Scalar::Int(value) => (*value).into(),
            Scalar::Text(text) => text.to_string().into(),
        }
    }

    /// The number of distinct values.
    pub fn count(&self) -> usize {
        self.scalars.len()
    }

    /// Approximate memory use in bytes.
    pub fn bytes(&self) -> u64 {
        (self.scalars.capacity() * size_of::<Scalar>() + self.slots.capacity() * size_of::<u32>()) as u64 + self.text_bytes
    }

    /// Returns the slot that holds the value, or the free slot where it belongs. Uses linear probing.
    fn find_slot(&self, value: ScalarRef<'_>) -> usize {
        let mask = self.slots.len() - 1;
        let mut slot_index = hash(value) as usize & mask;
        while self.slots[slot_index] != EMPTY && self.scalars[self.slots[slot_index] as usize].plain() != value {
            slot_index = (slot_index + 1) & mask;
        }
        slot_index
    }

    fn grow(&mut self) {
        self.slots = vec![EMPTY; 2 * self.slots.len()];
        for number in 0..self.scalars.len() {
            let slot = self.find_slot(self.scalars[number].plain());
            self.slots[slot] = number as u32;
        }
    }
}

/// Whether a string can be shown without quotes: it is a single word that cannot be mistaken for a missing value.
fn is_unambiguous_word(text: &str) -> bool {
    let is_word = !text.is_empty() && text.chars().all(|letter| letter.is_alphanumeric() || "-_./:,;+@#".contains(letter));
    is_word && !["nothing", "null"].contains(&text)
}

/// Hashes a value. Strings go through FNV-1a first. The finalizer of splitmix64 then mixes all bits into the low ones.
fn hash(value: ScalarRef<'_>) -> u64 {
    let word = match value {
        ScalarRef::Null => 0,
        ScalarRef::Bool(value) => 1 + u64::from(value),
        ScalarRef::Int(value) => value.cast_unsigned().wrapping_add(3),
        ScalarRef::Text(text) => {
            text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
        }
    };
    let word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ word >> 31
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interning_a_value_twice_gives_the_same_number() {
        let mut table = ValueTable::default();
        assert_eq!(table.number(ScalarRef::Null), Value::NULL);
        let numbers: Vec<Value> = (0..10_000).map(|value| table.int(value)).collect();
        let texts: Vec<Value> = (0..10_000).map(|value| table.text(&value.to_string())).collect();
        for value in 0..10_000i64 {
            assert_eq!(table.int(value), numbers[value as usize]);
            assert_eq!(table.text(&value.to_string()), texts[value as usize]);
            assert_eq!(table.scalar(numbers[value as usize]), &Scalar::Int(value));
        }
        assert_eq!(table.count(), 20_001);
        assert_eq!(table.find(ScalarRef::Int(10_000)), None);
    }
}
