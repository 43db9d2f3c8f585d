//! Type-erased messages, log records, requests, responses, facts and timers: their concrete types are known only at run time.

mod stored;

use crate::base::datum::Datum;
use crate::base::erased_values::stored::{CloneStored, Stored, is_stored_inline, store};
use crate::base::fact::{Fact, Leadership};
use crate::base::message::{Message, MessageKind};
use crate::base::signature::Forger;
use crate::base::timers::{Timer, TimerSlot};
use crate::base::wire::{FieldVisitor, Sink, Wire};
use std::any::Any;
use std::fmt::{self, Debug, Formatter};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

const TYPE_MISMATCH: &str = "an erased value must be downcast to the type from which it was created";

/// `Eq` and `Hash` for trait objects.
pub(crate) trait Comparable: Any {
    fn equals(&self, other: &dyn Any) -> bool;
    fn hash_into(&self, hasher: &mut dyn Hasher);
}

impl<T: Any + Eq + Hash> Comparable for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref() == Some(self)
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

/// Implements `Eq` and `Hash` for a tuple struct whose first field points to a [`Comparable`] trait object.
macro_rules! compare_by_value {
    ($($erased:ty),*) => {$(
        impl PartialEq for $erased {
            fn eq(&self, other: &Self) -> bool {
                $crate::base::erased_values::Comparable::equals(&*self.0, &*other.0)
            }
        }

        impl Eq for $erased {}

        impl std::hash::Hash for $erased {
            fn hash<H: std::hash::Hasher>(&self, hasher: &mut H) {
                $crate::base::erased_values::Comparable::hash_into(&*self.0, hasher);
            }
        }
    )*};
}
pub(crate) use compare_by_value;

#[inline]
pub(crate) fn downcast_ref<T: Any>(value: &dyn Any) -> &T {
    value.downcast_ref().expect(TYPE_MISMATCH)
}

/// Takes the value out of `shared`, or clones the value if it has other owners.
#[inline]
pub(crate) fn downcast<T: Any + Clone>(shared: Rc<dyn Any>) -> T {
    Rc::unwrap_or_clone(shared.downcast().expect(TYPE_MISMATCH))
}

/// Implements the methods that a tuple struct needs whose first field is a [`Stored`] object of the given trait.
macro_rules! store_by_value {
    ($($erased:ty: $object:ident, $clone:ident;)*) => {$(
        impl CloneStored for dyn $object {
            #[inline]
            fn clone_stored(&self) -> Stored<dyn $object> {
                self.$clone()
            }
        }

        impl $erased {
            #[inline]
            pub(crate) fn get<T: Any>(&self) -> &T {
                downcast_ref(&*self.0)
            }

            #[inline]
            pub(crate) fn into_inner<T: Any + Clone>(self) -> T {
                if const { is_stored_inline::<T>() } {
                    return self.get::<T>().clone();
                }
                let Stored::Shared(shared) = self.0 else { panic!("{TYPE_MISMATCH}") };
                downcast(shared)
            }
        }
    )*};
}

store_by_value! {
    ErasedValue: WireValue, clone_value;
    ErasedMessage: MessageValue, clone_message;
    ErasedFact: FactValue, clone_fact;
}

/// Clones an inline value. For other types this is never called, and the condition saves compiling their `clone`.
#[inline]
fn clone_inline<T: Clone>(value: &T) -> T {
    if const { is_stored_inline::<T>() } { value.clone() } else { unreachable!("a shared value is not cloned") }
}

/// [`Wire`] for trait objects. The length and the digest have their own methods, to avoid an indirect call per encoded field.
pub(crate) trait WireValue: Comparable + Debug {
    fn clone_value(&self) -> Stored<dyn WireValue>;
    fn encode_into(&self, sink: &mut dyn Sink);
    fn encoded_len(&self) -> u64;
    fn encoded_digest(&self) -> u64;
}

impl<T: Wire + Comparable + Clone + Debug> WireValue for T {
    fn clone_value(&self) -> Stored<dyn WireValue> {
        ErasedValue::new(clone_inline(self)).0
    }

