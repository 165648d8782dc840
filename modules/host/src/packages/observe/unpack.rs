//! Reads a package's archive through the host's own tools, which support its compression, and
//! translates its paths and owners to those of the host.

use super::archive::{Members, read_members};
use super::{ArchiveFormat, Unreadable};
use crate::Command;
use crate::command::spawn;
use crate::overlay::package_contents::{PackageContents, PackagedFile};
use crate::packages::Packages;
use flate2::read::GzDecoder;
use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

/// An rpm query format that prints something if installing the package runs a script.
const RPM_SCRIPTS_FORMAT: &str = "%|PRETRANSPROG?{1}:{}|%|PREINPROG?{1}:{}|%|POSTINPROG?{1}:{}|%|POSTTRANSPROG?{1}:{}|%|TRIGGERSCRIPTPROG?{1}:{}|";

/// What a package's archive contains, whichever host has read it.
#[derive(Serialize, Deserialize)]
pub(super) struct ArchiveContents {
    #[serde(with = "crate::overlay::path_serialization::map")]
    members: Members,
    has_scripts: bool,
    archive_bytes: u64,
}

impl Packages<'_> {
    /// Returns the contents of a package file, whose path must be absolute.
    pub(super) fn read_archive(
        &mut self,
        archive: &Path,
        format: ArchiveFormat,
    ) -> Result<ArchiveContents, Unreadable> {
        let archive_bytes = archive.metadata()?.len();
        let file = &*archive.to_string_lossy();
        let (members, has_scripts) = match format {
            ArchiveFormat::Deb => {
                let control = self.read_tar_output(&["dpkg-deb", "--ctrl-tarfile", file], false)?;
                (
                    self.read_tar_output(&["dpkg-deb", "--fsys-tarfile", file], false)?,
                    ["/preinst", "/postinst"].iter().any(|s| control.contains_key(Path::new(s))),
                )
            }
            ArchiveFormat::Rpm => {
                let query = ["rpm", "-qp", "--nosignature", "--qf", RPM_SCRIPTS_FORMAT, file];
                let scripts = self.host.query(&Command::new(query))?;
                // Older versions write to standard output only if they read standard input.
                let convert = ["sh", "-c", r#"exec rpm2archive - <"$0""#, file];
                (
                    self.read_tar_output(&convert, true)?,
                    !scripts.require_success("rpm cannot query it")?.stdout.is_empty(),
                )
            }
        };
        Ok(ArchiveContents { members, has_scripts, archive_bytes })
    }

    /// Runs a program and parses the tar archive that it prints, without storing it.
    fn read_tar_output(&mut self, argv: &[&str], is_gzipped: bool) -> Result<Members, Unreadable> {
        let context = self.host.programs.command_context();
        let mut child = spawn(&Command::new(argv.iter().copied()), &context, None)?;
        let mut stdout = child.stdout.take().map(BufReader::new);
        let members = match &mut stdout {
            Some(stdout) if is_gzipped => read_members(&mut GzDecoder::new(stdout)),
            Some(stdout) => read_members(stdout),
            None => Err(io::ErrorKind::BrokenPipe.into()),
        };
        if members.is_err() {
            context.children.signal(Signal::KILL);
        }
        let output = child.wait_with_output();
        *context.children.running() = None;
        let output = output?;
        if output.status.success() {
            return Ok(members?);
        }
        Err(match (String::from_utf8_lossy(&output.stderr).lines().next(), members) {
            (Some(message), _) => Unreadable(message.to_owned()),
            (None, Err(error)) => error.into(),
            (None, Ok(_)) => Unreadable(format!("unpacking failed ({})", output.status)),
        })
    }

    /// Resolves the members' paths and owners as the package manager will. It follows existing links
    /// to directories, such as `/lib`.
    pub(super) fn place_on_host(
        &mut self,
        archive: ArchiveContents,
    ) -> Result<PackageContents, Unreadable> {
        let ArchiveContents { members, has_scripts, archive_bytes } = archive;
        let mut directories: HashMap<PathBuf, PathBuf> = HashMap::new();
        let (mut uids, mut gids) = (HashMap::new(), HashMap::new());
        let mut files = BTreeMap::new();
        for (path, member) in members {
            let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { continue };
            if !directories.contains_key(parent) {
                directories.insert(parent.to_owned(), self.host.files().resolve_symlinks(parent)?);
            }
            if !uids.contains_key(&member.owner) {
                let uid = self.host.account_lookup().user_id(&member.owner)?;
                uids.insert(member.owner.clone(), uid);
            }
            if !gids.contains_key(&member.group) {
                let gid = self.host.account_lookup().group_id(&member.group)?;
                gids.insert(member.group.clone(), gid);
            }
            let (uid, gid) = (uids[&member.owner], gids[&member.group]);
            let file = PackagedFile { kind: member.kind, mode: member.mode, uid, gid };
            files.insert(directories[parent].join(name), file);
        }
        Ok(PackageContents { files, has_scripts, archive_bytes })
    }
}
