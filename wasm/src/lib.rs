//! Exposes the simulator and the checker to JavaScript. Requests and responses are byte buffers, and the
//! WebAssembly module has no imports.
//!
//! ```js
//! const { memory, input, run, answer } = instance.exports;
//! const pointer = input(request.length);      // call this first: growing the memory replaces its buffer
//! new Uint8Array(memory.buffer, pointer, request.length).set(request);
//! const length = run();                       // negative if the response is an error message
//! const text = new Uint8Array(memory.buffer, answer(), Math.abs(length));
//! ```
//!
//! See `anachron_browser::handle_request` and `check.rs` for the requests. If `run` traps, `answer` and `answer_length` give
//! the panic message, and the instance must not be used again.

mod check;

use std::panic;
use std::sync::{Mutex, MutexGuard, PoisonError};

static INPUT: Mutex<Vec<u8>> = Mutex::new(Vec::new());
static RESPONSE: Mutex<Vec<u8>> = Mutex::new(Vec::new());

fn lock_buffer(buffer: &Mutex<Vec<u8>>) -> MutexGuard<'_, Vec<u8>> {
    buffer.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Allocates a request buffer of `length` bytes and returns a pointer to it.
#[unsafe(no_mangle)]
pub extern "C" fn input(length: usize) -> *mut u8 {
    let mut input = lock_buffer(&INPUT);
    input.clear();
    input.resize(length, 0);
    input.as_mut_ptr()
}

/// Handles the request. Returns the length of the response, negated if it is an error message.
#[unsafe(no_mangle)]
pub extern "C" fn run() -> i32 {
    panic::set_hook(Box::new(|info| *lock_buffer(&RESPONSE) = info.to_string().into_bytes()));
    let request = std::mem::take(&mut *lock_buffer(&INPUT));
    let result = check::handle_request(&request).unwrap_or_else(|| anachron_browser::handle_request(&request));
    let (response, sign) = match result {
        Ok(response) => (response, 1),
        Err(error) => (error.into_bytes(), -1),
    };
    let length = i32::try_from(response.len()).unwrap_or(i32::MAX);
    *lock_buffer(&RESPONSE) = response;
    sign * length
}

/// Returns a pointer to the response.
#[unsafe(no_mangle)]
pub extern "C" fn answer() -> *const u8 {
    lock_buffer(&RESPONSE).as_ptr()
}

/// Returns the length of the response. This is needed after a panic, when `run` does not return.
#[unsafe(no_mangle)]
pub extern "C" fn answer_length() -> usize {
    lock_buffer(&RESPONSE).len()
}
