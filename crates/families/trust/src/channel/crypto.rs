//! Ideal key exchange and authenticated encryption. The private fields do the work of cryptography: only a node that generated
//! one of a session's two key shares can decrypt its records, or give one a valid tag.

use super::{Command, Ctx, Outcome};
use quorate::prelude::*;
use quorate_engine::wire::FieldVisitor;
use std::fmt;

/// As in X25519.
const KEY_SHARE_BYTES: u64 = 32;
const SESSION_ID_BYTES: u64 = 4;
/// As in AES-GCM.
const TAG_BYTES: u64 = 16;

/// The public half of an ephemeral Diffie-Hellman key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct KeyShare {
    owner: NodeId,
    number: u64,
}

impl KeyShare {
    /// The same `number` gives a node the same share again.
    pub(super) fn generate(ctx: &Ctx<'_>, number: u64) -> KeyShare {
        KeyShare { owner: ctx.node(), number }
    }

    pub(super) fn is_own(self, ctx: &Ctx<'_>) -> bool {
        self.owner == ctx.node()
    }
}

impl Wire for KeyShare {
    fn encode(&self, sink: &mut impl Sink) {
        sink.add_size_and_digest(KEY_SHARE_BYTES, (self.owner, self.number).wire_digest());
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.word(self);
    }
}

/// Written like a hash, which diagrams leave out.
impl fmt::Debug for KeyShare {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:04x}", self.wire_digest() as u16)
    }
}

/// The two public shares, which name a session's key without revealing it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(crate) struct Session {
    pub(super) initiator: KeyShare,
    pub(super) responder: KeyShare,
}

impl Session {
    fn knows_key(self, ctx: &Ctx<'_>) -> bool {
        self.initiator.is_own(ctx) || self.responder.is_own(ctx)
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Record<T> {
    session: Session,
    number: u64,
    content: T,
    has_valid_tag: bool,
}

impl<T: Copy> Record<T> {
    pub(super) fn seal(ctx: &Ctx<'_>, session: Session, number: u64, content: T) -> Record<T> {
        Record { session, number, content, has_valid_tag: session.knows_key(ctx) }
    }

    /// The session and the sequence number, which travel in the clear.
    pub(super) fn header(&self) -> (Session, u64) {
        (self.session, self.number)
    }

    /// The content and whether the tag is valid, for checks, which need no key.
    pub(super) fn inspect(&self) -> (T, bool) {
        (self.content, self.has_valid_tag)
    }

    /// The content, whether the tag is valid or not.
    pub(super) fn decrypt(&self, ctx: &Ctx<'_>) -> Option<T> {
        (!ctx.options().encrypt || self.session.knows_key(ctx)).then_some(self.content)
    }

    /// The content, if the record belongs to `session` and passes the endpoint's check of tags.
    pub(super) fn open(&self, ctx: &Ctx<'_>, session: Session) -> Option<T> {
        self.decrypt(ctx).filter(|_| self.session == session && (self.has_valid_tag || !ctx.options().verify_tags))
    }
}

impl Record<Command> {
    /// Flips bits of the ciphertext. As with a stream cipher, that flips the same bits of the content, and needs no key.
    pub(super) fn flip_bits(&mut self, mask: i64) {
        self.content.write = Some(self.content.write.unwrap_or(0) ^ mask);
        self.has_valid_tag = false;
    }
}

impl Record<Outcome> {
    /// Turns a denial into a permission, and the reverse.
    pub(super) fn flip_verdict(&mut self) {
        self.content.is_allowed ^= true;
        self.has_valid_tag = false;
    }
}

impl<T: Wire> Wire for Record<T> {
    fn encode(&self, sink: &mut impl Sink) {
        (self.number, &self.content).encode(sink);
        sink.add_size_and_digest(SESSION_ID_BYTES + TAG_BYTES, (self.session, self.has_valid_tag).wire_digest());
    }

    /// Like flipped bits, a false field invalidates the tag.
    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
    where
        Self: 'static,
    {
        let digest = self.wire_digest();
        visitor.fields(&["session", "number", "content"], &mut [&mut self.session, &mut self.number, &mut self.content]);
        self.has_valid_tag &= self.wire_digest() == digest;
    }
}

/// Diagrams show the content, which only the endpoints can read. `T` must print as a list of fields.
impl<T: fmt::Debug> fmt::Debug for Record<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Record {{ {:?}, has_false_tag: {}, number: {} }}", self.content, !self.has_valid_tag, self.number)
    }
}
