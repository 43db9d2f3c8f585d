//! The reasons for which a file cannot serve as a part of a sweep.

/// Why a file is not the expected part.
#[derive(Debug, PartialEq, Eq)]
#[cfg_attr(not(feature = "parquet"), expect(dead_code, reason = "only stored sweeps meet the files of other sweeps"))]
pub(crate) enum PartError {
    Missing,
    /// The file is truncated or damaged, so its runs must be repeated.
    Damaged,
    /// The file is intact, but belongs to a different sweep or version. Holds the explanation.
    Foreign(String),
    /// The file is a different part of this sweep. Holds the number of that part.
    Misplaced(u64),
}

impl PartError {
    /// Returns the message that follows the file name, as in `part-00003.parquet: the file is missing`.
    pub(crate) fn describe(&self) -> String {
        match self {
            PartError::Missing => "the file is missing".to_string(),
            PartError::Damaged => "the file is truncated or damaged".to_string(),
            PartError::Foreign(reason) => reason.clone(),
            PartError::Misplaced(part) => format!("the file is a copy of part {part} of this sweep"),
        }
    }
}
