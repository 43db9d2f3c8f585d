//! Parses `Debug` text into a tree. Any text is accepted, because traces cut long texts and protocols may format values their own
//! way.

/// Deeper brackets are read as words, which bounds the recursion.
const DEPTH_MAX: usize = 32;

pub(super) enum Value<'a> {
    /// A number, a name or a quoted text.
    Word(&'a str),
    /// A struct or a variant with fields. Without a name, a tuple, list, set or map. `open` is the opening bracket.
    Group { name: &'a str, open: char, fields: Vec<Field<'a>> },
    /// Several values separated by spaces.
    Sequence(Vec<Value<'a>>),
}

pub(super) struct Field<'a> {
    /// The name of a struct's field, or the key of a map's entry.
    pub(super) key: Option<Value<'a>>,
    pub(super) value: Value<'a>,
}

impl<'a> Value<'a> {
    pub(super) fn name(&self) -> &'a str {
        match self {
            Value::Word(name) | Value::Group { name, .. } => name,
            Value::Sequence(terms) => terms.first().map_or("", Value::name),
        }
    }

    pub(super) fn fields(&self) -> &[Field<'a>] {
        if let Value::Group { fields, .. } = self { fields } else { &[] }
    }

    /// Strips wrappers: `Step(Promised { a: 1 })` and `Request { data: Promised { a: 1 }, extra: None }` yield `Promised { a: 1 }`.
    /// Keeps the wrapper of an id, because the id is its content.
    pub(super) fn unwrapped(&self) -> &Value<'a> {
        let mut present = self.fields().iter().map(|field| &field.value).filter(|value| !matches!(value, Value::Word("None")));
        match (present.next(), present.next()) {
            (Some(inner @ Value::Group { name, .. }), None) if !name.is_empty() && super::identifier(inner).is_none() => {
                inner.unwrapped()
            }
            _ => self,
        }
    }

    /// Finds a field by its position, or the outermost field with a name.
    pub(super) fn find_field(&self, name: &str) -> Option<&Value<'a>> {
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
    pub(super) fn name(&self) -> &'a str {
        if let Some(Value::Word(name)) = self.key { name } else { "" }
    }

    pub(super) fn is_word(&self) -> bool {
        matches!(self.value, Value::Word(_))
    }

    /// The key and the value of an element of a collection. A pair counts as an entry of a map.
    pub(super) fn as_entry(&self) -> (Option<&Value<'a>>, &Value<'a>) {
        match (&self.key, &self.value) {
            (None, Value::Group { name: "", open: '(', fields }) if fields.len() == 2 => {
                (Some(&fields[0].value), &fields[1].value)
            }
            (key, value) => (key.as_ref(), value),
        }
    }
}

pub(super) fn parse(text: &str) -> Value<'_> {
    Parser { rest: text }.value(0)
}

/// Parses the word or group at the start of `text`. Also returns the text after it.
pub(super) fn first_term(text: &str) -> (Value<'_>, &str) {
    let mut parser = Parser { rest: text };
    (parser.term(0), parser.rest)
}

/// Whether `word` is the name of a type or variant whose fields begin in `after`.
pub(super) fn starts_named_group(word: &str, after: &str) -> bool {
    word.starts_with(char::is_uppercase) && (after.starts_with('(') || after.starts_with(" { "))
}

struct Parser<'a> {
    rest: &'a str,
}

impl<'a> Parser<'a> {
    /// Parses terms up to the next separator or closing bracket.
    fn value(&mut self, depth: usize) -> Value<'a> {
        let mut terms = Vec::new();
        loop {
            self.rest = self.rest.trim_start_matches(' ');
            if self.rest.is_empty() || self.rest.starts_with([',', ':', ')', ']', '}']) {
                return if terms.len() == 1 { terms.remove(0) } else { Value::Sequence(terms) };
            }
            terms.push(self.term(depth));
        }
    }

    /// Consumes at least one character, unless the text has ended.
    fn term(&mut self, depth: usize) -> Value<'a> {
        if depth < DEPTH_MAX && self.rest.starts_with(['(', '[', '{']) {
            return self.group("", depth);
        }
        let mut is_escaped = false;
        let is_quoted = self.rest.starts_with('"');
        let end = self.rest.char_indices().skip(1).find_map(|(index, letter)| {
            let was_escaped = is_escaped;
            is_escaped = letter == '\\' && !was_escaped;
            match is_quoted {
                true => (letter == '"' && !was_escaped).then_some(index + 1),
                false => " ,:()[]{}".contains(letter).then_some(index),
            }
        });
        let (word, after) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = after;
        if depth < DEPTH_MAX && starts_named_group(word, after) {
            self.rest = after.trim_start_matches(' ');
            return self.group(word, depth);
        }
        Value::Word(word)
    }

    fn group(&mut self, name: &'a str, depth: usize) -> Value<'a> {
        let open = self.next_character().unwrap_or('(');
        let (mut fields, mut key) = (Vec::new(), None);
        loop {
            let value = self.value(depth + 1);
            let separator = self.next_character();
            if separator == Some(':') {
                key = Some(value);
                continue;
            }
            if !matches!(&value, Value::Sequence(terms) if terms.is_empty()) {
                fields.push(Field { key: key.take(), value });
            }
            if separator != Some(',') {
                return Value::Group { name, open, fields };
            }
        }
    }

    fn next_character(&mut self) -> Option<char> {
        let character = self.rest.chars().next()?;
        self.rest = &self.rest[character.len_utf8()..];
        Some(character)
    }
}
