//! What an operator can do on a machine, besides starting it.

use std::io;
use std::path::PathBuf;

use crate::TestLaunch;

/// The controls of a machine. See [`crate::Process::console`].
pub trait Console {
    /// Adds a program that runs once, and whose end does not end the machine.
    ///
    /// # Errors
    /// Like [`crate::start_supervised`].
    fn start_test(&mut self, test: &TestLaunch) -> io::Result<()>;

    /// Keeps the client from running until it gets input. Call this before the first slice.
    fn hold_client(&mut self);

    /// Keeps the server from running until [`Console::release_server`]. Call this before the first slice.
    fn hold_server(&mut self);

    /// Lets the server run from the next slice on.
    fn release_server(&mut self);

    /// Makes all changes so far durable, in no time. `now` is the monotonic clock.
    ///
    /// # Errors
    /// If the real files cannot be read.
    fn sync_disk(&mut self, now: u64) -> io::Result<()>;

    /// Makes all programs take themselves for this user of the real machine. Root may take on other ids. Real permissions stay as they are.
    ///
    /// # Errors
    /// With [`io::ErrorKind::NotFound`] if there is no such user.
    fn set_user(&mut self, name: &str) -> io::Result<()>;

    /// Begins to collect [`Console::inputs`].
    fn watch_inputs(&mut self);

    /// The absolute paths that programs have looked up, whether they exist or not. Each says whether a program has also tried
    /// to open or execute it.
    fn inputs(&self) -> Vec<(PathBuf, bool)>;
}
