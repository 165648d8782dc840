//! Integration tests that run the binary on the local machine, one file per topic. They share one
//! test binary because linking takes longer than most of the tests, so declare each new file in its
//! directory's `mod.rs`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod applying;
mod commands;
mod hooks;
mod install;
mod manual;
mod planning;
mod properties;
mod reading;
mod runs;
mod source_builds;
mod structure;
mod support;

/// Tests compare the modes of new files, and many distributions give users the umask 002. The test
/// harness has no setup hook, so the C runtime calls this before `main`.
#[used]
#[cfg_attr(target_os = "linux", unsafe(link_section = ".init_array"))]
static SET_UMASK: extern "C" fn() = {
    extern "C" fn set_umask() {
        rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o022));
    }
    set_umask
};
