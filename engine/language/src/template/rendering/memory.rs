//! The program's allocator. Where memory runs out while a template is rendered, it says which one: a bare abort names nothing.

use crate::diagnostic::EXIT_FAILED;
use crate::source::Place;
use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::io::Write;

thread_local! {
    /// Where the template stands that this thread renders; null without one.
    static RENDERED: Cell<*const Place> = const { Cell::new(std::ptr::null()) };
}

/// Runs `render` with `place` recorded as the template to name if memory runs out.
pub(crate) fn with_place<T>(place: &Place, render: impl FnOnce() -> T) -> T {
    /// Puts the outer template back, also after a panic.
    struct Outer(*const Place);
    impl Drop for Outer {
        fn drop(&mut self) {
            RENDERED.set(self.0);
        }
    }
    let _outer = Outer(RENDERED.replace(place));
    render()
}

/// mimalloc: thousands of tasks at a time allocate from all threads, which takes the system's own allocator half as long again.
#[derive(Debug)]
pub struct Allocator;

// SAFETY: every call is handed on to mimalloc as it came, and what that returns is returned.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's promises are those of `MiMalloc`.
        checked_allocation(unsafe { MiMalloc.alloc(layout) }, layout.size())
    }
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as above.
        checked_allocation(unsafe { MiMalloc.alloc_zeroed(layout) }, layout.size())
    }
    unsafe fn realloc(&self, memory: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: as above.
        checked_allocation(unsafe { MiMalloc.realloc(memory, layout, size) }, size)
    }
    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe { MiMalloc.dealloc(memory, layout) }
    }
}

/// Returns the allocated pointer, after reporting an out-of-memory failure if it is null.
#[inline]
fn checked_allocation(memory: *mut u8, size: usize) -> *mut u8 {
    if memory.is_null() {
        refused(size);
    }
    memory
}

/// Ends the program with a message if a template asked for the memory. Nothing here allocates.
#[cold]
fn refused(size: usize) {
    let place = RENDERED.try_with(Cell::get).unwrap_or(std::ptr::null());
    // SAFETY: `with_place` keeps the place borrowed for as long as the pointer is set, on this very thread.
    if let Some(place) = unsafe { place.as_ref() } {
        let mut stderr = std::io::stderr();
        let _ = writeln!(stderr, "error: there is not enough memory for this template: it asked for {size} bytes more");
        let _ = writeln!(stderr, "  --> {place}");
        std::process::exit(EXIT_FAILED.into());
    }
}
