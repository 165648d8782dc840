//! Reports how much real-world playbook usage `engine` supports natively: the share of tasks with a
//! native module, and with supported arguments.
//!
//! The input is either a Markdown usage table, with rows `| # | module | from | tasks |` and
//! `| module | arguments with their share |`, or a directory of repositories whose tasks are
//! counted.

use ::tests::Failure;
use ::tests::program::binary_path;
use clap::Parser;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

/// Report the share of tasks whose module and arguments engine supports natively.
#[derive(Parser)]
struct Cli {
    /// Usage table (`usage.md`) or directory of repositories
    input: PathBuf,
    /// Fail if the percentage of natively supported tasks is below this value
    #[arg(long)]
    at_least: Option<f64>,
}

/// Usage statistics: the number of tasks per module and per argument.
#[derive(Debug, Default)]
struct Usage {
    tasks: BTreeMap<String, f64>,
    arguments: BTreeMap<String, Vec<(String, f64)>>,
    /// Each module's collection, according to the table.
    collections: BTreeMap<String, String>,
    /// The total number of tasks, including those whose module is not in the table.
    total: f64,
}

fn main() -> ExitCode {
    ::tests::exit_code(run(&Cli::parse()))
}

fn run(cli: &Cli) -> Result<bool, Failure> {
    let native = native_modules()?;
    let usage = if cli.input.is_dir() {
        usage_from_directory(&cli.input)?
    } else {
        usage_from_table(&std::fs::read_to_string(&cli.input)?)
    };
    if usage.total == 0.0 {
        return Err(format!("{} contains no tasks", cli.input.display()).into());
    }
    let percentage = |part: f64| 100.0 * part / usage.total;
    let is_native = |module: &str| arguments_of(module, &native).is_some();
    let listed_tasks: f64 = usage.tasks.values().sum();
    let native_tasks: f64 =
        usage.tasks.iter().filter(|(module, _)| is_native(module)).map(|(_, tasks)| tasks).sum();
    println!("tasks                          {:>8.0}", usage.total);
    println!(
        "whose module is listed         {:>8.0}  {:>5.1} %",
        listed_tasks,
        percentage(listed_tasks)
    );
    println!(
        "whose module is native         {native_tasks:>8.0}  {:>5.1} %",
        percentage(native_tasks)
    );
    let non_native_tasks = |kind: Kind| {
        usage
            .tasks
            .iter()
            .filter(|(m, _)| !is_native(m) && kind_of(m, &usage) == kind)
            .map(|(_, tasks)| tasks)
            .sum::<f64>()
    };
    let (library, non_linux) = (non_native_tasks(Kind::Library), non_native_tasks(Kind::NonLinux));
    println!("  a repository's own modules   {library:>8.0}  {:>5.1} %", percentage(library));
    println!("  for clouds, Windows, devices {non_linux:>8.0}  {:>5.1} %", percentage(non_linux));
    println!(
        "native, excluding these two              {:>5.1} %",
        100.0 * native_tasks / (usage.total - library - non_linux)
    );
    let unsupported_arguments = unsupported_arguments(&usage, &native);
    let unsupported_tasks: f64 = unsupported_arguments.iter().map(|(_, _, tasks)| tasks).sum();
    println!(
        "with every argument accepted   {:>8.0}  {:>5.1} % (at least)",
        native_tasks - unsupported_tasks,
        percentage(native_tasks - unsupported_tasks)
    );
    let mut missing: Vec<_> = usage.tasks.iter().filter(|(module, _)| !is_native(module)).collect();
    missing.sort_by(|a, b| b.1.total_cmp(a.1));
    println!("\nmost used non-native modules:");
    missing.iter().take(20).for_each(|(module, tasks)| println!("  {tasks:>6.0}  {module}"));
    println!("\narguments not accepted:");
    unsupported_arguments
        .iter()
        .take(30)
        .for_each(|(module, argument, tasks)| println!("  {tasks:>6.1}  {module} {argument}"));
    Ok(cli.at_least.is_none_or(|least| percentage(native_tasks) >= least))
}

