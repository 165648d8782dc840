//! Reads source files and builds diagnostics for files that cannot be read.

use super::{encrypted, inputs};
use crate::diagnostic::{Diagnostic, Result};
use crate::source::{Source, SourceLocation};
use std::path::{Path, PathBuf};
use std::{fs, io};

impl Source {
    /// Reads a file.
    ///
    /// # Errors
    /// The file is missing, a directory, unreadable or not valid text. The message includes the
    /// path.
    pub fn read(path: impl AsRef<Path>) -> Result<Source> {
        let path = path.as_ref();
        Source::decode(path, inputs::read(path).map_err(|e| file_read_error(path, &e))?)
    }
    /// Decodes a file's bytes as UTF-8, or as UTF-16 if they start with a byte-order mark.
    ///
    /// # Errors
    /// The bytes are not valid text. The message points at the first invalid byte.
    pub fn decode(path: &Path, bytes: Vec<u8>) -> Result<Source> {
        if let Some(identity) = encrypted::identify_git_crypt(path, &bytes) {
            return Ok(encrypted::substitute(path, &identity));
        }
        let text = formats::text::decode(&bytes).map_err(|_| encoding_error(path, &bytes))?;
        // The parsers do not end a line at a carriage return alone.
        let has_only_returns = text.contains('\r') && !text.contains('\n');
        Ok(Source::new(path, if has_only_returns { text.replace('\r', "\n") } else { text }))
    }
}

/// Formats paths as a comma-separated list without duplicates. The working directory is shown as
/// `.`.
pub fn format_path_list(paths: &[PathBuf]) -> String {
    let mut displayed: Vec<String> = Vec::new();
    for path in paths {
        let text =
            if path.as_os_str().is_empty() { ".".to_owned() } else { path.display().to_string() };
        if !displayed.contains(&text) {
            displayed.push(text);
        }
    }
    displayed.join(", ")
}

/// Returns the most similar file name in a missing file's directory, for a "did you mean" hint.
pub fn similar_file_name(path: &Path) -> Option<String> {
    let directory = path.parent().filter(|f| !f.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let names: Vec<String> = fs::read_dir(directory)
        .ok()?
        .flatten()
        .map(|e| e.file_name().to_string_lossy().into_owned())
        .collect();
    let stem = |name: &str| name.rsplit_once('.').map_or(name, |(stem, _)| stem).to_owned();
    let missing_stem = stem(&path.file_name()?.to_string_lossy());
    let stems: Vec<String> = names.iter().map(|name| stem(name)).collect();
    // Compare stems only: most files share an extension, which would make them all look similar.
    let nearest = stems.iter().find(|candidate| **candidate == missing_stem).map(String::as_str);
    let nearest = nearest.or_else(|| {
        protocol::arguments::closest_match(&missing_stem, stems.iter().map(String::as_str))
    })?;
    names
        .iter()
        .zip(&stems)
        .find(|(_, candidate)| *candidate == nearest)
        .map(|(name, _)| name.clone())
}

/// Returns the error for a file that cannot be read.
pub fn file_read_error(path: &Path, error: &io::Error) -> Box<Diagnostic> {
    let display_path = path.display();
    let diagnostic = match error.kind() {
        io::ErrorKind::NotFound => not_found_error(path),
        io::ErrorKind::IsADirectory => {
            Diagnostic::input(format!("`{display_path}` is a directory, not a file"))
        }
        io::ErrorKind::PermissionDenied => {
            Diagnostic::input(format!("no permission to read `{display_path}`"))
                .hint("check its owner and mode, and those of its parent directories")
        }
        _ => Diagnostic::input(format!("cannot read `{display_path}`")).note(error.to_string()),
    };
    Box::new(diagnostic)
}

/// Returns the error for a missing file, with a similar name from its directory as a hint.
fn not_found_error(path: &Path) -> Diagnostic {
    let diagnostic = Diagnostic::input(format!("`{}` does not exist", path.display()));
    let directory = path.parent().filter(|f| !f.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let Ok(entries) = fs::read_dir(directory) else {
        return diagnostic.note(format!(
            "its directory `{}` does not exist or cannot be read",
            directory.display()
        ));
    };
    let names: Vec<String> =
        entries.flatten().map(|e| e.file_name().to_string_lossy().into_owned()).collect();
    let missing_name =
        path.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
    diagnostic.suggest_similar(&missing_name, names.iter().map(String::as_str))
}

/// Returns the error for a file that cannot be decoded as text, pointing at the first invalid byte
/// if possible.
fn encoding_error(path: &Path, bytes: &[u8]) -> Diagnostic {
    let diagnostic = Diagnostic::input(format!("`{}` is not UTF-8 text", path.display()));
    if encoding_rs::Encoding::for_bom(bytes).is_some_and(|(it, _)| it != encoding_rs::UTF_8) {
        return diagnostic
            .hint("it looks like UTF-16, but is corrupt or truncated; save it as UTF-8");
    } else if bytes.contains(&0) {
        return diagnostic.hint("it looks like a binary file");
    }
    let valid_len = encoding_rs::Encoding::utf8_valid_up_to(bytes);
    let (text, byte) = (
        String::from_utf8_lossy(&bytes[..valid_len]),
        bytes.get(valid_len).copied().unwrap_or_default(),
    );
    let count = |n: usize| u32::try_from(n).unwrap_or(0);
    let line = count(text.matches('\n').count()) + 1;
    let column = count(text.rsplit('\n').next().unwrap_or_default().chars().count()) + 1;
    let location = SourceLocation {
        source: Source::new(path, String::from_utf8_lossy(bytes)),
        line,
        column,
        length: 1,
    };
    let hint = format!("save it as UTF-8, e.g. `iconv -f latin1 -t utf-8 {}`", path.display());
    diagnostic.at(&location).label(format!("the byte 0x{byte:02x}")).hint(hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_errors_state_the_cause() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        fs::write(at("site.yaml"), "\u{feff}a: 1\nä: 2").unwrap();
        fs::write(at("latin"), b"ok\nb\xe4r").unwrap();
        fs::write(at("wide"), b"\xff\xfea\0").unwrap();
        let source = Source::read(at("site.yaml")).unwrap();
        assert_eq!(
            (source.line(1), source.line(2), source.line(3), source.line(0)),
            (Some("a: 1"), Some("ä: 2"), None, None)
        );
        let error = Source::read(at("site.yml")).unwrap_err();
        assert!(error.summary.ends_with("does not exist"), "{}", error.summary);
        assert_eq!(error.hints, ["did you mean `site.yaml`?"]);
        assert!(Source::read(at("no/site.yml")).unwrap_err().notes[0].contains("its directory"));
        assert!(
            Source::read(directory.path())
                .unwrap_err()
                .summary
                .ends_with("is a directory, not a file")
        );
        assert_eq!(
            Source::read(at("latin")).unwrap_err().place.map(|p| (p.line, p.column)),
            Some((2, 2))
        );
        assert_eq!(Source::read(at("wide")).unwrap().text(), "a");
        let decoded = |bytes: &[u8]| Source::decode(&at("hosts"), bytes.to_vec()).unwrap();
        assert_eq!(decoded(b"[web]\rone").text(), "[web]\none");
        assert_eq!(decoded(b"a\r\nb\rc\n").text(), "a\r\nb\rc\n");
    }
}
