//! Loads CPython as a shared library, and runs its `main`.
//!
//! The worker and the engine each have a loop that waits for the other, even within a handler. So the engine runs as a coroutine,
//! which the function `exchange` of the built-in module `_quorate_engine` resumes. Python never runs on the coroutine's stack.

use corosensei::stack::DefaultStack;
use corosensei::{Coroutine, Yielder};
use std::cell::{Cell, RefCell};
use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::fs::File;
use std::io;
use std::os::fd::FromRawFd;
use std::ptr::{null, null_mut};
use std::sync::OnceLock;

const MODULE: &CStr = c"_quorate_engine";
const STACK_BYTES: usize = 8 << 20;
const MARSHAL_VERSION: c_int = 2;
const PYTHON_ABI_VERSION: c_int = 3;
const METH_O: c_int = 8;

type Object = *mut c_void;
/// Takes replies, and yields requests.
type Engine = Coroutine<Vec<u8>, Vec<u8>, ()>;

/// `PyMethodDef` of the stable ABI.
#[repr(C)]
struct MethodDefinition {
    name: *const c_char,
    function: Option<unsafe extern "C" fn(Object, Object) -> Object>,
    flags: c_int,
    doc: *const c_char,
}

/// `PyModuleDef` of the stable ABI.
#[repr(C)]
struct ModuleDefinition {
    reference_count: isize,
    rest_of_base: [usize; 4],
    name: *const c_char,
    doc: *const c_char,
    state_size: isize,
    methods: *const MethodDefinition,
    slots_and_hooks: [usize; 4],
}

macro_rules! functions {
    ($($field:ident = $symbol:literal: $signature:ty;)*) => {
        struct Api {
            $($field: $signature,)*
        }

        impl Api {
            fn load(path: &CStr) -> Option<Api> {
                // SAFETY: the path names the library of the user's CPython. Extension modules need its symbols to be global.
                let library = unsafe { libc::dlopen(path.as_ptr(), libc::RTLD_NOW | libc::RTLD_GLOBAL) };
                if library.is_null() {
                    return None;
                }
                // SAFETY: the signatures are those of CPython's headers, and the library is never closed.
                unsafe {
                    Some(Api { $($field: std::mem::transmute::<Object, Option<$signature>>(libc::dlsym(library, $symbol.as_ptr()))?,)* })
                }
            }
        }
    };
}

functions! {
    main = c"Py_BytesMain": unsafe extern "C" fn(c_int, *const *const c_char) -> c_int;
    add_built_in = c"PyImport_AppendInittab": unsafe extern "C" fn(*const c_char, unsafe extern "C" fn() -> Object) -> c_int;
    create_module = c"PyModule_Create2": unsafe extern "C" fn(*mut ModuleDefinition, c_int) -> Object;
    dumps = c"PyMarshal_WriteObjectToString": unsafe extern "C" fn(Object, c_int) -> Object;
    loads = c"PyMarshal_ReadObjectFromString": unsafe extern "C" fn(*const u8, isize) -> Object;
    start_of_bytes = c"PyBytes_AsString": unsafe extern "C" fn(Object) -> *const u8;
    length_of_bytes = c"PyBytes_Size": unsafe extern "C" fn(Object) -> isize;
    release = c"Py_DecRef": unsafe extern "C" fn(Object);
}

static API: OnceLock<Api> = OnceLock::new();

thread_local! {
    /// Leaked, since a handler that ends the process must not unwind the engine.
    static ENGINE: RefCell<Option<&'static mut Engine>> = const { RefCell::new(None) };
    /// Null unless the coroutine is running.
    static YIELDER: Cell<*const Yielder<Vec<u8>, Vec<u8>>> = const { Cell::new(null()) };
}

