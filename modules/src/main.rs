//! The agent as a program of its own: what a release of `engine` carries inside and sends to hosts.

use std::process::ExitCode;

fn main() -> ExitCode {
    // First of all: before a thread or a lookup could load a name service that a static program cannot use.
    modules::agent::pin_name_service();
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args[..] {
        ["agent"] => modules::agent::main(None),
        ["agent", "--claim", claim] => modules::agent::main(Some(claim)),
        ["agent", "--take-over", descriptor] => modules::agent::take_over(descriptor),
        ["agent", "--job"] => modules::agent::job(),
        _ => {
            eprintln!("this is the agent of engine {}: `engine` starts it on hosts", modules::wire::VERSION);
            ExitCode::FAILURE
        }
    }
}
