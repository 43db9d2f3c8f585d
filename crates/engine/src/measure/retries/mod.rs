//! Retries, and whether a loss called for them.
//!
//! A *repeat* has content that its sender has sent before, or asks for such a message. The protocol says so, with a kind of the
//! role `retry` or with [`Context::repeating`](crate::Context::repeating). An *answer* is a message of the role `protocol` or
//! `retry` that the handler of a repeat sends back to the repeat's sender. Both are *retries*.
//!
//! The engine cannot tell which message a repeat stands for, since a repeat may be a larger batch, have a higher ballot, or go to
//! another peer. It counts instead: each lost message other than a heartbeat entitles its sender and its receiver to one repeat.
//! A repeat between two running, honest nodes beyond that is *needless*. An answer has the cause of its repeat.

mod tracker;

pub(crate) use tracker::RetryTracker;

use crate::base::message::{MessageKind, MessagePurpose};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RetryCause {
    AfterLoss,
    /// Needless, and sent by a timer.
    Early,
    /// Needless, and sent in reaction to a message, such as one that overtook another.
    Prompted,
}

/// Numbers of retries by [`RetryCause`], and the size of all.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Retries {
    pub after_loss: u64,
    pub early: u64,
    pub prompted: u64,
    pub bytes: u64,
}

impl Retries {
    pub fn sent(&self) -> u64 {
        self.after_loss + self.needless()
    }

    pub fn needless(&self) -> u64 {
        self.early + self.prompted
    }

    #[must_use]
    pub fn plus(self, other: Retries) -> Retries {
        Retries {
            after_loss: self.after_loss + other.after_loss,
            early: self.early + other.early,
            prompted: self.prompted + other.prompted,
            bytes: self.bytes + other.bytes,
        }
    }
}

/// The retries among the messages of each kind.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RetryCounts(Vec<Retries>);

impl RetryCounts {
    /// `kind` is an index into [`crate::ledger::Ledger::kinds`].
    pub fn of_kind(&self, kind: usize) -> Retries {
        self.0.get(kind).copied().unwrap_or_default()
    }

    pub fn total(&self) -> Retries {
        self.0.iter().copied().fold(Retries::default(), Retries::plus)
    }

    pub(crate) fn add(&mut self, kind: usize, cause: RetryCause, bytes: u64) {
        self.0.resize(self.0.len().max(kind + 1), Retries::default());
        let retries = &mut self.0[kind];
        retries.bytes += bytes;
        match cause {
            RetryCause::AfterLoss => retries.after_loss += 1,
            RetryCause::Early => retries.early += 1,
            RetryCause::Prompted => retries.prompted += 1,
        }
    }
}

/// The role of one message.
pub fn role_of(kind: MessageKind, retry: Option<RetryCause>) -> MessagePurpose {
    match (retry, kind.role) {
        (Some(_), _) => MessagePurpose::Retry,
        (None, MessagePurpose::Retry) => MessagePurpose::Protocol,
        (None, role) => role,
    }
}
