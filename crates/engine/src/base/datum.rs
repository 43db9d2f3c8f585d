//! The content of a message or a fact as typed data. In contrast, [`crate::wire::fields`] has the words of its `Debug` text.

use crate::base::falsify::{ListEdit, SignedField, Signers};
use crate::base::signature::Forger;
use crate::base::wire::fields::DEPTH_MAX;
use crate::base::wire::{FieldVisitor, Wire, WireField};
use std::fmt::{self, Debug, Formatter};
use std::rc::Rc;

/// A value in the tables of events. A hand-written [`Wire`] passes one to [`FieldVisitor::datum`].
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Datum {
    /// A value whose type lists no fields, or that is nested too deeply.
    Opaque,
    Null,
    Bool(bool),
    Integer(i128),
    Float(f64),
    Text(String),
    List(Vec<Datum>),
    Map(Vec<(Datum, Datum)>),
    /// A struct or a tuple, whose names are positions.
    Record(Vec<(&'static str, Datum)>),
    /// A variant of an enum. One without fields holds [`Datum::Null`].
    Variant(&'static str, Box<Datum>),
}

impl Datum {
    pub(crate) fn of<T: Wire + Clone + 'static>(value: &T) -> Datum {
        read(&mut value.clone(), 0)
    }

    /// A single field without a name stands for its wrapper.
    pub fn record(mut fields: Vec<(&'static str, Datum)>) -> Datum {
        match fields[..] {
            [] => Datum::Null,
            [("", _)] => fields.remove(0).1,
            _ => Datum::Record(fields),
        }
    }

    pub fn variant(name: &'static str, fields: Vec<(&'static str, Datum)>) -> Datum {
        Datum::Variant(name, Box::new(Datum::record(fields)))
    }

    pub(crate) fn debug_text(value: &dyn Debug) -> Datum {
        Datum::Text(format!("{value:?}"))
    }
}

/// Keeps the value instead of its data, because many messages may share one large state.
#[derive(Clone)]
pub struct LazyDatum(Rc<dyn Fn() -> Datum>);

impl LazyDatum {
    pub(crate) fn new<T: 'static>(value: T, read: fn(&T) -> Datum) -> LazyDatum {
        LazyDatum(Rc::new(move || read(&value)))
    }

    pub fn read(&self) -> Datum {
        self.0()
    }
}

impl PartialEq for LazyDatum {
    fn eq(&self, other: &LazyDatum) -> bool {
        self.read() == other.read()
    }
}

impl Debug for LazyDatum {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        self.read().fmt(formatter)
    }
}

fn read(value: &mut dyn WireField, depth: usize) -> Datum {
    let mut reader = Reader { datum: Datum::Opaque, variant: None, part_depth: depth + 1 };
    if depth < DEPTH_MAX {
        value.accept(&mut reader);
    }
    match reader.variant {
        Some(name) => Datum::Variant(name, Box::new(reader.datum)),
        None => reader.datum,
    }
}

/// Builds one datum, and changes no field.
struct Reader {
    datum: Datum,
    variant: Option<&'static str>,
    part_depth: usize,
}

impl FieldVisitor for Reader {
    fn name(&mut self, name: &'static str) {
        self.datum = Datum::Text(name.to_string());
    }

    fn variant_name(&mut self, name: &'static str) {
        (self.variant, self.datum) = (Some(name), Datum::Null);
    }

    fn datum(&mut self, read: &dyn Fn() -> Datum) {
        self.datum = read();
    }

    fn fields(&mut self, names: &[&'static str], parts: &mut [&mut dyn WireField]) {
        self.datum = Datum::record(names.iter().zip(parts).map(|(name, part)| (*name, read(*part, self.part_depth))).collect());
    }

    fn number(&mut self, number: i128, _: i128, _: i128) -> i128 {
        self.datum = Datum::Integer(number);
        number
    }

    fn word(&mut self, value: &dyn Debug) {
        self.datum = Datum::debug_text(value);
    }

    fn list(&mut self, _: usize, _: char) -> ListEdit {
        self.datum = Datum::List(Vec::new());
        ListEdit::Read
    }

    /// The entries of a map become pairs, because an empty map looks like an empty set.
    fn entry(&mut self, key: Option<&mut dyn WireField>, item: &mut dyn WireField) {
        let Datum::List(items) = &mut self.datum else { return };
        let item = read(item, self.part_depth);
        items.push(match key {
            Some(key) => Datum::List(vec![read(key, self.part_depth), item]),
            None => item,
        });
    }

    fn signed(&mut self, signers: Signers<'_>, content: &mut dyn SignedField) -> Option<&Forger<'_>> {
        let signers = match signers {
            Signers::One(signer) => ("signer", Datum::of(signer)),
            Signers::Many(signers) => ("signers", Datum::List(signers.iter().map(Datum::of).collect())),
        };
        self.datum = Datum::Record(vec![signers, ("content", read(content, self.part_depth))]);
        None
    }
}