/// The category of a module that engine lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A repository's own module, in `library/` next to a playbook or role. engine runs it from
    /// there.
    Library,
    /// A module for cloud APIs, Windows or devices without a shell, none of which acts on a Linux
    /// host.
    NonLinux,
    Other,
}

/// Name prefixes of modules for clouds, Windows and devices, used if the collection does not
/// identify them.
const NON_LINUX_MODULE_PREFIXES: &str = "ec2 rds elb route53 cloudfront iam s3 aws azure gce gcp google os_ openstack cloudflare digital_ocean vmware win_ \
    ios_ nxos_ eos_ junos_ redfish ipmi";

/// Name prefixes of modules that repositories ship themselves.
const BUNDLED_MODULE_PREFIXES: &str =
    "kolla_ kayobe_ merge_configs merge_yaml kube ceph_ splunk_api bifrost";

/// Name prefixes of collections for clouds, Windows and devices.
const NON_LINUX_COLLECTIONS: &str = "amazon.aws community.aws azure. google.cloud ansible.windows community.windows microsoft. cisco. arista. \
    junipernetworks. vyos. f5networks. openstack.cloud awx.awx community.vmware";

fn kind_of(module: &str, usage: &Usage) -> Kind {
    let has_prefix =
        |list: &str, name: &str| list.split_whitespace().any(|start| name.starts_with(start));
    let from = usage.collections.get(module).map_or(module, String::as_str);
    if has_prefix(NON_LINUX_COLLECTIONS, from) {
        return Kind::NonLinux;
    }
    match (
        has_prefix(BUNDLED_MODULE_PREFIXES, short_name(module)),
        has_prefix(NON_LINUX_MODULE_PREFIXES, short_name(module)),
    ) {
        (true, _) => Kind::Library,
        (false, true) => Kind::NonLinux,
        (false, false) => Kind::Other,
    }
}

fn short_name(module: &str) -> &str {
    module.rsplit('.').next().unwrap_or(module)
}

/// engine's native modules by name, each with its collection and arguments.
type NativeModules = BTreeMap<String, Vec<(String, BTreeSet<String>)>>;

/// Returns the arguments of a native module. A module from a third-party collection is a different
/// module even if its name matches, but Ansible's own modules keep their names when they move
/// between collections.
fn arguments_of<'n>(module: &str, native: &'n NativeModules) -> Option<&'n BTreeSet<String>> {
    let namespace = |name: &str| name.split('.').next().unwrap_or_default().to_owned();
    let is_unrelated_collection = ["ansible.controller", "ansible.platform", "community.zabbix"]
        .iter()
        .any(|other| module.starts_with(other));
    let is_related = |collection: &str| {
        !module.contains('.')
            || ["ansible", "community", &namespace(collection)]
                .contains(&namespace(module).as_str())
    };
    native
        .get(short_name(module))?
        .iter()
        .find(|(collection, _)| is_related(collection) && !is_unrelated_collection)
        .map(|(_, arguments)| arguments)
}