/// Runs Python with this command line. `engine` gets the first reply, and may then use [`call`]. Python ends when it returns.
pub(super) fn run(library: &str, words: &[&str], engine: impl FnOnce(Vec<u8>) + 'static) -> io::Result<()> {
    assert!(API.get().is_none(), "a process has one Python");
    let api = Api::load(&CString::new(library)?).ok_or(io::ErrorKind::NotFound)?;
    let api = API.get_or_init(|| api);
    let coroutine = Engine::with_stack(DefaultStack::new(STACK_BYTES)?, move |yielder, first_reply| {
        YIELDER.set(std::ptr::from_ref(yielder));
        engine(first_reply);
        leave()
    });
    ENGINE.set(Some(Box::leak(Box::new(coroutine))));
    let words: Vec<CString> = words.iter().copied().map(CString::new).collect::<Result<_, _>>()?;
    let pointers: Vec<*const c_char> = words.iter().map(|word| word.as_ptr()).chain([null()]).collect();
    // SAFETY: Python has not started yet, and the name and the words outlive it.
    unsafe {
        (api.add_built_in)(MODULE.as_ptr(), create_module);
        (api.main)(words.len() as c_int, pointers.as_ptr());
    }
    Ok(())
}

/// Lets Python handle a request, and returns its reply. Both are in the format of `marshal`.
pub(super) fn call(request: &[u8]) -> Vec<u8> {
    let yielder = YIELDER.replace(null());
    // SAFETY: the pointer is set only while the coroutine that owns the yielder is running.
    let reply = unsafe { yielder.as_ref() }.expect("only the engine calls Python").suspend(request.to_vec());
    YIELDER.set(yielder);
    reply
}

/// Has Python run its exit handlers, and end the process. An empty request raises `EOFError`, like the end of an ordinary worker's input.
pub(super) fn leave() -> ! {
    loop {
        call(&[]);
    }
}

unsafe extern "C" fn create_module() -> Object {
    let methods = vec![
        MethodDefinition { name: c"exchange".as_ptr(), function: Some(exchange), flags: METH_O, doc: null() },
        MethodDefinition { name: null(), function: None, flags: 0, doc: null() },
    ];
    let definition = ModuleDefinition {
        reference_count: 1,
        rest_of_base: [0; 4],
        name: MODULE.as_ptr(),
        doc: null(),
        state_size: -1,
        methods: methods.leak().as_ptr(),
        slots_and_hooks: [0; 4],
    };
    // SAFETY: Python calls this with its lock held, and the definition is never freed.
    unsafe { (API.wait().create_module)(Box::into_raw(Box::new(definition)), PYTHON_ABI_VERSION) }
}

/// Replaces `Pipes.exchange`. A null result raises the exception of `marshal`.
unsafe extern "C" fn exchange(_module: Object, reply: Object) -> Object {
    let api = API.wait();
    // SAFETY: Python calls this with its lock held and a live object. `dumps` returns new bytes, which are copied before their release.
    let reply = unsafe {
        let bytes = (api.dumps)(reply, MARSHAL_VERSION);
        if bytes.is_null() {
            return null_mut();
        }
        let copy = std::slice::from_raw_parts((api.start_of_bytes)(bytes), (api.length_of_bytes)(bytes) as usize).to_vec();
        (api.release)(bytes);
        copy
    };
    // A thread that a handler has started finds no engine.
    let Some(request) = ENGINE.with_borrow_mut(|engine| engine.as_mut()?.resume(reply).as_yield()) else { exit() };
    // SAFETY: the lock is still held, and `loads` only reads these bytes.
    unsafe { (api.loads)(request.as_ptr(), request.len() as isize) }
}

/// Redirects standard error to a pipe that never blocks, and returns its other end.
pub(super) fn capture_stderr() -> io::Result<File> {
    let mut ends = [0; 2];
    // SAFETY: the array has room for both descriptors, which nothing else owns.
    unsafe {
        if libc::pipe2(ends.as_mut_ptr(), libc::O_NONBLOCK | libc::O_CLOEXEC) < 0 || libc::dup2(ends[1], libc::STDERR_FILENO) < 0
        {
            return Err(io::Error::last_os_error());
        }
        libc::close(ends[1]);
        Ok(File::from_raw_fd(ends[0]))
    }
}

/// Ends the process without any exit handlers.
pub(super) fn exit() -> ! {
    // SAFETY: the call has no preconditions.
    unsafe { libc::_exit(0) }
}
