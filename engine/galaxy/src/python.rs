//! Installs ansible-core and the packages that it needs, for a project's Python modules and
//! plugins. They are unpacked from wheels next to the collections. Neither pip nor Python runs.

mod import_scan;
mod index;

use super::cache::{self, Cache};
use host::files::content::large_content::LargeContent;
pub use import_scan::imports_ansible;
use language::collections::installed::PYTHON_PACKAGES_DIR;
use language::core_version;
use language::diagnostic::{Diagnostic, Kind, Result};
use serde::{Deserialize, Serialize};
use std::fs;
use std::io::{self, Cursor};
use std::path::Path;

/// The package index that is used unless another is configured.
pub const DEFAULT_INDEX: &str = "https://pypi.org/simple";

/// The file that lists the wheels in an installation.
const WHEEL_LIST_FILE: &str = "wheels.txt";

/// The tags of the wheels that are not portable. Only their Python files are unpacked, which work
/// without the compiled accelerators on any platform.
const BINARY_TAGS: &str =
    "cp312-cp312-manylinux2014_x86_64.manylinux_2_17_x86_64.manylinux_2_28_x86_64";
const PORTABLE_TAGS: &str = "py3-none-any";

/// The version and SHA-256 of the ansible-core wheel of each supported release series.
const CORE_WHEELS: [[&str; 2]; 7] = [
    ["2.16.20", "7a6fcaba5fbc002013ddbd2053f35c5b1b03aa7fb9e9cec55b620dc61e560158"],
    ["2.17.14", "34a49582a57c2f2af17ede2cefd3b3602a2d55d22089f3928570d52030cafa35"],
    ["2.18.19", "00f53c10d97ce001f6e49857820901b3e8d2f234cb9f5fd9fdf8092c14109fa0"],
    ["2.19.15", "076385c72c2a9f721b9f293e9c3cfac8106d7e130d17aadce6952634db50ffff"],
    ["2.20.10", "2c7a88ff9bf36a9cfb3bc3838fa6222ea54feedf7f7d94ef9a2ae7591345bfdc"],
    ["2.21.5", "08886f9f3e23d129aa98a01271c4a47833516e1cb7c737a246788cb474f41222"],
    ["2.22.1", "12faa3d9d61e4334bc8b38be6bb896196feafd240778c119f31e901329a79b59"],
];

/// The name, version, tags and SHA-256 of the other wheels that a new lock file gets.
const DEPENDENCY_WHEELS: [[&str; 4]; 4] = [
    [
        "jinja2",
        "3.1.6",
        PORTABLE_TAGS,
        "85ece4451f492d0c13c5dd7c13a64681a86afae63a5f347908daf103ce6d2f67",
    ],
    [
        "markupsafe",
        "3.0.4",
        BINARY_TAGS,
        "8e124f974786f831d6043728e38296969d3579db8896fe004682f5758e613581",
    ],
    [
        "packaging",
        "26.3",
        PORTABLE_TAGS,
        "d7193f7c8e4e93f444fde0262bf90af30e16fa0ad0ad44cb553c87339b23cd1c",
    ],
    [
        "pyyaml",
        "6.0.5",
        BINARY_TAGS,
        "16aa9de7f6e3f71936a4bd131b00fe968a35c5964ae7a2af6395c69686860426",
    ],
];

/// One locked Python package.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wheel {
    /// The package's normalised name.
    pub name: String,
    /// Its version.
    pub version: String,
    /// The wheel's file name.
    pub file: String,
    /// The wheel's digest, as `sha256:HEX`.
    pub archive: String,
}

impl Wheel {
    /// Returns the wheels that this version of `engine` pins for the project's ansible-core version.
    pub fn defaults() -> Vec<Wheel> {
        let wheel = |[name, version, tags, sha256]: [&str; 4]| Wheel {
            name: name.to_owned(),
            version: version.to_owned(),
            file: format!("{}-{version}-{tags}.whl", name.replace('-', "_")),
            archive: format!("sha256:{sha256}"),
        };
        let core = CORE_WHEELS
            .into_iter()
            .find(|[version, _]| core_version::current().has_series_of(version))
            .map(|[version, sha256]| ["ansible-core", version, PORTABLE_TAGS, sha256]);
        core.into_iter().chain(DEPENDENCY_WHEELS).map(wheel).collect()
    }

    /// Returns true if the names are safe to use in paths and URLs.
    pub(crate) fn has_safe_names(&self) -> bool {
        [&self.name, &self.file].iter().all(|name| {
            name.starts_with(|c: char| c.is_ascii_alphanumeric())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-+".contains(c))
        })
    }
}

/// Returns true if exactly these wheels are installed in a collections directory.
pub fn is_installed(wheels: &[Wheel], target: &Path) -> bool {
    fs::read_to_string(target.join(PYTHON_PACKAGES_DIR).join(WHEEL_LIST_FILE))
        .is_ok_and(|text| text == wheel_list(wheels))
}