fn native_modules() -> Result<NativeModules, Failure> {
    let output =
        Command::new(binary_path("engine")).args(["modules", "--format", "json"]).output()?;
    let modules: Vec<Value> = serde_json::from_slice(&output.stdout)?;
    let names = |value: &Value| {
        value
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let mut all = NativeModules::new();
    for module in &modules {
        let arguments = module["arguments"].as_array().into_iter().flatten();
        let arguments: BTreeSet<String> = arguments
            .flat_map(|a| {
                a["name"].as_str().map(str::to_owned).into_iter().chain(names(&a["aliases"]))
            })
            .collect();
        for name in
            module["name"].as_str().map(str::to_owned).into_iter().chain(names(&module["aliases"]))
        {
            let collection = module["collection"].as_str().unwrap_or_default().to_owned();
            all.entry(name).or_default().push((collection, arguments.clone()));
        }
    }
    Ok(all)
}

/// Lists the arguments that native modules lack, with the number of tasks that use each, most used
/// first.
fn unsupported_arguments(usage: &Usage, native: &NativeModules) -> Vec<(String, String, f64)> {
    let mut unsupported = Vec::new();
    for (module, arguments) in &usage.arguments {
        // Skip modules that accept any argument name.
        let has_fixed_arguments = |accepted: &&BTreeSet<String>| {
            !accepted.is_empty() && !["set_fact", "add_host"].contains(&short_name(module))
        };
        let Some(accepted) = arguments_of(module, native).filter(has_fixed_arguments) else {
            continue;
        };
        for (argument, tasks) in
            arguments.iter().filter(|(argument, _)| !accepted.contains(argument))
        {
            unsupported.push((module.clone(), argument.clone(), *tasks));
        }
    }
    unsupported.sort_by(|a, b| b.2.total_cmp(&a.2));
    unsupported
}

/// Parses a usage table.
fn usage_from_table(text: &str) -> Usage {
    let mut usage = Usage::default();
    for line in text.lines() {
        // `… repositories with tasks, 46813 tasks (…`
        if usage.total == 0.0
            && let Some(count) = line
                .split(" tasks (")
                .next()
                .filter(|_| line.contains(" tasks ("))
                .and_then(|l| l.rsplit(' ').next())
        {
            usage.total = count.parse().unwrap_or(0.0);
        }
        let cells: Vec<&str> = line.trim().trim_matches('|').split('|').map(str::trim).collect();
        match cells[..] {
            [rank, module, from, tasks, ..] if rank.parse::<u32>().is_ok() && cells.len() == 8 => {
                // Later tables also contain numbers, but not task counts.
                if let Ok(tasks) = tasks.parse::<f64>()
                    && rank.parse::<usize>().is_ok_and(|rank| rank == usage.tasks.len() + 1)
                    && usage.arguments.is_empty()
                {
                    usage.tasks.insert(module.to_owned(), tasks);
                    usage
                        .collections
                        .extend((!from.is_empty()).then(|| (module.to_owned(), from.to_owned())));
                }
            }
            [module, arguments] if usage.tasks.contains_key(module) => {
                let shares = arguments.trim_end_matches("...").split(", ").filter_map(|word| {
                    let (name, share) = word.rsplit_once(' ')?;
                    Some((name.to_owned(), share.trim_end_matches('%').parse::<f64>().ok()?))
                });
                let tasks = usage.tasks[module];
                usage.arguments.insert(
                    module.to_owned(),
                    shares.map(|(name, share)| (name, share * tasks / 100.0)).collect(),
                );
            }
            _ => {}
        }
    }
    usage
}

/// Directories to skip, because they hold either playbooks that are not run on real hosts or copies
/// of other projects' playbooks.
const SKIPPED_DIRECTORIES: [&str; 9] =
    ["molecule", "tests", "test", "docs", "doc", "vendor", "node_modules", "ci", "zuul.d"];

fn usage_from_directory(directory: &Path) -> Result<Usage, Failure> {
    let (mut usage, mut seen) = (Usage::default(), BTreeSet::new());
    let mut pending = vec![directory.to_owned()];
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            let names = std::fs::read_dir(&path)?.flatten().map(|entry| entry.path());
            let name =
                |p: &PathBuf| p.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let is_hidden = |p: &PathBuf| {
                name(p).starts_with('.') || SKIPPED_DIRECTORIES.contains(&name(p).as_str())
            };
            pending.extend(names.filter(|p| !p.is_symlink() && !is_hidden(p)));
        } else if path.extension().is_some_and(|ending| ending == "yml" || ending == "yaml") {
            // Files that are not YAML, or that use custom tags, are not counted.
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            if !seen.insert(text.clone()) {
                continue;
            }
            if let Ok(Value::Array(items)) = serde_yaml::from_str::<Value>(&text) {
                items.iter().for_each(|item| count_tasks(item, &mut usage));
            }
        }
    }
    Ok(usage)
}

