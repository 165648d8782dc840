//! Lookups of files on the controller.

use super::{Lookup, LookupRequest};
use crate::files::planned::{self, PathLookup};
use crate::source::{Source, SourceLocation};
use crate::template::before_2_19::{self, Conversion, verbatim};
use crate::template::filters::text::paths::{self, glob};
use crate::template::filters::text::patterns::compile_pattern;
use crate::template::rendering::evaluate::evaluate_with;
use crate::template::scope::settings;
use crate::template::syntax::delimiters::Syntax;
use crate::template::values::convert::{text_of, to_data};
use crate::template::values::errors::{from_diagnostic, template_error};
use crate::template::values::{lazy_value, taint};
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[
    ("file", file),
    ("unvault", unvault),
    ("template", template),
    ("fileglob", fileglob),
    ("filetree", filetree),
    ("first_found", first_found),
];

/// Returns the absolute path as a value, which is how lookups return paths.
fn absolute_path_value(path: &Path) -> Value {
    Value::from(std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string())
}

/// Returns the candidate paths of the file `name` on the search path for `kind` (`files`,
/// `templates`, `vars`).
fn candidate_paths(request: &LookupRequest<'_>, name: &str, kind: &str) -> Vec<PathBuf> {
    let name = paths::expand_user(name);
    let directories = request.frame.search_path(kind);
    directories
        .iter()
        .map(|f| f.join(&name))
        .chain(Path::new(&name).is_absolute().then(|| PathBuf::from(&name)))
        .collect()
}

/// Returns the first existing file `name` on the search path for `kind`, or `None`.
///
/// # Errors
/// In a plan, if an earlier task may create the file.
pub(super) fn find_file(
    request: &LookupRequest<'_>,
    name: &str,
    kind: &str,
) -> Result<Option<PathBuf>, Error> {
    found_path(planned::first_existing(candidate_paths(request, name, kind), false))
}

/// Converts a search result to the path or `None`. A result that is unknown until apply becomes an
/// "unknown" error.
fn found_path(found: PathLookup) -> Result<Option<PathBuf>, Error> {
    match found {
        PathLookup::There(path) => Ok(Some(path)),
        PathLookup::Missing => Ok(None),
        PathLookup::Open(reason) => Err(taint::unknown_error(&reason)),
    }
}

/// Finds a file on the search path for `kind`, and returns its path and its text, decrypted if it
/// is vaulted.
pub(crate) fn read_text(
    request: &LookupRequest<'_>,
    name: &str,
    kind: &str,
) -> Result<(PathBuf, String), Error> {
    let (path, bytes) = read_bytes(request, name, kind)?;
    Ok((path, byte_text::decode_lossless(&bytes)))
}

/// Finds a file on the search path for `kind`, and returns its path and its bytes, decrypted if it
/// is vaulted. Secret content makes the result secret.
pub(crate) fn read_bytes(
    request: &LookupRequest<'_>,
    name: &str,
    kind: &str,
) -> Result<(PathBuf, Vec<u8>), Error> {
    let path =
        find_file(request, name, kind)?.ok_or_else(|| not_found_error(request, name, kind))?;
    if kind != "templates" {
        planned::require_unaffected(&path).map_err(|why| taint::unknown_error(&why))?;
    }
    let bytes = crate::files::inputs::read(&path)
        .map_err(|e| template_error(format!("cannot read {}: {e}", path.display())))?;
    if let Some(identity) = request.frame.engine().vault().digest_if_undecryptable(&path, &bytes) {
        return Err(taint::unknown_error(&identity.label()));
    }
    let decrypted = request
        .frame
        .engine()
        .vault()
        .decrypt_if_encrypted(&path, &bytes)
        .map_err(|d| from_diagnostic(*d))?;
    let holds_secret = matches!(planned::content(&path), Ok(Some((_, true))))
        || request.frame.engine().vault().is_secret_output_file(&path);
    if let Some(secret) = decrypted.as_deref().or(holds_secret.then_some(bytes.as_slice())) {
        let text = Value::str(byte_text::decode_lossless(secret));
        request.frame.engine().vault().record_secret(text.to_string().into());
        taint::record_secret(&lazy_value::LazyValue::Data(text));
    }
    Ok((path, decrypted.map_or(bytes, |decrypted| decrypted.to_vec())))
}

