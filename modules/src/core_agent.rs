//! The core agent as a program of its own: what a host gets first. It fetches the full agent when a task needs that.

use std::process::ExitCode;

fn main() -> ExitCode {
    // First of all: before a thread or a lookup could load a name service that a static program cannot use.
    modules::agent::pin_name_service();
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args[..] {
        ["agent"] => modules::agent::main_of_core(None),
        ["agent", "--claim", claim] => modules::agent::main_of_core(Some(claim)),
        _ => {
            eprintln!("this is the core agent of engine {}: `engine` starts it on hosts", modules::wire::VERSION);
            ExitCode::FAILURE
        }
    }
}
