//! The full agent, which is built and installed alongside `engine`.

use std::process::ExitCode;

fn main() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|argument| argument == "--build-id") {
        println!("{}", remote::AGENT_BUILD_ID);
        return ExitCode::SUCCESS;
    }
    modules::agent::program::full_agent_main()
}
