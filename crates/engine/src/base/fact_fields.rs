//! Reads the fields of a fact for `#[derive(Fact)]`, which must accept fields of any type. In `(&&&&&FactField(value)).read_field()`,
//! the compiler removes references until an implementation applies, so it takes the first of this file that fits the type.

use crate::base::datum::Datum;
use crate::base::fact::Fact;
use crate::base::time::Time;
use crate::base::wire::Wire;
use std::fmt::Debug;

pub struct FactField<'a, T>(pub &'a T);

pub trait ReadFactField {
    fn read_field(&self) -> Datum;
}

impl<T: Plain> ReadFactField for &&&&FactField<'_, T> {
    fn read_field(&self) -> Datum {
        self.0.to_datum()
    }
}

impl<T: Wire + Clone + 'static> ReadFactField for &&&FactField<'_, T> {
    fn read_field(&self) -> Datum {
        Datum::of(self.0)
    }
}

impl<T: Fact> ReadFactField for &&FactField<'_, T> {
    fn read_field(&self) -> Datum {
        self.0.logged_fields()
    }
}

impl<T: Debug> ReadFactField for &FactField<'_, T> {
    fn read_field(&self) -> Datum {
        Datum::debug_text(self.0)
    }
}

impl<T> ReadFactField for FactField<'_, T> {
    fn read_field(&self) -> Datum {
        Datum::Opaque
    }
}

/// Common types whose values [`Wire::wire_fields`] does not give.
trait Plain {
    fn to_datum(&self) -> Datum;
}

macro_rules! plain {
    ($($($plain:ty),* => |$value:ident| $datum:expr;)*) => {$($(
        impl Plain for $plain {
            fn to_datum(&self) -> Datum {
                let $value = *self;
                $datum
            }
        }
    )*)*};
}

plain! {
    i8, i16, i32, u16 => |value| Datum::Integer(value.into());
    usize, isize, u128 => |value| i128::try_from(value).map_or_else(|_| Datum::Text(value.to_string()), Datum::Integer);
    i128 => |value| Datum::Integer(value);
    Time => |value| Datum::Integer(value.0.into());
    &str, char => |value| Datum::Text(value.to_string());
}

impl<T: Plain> Plain for Option<T> {
    fn to_datum(&self) -> Datum {
        self.as_ref().map_or(Datum::Null, T::to_datum)
    }
}

impl<T: Plain> Plain for Vec<T> {
    fn to_datum(&self) -> Datum {
        Datum::List(self.iter().map(T::to_datum).collect())
    }
}
