//! Modules that manage volume groups and logical volumes with the LVM tools.

pub mod group;
pub mod volume;

use host::overlay::creators::HostObject;
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError};
use std::path::Path;

/// Runs `lvs`, `vgs` or `pvs` and returns its rows of `fields`, with sizes in bytes. `target`
/// restricts it to one volume group; a missing group gives no rows.
fn query_report(
    tool: &str,
    fields: &str,
    target: Option<&str>,
    host: &mut Host,
) -> Result<Vec<Vec<String>>, ModuleError> {
    if !host.has_program(tool) {
        return Err(host.missing_program_error(tool, "install the package `lvm2`"));
    }
    let mut argv =
        vec![tool, "--noheadings", "--nosuffix", "--units", "b", "--separator", ";", "-o", fields];
    argv.extend(target);
    let output = host.query(&Command::new(argv))?;
    // LVM exits with 5 and prints "not found" for a missing group.
    if output.code == 5 && output.stderr_text().contains("not found") {
        return Ok(Vec::new());
    }
    Ok(parse_rows(&output.require_success(&format!("{tool} failed"))?.stdout_text()))
}

fn parse_rows(text: &str) -> Vec<Vec<String>> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.map(|line| line.split(';').map(|field| field.trim().to_string()).collect()).collect()
}

/// Parses the field at index `at` as a number; 0 if it is missing or not a number.
fn numeric_field(row: &[String], at: usize) -> u64 {
    row.get(at).and_then(|field| field.parse().ok()).unwrap_or(0)
}

/// A volume group.
#[derive(Debug, Clone, PartialEq, Eq)]
struct VolumeGroup {
    size: u64,
    free: u64,
    extent_size: u64,
    volume_count: u64,
}

impl VolumeGroup {
    fn read(name: &str, host: &mut Host) -> Result<Option<VolumeGroup>, ModuleError> {
        let rows =
            query_report("vgs", "vg_name,vg_size,vg_free,vg_extent_size,lv_count", None, host)?;
        let row = rows.iter().find(|row| row.first().is_some_and(|first| first == name));
        Ok(row.map(|row| VolumeGroup {
            size: numeric_field(row, 1),
            free: numeric_field(row, 2),
            extent_size: numeric_field(row, 3).max(1),
            volume_count: numeric_field(row, 4),
        }))
    }
}

/// Resolves a device path or symlink to its canonical name, for comparison. Fails if it does not
/// exist; one that the plan will create is returned as given.
pub(crate) fn canonical_device(name: &str, host: &mut Host) -> Result<String, ModuleError> {
    if host.is_planned_device(name) {
        return Ok(name.to_string());
    }
    if host.files().stat_followed(Path::new(name))?.is_none() {
        return Err(match host.pending_creator(HostObject::Path(Path::new(name))) {
            Some(reason) => ModuleError::Unknown(format!("the device {name} ({reason})")),
            None => Failure::new(format!("Device {name} not found.")).into(),
        });
    }
    let path = host.follow_symlink(Path::new(name))?;
    Ok(host.kernel_device_path(&path).display().to_string())
}

/// Lists physical volumes. Each row is the device name, as [`canonical_device`] resolves it,
/// followed by `fields`.
fn physical_volume_rows(fields: &str, host: &mut Host) -> Result<Vec<Vec<String>>, ModuleError> {
    let mut rows = query_report("pvs", &format!("pv_name,{fields}"), None, host)?;
    for name in rows.iter_mut().filter_map(|row| row.first_mut()) {
        // LVM reports no path for a missing device.
        let path = std::path::absolute(&*name).ok().filter(|_| name.starts_with('/'));
        let resolved_path = path.and_then(|path| host.files().resolve_symlinks(&path).ok());
        if let Some(resolved_path) = resolved_path {
            *name = host.kernel_device_path(&resolved_path).display().to_string();
        }
    }
    Ok(rows)
}

/// Splits a string of extra command-line options at whitespace.
fn split_options(text: Option<&str>) -> impl Iterator<Item = String> {
    text.unwrap_or_default().split_whitespace().map(str::to_string)
}
