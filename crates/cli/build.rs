//! The unoptimised command has about half a million addresses in its data. At a fixed place it starts without relocating them.

use std::env::var;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let is_unoptimised = var("OPT_LEVEL").is_ok_and(|level| level == "0");
    let is_static = var("CARGO_CFG_TARGET_FEATURE").is_ok_and(|features| features.contains("crt-static"));
    if is_unoptimised && !is_static && var("TARGET").is_ok_and(|target| target.ends_with("-linux-gnu")) {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}
