//! A Python wheel, so that pip, uv and pipx can install the binary:
//! <https://packaging.python.org/specifications/binary-distribution-format/>.

use crate::contents::{Contents, PackageFile};
use crate::version::for_python;
use crate::{LICENCE, Result, SUMMARY, VERSION};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use sha2::{Digest, Sha256};
use std::io::{Cursor, Write};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipWriter};

/// Returns the wheel's file name, which includes its platform tags.
pub(crate) fn file_name(platform: &str) -> Result<String> {
    Ok(format!("engine-{}-py3-none-{platform}.whl", for_python(VERSION)?))
}

pub(crate) fn build(platform: &str, contents: &Contents) -> Result<Vec<u8>> {
    let version = for_python(VERSION)?;
    let tags: String =
        platform.split('.').map(|platform| format!("Tag: py3-none-{platform}\n")).collect();
    let metadata = format!(
        "Metadata-Version: 2.4\nName: engine\nVersion: {version}\nSummary: {SUMMARY}\nLicense-Expression: {LICENCE}\nRequires-Python: >=3.7\n"
    );
    let dist_info_file = |file: &str, text: String| PackageFile {
        path: format!("engine-{version}.dist-info/{file}"),
        mode: 0o644,
        bytes: text.into_bytes(),
    };
    let mut items = Vec::new();
    for item in &contents.items {
        // Executables go in the environment's scripts directory, and everything else under its
        // prefix.
        let path = match item.path.strip_prefix("bin/") {
            Some(name) => format!("engine-{version}.data/scripts/{name}"),
            None => format!("engine-{version}.data/data/{}", item.path),
        };
        items.push(PackageFile { path, mode: item.mode, bytes: item.bytes.clone() });
    }
    items.push(dist_info_file("METADATA", metadata));
    items.push(dist_info_file(
        "WHEEL",
        format!("Wheel-Version: 1.0\nGenerator: engine\nRoot-Is-Purelib: false\n{tags}"),
    ));
    let record = format!("engine-{version}.dist-info/RECORD");
    let mut lines: String = items
        .iter()
        .map(|item| {
            format!(
                "{},sha256={},{}\n",
                item.path,
                BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(&item.bytes)),
                item.bytes.len()
            )
        })
        .collect();
    lines.push_str(&format!("{record},,\n"));
    items.push(PackageFile { path: record, mode: 0o644, bytes: lines.into_bytes() });

    let mut wheel = ZipWriter::new(Cursor::new(Vec::new()));
    for item in &items {
        // ZIP timestamps start in 1980 and have no time zone, so every file gets that earliest
        // date.
        let options = SimpleFileOptions::default()
            .compression_method(CompressionMethod::Deflated)
            .last_modified_time(DateTime::default());
        wheel.start_file(&*item.path, options.unix_permissions(item.mode))?;
        wheel.write_all(&item.bytes)?;
    }
    Ok(wheel.finish()?.into_inner())
}
