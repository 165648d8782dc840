//! Facts about mounted file systems: mount points, devices and free space.

use super::{put, read};
use crate::system::mounts::{Mounted, parse_mountinfo};
use protocol::value::{Map, Value};
use std::collections::{HashMap, HashSet};
use std::sync::mpsc;
use std::time::Duration;

pub(super) fn gather() -> Vec<Value> {
    let table = parse_mountinfo(&read("/proc/self/mountinfo"));
    let uuids = uuids();
    let is_real_file_system =
        |m: &&Mounted| (m.source.starts_with('/') || m.source.contains(":/")) && m.fstype != "none";
    let mut seen = HashSet::new();
    table
        .iter()
        .filter(is_real_file_system)
        .filter(|m| seen.insert(m.path.clone()))
        .map(|m| mount_fact(m, &uuids))
        .collect()
}

/// Builds one entry of the `mounts` fact. Sizes are left out for network file systems.
fn mount_fact(mount: &Mounted, uuids: &HashMap<String, String>) -> Value {
    let mut map = Map::default();
    put(&mut map, "mount", mount.path.as_str());
    put(&mut map, "device", mount.source.as_str());
    put(&mut map, "fstype", mount.fstype.as_str());
    put(&mut map, "options", mount.options.as_str());
    put(&mut map, "dump", 0);
    put(&mut map, "passno", 0);
    // Querying a network file system would hang if its server is down.
    if !mount.source.contains(":/") {
        map.extend(sizes(&mount.path));
    }
    put(&mut map, "uuid", uuids.get(&mount.source).map_or("N/A", String::as_str));
    map.into()
}

/// Returns the size and inode facts of the file system at `path`, or an empty map if there is none.
fn sizes(path: &str) -> Map {
    let mut map = Map::default();
    if let Ok(s) = rustix::fs::statvfs(path) {
        put(&mut map, "size_total", s.f_frsize * s.f_blocks);
        put(&mut map, "size_available", s.f_frsize * s.f_bavail);
        put(&mut map, "block_size", s.f_bsize);
        put(&mut map, "block_total", s.f_blocks);
        put(&mut map, "block_available", s.f_bavail);
        put(&mut map, "block_used", s.f_blocks.saturating_sub(s.f_bavail));
        put(&mut map, "inode_total", s.f_files);
        put(&mut map, "inode_available", s.f_favail);
        put(&mut map, "inode_used", s.f_files.saturating_sub(s.f_favail));
    }
    map
}

/// Returns the size and inode facts of the file system at `path`, or `None` if the query hangs for
/// longer than `timeout`.
pub fn sizes_within(path: &str, time: Option<Duration>) -> Option<Map> {
    let Some(time) = time else { return Some(sizes(path)) };
    let (sender, receiver) = mpsc::channel();
    let path = path.to_owned();
    // A thread that is blocked on an unreachable server cannot be killed, so it is left detached.
    std::thread::spawn(move || sender.send(sizes(&path)));
    receiver.recv_timeout(time).ok()
}

/// Returns the file system UUID of each device, from udev's symlinks.
pub fn uuids() -> HashMap<String, String> {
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
