//! The package for Debian and its derivatives. See deb(5) and deb-control(5).

use crate::contents::{Contents, PackageFile, gzip};
use crate::{DESCRIPTION, LICENCE, Result, SUMMARY, VERSION, archive};

pub(crate) fn build(architecture: &str, contents: &Contents) -> Result<Vec<u8>> {
    let size = contents.items.iter().map(|item| item.bytes.len().div_ceil(1024)).sum::<usize>();
    let version = crate::version::for_distributions(VERSION);
    let control = format!(
        "Package: engine\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: engine\nInstalled-Size: {size}\nDepends: openssh-client\n\
         Section: admin\nPriority: optional\nDescription: {SUMMARY}\n {DESCRIPTION}\n It is licensed under {LICENCE}.\n"
    );
    let control =
        [PackageFile { path: "control".into(), mode: 0o644, bytes: control.into_bytes() }];
    let control = gzip(&archive::build_tar("", &control, contents.date)?)?;
    // Debian's zsh uses a different completions directory.
    let debian_path =
        |item: &PackageFile| item.path.replace("zsh/site-functions", "zsh/vendor-completions");
    let items: Vec<PackageFile> = contents
        .items
        .iter()
        .map(|item| PackageFile {
            path: debian_path(item),
            mode: item.mode,
            bytes: item.bytes.clone(),
        })
        .collect();
    let data = gzip(&archive::build_tar("usr", &items, contents.date)?)?;
    let mut package = b"!<arch>\n".to_vec();
    for (name, bytes) in
        [("debian-binary", &b"2.0\n"[..]), ("control.tar.gz", &control), ("data.tar.gz", &data)]
    {
        // Name, time, owner, group, mode and size, each padded to its width: ar(5).
        package.extend(
            format!(
                "{name:<16}{:<12}{:<6}{:<6}{:<8}{:<10}`\n",
                contents.date,
                0,
                0,
                100_644,
                bytes.len()
            )
            .bytes(),
        );
        package.extend(bytes);
        if bytes.len() % 2 == 1 {
            package.push(b'\n');
        }
    }
    Ok(package)
}
