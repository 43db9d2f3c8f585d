//! Lazily formatted `Debug` text for the values in a trace. Most values are never shown, so each is formatted on first use.

use crate::actor::Timer;
use crate::timers;
use std::cell::OnceCell;
use std::fmt::{Debug, Formatter, Write};
use std::rc::Rc;

/// The maximum length of a text in characters.
const CHARACTERS_MAX: usize = 400;

/// The `Debug` text of each value in a list. Clones share the cached strings.
#[derive(Clone)]
pub(super) struct LazyTexts(Rc<dyn DebugValues>);

/// Hides the type of the values from [`LazyTexts`].
trait DebugValues {
    fn count(&self) -> usize;
    fn text(&self, index: usize) -> &str;
}

struct DebugTexts<V> {
    values: Vec<V>,
    /// Empty until the first text is read.
    texts: OnceCell<Vec<OnceCell<Box<str>>>>,
}

impl<V: Debug> DebugValues for DebugTexts<V> {
    fn count(&self) -> usize {
        self.values.len()
    }

    fn text(&self, index: usize) -> &str {
        let texts = self.texts.get_or_init(|| vec![OnceCell::new(); self.values.len()]);
        texts[index].get_or_init(|| truncated_debug_text(&self.values[index]).into())
    }
}

impl LazyTexts {
    pub(super) fn new<V: Debug + 'static>(values: Vec<V>) -> LazyTexts {
        LazyTexts(Rc::new(DebugTexts { values, texts: OnceCell::new() }))
    }

    /// The names of all timers of a protocol.
    pub(super) fn of_timers<T: Timer>() -> LazyTexts {
        LazyTexts::new((0..timers::count::<T>()).map(T::from_index).collect())
    }

    pub(super) fn get(&self, index: u32) -> &str {
        self.0.text(index as usize)
    }

    fn iter(&self) -> impl Iterator<Item = &str> {
        (0..self.0.count()).map(|index| self.0.text(index))
    }
}

impl PartialEq for LazyTexts {
    fn eq(&self, other: &LazyTexts) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Debug for LazyTexts {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> std::fmt::Result {
        formatter.debug_list().entries(self.iter()).finish()
    }
}

/// The `Debug` text of a value, truncated to [`CHARACTERS_MAX`] characters.
pub(super) fn truncated_debug_text(value: &(impl Debug + ?Sized)) -> String {
    /// Accepts a limited number of characters, then fails.
    struct TruncatedText {
        text: String,
        characters_left: usize,
    }
    impl Write for TruncatedText {
        fn write_str(&mut self, addition: &str) -> std::fmt::Result {
            if let Some((end, _)) = addition.char_indices().nth(self.characters_left) {
                self.text.push_str(&addition[..end]);
                self.text.push('…');
                return Err(std::fmt::Error);
            }
            self.text.push_str(addition);
            self.characters_left -= addition.chars().count();
            Ok(())
        }
    }
    let mut truncated = TruncatedText { text: String::new(), characters_left: CHARACTERS_MAX };
    // The only possible error is that the text was truncated.
    let _ = write!(truncated, "{value:?}");
    truncated.text
}
