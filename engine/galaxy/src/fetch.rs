//! Fetches archives from the sources that requirements name: web servers, repositories, files and
//! directories.

use super::archive::{self, MAX_ARCHIVE_BYTES, files_below};
use super::manifest;
use super::servers::Server;
use host::clients::http::{Request, without_credentials};
use host::files::content::large_content::LargeContent;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::output;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Downloads an archive, or reads it from a `file://` URL. The credentials of `server` are sent
/// only if the URL is on that server.
///
/// # Errors
/// Fails if the server cannot be reached or does not respond with status 200.
pub fn download(url: &str, server: &Server) -> Result<LargeContent> {
    let display_url = without_credentials(url);
    if let Some(path) = url.strip_prefix("file://") {
        return read_archive(Path::new(path));
    }
    let request = server.build_request(url)?;
    // Large archives take longer than API responses.
    let request = Request {
        timeout: request.timeout * 10,
        idle_timeout: request.timeout,
        limit: MAX_ARCHIVE_BYTES,
        decompress: false,
        use_netrc: true,
        ..request
    };
    let response = server.send_with_retries(&request).map_err(|why| {
        Box::new(Diagnostic::new(
            Kind::System,
            format!("{display_url} cannot be downloaded: {why}"),
        ))
    })?;
    match response.status {
        Some(200) => Ok(response.body),
        status => {
            let error_text = format!(
                "{display_url} cannot be downloaded: the server responded with {} {}",
                status.unwrap_or_default(),
                response.reason
            );
            let error = Diagnostic::input(error_text);
            Err(Box::new(match status {
                Some(404) => {
                    error.hint("check the version; the tag, release or file may have been removed")
                }
                Some(401 | 403) => error.hint("put credentials for the server in `~/.netrc`"),
                _ => error,
            }))
        }
    }
}

/// Reads a local archive.
///
/// # Errors
/// Fails if the file cannot be read or is too large.
pub fn read_archive(path: &Path) -> Result<LargeContent> {
    let read_error = |error: &std::io::Error| language::files::file_read_error(path, error);
    let file = std::fs::File::open(path).map_err(|error| read_error(&error))?;
    let length = file.metadata().map_err(|error| read_error(&error))?.len();
    if length > MAX_ARCHIVE_BYTES {
        return Err(Box::new(Diagnostic::input(format!(
            "`{}` is larger than {} GiB",
            path.display(),
            MAX_ARCHIVE_BYTES >> 30
        ))));
    }
    LargeContent::read(file).map_err(|error| read_error(&error))
}

/// Packs the directory of a role, or of a collection that is already built, into an archive.
///
/// # Errors
/// Fails if a file cannot be read.
pub(crate) fn pack_directory(directory: &Path) -> Result<LargeContent> {
    let files = files_below(directory, &|_| false)
        .map_err(|error| language::files::file_read_error(directory, &error))?;
    archive::pack(&files, &[]).map(LargeContent::from)
}

/// Packs the collection in a directory, or the collections in its subdirectories.
///
/// # Errors
/// Fails if no collection is found.
pub(crate) fn pack_collections(directory: &Path, subdirs_only: bool) -> Result<Vec<LargeContent>> {
    let pack_collection = |directory: &Path| -> Result<Option<LargeContent>> {
        if directory.join("MANIFEST.json").is_file() {
            return pack_directory(directory).map(Some);
        }
        let Some(mut info) = manifest::read_galaxy_metadata(directory)? else { return Ok(None) };
        // Sources may have no version until they are released.
        info.version.get_or_insert_with(|| "0.0.0".into());
        manifest::build(directory, &info).map(|bytes| Some(bytes.into()))
    };
    if let Some(packed) = if subdirs_only { None } else { pack_collection(directory)? } {
        return Ok(vec![packed]);
    }
    let entries = std::fs::read_dir(directory)
        .map_err(|error| language::files::file_read_error(directory, &error))?;
    let mut subdirs: Vec<PathBuf> =
        entries.flatten().map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    subdirs.sort();
    let packed: Vec<LargeContent> = subdirs
        .iter()
        .map(|directory| pack_collection(directory))
        .collect::<Result<Vec<_>>>()?
        .into_iter()
        .flatten()
        .collect();
    if packed.is_empty() {
        let error =
            Diagnostic::input(format!("there is no collection in `{}`", directory.display()));
        return Err(Box::new(
            error.hint("a collection has a `galaxy.yml`, or a `MANIFEST.json` once it is built"),
        ));
    }
    Ok(packed)
}

