//! The options and planted mistakes of `secure-channel`.

use super::monitor::{ACCEPTED_ONCE, AUTHENTIC, AUTHORIZED};
use crate::judging::validate;
use quorate::options::conditions::{Condition, custom, is_any};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// What the node on the path does. With an attack, the last node is the attacker, and all messages pass through it.
    #[option(default = Attack::None)]
    pub(super) attack: Attack,
    /// The share of the commands or handshakes that the attacker strikes.
    #[option(default = 1.0, range = 0.0..=1.0, when = is_any("attack", &["replay", "forge", "alter", "impersonate", "alter-replies"]))]
    pub(super) attack_rate: f64,
    /// Whether each end checks the other's signature of the handshake.
    #[option(default = true)]
    pub(super) authenticate: bool,
    /// Whether commands and replies are encrypted.
    #[option(default = true, when = is_not("attack", "none"))]
    pub(super) encrypt: bool,
    /// Whether a receiver checks the authentication tag of each record.
    #[option(default = true, when = has_false_commands())]
    pub(super) verify_tags: bool,
    /// How many sequence numbers a responder remembers. It rejects older ones. 0 turns the protection against replays off.
    #[option(default = 64, range = 0..=65_536)]
    pub(super) replay_window: u64,
    /// Whether a responder denies the writes of read-only endpoints.
    #[option(default = true, when = above("read-only", 0))]
    pub(super) authorize: bool,
    /// The number of endpoints that may only read. They are the first nodes.
    #[option(default = 0, range = 0..=1_048_576)]
    pub(super) read_only: u32,
    /// An initiator closes a channel after one to two such periods in which it has waited and heard nothing.
    #[option(default = "500ms", tunes = Timeout)]
    pub(super) timeout: Nanos,
    /// The size of a signature, including any certificates that travel with it.
    #[option(default = 64, range = 0..=131_072)]
    pub(super) signature_bytes: u32,
    /// The processor time to sign a handshake.
    #[option(default = "0s", range = "0s"..="1s")]
    pub(super) sign_time: Nanos,
    /// The processor time to verify a signature.
    #[option(default = "0s", range = "0s"..="1s", when = is_on("authenticate"))]
    pub(super) verify_time: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) endpoint_count: u32,
    #[option(computed)]
    pub(super) attacker: Option<NodeId>,
}

impl Settings {
    pub(super) fn may_write(&self, endpoint: NodeId) -> bool {
        endpoint.0 >= self.read_only
    }
}

/// The mistake makes no false tag, but `verify-tags` decides whether its violation is excused.
fn has_false_commands() -> Condition {
    let mistake = custom("the mistake accepts-any-certificate", |scope| scope.job.variant == "accepts-any-certificate");
    is_any("attack", &["forge", "alter", "alter-replies"]).or(mistake)
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let attacker_count = u32::from(settings.attack != Attack::None);
    let count = job.setup.nodes - attacker_count;
    validate(count >= 2, "attack", || format!("a channel needs two endpoints; write at least nodes = {}", 2 + attacker_count))?;
    validate(settings.read_only <= count, "read-only", || format!("there are only {count} endpoints; write at most {count}"))?;
    settings.endpoint_count = count;
    settings.attacker = (attacker_count > 0).then_some(NodeId(count));
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Attack {
    /// There is no attacker, and endpoints talk directly.
    None,
    /// The attacker only reads what it can, as it does in all other attacks.
    Eavesdrop,
    /// It sends earlier commands and handshakes again.
    Replay,
    /// It invents commands in the sessions that it sees.
    Forge,
    /// It flips a bit of commands.
    Alter,
    /// It answers and begins handshakes in the names of the endpoints, with its own certificate.
    Impersonate,
    /// It flips the bit of replies that says whether the command was allowed.
    AlterReplies,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The responder checks tags but keeps no window of sequence numbers, so it executes a replayed command.
    #[variant(caught_by = ACCEPTED_ONCE.name)]
    NoReplayWindow,
    /// The responder always sends the same key share, so a replayed handshake opens an old session with an empty window.
    #[variant(caught_by = ACCEPTED_ONCE.name)]
    #[exempt(search = "needs an attacker")]
    ReusesKeyShare,
    /// An endpoint verifies the signature of a handshake, but not that the signer is the node that it means to talk to.
    #[variant(caught_by = AUTHENTIC.name)]
    #[exempt(search = "needs an attacker")]
    AcceptsAnyCertificate,
    /// The responder checks rights only until it has allowed a command in the session, so a read clears the way for writes.
    #[variant(caught_by = AUTHORIZED.name)]
    #[exempt(search = "needs a read")]
    AuthorizesOnce,
}
