//! Creates the named pipes and devices in an archive.

use host::files::{DesiredPath, FileKind, Mode};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

/// Creates a pipe or a device with the mode and owner in `desired`, unless one of that kind exists.
/// Fails if the path is something else.
pub(super) fn create(
    host: &mut Host,
    path: &Path,
    kind: FileKind,
    [major, minor]: [u32; 2],
    desired: &DesiredPath,
) -> Result<(), ModuleError> {
    let name = path.display().to_string();
    let observe =
        |host: &mut Host| Ok(host.files().stat(path)?.map(|stat| stat.kind.as_str()).into());
    let commands = |_: &Value| {
        let mode = if let Some(Mode::Bits(bits)) = desired.mode { bits } else { 0o600 };
        let node = match kind {
            FileKind::Fifo => "p".to_owned(),
            FileKind::BlockDevice => format!("b {major} {minor}"),
            _ => format!("c {major} {minor}"),
        };
        let mode = format!("{:o}", mode & 0o777);
        let mknod =
            Command::new(["mknod", "-m", &mode, "--", &name].into_iter().chain(node.split(' ')));
        let owners = [("chown", &desired.owner), ("chgrp", &desired.group)].into_iter();
        let owners = owners.filter_map(|(program, account)| {
            Some(Command::new([program, "-h", "--", account.as_ref()?, &name]))
        });
        std::iter::once(mknod).chain(owners).collect()
    };
    let setting = Setting { kind: "special file", name: &name, field: "type" };
    host.converge_setting(setting, &kind.as_str().into(), observe, commands).map(drop)
}
