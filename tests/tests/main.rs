//! Tests on real hosts and of the repository's documentation, one file per topic. They share one
//! test binary because linking takes longer than many of the tests, so declare each new file below.

mod bench;
mod readme;
mod terminal;
mod turns;

#[path = "clusters/cluster.rs"]
mod cluster;
#[path = "clusters/engines.rs"]
mod engines;
#[path = "clusters/ethereum.rs"]
mod ethereum;
#[path = "clusters/geth.rs"]
mod geth;
#[path = "clusters/jubatus.rs"]
mod jubatus;
#[path = "clusters/kubernetes.rs"]
mod kubernetes;
#[path = "clusters/public_playbooks.rs"]
mod public_playbooks;
#[path = "clusters/quorum.rs"]
mod quorum;
#[path = "clusters/redhat.rs"]
mod redhat;
#[path = "clusters/swarm.rs"]
mod swarm;
#[path = "clusters/vagrant.rs"]
mod vagrant;

#[path = "hosts/access.rs"]
mod access;
#[path = "hosts/agent_delivery.rs"]
mod agent_delivery;
#[path = "hosts/bus.rs"]
mod bus;
#[path = "hosts/connections.rs"]
mod connections;
#[path = "hosts/containers.rs"]
mod containers;
#[path = "hosts/databases.rs"]
mod databases;
#[path = "hosts/disks.rs"]
mod disks;
#[path = "hosts/guard.rs"]
mod guard;
#[path = "hosts/hosts.rs"]
mod hosts;
#[path = "hosts/ledger.rs"]
mod ledger;
#[path = "hosts/revocation.rs"]
mod revocation;
#[path = "hosts/services.rs"]
mod services;
#[path = "hosts/sessions.rs"]
mod sessions;
#[path = "hosts/systems.rs"]
mod systems;

#[path = "runs/bus_faults.rs"]
mod bus_faults;
#[path = "runs/canary.rs"]
mod canary;
#[path = "runs/contract.rs"]
mod contract;
#[path = "runs/fresh.rs"]
mod fresh;
#[path = "runs/handover.rs"]
mod handover;
#[path = "runs/interrupted.rs"]
mod interrupted;
#[path = "runs/libraries.rs"]
mod libraries;
#[path = "runs/packages.rs"]
mod packages;
#[path = "runs/pipeline.rs"]
mod pipeline;
#[path = "runs/plans.rs"]
mod plans;
#[path = "runs/resume.rs"]
mod resume;
#[path = "runs/tools.rs"]
mod tools;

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
/// module, and files that are declared by the file named after their directory are skipped.
fn subjects(folder: &std::path::Path) -> Vec<String> {
    let is_rust = |path: &std::path::Path| path.extension().is_some_and(|end| end == "rs");
    let name = |path: &std::path::Path| {
        path.file_stem().and_then(std::ffi::OsStr::to_str).map(str::to_owned)
    };
    let paths =
        std::fs::read_dir(folder).expect("a folder of cases").flatten().map(|entry| entry.path());
    let found = paths.flat_map(|path| match path.is_dir() && !path.join("mod.rs").exists() {
        true => {
            let beside = std::fs::read_to_string(path.with_extension("rs")).unwrap_or_default();
            subjects(&path)
                .into_iter()
                .filter(|name| !beside.contains(&format!("\nmod {name};\n")))
                .collect::<Vec<_>>()
        }
        false => name(&path)
            .into_iter()
            .filter(|name| (path.is_dir() || is_rust(&path)) && name != "main")
            .collect(),
    });
    found.collect()
}
