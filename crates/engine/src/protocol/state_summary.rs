//! The few words and numbers by which traces show the state of an actor.

/// The part of an actor's state that traces show.
///
/// ```
/// # use quorate_engine::StateSummary;
/// # struct Node { is_leader: bool, term: u64 }
/// # impl Node {
/// fn summary(&self) -> StateSummary {
///     let role = if self.is_leader { "leader" } else { "follower" };
///     StateSummary::new(role, [("term", self.term)]).highlighted_if(self.is_leader)
/// }
/// # }
///
/// let summary = Node { is_leader: true, term: 4 }.summary();
/// assert_eq!((summary.role, summary.is_highlighted), ("leader", true));
/// assert_eq!(summary.values, [("term", 4), StateSummary::NO_VALUE, StateSummary::NO_VALUE]);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct StateSummary {
    /// The actor's role, such as `leader` or `in doubt`; may be empty.
    pub role: &'static str,
    /// Whether diagrams highlight the role with a band.
    pub is_highlighted: bool,
    /// Named numbers, such as the term. Unused entries have empty names.
    pub values: [(&'static str, u64); 3],
}

impl StateSummary {
    /// An unused entry of [`StateSummary::values`].
    pub const NO_VALUE: (&'static str, u64) = ("", 0);

    /// A summary that is not highlighted.
    ///
    /// # Panics
    /// If there are more than three values.
    #[inline]
    pub fn new(role: &'static str, named_values: impl IntoIterator<Item = (&'static str, u64)>) -> StateSummary {
        let mut values = [Self::NO_VALUE; 3];
        for (index, value) in named_values.into_iter().enumerate() {
            assert!(index < values.len(), "a state summary holds at most three values; remove {:?}", value.0);
            values[index] = value;
        }
        StateSummary { role, is_highlighted: false, values }
    }

    /// Like [`StateSummary::new`], for a protocol whose nodes have no roles.
    #[inline]
    pub fn without_role(named_values: impl IntoIterator<Item = (&'static str, u64)>) -> StateSummary {
        Self::new("", named_values)
    }

    /// Sets whether diagrams highlight the role.
    #[inline]
    #[must_use]
    pub fn highlighted_if(self, is_highlighted: bool) -> StateSummary {
        StateSummary { is_highlighted, ..self }
    }

    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.role.is_empty() && self.values[0].0.is_empty()
    }

    /// Equality that compares string pointers before contents. A recorded run calls this after every handler, so it must be fast.
    pub(crate) fn is_same(&self, other: &StateSummary) -> bool {
        let is_same_text = |one: &'static str, other: &'static str| std::ptr::eq(one, other) || one == other;
        let pairs = self.values.iter().zip(&other.values);
        is_same_text(self.role, other.role)
            && self.is_highlighted == other.is_highlighted
            && pairs.clone().all(|(one, other)| one.1 == other.1)
            && pairs.clone().all(|(one, other)| is_same_text(one.0, other.0))
    }
}
