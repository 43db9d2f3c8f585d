//! This crate is only its manifest. Cargo gives a dependency the features that the selected packages ask for, so
//! `cargo test -p CRATE` would build other variants of some dependencies than `cargo test --workspace`, and then everything above
//! them again. The tests of every crate depend on this one, which asks for all those features. Users' builds do not contain it.