    fn encode_into(&self, sink: &mut dyn Sink) {
        self.encode(&mut DynSink(sink));
    }

    fn encoded_len(&self) -> u64 {
        self.wire_len()
    }

    fn encoded_digest(&self) -> u64 {
        self.wire_digest()
    }
}

/// Makes a `dyn Sink` usable as the `impl Sink` that [`Wire::encode`] requires.
struct DynSink<'a>(&'a mut dyn Sink);

impl Sink for DynSink<'_> {
    fn operation_id(&mut self, operation: crate::base::id::OpId) {
        self.0.operation_id(operation);
    }

    fn u8(&mut self, value: u8) {
        self.0.u8(value);
    }

    fn u32(&mut self, value: u32) {
        self.0.u32(value);
    }

    fn u64(&mut self, value: u64) {
        self.0.u64(value);
    }

    fn bytes(&mut self, value: &[u8]) {
        self.0.bytes(value);
    }

    fn add_size_and_digest(&mut self, length: u64, digest: u64) {
        self.0.add_size_and_digest(length, digest);
    }

    fn count_values(&mut self, count: u64) {
        self.0.count_values(count);
    }
}

/// A record, a request or a response.
#[derive(Clone)]
pub struct ErasedValue(Stored<dyn WireValue>);

impl ErasedValue {
    pub(crate) fn new<T: WireValue>(value: T) -> ErasedValue {
        ErasedValue(store!(value: T))
    }
}

/// [`Message`] for trait objects.
trait MessageValue: WireValue {
    fn clone_message(&self) -> Stored<dyn MessageValue>;
    /// `forger` is `None` if the network corrupts the message, and `Some` if a byzantine sender does.
    fn forged(&self, choice: u64, forger: Option<&Forger<'_>>) -> Option<ErasedMessage>;
    /// A copy that the visitor may have changed.
    fn visited(&self, visitor: &mut dyn FieldVisitor) -> ErasedMessage;
}

impl<M: Message> MessageValue for M {
    fn clone_message(&self) -> Stored<dyn MessageValue> {
        ErasedMessage::new(clone_inline(self)).0
    }

    fn forged(&self, choice: u64, forger: Option<&Forger<'_>>) -> Option<ErasedMessage> {
        forger.map_or_else(|| self.forge(choice), |forger| self.forge_signed(choice, forger)).map(ErasedMessage::new)
    }

    fn visited(&self, visitor: &mut dyn FieldVisitor) -> ErasedMessage {
        let mut message = self.clone();
        message.wire_fields(visitor);
        ErasedMessage::new(message)
    }
}

/// A message, with the index of its kind. The index is cached because the engine reads it several times per message.
#[derive(Clone)]
pub(crate) struct ErasedMessage(Stored<dyn MessageValue>, usize);

impl ErasedMessage {
    #[inline(never)]
    pub(crate) fn new<M: Message>(message: M) -> ErasedMessage {
        let kind = message.kind();
        ErasedMessage(store!(message: M), kind)
    }

    pub(crate) fn as_any(&self) -> &dyn Any {
        &*self.0
    }
}

impl Message for ErasedMessage {
    /// Unused: the engine gets the kinds from [`crate::Actor::message_kinds`].
    const KINDS: &'static [MessageKind] = &[];

    fn kind(&self) -> usize {
        self.1
    }

    fn forge(&self, choice: u64) -> Option<ErasedMessage> {
        self.0.forged(choice, None)
    }

    fn forge_signed(&self, choice: u64, forger: &Forger<'_>) -> Option<ErasedMessage> {
        self.0.forged(choice, Some(forger))
    }
}

/// Expands to the methods of `Wire` for a tuple struct whose first field points to a [`WireValue`].
macro_rules! encode_by_value {
    () => {
        fn encode(&self, sink: &mut impl Sink) {
            self.0.encode_into(sink);
        }

        fn wire_len(&self) -> u64 {
            self.0.encoded_len()
        }

        fn wire_digest(&self) -> u64 {
            self.0.encoded_digest()
        }
    };
}

impl Wire for ErasedValue {
    encode_by_value!();
}

impl Wire for ErasedMessage {
    encode_by_value!();

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        *self = self.0.visited(visitor);
    }
}

