//! The options and planted mistakes of configuration and key synchronisation.

use super::checks::{EPOCHS_INCREASE, NO_KEY_GAP, STALE_REFUSED};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub(crate) struct Options {
    /// Time between two calls of a member to a random peer. Requests without an answer are repeated as often.
    #[option(default = "200ms", range = "1ms"..="1h", tunes = Period)]
    pub(super) interval: Nanos,
    /// The number of plans that a writer's cleanup keeps, counting back from its own.
    #[option(default = 2, range = 1..=1_048_576)]
    pub(super) plans_kept: u32,
    /// Time from the end of a key rotation to the start of the next, or 0 for no rotations.
    #[option(default = "10s", range = "0ns"..="8760h")]
    pub(super) rotate_every: Nanos,
    /// How long members keep the old key after all use the new one, for the messages that are still in flight.
    #[option(default = "1s", range = "0ns"..="24h", when = above("rotate-every", 0))]
    pub(super) key_grace: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The store applies a plan that was the newest when its writer checked, even if a newer one is active by now.
    #[variant(caught_by = EPOCHS_INCREASE.name)]
    #[exempt(search = "shows only at the end of a run")]
    StaleApply,
    /// A member serves a caller that has an older epoch.
    #[variant(caught_by = STALE_REFUSED.name)]
    #[exempt(search = "shows only at the end of a run")]
    ServesStale,
    /// A member encrypts with a new key as soon as it has installed it.
    #[variant(caught_by = NO_KEY_GAP.name)]
    #[exempt(search = "shows only at the end of a run")]
    RotateOneStep,
    /// A member removes the old key as soon as it uses the new one.
    #[variant(caught_by = NO_KEY_GAP.name)]
    #[exempt(search = "shows only at the end of a run")]
    RemovesKeyEarly,
    /// A member acknowledges a keyring before it is on disk.
    #[variant(caught_by = "durable-promises")]
    KeyAckBeforeSync,
}
