//! A test harness that plans or applies modules in a temporary directory.

use crate::module::Module;
use host::test_support::TestHost;
pub use host::test_support::{SeededRandom, Server};
use host::{Host, ModuleRun};
use protocol::change::Change;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::ops::{Deref, DerefMut};

/// A host to run modules on. In arguments, `/scratch` stands for its temporary directory.
pub struct ModuleHarness(TestHost);

impl Deref for ModuleHarness {
    type Target = TestHost;

    fn deref(&self) -> &TestHost {
        &self.0
    }
}

impl DerefMut for ModuleHarness {
    fn deref_mut(&mut self) -> &mut TestHost {
        &mut self.0
    }
}

/// The result and changes of one module run.
#[derive(Debug)]
pub struct ModuleRunResult {
    /// What the module returned.
    pub result: Result<Outcome, ModuleError>,
    /// The changes that it planned or made.
    pub changes: Vec<Change>,
}

impl Default for ModuleHarness {
    fn default() -> ModuleHarness {
        ModuleHarness::new()
    }
}

impl ModuleHarness {
    /// Creates a host with an empty temporary directory.
    pub fn new() -> ModuleHarness {
        ModuleHarness(TestHost::new())
    }

    /// Runs a module once.
    pub fn run(&mut self, live: bool, module: &Module, args: serde_json::Value) -> ModuleRunResult {
        let args = self.arguments(&args);
        let TestHost { host, environment, .. } = &mut self.0;
        host.begin_module_run(ModuleRun::new(live, environment.clone()));
        let result = (module.converge)(&args, &mut self.host);
        let returns_facts =
            result.as_ref().is_ok_and(|outcome| outcome.returns.contains_key("ansible_facts"));
        assert!(
            !returns_facts || module.tells_facts,
            "{} returns facts, so it must declare `tells_facts`",
            module.name
        );
        ModuleRunResult { result, changes: self.host.finish_module_run() }
    }

    /// Plans a module as the agent does: if the current state is unknown, the plan shows the target
    /// state.
    pub fn plan(&mut self, module: &Module, args: serde_json::Value) -> ModuleRunResult {
        let args = self.arguments(&args);
        let TestHost { host, environment, .. } = &mut self.0;
        host.begin_module_run(ModuleRun::new(false, environment.clone()));
        let result = module.run_with_assumptions(host, |host| {
            host.path_expansion_context().in_scope(|| (module.converge)(&args, host))
        });
        ModuleRunResult { result, changes: self.host.finish_module_run() }
    }

    /// Converts JSON to module arguments, and expands `/scratch`.
    pub fn arguments(&self, args: &serde_json::Value) -> Map {
        let scratch = self.dir.path().display().to_string();
        let args = serde_json::from_str(&args.to_string().replace("/scratch", &scratch))
            .expect("still JSON after the substitution");
        Value::from_json(&args).as_map().expect("arguments are an object").clone()
    }

    /// Runs a module live and expects it to succeed.
    pub fn apply(&mut self, module: &Module, args: serde_json::Value) -> (Outcome, Vec<Change>) {
        let run_result = self.run(true, module, args);
        (run_result.result.expect("the module succeeds"), run_result.changes)
    }

    /// Runs a module live, expects it to fail and returns the message.
    pub fn expect_failure(&mut self, module: &Module, args: serde_json::Value) -> String {
        match self.run(true, module, args).result {
            Err(ModuleError::Failed(failure)) => failure.message,
            other => panic!("expected a failure, not {other:?}"),
        }
    }

    /// Plans, applies and applies again, asserting the module contract: the plan touches nothing
    /// and predicts the changes, and the second apply changes nothing. Returns the outcome and
    /// changes of the first apply.
    pub fn assert_converges(
        &mut self,
        module: &Module,
        args: serde_json::Value,
    ) -> (Outcome, Vec<Change>) {
        self.assert_contract(module, args, true)
    }

    /// Asserts the module contract like `assert_converges`, for a module whose result a plan cannot predict.
    pub fn assert_converges_ignoring_result(
        &mut self,
        module: &Module,
        args: serde_json::Value,
    ) -> (Outcome, Vec<Change>) {
        self.assert_contract(module, args, false)
    }