fn not_found_error(request: &LookupRequest<'_>, name: &str, kind: &str) -> Error {
    let directories = request.frame.search_path(kind);
    let error = crate::diagnostic::Diagnostic::new(
        crate::diagnostic::Kind::Template,
        format!("the file `{name}` was not found"),
    )
    .with_ansible_message(format!(
        "Unable to access the file '{name}': File not found: No such file or directory"
    ));
    from_diagnostic(if directories.is_empty() {
        error
    } else {
        error.note(format!("looked in {}", crate::files::format_path_list(&directories)))
    })
}

fn file(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let (strip_left, strip_right) = (request.flag("lstrip", false)?, request.flag("rstrip", true)?);
    let read = |name: String| {
        let (_, text) = read_text(request, &name, "files")?;
        let text = if strip_left { text.trim_start() } else { &text };
        Ok(Value::str(if strip_right { text.trim_end() } else { text }))
    };
    request.term_strings().map(read).collect()
}

/// Returns the full content of each file, decrypted if it is vaulted.
fn unvault(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    request
        .term_strings()
        .map(|name| Ok(Value::from(read_text(request, &name, "files")?.1)))
        .collect()
}

fn template(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let template_vars: indexmap::IndexMap<String, Value> = match request.option("template_vars")? {
        Some(Value::Map(m)) => m.iter().map(|(k, v)| (k.to_string(), v.clone())).collect(),
        _ => indexmap::IndexMap::new(),
    };
    let converts_data = request.flag("convert_data", true)?;
    let is_native = request.flag("jinja2_native", false)?;
    let mut out = Vec::new();
    for name in request.term_strings() {
        let (path, text) = read_text(request, &name, "templates")?;
        let mut variables = template_variables(request, &name, &path);
        variables.extend(template_vars.clone());
        let frame = request.frame.with_variables(variables);
        let mut syntax = Syntax::default();
        for option in [
            "variable_start_string",
            "variable_end_string",
            "comment_start_string",
            "comment_end_string",
            "trim_blocks",
            "lstrip_blocks",
        ] {
            if let Some(value) = request.string_option(option)? {
                syntax.set(option, &value);
            }
        }
        let (syntax, body, lines) = syntax.with_header(&text)?;
        let location = SourceLocation {
            source: Source::new(path, text.as_str()),
            line: 1,
            column: 1,
            length: 0,
        };
        let rendered = evaluate_with(
            &syntax,
            &syntax.normalize_newlines(body),
            &location,
            Some(lines),
            Conversion::for_lookup(&text, converts_data, is_native),
            &frame,
        )
        .map_err(|d| from_diagnostic(*d))?;
        out.push(if before_2_19::lookup_returns_text(converts_data, is_native) {
            to_data(&verbatim::mark(text_of(&rendered)?.into()))?
        } else {
            to_data(&rendered)?
        });
    }
    Ok(out)
}

/// Returns the variables that the `template` lookup adds for a file: `template_path`,
/// `template_fullpath`, `template_host`, `template_uid`, `template_mtime` and, unless it is defined, `ansible_managed`.
fn template_variables(
    request: &LookupRequest<'_>,
    name: &str,
    path: &Path,
) -> indexmap::IndexMap<String, Value> {
    let managed = || Value::from(settings::ansible_managed(name, path));
    let managed = request.frame.lookup("ansible_managed").is_none().then(managed);
    // A file that exists only in the plan will belong to this user.
    let metadata = path.metadata().ok();
    let uid = metadata.as_ref().map_or(rustix::process::geteuid().as_raw(), MetadataExt::uid);
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let path = absolute_path_value(path);
    let mut names: indexmap::IndexMap<String, Value> = ["template_path", "template_fullpath"]
        .into_iter()
        .map(|name| (name.to_owned(), path.clone()))
        .collect();
    names.insert("template_host".to_owned(), host.into());
    names.insert("template_uid".to_owned(), settings::user_name(uid).into());
    names.extend(metadata.map(|metadata| ("template_mtime".to_owned(), metadata.mtime().into())));
    names.extend(managed.map(|managed| ("ansible_managed".to_owned(), managed)));
    names
}

