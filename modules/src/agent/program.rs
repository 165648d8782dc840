//! The command lines of the two agent executables.

use std::process::ExitCode;

/// The `main` of `engine-agent`, which has all modules.
pub fn full_agent_main() -> ExitCode {
    run("agent", |args| match args {
        ["agent"] => Some(super::main(None)),
        ["agent", "--claim", claim] => Some(super::main(Some(claim))),
        ["agent", "--take-over", descriptor] => Some(super::resume_as_full_agent(descriptor)),
        ["agent", "--job"] => Some(super::async_job_main()),
        _ => None,
    })
}

/// The `main` of `engine-core-agent`, which a host receives first. It fetches the full agent when a
/// task needs it. `--claim` identifies the run for which it locks the host at startup.
pub fn core_agent_main() -> ExitCode {
    run("core agent", |args| match args {
        ["agent"] => Some(super::run_core_agent(None)),
        ["agent", "--claim", claim] => Some(super::run_core_agent(Some(claim))),
        _ => None,
    })
}

/// Sets up the process and passes its arguments to `command`, which returns `None` if it does not
/// recognise them. `name` names the executable in the resulting error.
fn run(name: &str, command: impl FnOnce(&[&str]) -> Option<ExitCode>) -> ExitCode {
    // This must precede any thread or lookup, which could load a name service that a static program
    // cannot use.
    super::pin_name_service();
    use_one_heap();
    let mut args: Vec<String> = std::env::args().skip(1).collect();
    if let Some(position) = args.iter().position(|argument| argument == super::log::FLAG) {
        args.remove(position);
        super::log::start();
    }
    if let [.., flag, key] = &args[..]
        && flag == formats::sealed_stream::FLAG
    {
        if let Err(error) = super::streams::negotiate_encryption(key) {
            return super::exit_code(Err(error));
        }
        args.truncate(args.len() - 2);
    }
    command(&args.iter().map(String::as_str).collect::<Vec<_>>()).unwrap_or_else(|| {
        eprintln!(
            "This is the {name} of engine {}. `engine` starts it on hosts; it is not run by hand.",
            protocol::wire::VERSION
        );
        ExitCode::FAILURE
    })
}

/// Makes all threads allocate from glibc's main heap. Their own heaps grow by a system call for each
/// page, which adds up for the records of a large tree.
fn use_one_heap() {
    #[cfg(target_env = "gnu")]
    {
        use std::ffi::c_int;
        const M_ARENA_MAX: c_int = -8;
        unsafe extern "C" {
            fn mallopt(parameter: c_int, value: c_int) -> c_int;
        }
        // SAFETY: it takes only integers, and no other thread is running yet.
        unsafe {
            mallopt(M_ARENA_MAX, 1);
        }
    }
}
