//! The value of a metric in one run is a range, and usually a point.

/// The true value lies between the ends, which may be infinite.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Range {
    pub low: f64,
    pub high: f64,
}

impl Range {
    /// That of a wait which never ends.
    pub const ENDLESS: Range = Range::point(f64::INFINITY);
    pub const UNBOUNDED: Range = Range { low: f64::NEG_INFINITY, high: f64::INFINITY };
    /// That of a condition which may or may not hold.
    pub const UNDECIDED: Range = Range { low: 0.0, high: 1.0 };

    /// That of something that never happened. It has no number that could meet or miss a bound.
    pub const EMPTY: Range = Range { low: f64::INFINITY, high: f64::NEG_INFINITY };

    pub const fn point(number: f64) -> Range {
        Range { low: number, high: number }
    }

    /// That of a wait which is still open.
    pub const fn at_least(low: f64) -> Range {
        Range { low, high: f64::INFINITY }
    }

    #[must_use]
    pub fn including(self, number: f64) -> Range {
        Range { low: self.low.min(number), high: self.high.max(number) }
    }

    pub fn is_point(self) -> bool {
        self.low == self.high
    }
}

/// The operations on which their clients gave up, or which a node refused because it was down.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Unanswered {
    pub count: u64,
    /// The number of all operations.
    pub total: u64,
}

/// A run that had nothing to measure has no value at all.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Value {
    /// What tables and figures show: the statistic of the waits that have ended. It is infinite if the run is *unfinished*, because it
    /// ended while it was waiting for this number. `None` if an expression has only a range.
    pub listed: Option<f64>,
    /// How long an unfinished run had waited, if that is known.
    pub exceeds: Option<f64>,
    /// What bounds judge.
    pub range: Range,
    /// The range counts these as endless, and the listed number leaves them out.
    pub unanswered: Unanswered,
}

impl Value {
    /// That of a check or a condition that the run has not decided.
    pub const UNDECIDED: Value = Value::unfinished(None, Range::UNDECIDED);

    /// That of an outage in a run without one. Every statistic leaves the run out.
    pub const ABSENT: Value = Value { listed: None, range: Range::EMPTY, ..Value::point(0.0) };

    pub const fn point(number: f64) -> Value {
        Value { listed: Some(number), exceeds: None, range: Range::point(number), unanswered: Unanswered { count: 0, total: 0 } }
    }

    pub const fn unfinished(exceeds: Option<f64>, range: Range) -> Value {
        Value { exceeds, range, ..Value::point(f64::INFINITY) }
    }

    pub fn of_condition(holds: bool) -> Value {
        Value::point(holds.into())
    }

    #[must_use]
    pub const fn within(self, range: Range) -> Value {
        Value { range, ..self }
    }

    pub fn number(self) -> Option<f64> {
        self.listed.filter(|listed| listed.is_finite())
    }

    pub fn is_absent(self) -> bool {
        self.range == Range::EMPTY
    }

    pub fn is_unfinished(self) -> bool {
        self.listed == Some(f64::INFINITY)
    }

    /// Whether the listed number says all that there is to say.
    pub fn is_exact(self) -> bool {
        self.number().is_some_and(|number| self.range == Range::point(number))
    }

    /// The value as a bound shows it: if the listed number lies outside the range, the nearest end takes its place.
    #[must_use]
    pub fn as_judged(self) -> Value {
        let Some(number) = self.number() else { return self };
        Value { listed: Some(number.max(self.range.low).min(self.range.high)), ..self }
    }
}
