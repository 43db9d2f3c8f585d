//! A value of a higher crate that [`Settings`](crate::setup::Settings) carries, and that the engine never reads.

use std::any::Any;
use std::fmt::Debug;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

/// A shared value of any type, or none.
#[derive(Clone, Default, Debug)]
pub struct Attachment(Option<Arc<dyn Attached>>);

trait Attached: Any + Debug + Send + Sync + RefUnwindSafe {
    fn equals(&self, other: &dyn Any) -> bool;
}

impl<T: Any + Debug + Send + Sync + RefUnwindSafe + PartialEq> Attached for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref() == Some(self)
    }
}

impl Attachment {
    pub fn new<T: Any + Debug + Send + Sync + RefUnwindSafe + PartialEq>(value: T) -> Attachment {
        Attachment(Some(Arc::new(value)))
    }

    /// The value, if it has this type.
    pub fn get<T: Any>(&self) -> Option<&T> {
        (self.0.as_deref()? as &dyn Any).downcast_ref()
    }
}

impl PartialEq for Attachment {
    fn eq(&self, other: &Attachment) -> bool {
        match (self.0.as_deref(), other.0.as_deref()) {
            (Some(own), Some(other)) => own.equals(other as &dyn Any),
            (own, other) => own.is_none() && other.is_none(),
        }
    }
}
