//! Lazily formatted `Debug` text for the values in a trace. Most values are never shown, so each is formatted on first use.

use crate::base::message::Message;
use crate::base::timers;
use crate::base::timers::Timer;
use crate::base::wire::fields::Value;
use crate::config::state::Datum;
use std::any::Any;
use std::cell::OnceCell;
use std::fmt::{Debug, Display, Formatter, Write};
use std::rc::Rc;

/// The maximum length of a text in characters.
const CHARACTERS_MAX: usize = 400;

/// The `Debug` text of each value in a list. Clones share the cached strings.
#[derive(Clone)]
pub(super) struct LazyTexts(Rc<dyn DebugValues>);

/// Hides the type of the values from [`LazyTexts`].
trait DebugValues: Any {
    fn count(&self) -> usize;
    fn text(&self, index: usize) -> &str;
    fn fields(&self, index: usize) -> Option<Value<'static>>;
    fn datum(&self, index: usize) -> Datum;
}

struct DebugTexts<V> {
    values: Vec<V>,
    read_fields: fn(&V) -> Option<Value<'static>>,
    read_datum: fn(&V) -> Datum,
    /// Empty until the first text is read.
    texts: OnceCell<Vec<OnceCell<Box<str>>>>,
}

impl<V: Debug + 'static> DebugValues for DebugTexts<V> {
    fn count(&self) -> usize {
        self.values.len()
    }

    fn text(&self, index: usize) -> &str {
        let texts = self.texts.get_or_init(|| vec![OnceCell::new(); self.values.len()]);
        texts[index].get_or_init(|| truncated_debug_text(&self.values[index]).into())
    }

    fn fields(&self, index: usize) -> Option<Value<'static>> {
        (self.read_fields)(&self.values[index])
    }

    fn datum(&self, index: usize) -> Datum {
        (self.read_datum)(&self.values[index])
    }
}

impl LazyTexts {
    pub(super) fn new<V: Debug + 'static>(values: Vec<V>) -> LazyTexts {
        LazyTexts(Rc::new(DebugTexts { values, read_fields: |_| None, read_datum: |_| Datum::Opaque, texts: OnceCell::new() }))
    }

    pub(super) fn of_messages<M: Message>(values: Vec<M>) -> LazyTexts {
        LazyTexts(Rc::new(DebugTexts { values, read_fields: Value::of, read_datum: Datum::of, texts: OnceCell::new() }))
    }

    /// The names of all timers of a protocol.
    pub(super) fn of_timers<T: Timer>() -> LazyTexts {
        LazyTexts::new((0..timers::count::<T>()).map(T::from_index).collect())
    }

    pub(super) fn get(&self, index: u32) -> &str {
        self.0.text(index as usize)
    }

    pub(super) fn datum(&self, index: u32) -> Datum {
        self.0.datum(index as usize)
    }

    pub(super) fn value<V: 'static>(&self, index: u32) -> &V {
        let texts: &DebugTexts<V> = (&*self.0 as &dyn Any).downcast_ref().expect("the values have the type that was recorded");
        &texts.values[index as usize]
    }

    /// The fields of a value, unless its text shows others. The derives cannot tell whether a `Debug` is hand-written.
    pub(super) fn fields(&self, index: u32) -> Option<Value<'static>> {
        let text = Some(self.get(index)).filter(|text| !text.ends_with('…'))?;
        self.0.fields(index as usize).filter(|fields| fields.to_string() == text)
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
pub(crate) fn truncated_debug_text(value: &(impl Debug + ?Sized)) -> String {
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

/// Lists the first items and counts the others, for [`crate::Actor::describe_state`].
///
/// ```
/// # use quorate_engine::trace::list_briefly;
/// assert_eq!(list_briefly(1..=3), "1, 2, 3");
/// assert_eq!(list_briefly(1..=100), "1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 90 more");
/// ```
pub fn list_briefly(items: impl IntoIterator<Item = impl Display>) -> String {
    const ITEMS_MAX: usize = 10;
    let mut items = items.into_iter();
    let first_items = items.by_ref().take(ITEMS_MAX).map(|item| item.to_string()).collect::<Vec<_>>().join(", ");
    match items.count() {
        0 => first_items,
        other_count => format!("{first_items} and {other_count} more"),
    }
}

/// Like [`list_briefly`], for the entries of a map: `{0: 5, 3: 7}`.
pub fn list_entries_briefly(entries: impl IntoIterator<Item = (impl Display, impl Display)>) -> String {
    format!("{{{}}}", list_briefly(entries.into_iter().map(|(key, value)| format!("{key}: {value}"))))
}
