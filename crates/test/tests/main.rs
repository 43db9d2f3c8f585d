//! Tests libraries under simulation, as their own tests would.

mod connections;
mod library;
