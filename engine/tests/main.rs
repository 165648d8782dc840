//! Integration tests that run the binary on the local machine, one file per topic. They share one
//! test binary because linking takes longer than most of the tests, so declare each new file below.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod hooks;
mod install;
mod manual;
mod properties;
mod runs;
mod structure;
mod support;

#[path = "released/released_methods.rs"]
mod released_methods;
#[path = "released/released_paths.rs"]
mod released_paths;
#[path = "released/released_program.rs"]
mod released_program;

#[path = "reading/bad_input.rs"]
mod bad_input;
#[path = "reading/before_2_19.rs"]
mod before_2_19;
#[path = "reading/check.rs"]
mod check;
#[path = "reading/check_files.rs"]
mod check_files;
#[path = "reading/clouds.rs"]
mod clouds;
#[path = "reading/config_file.rs"]
mod config_file;
#[path = "reading/language.rs"]
mod language;
#[path = "reading/limits.rs"]
mod limits;
#[path = "reading/parsers.rs"]
mod parsers;
#[path = "reading/registered_secrets.rs"]
mod registered_secrets;
#[path = "reading/registries.rs"]
mod registries;
#[path = "reading/settings.rs"]
mod settings;
#[path = "reading/trust.rs"]
mod trust;
#[path = "reading/variable_files.rs"]
mod variable_files;
#[path = "reading/vault.rs"]
mod vault;
#[path = "reading/vsphere.rs"]
mod vsphere;

#[path = "planning/barriers.rs"]
mod barriers;
#[path = "planning/checkmode.rs"]
mod checkmode;
#[path = "planning/covers.rs"]
mod covers;
#[path = "planning/legible.rs"]
mod legible;
#[path = "planning/order.rs"]
mod order;
#[path = "planning/prediction.rs"]
mod prediction;
#[path = "planning/refusals.rs"]
mod refusals;
#[path = "planning/reviewed.rs"]
mod reviewed;
#[path = "planning/saved_plans.rs"]
mod saved_plans;
#[path = "planning/target.rs"]
mod target;
#[path = "planning/waves.rs"]
mod waves;

#[path = "applying/binary_data.rs"]
mod binary_data;
#[path = "applying/crowd.rs"]
mod crowd;
#[path = "applying/familiar.rs"]
mod familiar;
#[path = "applying/handlers.rs"]
mod handlers;
#[path = "applying/ledger.rs"]
mod ledger;
#[path = "applying/profile.rs"]
mod profile;
#[path = "applying/projects.rs"]
mod projects;
#[path = "applying/report.rs"]
mod report;
#[path = "applying/resume.rs"]
mod resume;
#[path = "applying/role_calls.rs"]
mod role_calls;
#[path = "applying/run_task.rs"]
mod run_task;
#[path = "applying/ssh.rs"]
mod ssh;
#[path = "applying/tags.rs"]
mod tags;
#[path = "applying/trial.rs"]
mod trial;

#[path = "commands/callbacks.rs"]
mod callbacks;
#[path = "commands/called.rs"]
mod called;
#[path = "commands/documentation.rs"]
mod documentation;
#[path = "commands/output_settings.rs"]
mod output_settings;
#[path = "commands/pulling.rs"]
mod pulling;

/// A file that is not declared above would never be compiled.
#[test]
fn every_file_has_its_line() {
    let subjects = subjects(&std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests"));
    let missing: Vec<&String> = subjects
        .iter()
        .filter(|name| !include_str!("main.rs").contains(&format!("\nmod {name};\n")))
        .collect();
    assert_eq!(missing, Vec::<&String>::new());
}

/// Lists the test modules under `folder`, recursively. A directory with a `mod.rs` counts as one
/// module.
fn subjects(folder: &std::path::Path) -> Vec<String> {
    let is_rust = |path: &std::path::Path| path.extension().is_some_and(|end| end == "rs");
    let name = |path: &std::path::Path| {
        path.file_stem().and_then(std::ffi::OsStr::to_str).map(str::to_owned)
    };
    let paths =
        std::fs::read_dir(folder).expect("a folder of cases").flatten().map(|entry| entry.path());
    let found = paths.flat_map(|path| match path.is_dir() && !path.join("mod.rs").exists() {
        true => subjects(&path),
        false => name(&path)
            .into_iter()
            .filter(|name| (path.is_dir() || is_rust(&path)) && name != "main")
            .collect(),
    });
    found.collect()
}
