//! Catches panics in replicas and records their message and location instead of printing them.
//!
//! ```
//! let panic = anachron_sim::catch_panic(|| assert_eq!(1 + 1, 3, "bad sum")).unwrap_err();
//! assert!(panic.message.contains("bad sum"));
//! assert!(panic.location.is_some());
//! ```
//!
//! Only a panic hook sees a panic's location, so the first call to [`catch_panic`] wraps the process's
//! hook. The wrapper forwards every panic that occurs outside [`catch_panic`] to the original hook.

use std::any::Any;
use std::cell::Cell;
use std::fmt;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

thread_local! {
    /// Whether this thread is inside [`catch_panic`].
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    /// The location of this thread's latest panic inside [`catch_panic`].
    static LOCATION: Cell<Option<String>> = const { Cell::new(None) };
}

/// A panic that was caught.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Panic {
    /// The panic message, on one line.
    pub message: String,
    /// The source position as `file:line:column`. It is `None` if other code has replaced the panic hook that
    /// [`catch_panic`] installs.
    pub location: Option<String>,
}

/// For example, `panicked at src/kv.rs:12:5: index out of bounds`.
impl fmt::Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.location {
            Some(location) => write!(f, "panicked at {location}: {}", self.message),
            None => write!(f, "panicked: {}", self.message),
        }
    }
}

/// Calls `f` and catches a panic in it. Any state that `f` was modifying may be left inconsistent.
///
/// On targets where panics abort, such as WebAssembly, this just calls `f`.
///
/// # Errors
/// Returns the panic's message and location if `f` panics.
pub fn catch_panic<T>(f: impl FnOnce() -> T) -> Result<T, Panic> {
    install_hook();
    let was_catching = IS_CATCHING.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(f));
    IS_CATCHING.set(was_catching);
    let location = LOCATION.take();
    result.map_err(|payload| Panic { message: message(&*payload), location })
}

fn install_hook() {
    static INSTALL: Once = Once::new();
    // An aborting panic cannot be caught, so it must stay visible. A panicking thread may not change the hook.
    if cfg!(panic = "abort") || std::thread::panicking() {
        return;
    }
    INSTALL.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if IS_CATCHING.get() {
                LOCATION.set(info.location().map(ToString::to_string));
            } else {
                previous(info);
            }
        }));
    });
}

fn message(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
    text.lines().map(str::trim).collect::<Vec<_>>().join("; ")
}
