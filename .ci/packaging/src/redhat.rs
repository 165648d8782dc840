//! The RPM package for Red Hat, Fedora, SUSE and related systems.

use crate::contents::Contents;
use crate::{DESCRIPTION, LICENCE, Result, SUMMARY, VERSION};
use rpm::{BuildConfig, CompressionWithLevel, Dependency, FileOptions, PackageBuilder};

pub(crate) fn build(architecture: &str, contents: &Contents) -> Result<Vec<u8>> {
    let version = crate::version::for_distributions(VERSION);
    let mut package = PackageBuilder::new("engine", &version, LICENCE, architecture, SUMMARY);
    // Unlike zstd, xz works on RHEL 7.
    package.using_config(
        BuildConfig::v4().compression(CompressionWithLevel::Xz(6)).source_date(contents.date),
    );
    package.build_host("localhost");
    package.description(DESCRIPTION);
    // Depend on the path, because Red Hat and SUSE give the package different names.
    package.requires(Dependency::any("/usr/bin/ssh"));
    for item in &contents.items {
        let mode = u16::try_from(item.mode)?;
        package.with_file_contents(
            item.bytes.clone(),
            FileOptions::new(format!("/usr/{}", item.path)).permissions(mode),
        )?;
    }
    let mut bytes = Vec::new();
    package.build()?.write(&mut bytes)?;
    Ok(bytes)
}
