//! Signed values, and certificates that aggregate several signatures. Both are reference-counted, so cloning is cheap.

use crate::base::falsify;
use crate::base::falsify::{IsStatic, VisitShared};
use crate::base::id::NodeId;
use crate::base::wire::{FieldVisitor, Sink, Wire};
use std::fmt::{Debug, Formatter, Result};
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::ops::Deref;
use std::rc::Rc;

/// A value with a signature. Anyone can read the value, but only [`crate::Context::verify`] tells whether the signature is genuine.
#[derive(PartialEq, Eq, Hash)]
pub struct Signed<T>(Rc<SignedContent<NodeId, T>>);

/// A value with the aggregated signatures of several nodes. Its wire size is one signature plus one bit per replica.
#[derive(PartialEq, Eq, Hash)]
pub struct Certificate<T>(Rc<SignedContent<Vec<NodeId>, T>>);

struct SignedContent<S, T> {
    /// The digest of the whole encoding.
    digest: u64,
    wire_len: u64,
    value_count: u64,
    content_digest: u64,
    is_genuine: bool,
    signers: S,
    content: T,
    visit: Visit<S, T>,
}

type Visit<S, T> = VisitShared<Rc<SignedContent<S, T>>, T>;

impl<S: PartialEq, T: PartialEq> PartialEq for SignedContent<S, T> {
    fn eq(&self, other: &Self) -> bool {
        // The digest comes first, because it rejects most unequal values early.
        (self.digest, self.wire_len, self.is_genuine) == (other.digest, other.wire_len, other.is_genuine)
            && self.signers == other.signers
            && self.content == other.content
    }
}

impl<S: Eq, T: Eq> Eq for SignedContent<S, T> {}

impl<S: Wire, T: Wire> SignedContent<S, T> {
    /// `signature_bytes` is the wire size of the signature and its signers. `is_genuine` is called with the content's digest.
    fn new(
        signers: S,
        content: T,
        signature_bytes: u64,
        visit: Visit<S, T>,
        is_genuine: impl FnOnce(u64) -> bool,
    ) -> Rc<SignedContent<S, T>> {
        let (content_digest, value_count) = crate::base::wire::digest_and_value_count(&content);
        let is_genuine = is_genuine(content_digest);
        let digest = (&signers, (content_digest, is_genuine)).wire_digest();
        let wire_len = content.wire_len() + signature_bytes;
        Rc::new(SignedContent { digest, wire_len, value_count, content_digest, is_genuine, signers, content, visit })
    }
}

impl<S, T> Hash for SignedContent<S, T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.digest);
    }
}

impl<T: Wire> Signed<T> {
    pub(crate) fn new(signer: NodeId, content: T, bytes: u32, is_genuine: impl FnOnce(u64) -> bool) -> Signed<T> {
        Signed(SignedContent::new(signer, content, signer.wire_len() + u64::from(bytes), Self::visit, is_genuine))
    }

    fn visit(part: &mut Rc<SignedContent<NodeId, T>>, visitor: &mut dyn FieldVisitor, _: IsStatic<'_, T>) {
        let (mut signer, Some(mut content)) = (part.signers, part.content.wire_copy()) else { return };
        if let Some(forger) = visitor.signed(falsify::Signers::One(&mut signer), &mut *content)
            && (signer, content.wire_digest()) != (part.signers, part.content_digest)
        {
            *part = forger.sign_as(signer, *content).0;
        }
    }
}

impl<T> Signed<T> {
    /// The claimed signer. The claim is unchecked until the signature is verified.
    pub fn signer(&self) -> NodeId {
        self.0.signers
    }

    pub(crate) fn is_genuine(&self) -> bool {
        self.0.is_genuine
    }

    pub(super) fn content_digest(&self) -> u64 {
        self.0.content_digest
    }
}

impl<T: Wire> Certificate<T> {
    pub(crate) fn new(mut signers: Vec<NodeId>, content: T, nodes: u32, bytes: u32, is_genuine: bool) -> Certificate<T> {
        signers.sort_unstable();
        signers.dedup();
        // The signer bitmap covers only replicas, so a client's signature invalidates the certificate.
        let is_genuine = is_genuine && signers.iter().all(|signer| signer.0 < nodes);
        Certificate(SignedContent::new(signers, content, u64::from(nodes.div_ceil(8)) + u64::from(bytes), Self::visit, |_| {
            is_genuine
        }))
    }

    fn visit(part: &mut Rc<SignedContent<Vec<NodeId>, T>>, visitor: &mut dyn FieldVisitor, _: IsStatic<'_, T>) {
        let (mut signers, Some(mut content)) = (part.signers.clone(), part.content.wire_copy()) else { return };
        if let Some(forger) = visitor.signed(falsify::Signers::Many(&mut signers), &mut *content) {
            *part = forger.certify(signers, *content).0;
        }
    }
}

impl<T> Certificate<T> {
    /// The claimed signers, in ascending order.
    pub fn signers(&self) -> &[NodeId] {
        &self.0.signers
    }

    pub(crate) fn is_genuine(&self) -> bool {
        self.0.is_genuine
    }
}

macro_rules! impl_wrapper_traits {
    ($($wrapper:ident),*) => {$(
        impl<T> Clone for $wrapper<T> {
            fn clone(&self) -> $wrapper<T> {
                $wrapper(Rc::clone(&self.0))
            }
        }

        impl<T> Deref for $wrapper<T> {
            type Target = T;

            fn deref(&self) -> &T {
                &self.0.content
            }
        }

        impl<T> Wire for $wrapper<T> {
            fn encode(&self, sink: &mut impl Sink) {
                sink.add_size_and_digest(self.0.wire_len, self.0.digest);
                sink.count_values(self.0.value_count);
            }

            fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor)
            where
                Self: 'static,
            {
                (self.0.visit)(&mut self.0, visitor, PhantomData);
            }

            fn wire_copy(&self) -> Option<Box<Self>> {
                Some(Box::new(self.clone()))
            }
        }

        impl<T: Debug> Debug for $wrapper<T> {
            fn fmt(&self, f: &mut Formatter<'_>) -> Result {
                self.0.content.fmt(f)?;
                f.write_str(if self.0.is_genuine { " signed by" } else { " with a counterfeit signature of" })?;
                self.0.signers.as_nodes().iter().try_for_each(|signer| write!(f, " {signer}"))
            }
        }
    )*};
}

impl_wrapper_traits!(Signed, Certificate);

/// Lets the `Debug` implementation treat one signer and a list of signers alike.
trait Signers {
    fn as_nodes(&self) -> &[NodeId];
}

impl Signers for NodeId {
    fn as_nodes(&self) -> &[NodeId] {
        std::slice::from_ref(self)
    }
}

impl Signers for Vec<NodeId> {
    fn as_nodes(&self) -> &[NodeId] {
        self
    }
}
