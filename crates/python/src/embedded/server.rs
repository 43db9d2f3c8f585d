//! The process of an embedded worker. It starts like an ordinary worker, until Python has imported the class.

use super::stream::{ASSIGNMENT, FAILED, FINISHED, GREETING, REPLY, append_frame, effects_in, hash_of};
use super::{Arguments, Assignment, FLAG, JobBuilder, library};
use crate::class::{CLASSES, Class, description_in, lock};
use crate::node::Node;
use crate::session::Channel;
use crate::value::Value;
use crate::worker::{Access, PYTHON_ARGUMENTS};
use quorate_harness::job::{Job, JobError};
use std::cell::RefCell;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::rc::Rc;
use std::time::{Duration, Instant};

/// Half the capacity of a pipe, so that both processes can work at once.
const BATCH_BYTES: usize = 32 << 10;
/// Slow handlers must not add up to a silence that looks like a hung one.
const BATCH_TIME: Duration = Duration::from_millis(10);

pub(super) fn serve_if_asked(build_job: JobBuilder) {
    let mut words = std::env::args_os().skip(1);
    if words.next().is_none_or(|word| word != FLAG) {
        return;
    }
    if let Some(arguments) = words.next().and_then(|word| serde_json::from_slice(word.as_encoded_bytes()).ok()) {
        // The command notices the end of the process, and uses an ordinary worker.
        _ = start(arguments, build_job);
        library::exit();
    }
}

fn start(arguments: Arguments, build_job: JobBuilder) -> io::Result<()> {
    let Arguments { library, executable, protocol, source } = arguments;
    // With a buffer, a copy could take the next assignment with it.
    let input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let pipe = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let mut output = Output { pipe, prints: library::capture_stderr()?, batch: Vec::new(), flushed_at: Instant::now() };
    library::run(&library, &[&[executable.as_str()][..], &PYTHON_ARGUMENTS].concat(), move |first_reply| {
        let Ok(description) = description_in(&first_reply) else { return };
        let Ok(class) = Class::new(Some(&protocol), source, description, None) else { return };
        lock(&CLASSES).push(class);
        // The first worker has shown what the import prints.
        while output.take_prints() {}
        append_frame(&mut output.batch, &[&first_reply]);
        _ = serve(class, input, &Rc::new(RefCell::new(output)), build_job);
    })
}

fn serve(class: &'static Class, mut input: impl Read, output: &Rc<RefCell<Output>>, mut build_job: JobBuilder) -> io::Result<()> {
    loop {
        output.borrow_mut().flush();
        let mut length = [0; 4];
        input.read_exact(&mut length)?;
        let mut content = vec![0; u32::from_le_bytes(length) as usize];
        input.read_exact(&mut content)?;
        match &content[..] {
            [ASSIGNMENT, text @ ..] => simulate(class, &serde_json::from_slice(text)?, output, &mut build_job),
            request => drop(output.borrow_mut().call_python(&[&length[..], request].concat())),
        }
    }
}

fn simulate(class: &'static Class, assignment: &Assignment, output: &Rc<RefCell<Output>>, build_job: &mut JobBuilder) {
    let mut has_job = false;
    build_job(&class.protocol, &assignment.scenario, assignment.seed, &mut |job| {
        has_job = true;
        // Python forks here, so the original keeps the parsed scenario. It gets `None` once the copy has been dismissed.
        let greeting = library::call(&Access::Rehearse.frame()[4..]);
        if crate::marshal::read(&greeting) != Some(Value::None) {
            append_frame(&mut output.borrow_mut().batch, &[&[GREETING], &greeting]);
            output.borrow_mut().flush();
            simulate_job(class, job, assignment.is_compared, output);
        }
    });
    if !has_job {
        output.borrow_mut().fail("the scenario cannot be passed to another process");
    }
}

fn simulate_job(class: &'static Class, job: &Job<'_>, is_compared: bool, output: &Rc<RefCell<Output>>) {
    let stream = Rc::clone(output);
    let exchange = Box::new(move |request: &[u8]| effects_in(&stream.borrow_mut().call_python(request), class));
    let channel = Channel { is_compared, exchange };
    match crate::run::run_through(class, channel, job, |engine, _, _| engine.simulate::<Node>().map(drop).map_err(JobError::Run))
    {
        Ok(()) => append_frame(&mut output.borrow_mut().batch, &[&[FINISHED]]),
        Err(reason) => output.borrow_mut().fail(&reason),
    }
}

struct Output {
    pipe: File,
    /// Receives the standard output and error of the class.
    prints: File,
    batch: Vec<u8>,
    flushed_at: Instant,
}

impl Output {
    /// Returns the reply to a frame, and sends it to the command too.
    fn call_python(&mut self, request: &[u8]) -> Vec<u8> {
        let reply = library::call(&request[4..]);
        append_frame(&mut self.batch, &[&[REPLY], &hash_of(request), &reply]);
        if self.batch.len() >= BATCH_BYTES || self.flushed_at.elapsed() >= BATCH_TIME {
            self.flush();
        }
        reply
    }

    /// Returns whether there were any.
    fn take_prints(&mut self) -> bool {
        self.prints.read(&mut [0; 256]).is_ok_and(|count| count > 0)
    }

    /// The command never gets the reply of a handler that has printed, so its comparison prints nothing.
    fn flush(&mut self) {
        if self.take_prints() {
            self.fail("the class prints");
        }
        if self.pipe.write_all(&self.batch).is_err() {
            library::leave();
        }
        self.batch.clear();
        self.flushed_at = Instant::now();
    }

    fn fail(&mut self, reason: &str) -> ! {
        self.batch.clear();
        append_frame(&mut self.batch, &[&[FAILED], reason.as_bytes()]);
        _ = self.pipe.write_all(&self.batch);
        library::leave()
    }
}
