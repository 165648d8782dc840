//! Facts about disks: block devices with their partitions, links and holders, and LVM.

use super::sysfs::Device;
use super::{Facts, insert_fact, read_trimmed};
use formats::size::{SizeStyle, format_size};
use protocol::value::{Map, Value};
use std::collections::BTreeMap;
use std::path::Path;

/// The names of each device, grouped by link kind, such as `ids`, `uuids` and `labels`.
type Links = BTreeMap<&'static str, BTreeMap<String, Vec<String>>>;

/// The directories of udev symlinks, keyed by fact name.
const LINK_DIRECTORIES: [(&str, &str); 4] = [
    ("paths", "/dev/disk/by-path"),
    ("ids", "/dev/disk/by-id"),
    ("uuids", "/dev/disk/by-uuid"),
    ("labels", "/dev/disk/by-label"),
];

pub(super) fn gather(facts: &mut Facts) {
    let mut links: Links = LINK_DIRECTORIES
        .into_iter()
        .map(|(kind, directory)| (kind, links_by_device(Path::new(directory))))
        .collect();
    let block = Device::at("/sys/block");
    let names = block.list_directory(".");
    links.insert("masters", masters_by_device(&block, &names));
    insert_fact(facts, "devices", devices_fact(&block, &names, &links));
    let list = |names: &Vec<String>| Value::list(names.iter().map(Value::str));
    let by_kind = links.iter().map(|(kind, names)| {
        (*kind, Value::map(names.iter().map(|(device, names)| (device, list(names)))))
    });
    insert_fact(facts, "device_links", Value::map(by_kind));
}

/// Returns the names of the symlinks in a directory, grouped by target device.
fn links_by_device(directory: &Path) -> BTreeMap<String, Vec<String>> {
    let mut found: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
        let Ok(target) = std::fs::read_link(entry.path()) else { continue };
        let device = target.file_name().unwrap_or_default().to_string_lossy().into_owned();
        found
            .entry(device)
            .or_default()
            .push(entry.file_name().to_string_lossy().replace("\\x20", " "));
    }
    found.values_mut().for_each(|names| names.sort());
    found
}

/// Maps each block device to the RAID or device mapper devices that are built on it.
fn masters_by_device(block: &Device, names: &[String]) -> BTreeMap<String, Vec<String>> {
    let mut found: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for master in names {
        for member in block.list_directory(&format!("{master}/slaves")) {
            found.entry(member).or_default().push(master.clone());
        }
    }
    found
}

/// Returns a device's `links` fact: its IDs, labels, masters, paths and UUIDs.
fn links_of(links: &Links, device: &str) -> Value {
    let names =
        |kind: &str| links.get(kind).and_then(|l| l.get(device)).cloned().unwrap_or_default();
    Value::map(
        ["ids", "labels", "masters", "paths", "uuids"].map(|kind| (kind, Value::from(names(kind)))),
    )
}

fn devices_fact(block: &Device, names: &[String], links: &Links) -> Map {
    // Skip memory-only devices, which are not hardware. Virtual devices backed by files or other
    // disks are kept.
    let is_virtual = |name: &str| {
        let sysfs_target =
            || std::fs::read_link(Path::new("/sys/block").join(name)).unwrap_or_default();
        ["ram", "fd"].iter().any(|kind| name.starts_with(kind))
            && sysfs_target().to_string_lossy().contains("virtual")
    };
    names
        .iter()
        .filter(|name| !is_virtual(name))
        .map(|name| (Value::str(name), device_fact(&block.subdirectory(name), name, links).into()))
        .collect()
}

/// Builds the entry of the `devices` fact for one block device from its sysfs directory.
fn device_fact(directory: &Device, name: &str, links: &Links) -> Map {
    let text = |file: &str| directory.attribute(file);
    let sectors: u64 = directory.numeric_attribute("size").unwrap_or(0);
    let mut device = Map::default();
    insert_fact(&mut device, "virtual", 1);
    insert_fact(&mut device, "links", links_of(links, name));
    for (fact, file) in [
        ("vendor", "device/vendor"),
        ("model", "device/model"),
        ("sas_address", "device/sas_address"),
        ("sas_device_handle", "device/sas_device_handle"),
    ] {
        insert_fact(&mut device, fact, text(file));
    }
    for (fact, file) in [("serial", "device/serial"), ("wwn", "device/wwid")] {
        if let Some(value) = text(file) {
            insert_fact(&mut device, fact, value);
        }
    }
    insert_fact(&mut device, "removable", text("removable"));
    insert_fact(&mut device, "support_discard", text("queue/discard_granularity"));
    insert_fact(&mut device, "rotational", text("queue/rotational"));
    insert_fact(
        &mut device,
        "scheduler_mode",
        active_scheduler(&text("queue/scheduler").unwrap_or_default()),
    );
    insert_fact(&mut device, "sectors", sectors);
    insert_fact(&mut device, "sectorsize", text("queue/logical_block_size"));
    insert_fact(&mut device, "size", format_size(sectors * 512, SizeStyle::Facts));
    insert_fact(&mut device, "host", "");
    insert_fact(&mut device, "holders", holders(directory));
    insert_fact(&mut device, "partitions", partitions(directory, name, links));
    device
}