/// Keywords of tasks, blocks and plays.
const KEYWORDS: &str = "action any_errors_fatal args async become become_exe become_flags become_method become_user changed_when check_mode \
    collections connection debugger delay delegate_facts delegate_to diff environment failed_when ignore_errors ignore_unreachable \
    local_action loop loop_control module_defaults name no_log notify poll port register remote_user retries run_once tags throttle \
    timeout until vars when listen sudo sudo_user always_run block rescue always hosts tasks pre_tasks post_tasks handlers roles";

/// Adds a task, or all the tasks in a play or block, to the statistics.
fn count_tasks(item: &Value, usage: &mut Usage) {
    let Some(map) = item.as_object() else { return };
    for section in ["block", "rescue", "always", "tasks", "pre_tasks", "post_tasks", "handlers"] {
        map.get(section)
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .for_each(|item| count_tasks(item, usage));
    }
    let is_play = |key: &String| key == "hosts" || short_name(key) == "import_playbook";
    if map.contains_key("block") || map.keys().any(is_play) {
        return;
    }
    let is_keyword =
        |key: &str| key.starts_with("with_") || KEYWORDS.split_whitespace().any(|word| word == key);
    let mut calls = map.iter().filter(|(key, _)| !is_keyword(key));
    let (Some((module, arguments)), None) = (calls.next(), calls.next()) else { return };
    usage.total += 1.0;
    *usage.tasks.entry(module.clone()).or_default() += 1.0;
    for argument in arguments.as_object().into_iter().flatten().map(|(name, _)| name) {
        let list = usage.arguments.entry(module.clone()).or_default();
        match list.iter_mut().find(|(name, _)| name == argument) {
            Some((_, tasks)) => *tasks += 1.0,
            None => list.push((argument.clone(), 1.0)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_and_tasks_are_counted() {
        let table = "2 repositories with tasks, 200 tasks (3 of them handlers)\n\n| # | module | from | tasks | % | c | e | r |\n\
                     | 1 | file | core | 100 | 50 | 50 | 9 | 8 |\n| 2 | odd | | 50 | 25 | 75 | 9 | 8 |\n\n| module | arguments |\n|---|---|\n\
                     | file | path 90.0%, mode 50.0%, whim 2.0% |\n";
        let usage = usage_from_table(table);
        assert_eq!((usage.total, usage.tasks["file"], usage.tasks["odd"]), (200.0, 100.0, 50.0));
        let kind = |module: &str| kind_of(module, &usage);
        assert_eq!(
            [kind("kolla_container"), kind("win_shell"), kind("amazon.aws.ec2_tag"), kind("odd")],
            [Kind::Library, Kind::NonLinux, Kind::NonLinux, Kind::Other]
        );
        let arguments = BTreeSet::from(["path".to_owned(), "mode".to_owned()]);
        let native =
            BTreeMap::from([("file".to_owned(), vec![("ansible.builtin".to_owned(), arguments)])]);
        assert_eq!(
            unsupported_arguments(&usage, &native),
            [("file".to_owned(), "whim".to_owned(), 2.0)]
        );

        let directory = tempfile::tempdir().unwrap();
        let text = "- hosts: all\n  tasks:\n  - name: x\n    ansible.builtin.file: {path: /x, whim: 1}\n    when: y\n  - block:\n    - odd: z\n\
                    - ansible.builtin.import_playbook: other.yml\n";
        std::fs::write(directory.path().join("site.yml"), text).unwrap();
        let usage = usage_from_directory(directory.path()).unwrap();
        assert_eq!(
            (usage.total, usage.tasks["ansible.builtin.file"], usage.tasks["odd"]),
            (2.0, 1.0, 1.0)
        );
        assert_eq!(unsupported_arguments(&usage, &native).len(), 1);
        assert!(
            arguments_of("awx.awx.file", &native).is_none()
                && arguments_of("file", &native).is_some()
        );
    }
}
