//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::compat::mean_method::recognise_method;
pub use crate::compat::metric_names::{follows_window, is_named_latency, suffix_of_statistic};

macro_rules! share {
    ($($module:ident),*) => {$(
        pub mod $module {
            pub use crate::$module::*;
        }
    )*};
}

share!(arithmetic, escape, metrics, numbers, omissions, reading, statistics, suggest, units);
share!(document, draw, events, expect, launch, methods, monitoring, plan, resolved, scenario, text);
