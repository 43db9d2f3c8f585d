//! Names from version 0.1, kept for existing programs.

use super::{Files, Origin, Override, Source};

pub use super::{PathBase as Base, RequiredFile as Needed, required_files as files_needed};

impl Override {
    #[doc(hidden)]
    pub fn of(text: &str) -> Option<Override> {
        Override::parse(text)
    }
}

impl Files {
    #[doc(hidden)]
    pub fn of<'a>(&'a self, origin: &Origin, scenario: &Source<'a>) -> (String, &'a [u8]) {
        self.source_of(origin, scenario)
    }
}