/// Returns the active scheduler, which is the bracketed one in `none [mq-deadline]`.
fn active_scheduler(text: &str) -> &str {
    text.split_once('[').and_then(|(_, rest)| rest.split_once(']')).map_or("", |(name, _)| name)
}

/// Returns the devices built on top of a device, by their device mapper name or else their kernel
/// name.
fn holders(device: &Device) -> Vec<String> {
    let name = |holder: String| {
        let mapper_name = read_trimmed(Path::new("/sys/block").join(&holder).join("dm/name"));
        mapper_name.filter(|_| holder.starts_with("dm-")).unwrap_or(holder)
    };
    device.list_directory("holders").into_iter().map(name).collect()
}

fn partitions(device: &Device, name: &str, links: &Links) -> Map {
    let mut names = device.list_directory(".");
    names.retain(|n| n.starts_with(name) && device.attribute(&format!("{n}/partition")).is_some());
    let uuids = |part: &str| {
        links.get("uuids").and_then(|l| l.get(part)).and_then(|names| names.first()).cloned()
    };
    let partition_fact = |part: String| {
        let directory = device.subdirectory(&part);
        let number = |file: &str| directory.numeric_attribute::<u64>(file).unwrap_or(0);
        let mut map = Map::default();
        insert_fact(&mut map, "links", links_of(links, &part));
        insert_fact(&mut map, "start", number("start").to_string());
        insert_fact(&mut map, "sectors", number("size"));
        insert_fact(
            &mut map,
            "sectorsize",
            device.numeric_attribute::<i64>("queue/logical_block_size"),
        );
        insert_fact(&mut map, "size", format_size(number("size") * 512, SizeStyle::Facts));
        insert_fact(&mut map, "uuid", uuids(&part));
        insert_fact(&mut map, "holders", holders(&directory));
        (Value::str(&part), map.into())
    };
    names.into_iter().map(partition_fact).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes() {}

    #[test]
    fn disk_with_partitions_and_holders() {
        let directory = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("sda/size", "4096\n"),
            ("sda/queue/logical_block_size", "512\n"),
            ("sda/device/model", "Disk  \n"),
            ("sda/sda1/partition", "1\n"),
            ("sda/sda1/start", "64\n"),
            ("sda/sda1/size", "2048\n"),
            ("sda/sda1/holders/md9", ""),
            ("sda/sda_other/size", "1\n"),
            ("md9/slaves/sda1", ""),
        ] {
            let path = directory.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let block = Device::at(directory.path());
        let names = block.list_directory(".");
        let devices = devices_fact(
            &block,
            &names,
            &Links::from([("masters", masters_by_device(&block, &names))]),
        );
        let fact_text = |fact: &str| {
            devices.get("sda").and_then(|disk| disk.get(fact)).map(Value::to_string).unwrap()
        };
        assert_eq!(["size", "model", "vendor"].map(fact_text), ["2.00 MB", "Disk", "None"]);
        assert_eq!(
            fact_text("partitions"),
            "{'sda1': {'links': {'ids': [], 'labels': [], 'masters': ['md9'], 'paths': [], 'uuids': []}, 'start': '64', 'sectors': 2048, \
             'sectorsize': 512, 'size': '1.00 MB', 'uuid': None, 'holders': ['md9']}}"
        );
    }

    #[test]
    fn links_and_schedulers() {
        let directory = tempfile::tempdir().unwrap();
        for (name, target) in [("a\\x20b", "../../sda1"), ("c", "../../sda1"), ("d", "../../sdb")] {
            std::os::unix::fs::symlink(target, directory.path().join(name)).unwrap();
        }
        let links = links_by_device(directory.path());
        assert_eq!((links["sda1"].join("|"), links["sdb"].join("|")), ("a b|c".into(), "d".into()));
        assert_eq!(
            (active_scheduler("none [mq-deadline] kyber"), active_scheduler("none")),
            ("mq-deadline", "")
        );
    }
}
