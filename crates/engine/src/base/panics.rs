//! Catches the panics of a protocol, with their source line and the node whose code was running.

use crate::base::id::NodeId;
use std::any::Any;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::Cell;
use std::fmt;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::Once;

/// The check that a panic of the protocol violates. Reports have it only if it is violated.
pub const NO_PANICS: &str = "no-panics";

thread_local! {
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    static LOCATION: Cell<Option<String>> = const { Cell::new(None) };
    static BLAMED_NODE: Cell<Option<NodeId>> = const { Cell::new(None) };
}

/// A panic that [`catch_if`] has caught.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Panic {
    /// `None` outside the code of a node, its clients and its checks.
    pub node: Option<NodeId>,
    /// The file, the line and the column.
    pub location: String,
    pub message: String,
}

impl fmt::Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "panic at {}: {}", self.location, self.message)
    }
}

/// Attributes any panic before [`Blame::release`] to a node. Only unwinding drops the guard, so it costs nothing otherwise.
#[must_use]
pub(crate) struct Blame(pub(crate) NodeId);

impl Blame {
    #[inline(always)]
    pub(crate) fn release(self) {
        std::mem::forget(self);
    }
}

impl Drop for Blame {
    #[cold]
    #[inline(never)]
    fn drop(&mut self) {
        // The innermost guard is dropped first.
        BLAMED_NODE.set(BLAMED_NODE.get().or(Some(self.0)));
    }
}

/// Runs `work`. If it `should_catch`, it returns a panic instead of printing it. With `RUST_BACKTRACE`, that is printed too.
pub fn catch_if(should_catch: bool, work: &mut dyn FnMut()) -> Option<Panic> {
    if !should_catch {
        work();
        return None;
    }
    install_hook();
    let was_catching = IS_CATCHING.replace(true);
    BLAMED_NODE.set(None);
    LOCATION.set(None);
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    IS_CATCHING.set(was_catching);
    result.err().map(|payload| Panic {
        node: BLAMED_NODE.take(),
        location: LOCATION.take().unwrap_or_else(|| "an unknown line".to_string()),
        message: message_of(&*payload).to_string(),
    })
}

/// The text of a panic's payload.
pub fn message_of(payload: &(dyn Any + Send)) -> &str {
    let formatted = payload.downcast_ref::<String>().map(String::as_str);
    formatted.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message")
}

/// Wraps the hook of the process, once. A hook that later replaces it must call [`note_location`].
pub fn install_hook() {
    static INSTALLED: Once = Once::new();
    // If a panic aborts, as in WebAssembly, nothing catches it, and only the usual hook can report it.
    if cfg!(panic = "abort") {
        return;
    }
    INSTALLED.call_once(|| {
        let usual_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            note_location(info);
            if !IS_CATCHING.get() || Backtrace::capture().status() == BacktraceStatus::Captured {
                usual_hook(info);
            }
        }));
    });
}

/// Keeps the source line of a panic for [`catch_if`]. Only a hook can see that line.
pub fn note_location(info: &PanicHookInfo<'_>) {
    if IS_CATCHING.get() {
        LOCATION.set(info.location().map(ToString::to_string));
    }
}
