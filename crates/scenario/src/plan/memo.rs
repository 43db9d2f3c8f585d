//! Remembers a result that follows from a plan. A plan's fields are public, so each use checks that the result still applies.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

type Slot = Mutex<Option<Arc<dyn Any + Send + Sync>>>;

/// The latest result, which clones share. The default remembers nothing.
#[derive(Clone, Default)]
pub struct Memo(Option<Arc<Slot>>);

impl Memo {
    pub(crate) fn enabled() -> Memo {
        Memo(Some(Arc::default()))
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn get_or_compute<T: Any + Send + Sync>(&self, applies: impl Fn(&T) -> bool, compute: impl Fn() -> T) -> Arc<T> {
        let lock = || self.0.as_ref().map(|slot| slot.lock().unwrap_or_else(PoisonError::into_inner));
        let latest = lock().and_then(|slot| slot.clone()?.downcast::<T>().ok());
        if let Some(result) = latest.filter(|result| applies(result)) {
            return result;
        }
        let result = Arc::new(compute());
        if let Some(mut slot) = lock() {
            *slot = Some(result.clone());
        }
        result
    }
}

/// A memo is no part of a plan's value.
impl PartialEq for Memo {
    fn eq(&self, _: &Memo) -> bool {
        true
    }
}

impl fmt::Debug for Memo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Memo")
    }
}