/// Returns the files that match a pattern once the planned changes are made.
fn planned_glob(pattern: &Path) -> Result<Vec<PathBuf>, Error> {
    let absolute_pattern = std::path::absolute(pattern).unwrap_or_else(|_| pattern.to_owned());
    let is_match =
        |path: &str| protocol::wildcard::matches_path(&absolute_pattern.to_string_lossy(), path);
    planned::glob_matches(pattern, glob(pattern), &is_match)
        .map_err(|reason| taint::unknown_error(&reason))
}

fn fileglob(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    // Asking for the search path also records that the controller's files are read, which absolute
    // patterns need too.
    let directories = request.frame.search_path("files");
    let mut out = Vec::new();
    for term in request.term_strings() {
        let term = paths::expand_user(&term);
        let found = match Path::new(&term).is_absolute() {
            true => planned_glob(Path::new(&term))?,
            false => {
                let found = directories
                    .iter()
                    .map(|directory| planned_glob(&directory.join(&term)))
                    .find(|found| !matches!(found, Ok(files) if files.is_empty()));
                found.transpose()?.unwrap_or_default()
            }
        };
        if let Some(step) = planned::opaque_step().filter(|_| found.is_empty()) {
            return Err(taint::unknown_error(&format!("{term}, which {step} may create")));
        }
        out.extend(found.iter().map(|p| absolute_path_value(p)));
    }
    Ok(out)
}

fn filetree(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let exclude = request.string_option("exclude")?.filter(|pattern| !pattern.is_empty());
    let exclude = exclude.map(|pattern| compile_pattern(&format!("^(?:{pattern})"), false, false));
    let exclude = exclude.transpose()?;
    let is_excluded = |name: &str| {
        exclude.as_ref().is_some_and(|pattern| pattern.is_match(name).unwrap_or(false))
    };
    let mut out = Vec::new();
    for name in request.term_strings() {
        if let Some(root) = find_file(request, &name, "files")? {
            planned::require_unaffected(&root).map_err(|why| taint::unknown_error(&why))?;
            walk_filetree(&root, &root, &is_excluded, &mut out)?;
        }
    }
    // If several trees have a path, the first tree wins.
    let mut seen = std::collections::HashSet::new();
    out.retain(|entry| seen.insert(entry.get("path").map(ToString::to_string)));
    Ok(out)
}

/// Appends a `filetree` entry to `out` for everything below `directory`, recursively, with paths
/// relative to `root`.
fn walk_filetree(
    root: &Path,
    directory: &Path,
    is_excluded: &dyn Fn(&str) -> bool,
    out: &mut Vec<Value>,
) -> Result<(), Error> {
    use std::os::unix::fs::MetadataExt;
    let read_error =
        |e: std::io::Error| template_error(format!("cannot read {}: {e}", directory.display()));
    let mut entries: Vec<PathBuf> =
        std::fs::read_dir(directory).map_err(read_error)?.flatten().map(|e| e.path()).collect();
    entries.retain(|path| !is_excluded(&path.file_name().unwrap_or_default().to_string_lossy()));
    entries.sort();
    for path in entries {
        let metadata = path.symlink_metadata().map_err(read_error)?;
        let state = match metadata.file_type() {
            t if t.is_dir() => "directory",
            t if t.is_symlink() => "link",
            _ => "file",
        };
        let relative = path.strip_prefix(root).unwrap_or(&path).display().to_string();
        out.push(Value::map([
            ("root", Value::from(format!("{}/", root.display()))),
            ("path", Value::from(relative)),
            ("state", Value::str(state)),
            (
                "src",
                match state {
                    "link" => Value::from(
                        std::fs::read_link(&path).map_err(read_error)?.display().to_string(),
                    ),
                    _ => Value::from(path.display().to_string()),
                },
            ),
            ("mode", Value::from(format!("0{:o}", metadata.mode() & 0o7777))),
            ("size", Value::from(metadata.size())),
            ("uid", Value::from(metadata.uid())),
            ("gid", Value::from(metadata.gid())),
            ("mtime", Value::Int(metadata.mtime())),
        ]));
        if state == "directory" {
            walk_filetree(root, &path, is_excluded, out)?;
        }
    }
    Ok(())
}

