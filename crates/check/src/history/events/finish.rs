//! Turns the paired events of a Jepsen log into a history. If the caller gives no model (the type of the object under test), it
//! is guessed from the operations.

use super::converter::Converter;
use super::key_spaces::KeySpaces;
use super::pairing::Pairing;
use super::workloads::{self, IGNORED_OPERATIONS};
use crate::history::read::{Malformed, ReadError, ValueKind, shorten};
use crate::history::{History, Init, Model, Operation, Recording, TimeUnit, Value, ValueTable};

/// The properties that were inferred from the operations of a history that does not declare its model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Guess {
    /// The names of the operations.
    pub operations: Vec<String>,
    /// Whether the history acts on independent objects, one per key.
    pub has_keys: bool,
    /// The default check for this kind of history.
    pub check: &'static str,
}

impl Pairing {
    fn guess(&self) -> Result<(Model, Guess), String> {
        let names = (1..self.names.count() as u32).map(|name| self.name(Value(name)));
        let names: Vec<&str> = names.filter(|name| !IGNORED_OPERATIONS.contains(name)).collect();
        let operations = [&names, &*self.accesses].concat();
        let read_answer = self.read_answer();
        // Only the answer of a read tells a counter from a set for certain.
        let sample_answer = read_answer.or_else(|| self.adds_amounts().then_some("0"));
        let (model, check) = workloads::guess(&operations, sample_answer, self.written_value()).ok_or_else(|| {
            let read_note = read_answer.map_or(String::new(), |answer| format!(", where a read returns {}", shorten(answer)));
            format!("no model matches the operations {}{read_note}; specify the model", names.join(", "))
        })?;
        // For transactions, linearizability is the same as strict serializability. Prefer the linearizability checker, because it
        // searches each independent key separately.
        let check = if model == Model::RwRegister && self.has_keys() { Some("linearizable") } else { check };
        let operations = names.into_iter().map(str::to_string).collect();
        Ok((model, Guess { operations, has_keys: self.has_keys(), check: check.unwrap_or(model.info().check) }))
    }

    /// Converts the paired events to a history of `model`, or of the guessed model if `model` is `None`.
    pub(super) fn finish(
        mut self,
        model: Option<Model>,
        init: Option<&str>,
        bytes_max: u64,
        is_late: &dyn Fn() -> bool,
    ) -> Result<Recording, ReadError> {
        const OPERATIONS_PER_CLOCK_CHECK: usize = 1 << 10;
        let malformed = |line, message| ReadError::Malformed(Malformed { line, column: 1, message });
        let (model, guess) = match model {
            Some(model) => (model, None),
            // Any model would do.
            None if self.operations.is_empty() => (Model::Register, None),
            None => self.guess().map(|(model, guess)| (model, Some(guess))).map_err(|message| malformed(1, message))?,
        };
        let operations = std::mem::take(&mut self.operations);
        let history = History {
            model,
            init: Init::Default,
            source: String::new(),
            time: TimeUnit::Unspecified,
            operations: Vec::with_capacity(operations.len()),
            names: ValueTable::default(),
        };
        let mut converter = Converter {
            history,
            has_keys: self.has_keys(),
            value_kind: ValueKind::default(),
            synthesized_count: 0,
            key_spaces: KeySpaces::default(),
        };
        if let Some(init) = init.filter(|_| !operations.is_empty()) {
            converter.read_init(init).map_err(|message| malformed(1, message))?;
        }
        let mut operation_bytes = 0;
        for (count, paired) in operations.into_iter().enumerate() {
            if count % OPERATIONS_PER_CLOCK_CHECK == 0 && is_late() {
                return Err(ReadError::Late);
            }
            if operation_bytes + converter.history.names.bytes() + self.texts.bytes() > bytes_max {
                return Err(ReadError::Memory { operations: count, bytes: bytes_max });
            }
            // The arena stores JSON in event order, so no remaining operation needs anything before this argument.
            self.texts.free_before(paired.argument);
            let first_new = converter.history.operations.len();
            let result = converter.add(&paired, self.name(paired.name), &self.texts);
            result.map_err(|message| malformed(paired.line, message))?;
            operation_bytes += converter.history.operations[first_new..].iter().map(Operation::bytes).sum::<u64>();
        }
        converter.key_spaces.copy_initial_values(&mut converter.history.init);
        let skipped = self.nemesis_operations.iter().filter(|name| model.info().operations.contains(&name.as_str()));
        let notes = skipped.map(|name| format!("the {name} operations of the nemesis were skipped")).collect();
        Ok(Recording { guess, notes, is_event_log: true, ..Recording::new(converter.history, self.final_marks) })
    }
}
