//! Serialises members into an archive.

use super::create::OutputFormat;
use super::{Kind, Member};
use host::Host;
use host::files::content::large_content::{LargeContent, LargeContentWriter};
use host::files::display_path;
use protocol::outcome::{Failure, ModuleError};
use std::io::{Cursor, Write};

/// Builds an uncompressed tar archive.
pub(super) fn build_tar(members: &[&Member]) -> std::io::Result<LargeContent> {
    let mut builder = tar::Builder::new(LargeContentWriter::default());
    for member in members {
        let mut header = tar::Header::new_gnu();
        header.set_mode(if matches!(member.kind, Kind::Link(_)) { 0o777 } else { member.mode });
        header.set_mtime(member.modified.map_or(0, |seconds| seconds.max(0.0) as u64));
        if let Some(owner) = &member.owner {
            header.set_uid(owner.uid);
            header.set_gid(owner.gid);
            // Omit names that are too long for the format; the numeric IDs are enough.
            let _ = (header.set_username(&owner.user), header.set_groupname(&owner.group));
        }
        header.set_size(0);
        match &member.kind {
            Kind::File(content) => {
                header.set_size(content.len() as u64);
                builder.append_data(&mut header, &member.path, &**content)?;
            }
            Kind::Directory => {
                header.set_entry_type(tar::EntryType::Directory);
                // Add a trailing slash, as tar does for directories.
                builder.append_data(&mut header, member.path.join(""), std::io::empty())?;
            }
            Kind::Link(target) | Kind::Hard(target) => {
                header.set_entry_type(tar::EntryType::Symlink);
                builder.append_link(&mut header, &member.path, target)?;
            }
            // Only `unarchive` finds such members.
            Kind::Special(..) => {}
        }
    }
    builder.into_inner()?.finish()
}

/// Builds a zip archive.
pub(super) fn build_zip(members: &[&Member], host: &mut Host) -> Result<Vec<u8>, ModuleError> {
    let zone = host.time_zone();
    let pack_error = |e: zip::result::ZipError| ModuleError::failed(format!("cannot pack: {e}"));
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for member in members {
        let time = jiff::Timestamp::from_second(member.modified.unwrap_or(0.0) as i64);
        let time = zip::DateTime::try_from(zone.to_datetime(time.unwrap_or_default()));
        let options = zip::write::SimpleFileOptions::default()
            .compression_method(zip::CompressionMethod::Deflated)
            .unix_permissions(member.mode)
            // Zip cannot represent times before 1980.
            .last_modified_time(time.unwrap_or_default());
        let Some(name) = member.path.to_str() else {
            let failure = Failure::new(format!(
                "cannot pack {}: its name is not UTF-8, which zip archives require",
                display_path(&member.path)
            ));
            return Err(failure.hint("use another `format` to preserve such names").into());
        };
        match &member.kind {
            Kind::File(content) => {
                writer.start_file(name, options).map_err(pack_error)?;
                writer.write_all(content).map_err(|e| pack_error(e.into()))?;
            }
            Kind::Special(..) => {}
            Kind::Directory => writer.add_directory(name, options).map_err(pack_error)?,
            Kind::Link(target) | Kind::Hard(target) => {
                let Some(target) = target.to_str() else {
                    let member_name = display_path(&member.path);
                    return Err(ModuleError::failed(format!(
                        "cannot pack {member_name}: the name of its target is not UTF-8"
                    )));
                };
                writer
                    .add_symlink(name, target, options.unix_permissions(0o777))
                    .map_err(pack_error)?;
            }
        }
    }
    Ok(writer.finish().map_err(pack_error)?.into_inner())
}

/// Compresses the bytes with gzip, xz, zstd or bzip2; for the formats tar and zip, returns them
/// unchanged.
pub(super) fn compress(
    format: OutputFormat,
    uncompressed: LargeContent,
) -> Result<LargeContent, ModuleError> {
    let compress_error = |e: std::io::Error| ModuleError::failed(format!("cannot compress: {e}"));
    match format {
        OutputFormat::Gz => {
            let mut encoder = flate2::write::GzEncoder::new(
                LargeContentWriter::default(),
                flate2::Compression::default(),
            );
            encoder.write_all(&uncompressed).map_err(compress_error)?;
            encoder.finish().and_then(LargeContentWriter::finish).map_err(compress_error)
        }
        OutputFormat::Xz => {
            let options = lzma_rust2::XzOptions::with_preset(6);
            let mut encoder = lzma_rust2::XzWriter::new(LargeContentWriter::default(), options)
                .map_err(compress_error)?;
            encoder.write_all(&uncompressed).map_err(compress_error)?;
            encoder.finish().and_then(LargeContentWriter::finish).map_err(compress_error)
        }
        OutputFormat::Zstd => {
            let mut packed = LargeContentWriter::default();
            zstd::stream::copy_encode(
                &uncompressed[..],
                &mut packed,
                zstd::DEFAULT_COMPRESSION_LEVEL,
            )
            .map_err(compress_error)?;
            packed.finish().map_err(compress_error)
        }
        OutputFormat::Bz2 => {
            let level = bzip2::Compression::best();
            let encoder = bzip2::read::BzEncoder::new(&uncompressed[..], level);
            LargeContent::read(encoder).map_err(compress_error)
        }
        OutputFormat::Tar | OutputFormat::Zip => Ok(uncompressed),
    }
}
