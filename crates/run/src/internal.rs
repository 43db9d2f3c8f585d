//! What quorate's own crates share. It is not offered, and may change in any release.

macro_rules! share {
    ($($module:ident),*) => {$(
        pub mod $module {
            pub use crate::$module::*;
        }
    )*};
}

share!(describe, event_tables, measure, methods, report, run, schedule);
