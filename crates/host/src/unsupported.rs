//! Stands in for the supervisor on systems where it does not exist.

use std::env::consts::{ARCH, OS};
use std::io;

use crate::hosting::Hosting;
use crate::{Launch, MachineLaunch, Process};

fn reason() -> String {
    format!("virtual time needs Linux on x86-64, and this is {OS} on {ARCH}")
}

pub(crate) fn check() -> Result<(), String> {
    Err(reason())
}

pub(crate) fn start_machine<'l>(
    _launch: &'l MachineLaunch,
    _hosting: &Hosting,
) -> Result<Box<dyn Process>, (Option<&'l Launch>, io::Error)> {
    Err((None, io::Error::new(io::ErrorKind::Unsupported, reason())))
}

pub(crate) fn start(_launch: &Launch, _hosting: &Hosting) -> io::Result<Box<dyn Process>> {
    Err(io::Error::new(io::ErrorKind::Unsupported, reason()))
}

pub(crate) fn visible_properties(_is_portable: bool) -> Vec<(&'static str, String)> {
    Vec::new()
}
