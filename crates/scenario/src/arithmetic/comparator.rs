//! The operators that compare two values.

use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comparator {
    Less,
    AtMost,
    Greater,
    AtLeast,
    Equal,
}

impl Comparator {
    const ALL: [Comparator; 5] =
        [Comparator::Less, Comparator::AtMost, Comparator::Greater, Comparator::AtLeast, Comparator::Equal];

    pub(crate) fn from_symbol(symbol: &str) -> Option<Comparator> {
        Comparator::ALL.into_iter().find(|comparator| comparator.symbol() == symbol)
    }

    pub fn holds(self, value: f64, bound: f64) -> bool {
        match self {
            Comparator::Less => value < bound,
            Comparator::AtMost => value <= bound,
            Comparator::Greater => value > bound,
            Comparator::AtLeast => value >= bound,
            Comparator::Equal => value == bound,
        }
    }

    pub fn is_upper_bound(self) -> bool {
        matches!(self, Comparator::Less | Comparator::AtMost)
    }

    pub fn symbol(self) -> &'static str {
        match self {
            Comparator::Less => "<",
            Comparator::AtMost => "<=",
            Comparator::Greater => ">",
            Comparator::AtLeast => ">=",
            Comparator::Equal => "==",
        }
    }

    /// The comparator that says the same if the sides are swapped.
    pub fn mirrored(self) -> Comparator {
        match self {
            Comparator::Less => Comparator::Greater,
            Comparator::AtMost => Comparator::AtLeast,
            Comparator::Greater => Comparator::Less,
            Comparator::AtLeast => Comparator::AtMost,
            Comparator::Equal => Comparator::Equal,
        }
    }
}

impl fmt::Display for Comparator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.symbol())
    }
}
