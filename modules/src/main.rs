//! The full agent without the controller's dependencies, for embedding in a release or for another
//! architecture.

fn main() -> std::process::ExitCode {
    modules::agent::program::full_agent_main()
}
