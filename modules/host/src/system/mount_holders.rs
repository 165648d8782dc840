//! Finds the processes that keep a file system busy.

use protocol::outcome::ModuleError;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

const MAX_NAMED: usize = 5;

/// Adds to a failed unmount the services and other processes that use something below `mount_point`.
pub(super) fn name_holders(error: ModuleError, mount_point: &Path) -> ModuleError {
    let ModuleError::Failed(mut failure) = error else { return error };
    let mount_point = mount_point.canonicalize().unwrap_or_else(|_| mount_point.to_owned());
    let holders = holders(&mount_point);
    if !holders.is_empty() {
        let named: Vec<&str> = holders.iter().take(MAX_NAMED).map(String::as_str).collect();
        let others = if holders.len() > MAX_NAMED { " and others" } else { "" };
        let message = failure.message.trim_end();
        failure.message = format!("{message}\nIt is in use by {}{others}", named.join(", "));
    }
    ModuleError::Failed(failure)
}

fn holders(directory: &Path) -> BTreeSet<String> {
    let entries =
        |path: &Path| fs::read_dir(path).into_iter().flatten().flatten().map(|it| it.path());
    let describe = |process: std::path::PathBuf| {
        let id: u32 = process.file_name()?.to_str()?.parse().ok()?;
        let links = ["cwd", "exe", "root"].map(|name| process.join(name));
        let mut links = links.into_iter().chain(entries(&process.join("fd")));
        links.find(|link| fs::read_link(link).is_ok_and(|target| target.starts_with(directory)))?;
        let groups = fs::read_to_string(process.join("cgroup")).unwrap_or_default();
        let service = groups.split(['/', '\n']).rfind(|part| part.ends_with(".service"));
        let program = fs::read_to_string(process.join("comm")).ok()?;
        let place = service.map(|name| format!(" in {name}")).unwrap_or_default();
        Some(format!("{} (process {id}{place})", program.trim_end()))
    };
    entries(Path::new("/proc")).filter_map(describe).collect()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn an_open_file_names_its_process() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path().canonicalize().unwrap();
        assert!(holders(&directory).is_empty());
        let _file = fs::File::create(directory.join("data")).unwrap();
        let own = format!("(process {}", std::process::id());
        assert!(holders(&directory).iter().any(|holder| holder.contains(&own)));
    }
}
