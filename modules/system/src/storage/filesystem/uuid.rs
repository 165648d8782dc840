//! Manages the UUID of an existing file system.

use host::system::settings::Setting;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;

const KIND: &str = Kind::FileSystem.name();
const FIELD: &str = "uuid";

/// Returns true for the keywords that make tune2fs or xfs_admin generate a new UUID.
pub(super) fn requests_new_uuid(uuid: &str) -> bool {
    matches!(uuid, "random" | "time" | "generate")
}

/// Records the planned UUID of the file system on `device`. During a plan, the device itself still
/// has the old one.
pub(super) fn record_planned_uuid(device: &str, uuid: Option<&str>, host: &mut Host) {
    let value = uuid
        .filter(|uuid| !requests_new_uuid(uuid))
        .map_or_else(|| Value::unknown(format!("the UUID of {device}")), normalize_uuid);
    host.set_planned_state(KIND, &format!("{device} {FIELD}"), value);
}

/// Sets the UUID of the file system of type `fstype` on `device` to `wanted`.
pub(super) fn converge(
    device: &str,
    fstype: &str,
    wanted: &str,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let setting = Setting { kind: KIND, name: device, field: FIELD };
    let observe = |host: &mut Host| {
        let output = host.query(&Command::new([
            "blkid",
            "--probe",
            "--output",
            "value",
            "--match-tag",
            "UUID",
            device,
        ]))?;
        Ok(normalize_uuid(
            output
                .require_success(&format!("cannot read the UUID of {device}"))?
                .stdout_text()
                .trim(),
        ))
    };
    let current = host.read_setting(setting, observe)?;
    // FAT volume IDs and LVM's UUIDs may be written with or without dashes.
    let digits = |uuid: &Value| uuid.to_string().replace('-', "");
    if digits(&current) == digits(&normalize_uuid(wanted)) {
        return Ok(());
    }
    let command = set_uuid_command(device, fstype, wanted)?;
    if requests_new_uuid(wanted) || wanted == "restore" {
        host.record_change(
            Change::new(Action::Update, Kind::FileSystem, device).field(FIELD, current, wanted),
        );
        host.run_unrecorded(&[command])?;
        record_planned_uuid(device, None, host);
        return Ok(());
    }
    host.converge_setting(setting, &normalize_uuid(wanted), observe, |_| vec![command]).map(drop)
}

/// Returns a UUID in lower case, or null for any notation of an empty UUID.
fn normalize_uuid(uuid: &str) -> Value {
    let is_none = matches!(uuid, "clear" | "nil") || uuid.chars().all(|c| matches!(c, '0' | '-'));
    if is_none { Value::Null } else { Value::from(uuid.to_lowercase()) }
}

/// Builds the command that changes the UUID.
fn set_uuid_command(device: &str, fstype: &str, uuid: &str) -> Result<Command, ModuleError> {
    Ok(match fstype {
        "ext2" | "ext3" | "ext4" | "ext4dev" => Command::new(["tune2fs", "-U", uuid, device]),
        "xfs" => Command::new(["xfs_admin", "-U", uuid, device]),
        "btrfs" if !requests_new_uuid(uuid) => {
            Command::new(["btrfstune", "-f", "-U", uuid, device])
        }
        "swap" if !requests_new_uuid(uuid) => Command::new(["swaplabel", "-U", uuid, device]),
        "LVM2_member" if requests_new_uuid(uuid) => Command::new(["pvchange", "--uuid", device]),
        _ => {
            let failure = Failure::new(format!(
                "cannot set the UUID of the existing {fstype} file system on {device} to {uuid}"
            ));
            return Err(failure.hint("remove `uuid` to keep the current one").into());
        }
    })
}
