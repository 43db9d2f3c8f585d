//! What only the files of earlier versions need.

pub mod schema_1;
