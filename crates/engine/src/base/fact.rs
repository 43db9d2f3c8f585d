//! Facts: the events that an actor announces about itself.

#![warn(missing_docs)]

use crate::base::datum::Datum;
use std::fmt::Debug;
use std::hash::Hash;

/// An event that an actor announces about itself with [`crate::Context::fact`], such as "elected in term 4". If the fact's kind
/// has a name, a scenario can use it to trigger a fault or to select the fault's target.
pub trait Fact: Clone + Eq + Hash + Debug + 'static {
    /// The kinds of fact that scenarios can refer to by name.
    const KINDS: &'static [FactKind] = &[];

    /// Each variant of a derived enum with each of its kinds, so that a check can name its cases by variants.
    #[doc(hidden)]
    const KINDS_BY_VARIANT: &'static [(&'static str, &'static str)] = &[];

    /// The index of this fact's kind in [`Fact::KINDS`]; `None` if it has no named kind.
    fn kind(&self) -> Option<usize> {
        None
    }

    /// A description for the narration of a run, with the node as its implied subject. If empty, `Debug` is used instead.
    fn summary(&self) -> &'static str {
        self.kind().map_or("", |kind| Self::KINDS[kind].summary)
    }

    /// The words that follow the node's name in stories and diagrams, such as `voted for {candidate} in term {term}`. They replace
    /// [`Fact::summary`] and the list of fields. Empty if the fact is too technical to mention.
    ///
    /// `{name}` stands for the outermost field of this name in the `Debug` output, `{0}` for the first field, and
    /// `{name?yes:no}` for `no` if the field is `false` or `None`, and otherwise for `yes`.
    fn story(&self) -> Option<&'static str> {
        None
    }

    /// Whether to keep the fact for reports. Return `false` for frequent facts that only the monitor needs.
    fn is_kept(&self) -> bool {
        true
    }

    /// The change of leadership that the fact announces, if any. Override this if leaders have terms or can step down.
    fn leadership(&self) -> Option<Leadership> {
        let leads = self.kind().is_some_and(|kind| Self::KINDS[kind].leads);
        leads.then_some(Leadership::Begins { term: 0 })
    }

    /// The fields for the tables of events. The derive writes this method.
    fn logged_fields(&self) -> Datum {
        Datum::debug_text(self)
    }

    /// For a node whose state is seen only from outside: the index of a part of that state, and a number for the part's value.
    fn observed_state(&self) -> Option<(usize, usize)> {
        None
    }

    /// Whether the run cannot go on after this fact.
    fn ends_run(&self) -> bool {
        false
    }
}

/// A change of leadership that a fact announces.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Leadership {
    /// The node has become the leader.
    Begins {
        /// The leader's term. A claim with a lower term than the current leader's comes from a stale leader, and is ignored.
        term: u128,
    },
    /// The node no longer leads.
    Ends,
}

/// A named kind of fact.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FactKind {
    /// The name in scenarios, such as `elected`.
    pub name: &'static str,
    /// What the fact states, for help texts.
    pub summary: &'static str,
    /// Whether a fact of this kind announces that the node has become the leader.
    pub leads: bool,
}

impl Fact for () {}