/// A repository at one commit.
#[derive(Debug)]
pub struct Checkout {
    /// The full commit ID.
    pub commit: String,
    /// An archive of its files.
    pub archive: LargeContent,
}

/// Fetches a git repository at a tag, branch or commit, or at its default branch if `version` is
/// `None`.
///
/// # Errors
/// Fails if the repository or version does not exist, or if git would parse an argument as an
/// option.
pub fn git(url: &str, version: Option<&str>, directory: Option<&str>) -> Result<Checkout> {
    let display_url = without_credentials(url);
    let subdir = directory.unwrap_or_default();
    for argument in [url, version.unwrap_or_default(), subdir] {
        if argument.starts_with('-') {
            return Err(Box::new(Diagnostic::input(format!(
                "`{argument}` begins with a dash: git would parse it as an option"
            ))));
        }
    }
    let temp_dir = tempfile::tempdir().map_err(|error| {
        Box::new(Diagnostic::new(
            Kind::System,
            format!("cannot create a directory for git: {error}"),
        ))
    })?;
    let git = |args: &[&str]| run("git", args, temp_dir.path());
    let git_error = |error_text: String| {
        let error = Diagnostic::input(format!(
            "git cannot fetch {}{display_url}",
            version.map(|version| format!("`{version}` of ")).unwrap_or_default()
        ));
        Box::new(error.note(error_text).hint("check that `git ls-remote` works with this URL. The version must be a tag, branch or commit"))
    };
    git(&["init", "--quiet", "--bare", "."])?.map_err(git_error)?;
    // Make a local path absolute, because git runs in a different directory.
    let absolute_url = if url.contains(':') {
        url.into()
    } else {
        std::path::absolute(url).unwrap_or_else(|_| url.into())
    };
    let url = absolute_url.to_str().unwrap_or(url);
    let revision = version.unwrap_or("HEAD");
    // Try a shallow fetch first, and fall back to a full fetch for servers that do not allow
    // fetching a single commit.
    let name = match git(&["fetch", "--quiet", "--depth=1", "--no-tags", "--", url, revision])? {
        Ok(_) => "FETCH_HEAD",
        Err(error_text) => {
            let mut args = vec![
                "fetch",
                "--quiet",
                "--",
                url,
                "+refs/heads/*:refs/heads/*",
                "+refs/tags/*:refs/tags/*",
            ];
            // Provide the names that a clone would have, such as `origin/main`.
            args.push("+refs/heads/*:refs/remotes/origin/*");
            args.extend((revision == "HEAD").then_some("+HEAD:refs/default"));
            git(&args)?.map_err(|_| git_error(error_text.clone()))?;
            if revision == "HEAD" { "refs/default" } else { revision }
        }
    };
    let commit = git(&["rev-parse", "--verify", "--quiet", &format!("{name}^{{commit}}")])?;
    let commit = commit.map_err(|_| git_error("it has no such tag, branch or commit".into()))?;
    let commit = String::from_utf8_lossy(&commit).trim().to_owned();
    let tree = if subdir.is_empty() { commit.clone() } else { format!("{commit}:{subdir}") };
    let packed = temp_dir.path().join("packed.tar");
    let output_flag = format!("--output={}", packed.display());
    git(&["archive", "--format=tar", &output_flag, &tree])?.map_err(git_error)?;
    Ok(Checkout { commit, archive: read_archive(&packed)? })
}

