//! The `engine` executable.

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: language::template::Allocator = language::template::Allocator;

fn main() -> ExitCode {
    // This must run first, before any thread or lookup can load a name service module that a static
    // binary cannot use.
    modules::agent::pin_name_service();
    if let Some(code) = transport::askpass::run_if_helper() {
        return code;
    }
    engine::cli::main()
}