/// Returns the content of `WHEEL_LIST_FILE`: one line per wheel, with its digest and file name.
fn wheel_list(wheels: &[Wheel]) -> String {
    wheels.iter().map(|wheel| format!("{} {}\n", wheel.archive, wheel.file)).collect()
}

/// Installs wheels in the collections directory `target`, replacing the previous ones. Those that
/// are not cached come from `index`: the URL of a package index, or a directory of wheels.
/// `progress` receives the name of each package that is fetched.
///
/// # Errors
/// Kind `Input` if a wheel does not match its digest, and kind `System` if one is unavailable or
/// cannot be unpacked. The previous installation then remains.
pub fn install(
    wheels: &[Wheel],
    target: &Path,
    index: &str,
    cache: &Cache,
    progress: &dyn Fn(&str),
) -> Result<()> {
    let cached = |wheel: &Wheel| {
        cache.get(&wheel.archive).filter(|bytes| cache::key_of(bytes) == wheel.archive)
    };
    let mut archives = Vec::new();
    for (index_of_wheel, wheel) in wheels.iter().enumerate() {
        if let Some(bytes) = cached(wheel) {
            archives.push(bytes);
            continue;
        }
        progress(&wheel.name);
        let bytes = index::fetch(index, wheel).map_err(|why| {
            unavailable_error(
                wheels[index_of_wheel..].iter().filter(|wheel| cached(wheel).is_none()),
                why,
            )
        })?;
        if cache::key_of(&bytes) != wheel.archive {
            let error = Diagnostic::input(format!(
                "`{}` does not match its pinned digest, {}",
                wheel.file, wheel.archive
            ));
            return Err(Box::new(error.hint(
                "the download may be damaged, or tampered with: try again, then contact the administrator of the package index",
            )));
        }
        cache.store(&[wheel.archive.as_str()], &bytes);
        archives.push(bytes);
    }
    replace_installation(target, &archives, &wheel_list(wheels)).map_err(|error| {
        let path = target.join(PYTHON_PACKAGES_DIR);
        let summary = format!("cannot unpack ansible-core into `{}`: {error}", path.display());
        Box::new(Diagnostic::new(Kind::System, summary))
    })
}

/// Returns the error that lists the missing wheels.
fn unavailable_error<'a>(missing: impl Iterator<Item = &'a Wheel>, why: String) -> Box<Diagnostic> {
    let summary = "cannot fetch ansible-core, which many Python modules and plugins need";
    let error = missing.fold(Diagnostic::new(Kind::System, summary).note(why), |error, wheel| {
        error.note(format!("missing: {}", wheel.file))
    });
    Box::new(error.hint(
        "set `ENGINE_PYTHON_INDEX` to a package index that you can reach, to a directory with these files, or to `off`",
    ))
}

/// Unpacks the wheels next to the installation, then swaps the two.
fn replace_installation(
    target: &Path,
    archives: &[LargeContent],
    wheel_list_text: &str,
) -> io::Result<()> {
    let installation = target.join(PYTHON_PACKAGES_DIR);
    if installation.exists() && !installation.join(WHEEL_LIST_FILE).exists() {
        return Err(io::Error::other("it exists, and `engine install` did not create it"));
    }
    fs::create_dir_all(target)?;
    let staging = tempfile::Builder::new().prefix(".engine-").tempdir_in(target)?;
    let (new, old) = (staging.path().join("new"), staging.path().join("old"));
    fs::create_dir(&new)?;
    archives.iter().try_for_each(|archive| unpack(archive, &new))?;
    fs::write(new.join(".gitignore"), "*\n")?;
    fs::write(new.join(WHEEL_LIST_FILE), wheel_list_text)?;
    if installation.exists() {
        fs::rename(&installation, old)?;
    }
    fs::rename(new, installation)
}

/// Unpacks a wheel, except for compiled extensions and `ansible-test`.
fn unpack(wheel: &[u8], destination: &Path) -> io::Result<()> {
    let mut archive = zip::ZipArchive::new(Cursor::new(wheel))?;
    for number in 0..archive.len() {
        let mut file = archive.by_index(number)?;
        let name = file
            .enclosed_name()
            .ok_or_else(|| io::Error::other("a path in a wheel points outside the wheel"))?;
        let is_compiled = name.extension().is_some_and(|extension| extension == "so");
        if file.is_dir() || is_compiled || name.starts_with("ansible_test") {
            continue;
        }
        let path = destination.join(name);
        fs::create_dir_all(path.parent().unwrap_or(destination))?;
        io::copy(&mut file, &mut fs::File::create(&path)?)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pinned_ansible_core_is_the_version_that_engine_follows() {
        let wheels = Wheel::defaults();
        assert_eq!(wheels[0].version, language::ANSIBLE_CORE_VERSION);
        assert_eq!(wheels[0].file, format!("ansible_core-{}-py3-none-any.whl", wheels[0].version));
        assert!(wheels.iter().all(Wheel::has_safe_names));
        assert_eq!(
            CORE_WHEELS.map(|[version, _]| version.to_owned()),
            core_version::RELEASES.map(|release| release.to_string())
        );
    }
}
