//! How far a client's operation has come.

/// What the client knows about its operation at the end of the run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperationStatus {
    /// The client got a response.
    Ok,
    /// The operation did not take effect and never will.
    Refused,
    /// The client got no response in time. The operation may have taken effect.
    Unknown,
    /// The run ended before the client sent the request.
    Unsent,
}

impl OperationStatus {
    pub fn name(self) -> &'static str {
        match self {
            OperationStatus::Ok => "ok",
            OperationStatus::Refused => "refused",
            OperationStatus::Unknown => "unknown",
            OperationStatus::Unsent => "unsent",
        }
    }
}