/// Fetches a Mercurial repository at `version`, or at the `default` branch.
///
/// # Errors
/// The same as for [`git`].
pub(crate) fn mercurial(url: &str, version: Option<&str>) -> Result<Checkout> {
    let version = version.unwrap_or("default");
    if url.starts_with('-') || version.starts_with('-') {
        return Err(Box::new(Diagnostic::input(format!(
            "`{}` or `{version}` begins with a dash: hg would parse it as an option",
            without_credentials(url)
        ))));
    }
    let temp_dir = tempfile::tempdir().map_err(|error| {
        Box::new(Diagnostic::new(
            Kind::System,
            format!("cannot create a directory for hg: {error}"),
        ))
    })?;
    let absolute_url = if url.contains(':') {
        url.into()
    } else {
        std::path::absolute(url).unwrap_or_else(|_| url.into())
    };
    let url = absolute_url.to_str().unwrap_or(url);
    let hg_error = |error_text: String| {
        Box::new(
            Diagnostic::input(format!(
                "hg cannot fetch `{version}` of {}",
                without_credentials(url)
            ))
            .note(error_text),
        )
    };
    let hg = |args: &[&str]| run("hg", args, temp_dir.path());
    hg(&["clone", "--quiet", "--noupdate", "--", url, "clone"])?.map_err(hg_error)?;
    let commit = hg(&["--cwd", "clone", "log", "--template", "{node}", "--rev", version])?
        .map_err(hg_error)?;
    hg(&["--cwd", "clone", "archive", "--rev", version, "--type", "tar", "../packed.tar"])?
        .map_err(hg_error)?;
    Ok(Checkout {
        commit: String::from_utf8_lossy(&commit).trim().to_owned(),
        archive: read_archive(&temp_dir.path().join("packed.tar"))?,
    })
}

/// Runs a program non-interactively in `directory`. The inner result is its stdout, or its stderr
/// if it fails. The outer error means that it could not be started.
fn run(program: &str, args: &[&str], directory: &Path) -> Result<Result<Vec<u8>, String>> {
    let mut command = Command::new(program);
    command
        .args(args)
        .current_dir(directory)
        .stdin(std::process::Stdio::null())
        .env("GIT_TERMINAL_PROMPT", "0")
        .env("HGPLAIN", "1");
    // These variables would point git at an enclosing repository, for example when run from a git
    // hook.
    for name in ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_PREFIX"] {
        command.env_remove(name);
    }
    let output = output::capture(&mut command, program).map_err(|error| {
        let error = Diagnostic::new(Kind::System, format!("`{program}` cannot be run: {error}"));
        Box::new(
            error.hint(format!(
                "install {program} on this machine; it is needed to fetch a requirement from a repository"
            )),
        )
    })?;
    let error_text = || String::from_utf8_lossy(&output.stderr).trim().to_owned();
    Ok(if output.status.success() { Ok(output.stdout) } else { Err(error_text()) })
}

/// Unpacks a repository archive and builds the collections in it.
///
/// # Errors
/// Fails if it contains no collection.
pub(crate) fn build_collections(sources: &LargeContent) -> Result<Vec<LargeContent>> {
    let unpack_error = |why: String| {
        Box::new(Diagnostic::input(format!("the repository cannot be unpacked: {why}")))
    };
    let temp_dir = tempfile::tempdir().map_err(|error| unpack_error(error.to_string()))?;
    archive::Tree::read(sources)
        .and_then(|tree| tree.unpack(sources, temp_dir.path()))
        .map_err(unpack_error)?;
    pack_collections(temp_dir.path(), false).map_err(|mut error| {
        error.summary =
            error.summary.replace(&temp_dir.path().display().to_string(), "the repository");
        error
    })
}
