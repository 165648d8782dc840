//! The image cache. A file is named after its digest, and gets that name only once it is verified.

use crate::disks::Header;
use crate::error::{io_error, system_error};
use crate::progress::Progress;
use crate::state::{create_private_directory, write_private};
use crate::{download, interrupt, resources};
use formats::digest;
use host::clients::http::without_credentials;
use language::diagnostic::{Diagnostic, Result};
use std::fs::{self, File, Permissions, TryLockError};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A cloud image and the way to verify it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Image {
    pub(crate) location: Location,
    /// `sha256` or `sha512`.
    pub(crate) algorithm: &'static str,
    pub(crate) checksum: Checksum,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Location {
    Url(String),
    Path(PathBuf),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Checksum {
    /// A digest in lowercase hex.
    Digest(String),
    /// The URL of a file that lists digests by file name.
    File(String),
}

/// Omits a URL's credentials and query, which can contain secrets.
impl std::fmt::Display for Location {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Location::Url(url) => {
                f.write_str(without_credentials(url).split(['?', '#']).next().unwrap_or_default())
            }
            Location::Path(path) => write!(f, "{}", path.display()),
        }
    }
}

impl Location {
    fn file_name(&self) -> String {
        self.to_string().rsplit('/').next().unwrap_or_default().to_owned()
    }
}

pub(crate) fn is_digest(algorithm: &str, text: &str) -> bool {
    let length = if algorithm == "sha512" { 128 } else { 64 };
    text.len() == length && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Finds a file's digest in the output of `sha256sum` or `sha512sum`, in GNU or BSD style.
pub(crate) fn listed_digest(list: &str, algorithm: &str, file: &str) -> Option<String> {
    list.lines().find_map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (digest, name) = match words[..] {
            [digest, name] => (digest, name.trim_start_matches('*')),
            [_, name, "=", digest] => (digest, name.trim_matches(['(', ')'])),
            _ => return None,
        };
        (name.trim_start_matches("./") == file && is_digest(algorithm, digest))
            .then(|| digest.to_ascii_lowercase())
    })
}

/// A directory of verified images.
pub(crate) struct Cache {
    pub(crate) directory: PathBuf,
}

impl Cache {
    pub(crate) fn of_user() -> Result<Cache> {
        let base = language::files::user_cache_dir().ok_or_else(|| {
            Box::new(
                system_error("there is no directory for images")
                    .hint("set `HOME` or `XDG_CACHE_HOME`"),
            )
        })?;
        Ok(Cache { directory: base.join("images") })
    }

    /// Returns the path of a verified copy of the image, and fetches it unless it is cached.
    pub(crate) fn get(&self, image: &Image, progress: &Progress) -> Result<PathBuf> {
        create_private_directory(&self.directory)?;
        let url = match &image.checksum {
            Checksum::Digest(digest) => return self.get_by_digest(image, digest, progress),
            Checksum::File(url) => url,
        };
        let id = digest::content_hash(format!("{} {url}", image.location).as_bytes());
        let last_digest_file = self.directory.join(format!("latest-{}", &id[..16]));
        let list = match download::text(url) {
            Ok(list) => list,
            Err(error) => {
                // Working offline is possible with the image that was verified last.
                let last =
                    fs::read_to_string(&last_digest_file).map(|digest| self.path(image, &digest));
                let Some(path) = last.ok().filter(|path| path.is_file()) else { return Err(error) };
                progress.warn(&(*error).note("the cached image is used, which may be out of date"));
                return Ok(path);
            }
        };
        let name = image.location.file_name();
        let digest = listed_digest(&list, image.algorithm, &name).ok_or_else(|| {
            let url = without_credentials(url);
            Box::new(Diagnostic::input(format!(
                "{url} has no {} checksum for `{name}`",
                image.algorithm
            )))
        })?;
        let path = self.get_by_digest(image, &digest, progress)?;
        write_private(&last_digest_file, &digest)?;
        Ok(path)
    }

    fn path(&self, image: &Image, digest: &str) -> PathBuf {
        self.directory.join(format!("{}-{digest}", image.algorithm))
    }

    /// Returns the path of the cached image with this digest, fetching and verifying it if needed.
    fn get_by_digest(&self, image: &Image, digest: &str, progress: &Progress) -> Result<PathBuf> {
        let path = self.path(image, digest);
        if path.is_file() {
            return Ok(path);
        }
        let _lock = self.lock(progress)?;
        if path.is_file() {
            return Ok(path);
        }
        // The name is fixed, so that the next download replaces the remains of a killed one.
        let partial = self.directory.join("partial");
        let stored = self.fetch(image, digest, &partial, progress).and_then(|()| {
            fs::rename(&partial, &path)
                .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o400)))
                .map_err(io_error("create", &path))
        });
        if stored.is_err()
            && let Err(error) = fs::remove_file(&partial)
        {
            tracing::debug!(%error, "cannot remove the partial image");
        }
        stored.map(|()| path)
    }

    /// Waits until no other process is adding an image.
    fn lock(&self, progress: &Progress) -> Result<File> {
        let file = File::open(&self.directory).map_err(io_error("open", &self.directory))?;
        let mut is_announced = false;
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(file),
                Err(TryLockError::Error(error)) => {
                    return Err(io_error("lock", &self.directory)(error));
                }
                Err(TryLockError::WouldBlock) if is_announced => {}
                Err(TryLockError::WouldBlock) => {
                    progress.println("Waiting for another process that is downloading an image");
                    is_announced = true;
                }
            }
            interrupt::check()?;
            std::thread::sleep(LOCK_POLL_INTERVAL);
        }
    }

    /// Writes the image to `partial` and verifies that copy.
    fn fetch(
        &self,
        image: &Image,
        expected: &str,
        partial: &Path,
        progress: &Progress,
    ) -> Result<()> {
        let (name, algorithm) = (image.location.file_name(), image.algorithm);
        let mut file = File::create(partial).map_err(io_error("create", partial))?;
        match &image.location {
            Location::Url(url) => {
                progress.println(&format!("Downloading {}", image.location));
                progress.set_status(&format!("downloading {name}"));
                download::image(url, &name, &mut file, &self.directory, progress)?;
            }
            Location::Path(path) => {
                let mut source = File::open(path).map_err(io_error("read the image", path))?;
                let bytes = source.metadata().map_err(io_error("read the image", path))?.len();
                resources::check_disk(&self.directory, bytes)?;
                progress.set_status(&format!("copying {name}"));
                std::io::copy(&mut source, &mut file).map_err(io_error("copy the image", path))?;
            }
        }
        file.sync_all().map_err(io_error("write", partial))?;
        progress.set_status(&format!("verifying {name}"));
        let actual = File::open(partial)
            .and_then(|file| digest::compute(file, &[algorithm]))
            .map_err(io_error("read", partial))?
            .concat();
        if actual != expected {
            let error =
                Diagnostic::input(format!("the image `{}` has the wrong checksum", image.location))
                    .note(format!("expected {algorithm}:{expected}"))
                    .note(format!("received {algorithm}:{actual}"));
            return Err(Box::new(error.hint(match image.checksum {
                Checksum::Digest(_) => {
                    "compare `checksum` with the publisher's; the image was not used"
                }
                Checksum::File(_) => {
                    "a mirror may be out of date, so try again later; the image was not used"
                }
            })));
        }
        Header::read(partial)?.check(&name)
    }
}
