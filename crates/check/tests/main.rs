//! Tests the checkers through their public interface, in one program.

mod damaged_files;
mod interface;