/// [`Fact`] for trait objects.
trait FactValue: Comparable + Debug {
    fn clone_fact(&self) -> Stored<dyn FactValue>;
    fn kind_index(&self) -> Option<usize>;
    fn summary_text(&self) -> &'static str;
    fn story_text(&self) -> Option<&'static str>;
    fn is_kept_for_reports(&self) -> bool;
    fn leadership_change(&self) -> Option<Leadership>;
    fn is_last(&self) -> bool;
    fn to_datum(&self) -> Datum;
}

impl<F: Fact> FactValue for F {
    fn clone_fact(&self) -> Stored<dyn FactValue> {
        ErasedFact::new(clone_inline(self)).0
    }

    fn kind_index(&self) -> Option<usize> {
        self.kind()
    }

    fn summary_text(&self) -> &'static str {
        self.summary()
    }

    fn story_text(&self) -> Option<&'static str> {
        self.story()
    }

    fn is_kept_for_reports(&self) -> bool {
        self.is_kept()
    }

    fn leadership_change(&self) -> Option<Leadership> {
        self.leadership()
    }

    fn to_datum(&self) -> Datum {
        self.logged_fields()
    }

    fn is_last(&self) -> bool {
        self.ends_run()
    }
}

#[derive(Clone)]
pub(crate) struct ErasedFact(Stored<dyn FactValue>);

impl ErasedFact {
    pub(crate) fn new<F: Fact>(fact: F) -> ErasedFact {
        ErasedFact(store!(fact: F))
    }
}

impl Fact for ErasedFact {
    fn kind(&self) -> Option<usize> {
        self.0.kind_index()
    }

    fn summary(&self) -> &'static str {
        self.0.summary_text()
    }

    fn story(&self) -> Option<&'static str> {
        self.0.story_text()
    }

    fn is_kept(&self) -> bool {
        self.0.is_kept_for_reports()
    }

    fn leadership(&self) -> Option<Leadership> {
        self.0.leadership_change()
    }

    fn logged_fields(&self) -> Datum {
        self.0.to_datum()
    }

    fn ends_run(&self) -> bool {
        self.0.is_last()
    }
}

/// Implements `Debug` by forwarding to the wrapped value, so that traces show no wrapper.
macro_rules! debug_by_value {
    ($($erased:ty),*) => {$(
        impl Debug for $erased {
            fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
                self.0.fmt(formatter)
            }
        }
    )*};
}

compare_by_value!(ErasedValue, ErasedMessage, ErasedFact);
debug_by_value!(ErasedValue, ErasedMessage, ErasedFact);

/// The index of a timer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ErasedTimer(pub(crate) usize);

impl Timer for ErasedTimer {
    type Slots = Vec<TimerSlot>;

    fn index(self) -> usize {
        self.0
    }

    fn from_index(index: usize) -> ErasedTimer {
        ErasedTimer(index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_inline_and_survives<T: WireValue + Wire + Clone + Eq>(value: T) -> bool {
        let erased = ErasedValue::new(value.clone());
        let is_inline = matches!(erased.0, Stored::Inline(_));
        let clones = vec![erased.clone(), erased];
        assert_eq!((&clones[0], clones[0].wire_digest()), (&clones[1], value.wire_digest()));
        clones.into_iter().for_each(|clone| assert_eq!(clone.into_inner::<T>(), value));
        is_inline
    }

    #[test]
    fn only_small_plain_values_are_inline() {
        let five_words = ((1_u64, 2_u64), (3_u64, 4_u64), 5_u64);
        assert!(is_inline_and_survives(()) && is_inline_and_survives(7_u8) && is_inline_and_survives(five_words));
        assert!(!is_inline_and_survives((five_words, 6_u64)) && !is_inline_and_survives(vec![1_u64]));
    }
}
