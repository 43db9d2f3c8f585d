//! Parses a single event of a Jepsen history: a line of `history.txt`, or a map in EDN or JSON.

use super::notation::{Cursor, ParseError};
use std::ops::Range;

/// The event fields that the parser uses. A line of `history.txt` holds the first four, in this order.
#[derive(Clone, Copy, Debug)]
pub(super) enum Field {
    Process,
    Type,
    Operation,
    Value,
    /// The event's position in the history.
    Index,
    /// The key, if the event gives it separately from the value.
    Key,
    /// Maelstrom sets `:final? true` on the reads after the system has recovered.
    Final,
    /// Identifies the operations of Porcupine, which are not events.
    ClientId,
    /// Only compared with the order of the events.
    Time,
}

/// The names of the fields in maps, in the order of [`Field`].
const FIELD_NAMES: [&[u8]; 9] =
    [b"\"process\"", b"\"type\"", b"\"f\"", b"\"value\"", b"\"index\"", b"\"key\"", b"\"final?\"", b"\"ClientId\"", b"\"time\""];

/// The number of fields in a line of `history.txt`. A free-form error message may follow them.
const FIELDS_PER_LINE: usize = 4;

/// An event with its fields as JSON. One instance is reused for all events to avoid allocations.
#[derive(Default)]
pub(super) struct Event {
    json: String,
    fields: [Range<usize>; FIELD_NAMES.len()],
}

impl Event {
    /// The JSON of a field; `null` if it is missing.
    pub(super) fn field(&self, field: Field) -> &str {
        match &self.json[self.fields[field as usize].clone()] {
            "" => "null",
            json => json,
        }
    }

    /// Whether the `type` field holds a valid event type.
    pub(super) fn has_type(&self) -> bool {
        ["\"invoke\"", "\"ok\"", "\"fail\"", "\"info\""].contains(&self.field(Field::Type))
    }

    pub(super) fn is_marked_final(&self) -> bool {
        !["null", "false"].contains(&self.field(Field::Final))
    }

    /// Reads a map such as `{:type :invoke, :process 0, :f :read, :value nil}`, up to its closing bracket.
    pub(super) fn read_map(&mut self, cursor: &mut Cursor<'_>) -> Result<(), ParseError> {
        cursor.skip();
        self.read(cursor, |cursor, json, fields| {
            while cursor.peek()? != b'}' {
                let start = json.len();
                cursor.write_value(json)?;
                let field = FIELD_NAMES.iter().position(|name| *name == &json[start..]);
                json.truncate(start);
                cursor.write_value(json)?;
                match field {
                    Some(field) => fields[field] = start..json.len(),
                    None => json.truncate(start),
                }
            }
            cursor.skip();
            Ok(())
        })
    }

    /// Reads a line such as `0  :invoke  :read  nil`.
    pub(super) fn read_line(&mut self, cursor: &mut Cursor<'_>) -> Result<(), ParseError> {
        self.read(cursor, |cursor, json, fields| {
            for field in &mut fields[..FIELDS_PER_LINE] {
                let start = json.len();
                cursor.write_value(json)?;
                *field = start..json.len();
            }
            Ok(())
        })
    }

    /// Clears the event and refills it with `read_fields`.
    fn read(
        &mut self,
        cursor: &mut Cursor<'_>,
        read_fields: impl FnOnce(&mut Cursor<'_>, &mut Vec<u8>, &mut [Range<usize>; FIELD_NAMES.len()]) -> Result<(), ParseError>,
    ) -> Result<(), ParseError> {
        let mut json = std::mem::take(&mut self.json).into_bytes();
        json.clear();
        self.fields = Default::default();
        read_fields(cursor, &mut json, &mut self.fields)?;
        self.json = String::from_utf8(json).map_err(|_| cursor.invalid("the event that ends here is not valid UTF-8"))?;
        Ok(())
    }
}