/// Splits an option (a string or a list of strings) into names at the separators in `separators`.
fn split_names(value: Option<&Value>, separators: &[char]) -> Vec<String> {
    match value {
        None | Some(Value::Null) => Vec::new(),
        Some(Value::List(l)) => l.iter().flat_map(|v| split_names(Some(v), separators)).collect(),
        Some(v) => v
            .to_string()
            .split(separators)
            .map(|s| s.trim().to_owned())
            .filter(|s| !s.is_empty())
            .collect(),
    }
}

fn first_found(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut skip = request.flag("skip", false)?;
    let mut candidates: Vec<PathBuf> = Vec::new();
    let mut add_candidates = |files: Vec<String>, paths: Vec<String>| match paths.is_empty() {
        true => candidates.extend(files.into_iter().map(PathBuf::from)),
        false => candidates
            .extend(paths.iter().flat_map(|p| files.iter().map(move |f| Path::new(p).join(f)))),
    };
    let files = |files: Option<&Value>| split_names(files, &[',', ';']);
    let directories = |directories: Option<&Value>| split_names(directories, &[',', ':', ';']);
    add_candidates(
        files(request.option("files")?.as_ref()),
        directories(request.option("paths")?.as_ref()),
    );
    let mut flat_terms = Vec::new();
    for term in &request.terms {
        match term {
            Value::List(l) => flat_terms.extend(l.iter().cloned()),
            other => flat_terms.push(other.clone()),
        }
    }
    for term in &flat_terms {
        match term.as_map() {
            None if !matches!(term, Value::Str(_)) => {
                let kind = term.python_type();
                return Err(template_error(format!(
                    "Invalid term supplied: a string, a mapping or a list of them is needed, not '{kind}'"
                )));
            }
            Some(map) => {
                skip |= map.get("skip").is_some_and(Value::truthy);
                add_candidates(files(map.get("files")), directories(map.get("paths")));
            }
            None => add_candidates(vec![term.to_string()], Vec::new()),
        }
    }
    let mut missing = Vec::new();
    for path in &candidates {
        for candidate in
            candidate_paths(request, &path.display().to_string(), request.role_subdirectory)
        {
            // A candidate that a task might create, but that no task mentions, does not stop the
            // search.
            match found_path(planned::lookup(&candidate, false))? {
                Some(found) => return Ok(vec![absolute_path_value(&found)]),
                None => missing.push(candidate),
            }
        }
    }
    if !skip {
        found_path(planned::first_existing(missing, false))?;
    }
    match skip {
        true => Ok(Vec::new()),
        false => {
            let list: Vec<String> = candidates.iter().map(|p| p.display().to_string()).collect();
            Err(from_diagnostic(
                crate::diagnostic::Diagnostic::new(
                    crate::diagnostic::Kind::Template,
                    "none of these files was found",
                )
                .with_ansible_message("No file was found when using first_found.")
                .note(list.join(", "))
                .hint("set `skip: true` to allow no match"),
            ))
        }
    }
}
