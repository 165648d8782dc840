//! Builds Landlock rule sets and seccomp filters.

use landlock::{
    AccessFs, BitFlags, PathBeneath, PathFd, RulesetCreated, RulesetCreatedAttr, RulesetError,
};
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter, SeccompRule, TargetArch};
use std::io;
use std::path::Path;

/// System calls, each with the rules of which one must match. Without rules, any call matches.
pub(super) type Calls = Vec<(i64, Vec<SeccompRule>)>;

/// Returns these system calls with any arguments.
pub(super) fn any_arguments(numbers: &[i64]) -> Calls {
    numbers.iter().map(|number| (*number, Vec::new())).collect()
}

/// Compiles a filter that takes the action `matched` for `calls`, and `otherwise` for the rest. It
/// kills a process that uses the calls of another architecture.
pub(super) fn compile(
    calls: Calls,
    matched: SeccompAction,
    otherwise: SeccompAction,
) -> io::Result<BpfProgram> {
    let architecture =
        if cfg!(target_arch = "x86_64") { TargetArch::x86_64 } else { TargetArch::aarch64 };
    SeccompFilter::new(calls.into_iter().collect(), otherwise, matched, architecture)
        .and_then(BpfProgram::try_from)
        .map_err(io::Error::other)
}

/// Grants access to a path and everything below it. Does nothing if the path does not exist. The
/// rights that apply only to directories are dropped for a file.
pub(super) fn grant(
    ruleset: RulesetCreated,
    path: &Path,
    access: BitFlags<AccessFs>,
) -> Result<RulesetCreated, RulesetError> {
    match PathFd::new(path) {
        Ok(descriptor) => ruleset.add_rule(PathBeneath::new(descriptor, access)),
        Err(_) => Ok(ruleset),
    }
}