    fn assert_contract(
        &mut self,
        module: &Module,
        args: serde_json::Value,
        compares_result: bool,
    ) -> (Outcome, Vec<Change>) {
        let before = self.tree();
        let mut planned = Host::new(Box::new(self.stock.clone()));
        std::mem::swap(&mut planned, &mut self.0.host);
        let plan = self.run(false, module, args.clone());
        std::mem::swap(&mut planned, &mut self.0.host);
        let planned_outcome = plan.result.expect("the plan succeeds");
        assert_eq!(self.tree(), before, "a plan changes nothing");
        let (outcome, changes) = self.apply(module, args.clone());
        assert_eq!(plan.changes, changes, "the plan must match the apply");
        let mismatches =
            result_mismatches(&planned_outcome.returns.into(), &outcome.returns.clone().into(), "");
        let checked_mismatches = if compares_result { mismatches } else { Vec::new() };
        assert_eq!(
            checked_mismatches,
            Vec::<String>::new(),
            "`{}`: each planned return value must match the applied one or be unknown: {args}",
            module.name
        );
        let (_, second_changes) = self.apply(module, args);
        assert_eq!(second_changes, Vec::new(), "a second apply changes nothing");
        (outcome, changes)
    }
}

/// Return values that vary between runs, or that `engine` derives from other values.
const IGNORED_RETURN_VALUES: [&str; 11] = [
    "atime",
    "mtime",
    "ctime",
    "start",
    "end",
    "delta",
    "inode",
    "dev",
    "elapsed",
    "stdout_lines",
    "stderr_lines",
];

/// Lists the differences between a planned and an applied result, by path. Unknown values match
/// anything.
pub(crate) fn result_mismatches(planned: &Value, applied: &Value, path: &str) -> Vec<String> {
    match (planned.reveal(), applied.reveal()) {
        (Value::Unknown(_), _) => Vec::new(),
        (Value::Map(planned), Value::Map(applied)) => {
            let names =
                planned.keys().chain(applied.keys().filter(|name| !planned.contains_key(*name)));
            let names = names
                .filter(|name| !IGNORED_RETURN_VALUES.contains(&name.as_str().unwrap_or_default()));
            // On tmpfs, XFS and Btrfs, each new entry changes the size of its directory.
            let is_directory = applied.get("state").and_then(Value::as_str) == Some("directory");
            let names = names.filter(|name| !is_directory || name.as_str() != Some("size"));
            let each = |name: &Value| match (planned.get(name), applied.get(name)) {
                (Some(planned), Some(applied)) => {
                    result_mismatches(planned, applied, &format!("{path}.{name}"))
                }
                (None, _) => vec![format!("{path}.{name} is missing")],
                (_, None) => vec![format!("{path}.{name} is in the plan but not in the apply")],
            };
            names.flat_map(each).collect()
        }
        (Value::List(planned), Value::List(applied)) if planned.len() == applied.len() => planned
            .iter()
            .zip(applied.iter())
            .enumerate()
            .flat_map(|(at, (a, b))| result_mismatches(a, b, &format!("{path}[{at}]")))
            .collect(),
        (planned, applied) if planned == applied => Vec::new(),
        // Treat "Would not run" and "Did not run" as equal.
        (Value::Str(planned), Value::Str(applied))
            if planned
                .strip_prefix("Would")
                .is_some_and(|rest| applied.strip_prefix("Did") == Some(rest)) =>
        {
            Vec::new()
        }
        (planned, applied) => vec![format!("{path} is {planned}, and then {applied}")],
    }
}

/// Merges two argument objects; `extra` takes precedence.
pub fn merge_arguments(
    mut args: serde_json::Value,
    extra: &serde_json::Value,
) -> serde_json::Value {
    let extra = extra.as_object().expect("arguments are an object").clone();
    args.as_object_mut().expect("arguments are an object").extend(extra);
    args
}

/// Formats a return value as Python would.
pub fn return_value_text(outcome: &Outcome, name: &str) -> String {
    outcome.returns.get(name).map_or_else(|| "(none)".to_string(), ToString::to_string)
}

/// Builds a tar archive. A name that ends with `/` is a directory.
pub fn tarball(members: &[(&str, &str, u32)]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (name, content, mode) in members {
        let mut header = tar::Header::new_gnu();
        header.set_mode(*mode);
        header.set_uid(rustix::process::geteuid().as_raw().into());
        header.set_gid(rustix::process::getegid().as_raw().into());
        header.set_mtime(1_700_000_000);
        header.set_size(content.len() as u64);
        header.set_entry_type(if name.ends_with('/') {
            tar::EntryType::Directory
        } else {
            tar::EntryType::Regular
        });
        builder.append_data(&mut header, name, content.as_bytes()).expect("a member");
    }
    builder.into_inner().expect("an archive")
}
