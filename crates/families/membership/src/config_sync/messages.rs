//! The messages, records, timers, facts and client requests of configuration and key synchronisation.

use super::keys::Keyring;
use quorate::objects::unsupported_message;
use quorate::prelude::*;

/// Every message carries the sender's `epoch`, and is encrypted with the `key` of this number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    /// Stands for the everyday traffic between members.
    Call {
        epoch: u32,
        key: u32,
    },
    Served {
        epoch: u32,
        key: u32,
        caller_epoch: u32,
    },
    Refused {
        epoch: u32,
        key: u32,
    },
    NewPlan {
        operation: OpId,
        epoch: u32,
        key: u32,
    },
    Planned {
        plan: u32,
        operation: OpId,
        epoch: u32,
        key: u32,
    },
    Apply {
        plan: u32,
        operation: OpId,
        epoch: u32,
        key: u32,
    },
    /// The plan, or a newer one, is active.
    Applied {
        plan: u32,
        operation: OpId,
        epoch: u32,
        key: u32,
    },
    CleanUp {
        below: u32,
        epoch: u32,
        key: u32,
    },
    SetKeys {
        keys: Keyring,
        epoch: u32,
        key: u32,
    },
    KeysSet {
        keys: Keyring,
        epoch: u32,
        key: u32,
    },
}

impl Message {
    pub(super) fn epoch_and_key(self) -> (u32, u32) {
        let (Message::Call { epoch, key }
        | Message::Served { epoch, key, .. }
        | Message::Refused { epoch, key }
        | Message::NewPlan { epoch, key, .. }
        | Message::Planned { epoch, key, .. }
        | Message::Apply { epoch, key, .. }
        | Message::Applied { epoch, key, .. }
        | Message::CleanUp { epoch, key, .. }
        | Message::SetKeys { epoch, key, .. }
        | Message::KeysSet { epoch, key, .. }) = self;
        (epoch, key)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Record {
    Epoch(u32),
    Keys(Keyring),
    Plan(OpId, u32),
    DeletedBelow(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum Timer {
    Interval,
    Rotation,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Fact {
    /// The member has adopted the configuration of an epoch.
    #[story("adopted epoch {epoch}")]
    Adopted { epoch: u32 },
    /// The member has installed a key, begun to use it, or removed the one before.
    #[story("holds keys {oldest} to {newest}, uses {primary}")]
    KeysChanged { keys: Keyring },
    /// All members have acknowledged the last step of a rotation.
    #[story("completed the rotation to key {key}")]
    Rotated { key: u32 },
    /// The member has dropped a message because it lacks the key.
    #[story("cannot decrypt with key {key}")]
    Undecryptable { key: u32 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Request {
    Reconfigure,
    ReadEpoch,
}

/// The response to either request: the epoch of the contacted member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Epoch(pub(super) u32);

impl objects::ObjectWithoutHistory for Epoch {
    type Request = Request;
    type Response = Epoch;

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match operation {
            ClientOperation::Update { .. } => Ok(Request::Reconfigure),
            ClientOperation::Read { .. } => Ok(Request::ReadEpoch),
            _ => Err(unsupported_message(operation)),
        }
    }
}
