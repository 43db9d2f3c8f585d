//! What remains of one run: its values, its findings and its notes.

mod caveats;
pub(crate) mod kinds;
mod notes;
mod overloaded;
pub(crate) mod row;
mod shifted;
mod unanswered;
mod untested;

pub(crate) use caveats::runs_among;
pub use caveats::{Caveats, MARK};
pub use kinds::{Concern, note_on};
pub(crate) use notes::has_own_range;
pub use notes::{RunNote, RunNotes, Subject};
pub use overloaded::Overloaded;
pub use quorate_engine::notes::{Note, NoteKind};
pub use row::RunRow;
pub(crate) use shifted::FixedFaults;
pub use shifted::ShiftedRun;
pub use unanswered::{Unanswered, refused_percent};
pub(crate) use untested::UntestedTally;
