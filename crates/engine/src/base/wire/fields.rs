//! The fields of a message as a tree, from which traces word labels and lies. [`Value::of`] reads it through [`Wire::wire_fields`].

use super::{FieldVisitor, Wire, WireField};
use crate::base::falsify::{ListEdit, SignedField, Signers};
use crate::base::signature::Forger;
use std::borrow::Cow;
use std::fmt::{self, Display, Formatter};

/// The depth of a tree, which bounds the recursion.
pub const DEPTH_MAX: usize = 32;

/// A longer message is not read: reading copies its shared parts.
const BYTES_MAX: u64 = 16 << 10;

/// Stands for a value that lists no fields.
const OPAQUE: Value<'static> = Value::Word(Cow::Borrowed("…"));

#[derive(PartialEq)]
pub enum Value<'a> {
    /// A number, a name or a quoted text.
    Word(Cow<'a, str>),
    /// A struct or a variant with fields. Without a name, a tuple, list, set or map. `open` is the opening bracket.
    Group { name: &'a str, open: char, fields: Vec<Field<'a>> },
    /// Several values separated by spaces.
    Sequence(Vec<Value<'a>>),
}

#[derive(PartialEq)]
pub struct Field<'a> {
    /// The name of a struct's field, or the key of a map's entry.
    pub key: Option<Value<'a>>,
    pub value: Value<'a>,
}

impl<'a> Value<'a> {
    pub fn name(&self) -> &str {
        match self {
            Value::Word(name) => name,
            Value::Group { name, .. } => name,
            Value::Sequence(terms) => terms.first().map_or("", Value::name),
        }
    }

    pub fn word(&self) -> Option<&str> {
        if let Value::Word(word) = self { Some(word) } else { None }
    }

    pub fn fields(&self) -> &[Field<'a>] {
        if let Value::Group { fields, .. } = self { fields } else { &[] }
    }

    /// Finds a field by its position, or the outermost field with a name.
    pub fn find_field(&self, name: &str) -> Option<&Value<'a>> {
        if let Ok(position) = name.parse::<usize>() {
            return self.fields().get(position).map(|field| &field.value);
        }
        let mut pending = std::collections::VecDeque::from([self]);
        while let Some(value) = pending.pop_front() {
            if let Some(field) = value.fields().iter().find(|field| field.name() == name) {
                return Some(&field.value);
            }
            pending.extend(value.fields().iter().map(|field| &field.value));
            if let Value::Sequence(terms) = value {
                pending.extend(terms);
            }
        }
        None
    }
}

impl<'a> Field<'a> {
    /// Empty if the field has no name.
    pub fn name(&self) -> &str {
        self.key.as_ref().and_then(Value::word).unwrap_or("")
    }

    pub fn is_word(&self) -> bool {
        matches!(self.value, Value::Word(_))
    }

    /// The key and the value of an element of a collection. A pair counts as an entry of a map.
    pub fn as_entry(&self) -> (Option<&Value<'a>>, &Value<'a>) {
        match (&self.key, &self.value) {
            (None, Value::Group { name: "", open: '(', fields }) if fields.len() == 2 => {
                (Some(&fields[0].value), &fields[1].value)
            }
            (key, value) => (key.as_ref(), value),
        }
    }
}

impl Value<'static> {
    /// Reads the encoded fields. `None` if the message is too long.
    pub fn of(message: &(impl Wire + Clone + 'static)) -> Option<Value<'static>> {
        (message.wire_len() <= BYTES_MAX).then(|| Reader::read(0, &mut |reader| message.clone().wire_fields(reader)))
    }
}

/// Writes the text that `#[derive(Debug)]` would write.
impl Display for Value<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (name, open, fields) = match self {
            Value::Word(word) => return f.write_str(word),
            Value::Sequence(terms) => return f.write_str(&terms.iter().map(Value::to_string).collect::<Vec<_>>().join(" ")),
            Value::Group { name, open, fields } => (name, open, fields),
        };
        let (open, close) = match open {
            '{' if name.is_empty() => ("{", "}"),
            '{' => (" { ", " }"),
            '[' => ("[", "]"),
            _ => ("(", ")"),
        };
        write!(f, "{name}{open}")?;
        for (index, Field { key, value }) in fields.iter().enumerate() {
            f.write_str(if index == 0 { "" } else { ", " })?;
            key.iter().try_for_each(|key| write!(f, "{key}: "))?;
            value.fmt(f)?;
        }
        f.write_str(close)
    }
}

/// Builds one value, and changes no field.
struct Reader {
    value: Value<'static>,
    name: &'static str,
    depth: usize,
}

impl Reader {
    fn read(depth: usize, visit: &mut dyn FnMut(&mut dyn FieldVisitor)) -> Value<'static> {
        let mut reader = Reader { value: OPAQUE, name: "", depth };
        if depth < DEPTH_MAX {
            visit(&mut reader);
        }
        reader.value
    }

    fn read_part(&self, part: &mut dyn WireField) -> Value<'static> {
        Reader::read(self.depth + 1, &mut |reader| part.accept(reader))
    }
}

impl FieldVisitor for Reader {
    fn name(&mut self, name: &'static str) {
        (self.name, self.value) = (name, Value::Word(name.into()));
    }

    fn fields(&mut self, names: &[&'static str], parts: &mut [&mut dyn WireField]) {
        let Some(first_name) = names.first() else { return };
        let has_keys = first_name.starts_with(|letter: char| !letter.is_ascii_digit());
        let key = |name: &'static str| has_keys.then(|| Value::Word(name.into()));
        let fields = names.iter().zip(parts).map(|(name, part)| Field { key: key(name), value: self.read_part(*part) });
        self.value = Value::Group { name: self.name, open: if has_keys { '{' } else { '(' }, fields: fields.collect() };
    }

    fn number(&mut self, number: i128, _: i128, _: i128) -> i128 {
        let value = Value::Word(number.to_string().into());
        self.value = match self.name {
            "" => value,
            name => Value::Group { name, open: '(', fields: vec![Field { key: None, value }] },
        };
        number
    }

    fn word(&mut self, value: &dyn fmt::Debug) {
        self.value = Value::Word(format!("{value:?}").into());
    }

    fn list(&mut self, _: usize, open: char) -> ListEdit {
        self.value = Value::Group { name: "", open, fields: Vec::new() };
        ListEdit::Read
    }

    fn entry(&mut self, key: Option<&mut dyn WireField>, item: &mut dyn WireField) {
        let field = Field { key: key.map(|key| self.read_part(key)), value: self.read_part(item) };
        if let Value::Group { fields, .. } = &mut self.value {
            fields.push(field);
        }
    }

    fn signed(&mut self, signers: Signers<'_>, content: &mut dyn SignedField) -> Option<&Forger<'_>> {
        let signers = match signers {
            Signers::One(signer) => std::slice::from_mut(signer),
            Signers::Many(signers) => signers,
        };
        let mut terms = match self.read_part(content) {
            Value::Sequence(terms) => terms,
            content => vec![content],
        };
        terms.extend(["signed", "by"].map(|word| Value::Word(word.into())));
        terms.extend(signers.iter().map(|signer| Value::Word(signer.to_string().into())));
        self.value = Value::Sequence(terms);
        None
    }
}
