//! Times twenty tasks with Python modules from a collection, on hosts that are already configured.

use super::Failure;
use super::peers::{VOLANT, Volant, mitogen_env};
use super::report::{Cost, Goal, Row, log_duration, median};
use super::standard::{Contender, recap_has_changes, time_run};
use std::path::Path;
use std::process::Command;
use tests::Hosts;
use tests::program::{binary_path, repository_root};

const PLAYBOOK: &str = "python_modules.yaml";
const HOST_COUNT: usize = 2;
/// The directory on each host for `bare_forks.py` and the code that it imports.
const BARE_FORKS_DIRECTORY: &str = "opt/bare-forks";

/// The required speedup over each peer.
const MIN_SPEEDUP: [(&str, f64); 3] = [("ansible-core", 5.0), ("mitogen", 4.0), (VOLANT, 0.75)];

/// Applies the playbook with each tool in turn, and reports the median over all rounds. `bin_dir`
/// has the executables of Ansible with its collections.
pub(super) fn measure(
    rounds: usize,
    against: &[String],
    bin_dir: &Path,
) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with_sets(HOST_COUNT, &[&["python3", "python3-apt"], &["cron"]])?;
    let home = hosts.directory().join("home");
    std::fs::create_dir_all(&home)?;
    let mut contenders = contenders(&hosts, bin_dir)?;
    contenders.retain(|contender| contender.is_selected(against));
    // The first run configures the hosts, and each tool's first run fills its caches.
    for contender in &contenders {
        time_run(contender, &hosts, &home, false)?;
    }
    let mut costs = vec![Vec::new(); contenders.len()];
    let mut bare_forks = Vec::new();
    install_bare_forks(&hosts, bin_dir)?;
    for _ in 0..rounds {
        bare_forks.push(time_bare_forks(&hosts)?);
        for (contender, costs) in contenders.iter().zip(&mut costs) {
            let cost = time_run(contender, &hosts, &home, true)?;
            log_duration("Python modules", contender.name, cost.seconds);
            costs.push(cost);
        }
    }
    let medians: Vec<Cost> = costs.iter().map(|costs| Cost::median(costs)).collect();
    let rows = contenders.iter().zip(&medians).map(|(contender, cost)| {
        let goal = MIN_SPEEDUP.iter().find(|(peer, _)| *peer == contender.name);
        Row::new(contender.name)
            .metric("rerun", cost.seconds, "s", None)
            .metric(
                "vs engine",
                cost.seconds / medians[0].seconds,
                "x",
                goal.map(|(_, least)| Goal::AtLeast(*least)),
            )
            .metric("CPU", cost.cpu_seconds, "s", None)
    });
    let seconds = median(bare_forks);
    let baseline = Row::new("bare forks").metric("rerun", seconds, "s", None).metric(
        "vs engine",
        seconds / medians[0].seconds,
        "x",
        None,
    );
    Ok(rows.chain([baseline]).collect())
}

/// Copies `bare_forks.py`, the two modules and their libraries to the hosts. The script runs the
/// modules in forks of one interpreter, which gives a lower bound for any runner that forks.
fn install_bare_forks(hosts: &Hosts, bin_dir: &Path) -> Result<(), Failure> {
    let copy = "mkdir \"$1\" && cp \"$2\" \"$1\" && cd ../lib/python3*/site-packages && \
        cp -r --parents ansible/{module_utils,release.py} \
        ansible_collections/community/general/plugins/{module_utils,modules/{cronvar,read_csv}.py} \"$1\" && \
        touch \"$1/ansible/__init__.py\"";
    for index in 0..hosts.count() {
        let mut command = Command::new("bash");
        command.args(["-c", copy, "bash"]).arg(hosts.root(index).join(BARE_FORKS_DIRECTORY));
        command.arg(repository_root().join("tests/benchmark/bare_forks.py")).current_dir(bin_dir);
        if !command.status()?.success() {
            return Err("cannot copy the Python modules to a host".into());
        }
    }
    // The first run compiles the libraries.
    time_bare_forks(hosts).map(drop)
}

/// Runs `bare_forks.py` on all hosts at once, and returns the longest time.
fn time_bare_forks(hosts: &Hosts) -> Result<f64, Failure> {
    let line = &format!("python3 /{BARE_FORKS_DIRECTORY}/bare_forks.py");
    std::thread::scope(|scope| {
        let runs: Vec<_> =
            (0..hosts.count()).map(|index| scope.spawn(move || hosts.sh(index, line))).collect();
        runs.into_iter().try_fold(0.0, |longest: f64, run| {
            let printed = run.join().map_err(|_| "bare_forks.py failed")?;
            Ok(longest.max(printed.trim().parse()?))
        })
    })
}

/// Returns the tools to time, starting with engine.
fn contenders(hosts: &Hosts, bin_dir: &Path) -> Result<Vec<Contender>, Failure> {
    let path_string = |path: &Path| path.to_string_lossy().into_owned();
    let inventory = path_string(&hosts.directory().join("inventory.yaml"));
    let build_argv = |program: &Path, arguments: &[&str]| -> Vec<String> {
        let mut argv = vec![path_string(program)];
        argv.extend(arguments.iter().map(|word| (*word).to_owned()));
        argv.extend(["-i".to_owned(), inventory.clone(), PLAYBOOK.to_owned()]);
        argv
    };
    // engine finds the same ansible-core and collections through `PATH`.
    let path = format!("{}:{}", bin_dir.display(), std::env::var("PATH")?);
    let engine = |name: &'static str, arguments: &[&str]| Contender {
        name,
        argv: build_argv(&binary_path("engine"), arguments),
        env: vec![("PATH", path.clone())],
        reports_changes: |output| !output.contains("no changes"),
    };
    let ansible = |name: &'static str, env: Vec<(&'static str, String)>| Contender {
        name,
        argv: build_argv(&bin_dir.join("ansible-playbook"), &[]),
        env,
        reports_changes: recap_has_changes,
    };
    let mut contenders = vec![
        engine("engine", &["apply", "--yes"]),
        engine("engine, lockstep", &["apply", "--yes", "--lockstep"]),
        ansible("ansible-core", Vec::new()),
        ansible("mitogen", mitogen_env(bin_dir)?),
    ];
    contenders
        .extend(Volant::find(hosts, bin_dir)?.map(|volant| Contender::volant(volant, PLAYBOOK)));
    Ok(contenders)
}
