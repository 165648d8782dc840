//! The global allocator. If memory runs out during rendering, it reports the template's location,
//! which a plain abort would not.

use crate::diagnostic::EXIT_FAILED;
use crate::source::SourceLocation;
use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::io::Write;

thread_local! {
    /// The location of the template that this thread is rendering, or null.
    static CURRENT_TEMPLATE: Cell<*const SourceLocation> = const { Cell::new(std::ptr::null()) };
}

/// Runs `render` with `location` recorded as the location to report if memory runs out.
pub(crate) fn with_place<T>(location: &SourceLocation, render: impl FnOnce() -> T) -> T {
    /// Restores the outer template's location, even after a panic.
    struct RestoreOuterPlace(*const SourceLocation);
    impl Drop for RestoreOuterPlace {
        fn drop(&mut self) {
            CURRENT_TEMPLATE.set(self.0);
        }
    }
    let _outer = RestoreOuterPlace(CURRENT_TEMPLATE.replace(location));
    render()
}

/// A wrapper around mimalloc. Thousands of concurrent tasks allocate on all threads, which takes
/// 50% longer with the system allocator.
#[derive(Debug)]
pub struct Allocator;

// SAFETY: every call is forwarded to mimalloc unchanged, and its result is returned unchanged.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's guarantees are the same ones that `MiMalloc` requires.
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
        report_out_of_memory(size);
    }
    memory
}

/// Exits with an error message if the failed allocation came from a template. This function does
/// not allocate.
#[cold]
fn report_out_of_memory(size: usize) {
    let location = CURRENT_TEMPLATE.try_with(Cell::get).unwrap_or(std::ptr::null());
    // SAFETY: `with_place` keeps the place borrowed on this thread for as long as the pointer is
    // set.
    if let Some(location) = unsafe { location.as_ref() } {
        let mut stderr = std::io::stderr();
        let _ = writeln!(
            stderr,
            "error: there is not enough memory for this template: allocating {size} more bytes failed"
        );
        let _ = writeln!(stderr, "  --> {location}");
        std::process::exit(EXIT_FAILED.into());
    }
}
