//! Facts about mounted file systems: mount points, devices and free space.

use super::{insert_fact, read_or_empty};
use crate::system::mounts::{ActiveMount, parse_mountinfo};
use protocol::value::{Map, Value};
use std::collections::{HashMap, HashSet};
use std::sync::mpsc;
use std::time::Duration;

pub(super) fn gather() -> Vec<Value> {
    let table = parse_mountinfo(&read_or_empty("/proc/self/mountinfo"));
    let uuids = uuids_by_device();
    let is_real_file_system = |m: &&ActiveMount| {
        (m.source.starts_with('/') || m.source.contains(":/")) && m.fstype != "none"
    };
    let mut seen = HashSet::new();
    table
        .iter()
        .filter(is_real_file_system)
        .filter(|m| seen.insert(m.path.clone()))
        .map(|m| mount_fact(m, &uuids))
        .collect()
}

/// Builds one entry of the `mounts` fact. Sizes are left out for network file systems.
fn mount_fact(mount: &ActiveMount, uuids: &HashMap<String, String>) -> Value {
    let mut map = Map::default();
    insert_fact(&mut map, "mount", mount.path.as_str());
    insert_fact(&mut map, "device", mount.source.as_str());
    insert_fact(&mut map, "fstype", mount.fstype.as_str());
    insert_fact(&mut map, "options", mount.options.as_str());
    insert_fact(&mut map, "dump", 0);
    insert_fact(&mut map, "passno", 0);
    // Querying a network file system would hang if its server is down.
    if !mount.source.contains(":/") {
        map.extend(size_facts(&mount.path));
    }
    insert_fact(&mut map, "uuid", uuids.get(&mount.source).map_or("N/A", String::as_str));
    map.into()
}

/// Returns the size and inode facts of the file system at `path`, or an empty map if there is none.
fn size_facts(path: &str) -> Map {
    let mut map = Map::default();
    if let Ok(s) = rustix::fs::statvfs(path) {
        insert_fact(&mut map, "size_total", s.f_frsize * s.f_blocks);
        insert_fact(&mut map, "size_available", s.f_frsize * s.f_bavail);
        insert_fact(&mut map, "block_size", s.f_bsize);
        insert_fact(&mut map, "block_total", s.f_blocks);
        insert_fact(&mut map, "block_available", s.f_bavail);
        insert_fact(&mut map, "block_used", s.f_blocks.saturating_sub(s.f_bavail));
        insert_fact(&mut map, "inode_total", s.f_files);
        insert_fact(&mut map, "inode_available", s.f_favail);
        insert_fact(&mut map, "inode_used", s.f_files.saturating_sub(s.f_favail));
    }
    map
}

/// Returns the size and inode facts of the file system at `path`, or `None` if the query hangs for
/// longer than `timeout`.
pub fn size_facts_with_timeout(path: &str, timeout: Option<Duration>) -> Option<Map> {
    let Some(timeout) = timeout else { return Some(size_facts(path)) };
    let (sender, receiver) = mpsc::channel();
    let path = path.to_owned();
    // A thread that is blocked on an unreachable server cannot be killed, so it is left detached.
    std::thread::spawn(move || sender.send(size_facts(&path)));
    receiver.recv_timeout(timeout).ok()
}

/// Returns the file system UUID of each device, from udev's symlinks.
pub fn uuids_by_device() -> HashMap<String, String> {
    let entries = std::fs::read_dir("/dev/disk/by-uuid").into_iter().flatten().flatten();
    entries
        .filter_map(|e| {
            let device = std::fs::canonicalize(e.path()).ok()?;
            Some((
                device.to_string_lossy().into_owned(),
                e.file_name().to_string_lossy().into_owned(),
            ))
        })
        .collect()
}
