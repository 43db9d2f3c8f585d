//! The simulator behind the playground in `web/`. The page sends a request as JSON, and `answer` replies with a stream of JSON
//! messages, so that the page can show each part as soon as it is known. Nothing is kept between requests: the page cancels a
//! run, or recovers from a panic, by starting a fresh instance.
//!
//! | `kind` of message | when | content |
//! |---|---|---|
//! | `problems` | instead of all further messages | the command's error messages, with their lines |
//! | `needs` | instead of all further messages, if the request's `loaded` names another protocol | the scenario's protocol |
//! | `scenario` | after parsing | name, summary, warnings and controls |
//! | `run` | for one seed | verdict, synopsis, metrics, figures, costs, full report and command |
//! | `diagram` | after `run` | the run for the viewer |
//! | `part` | alone, if the request names a `part` | a diagram as SVG, the scenario's file, later states, or a bill |
//! | `seed` | for each of many seeds | its verdict |
//! | `seeds` | after the last `seed` | verdict, distributions, full report and command |
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

pub mod answer;
mod changes;
mod controls;
mod histogram;
mod ladder;
mod many_seeds;
mod one_seed;
pub mod pictures;
pub mod request;
mod saving;
pub mod scenario;
