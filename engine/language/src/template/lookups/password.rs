//! The `password` lookup: generates a password once, stores it in a file, and optionally hashes it.

use super::{Lookup, LookupRequest};
use crate::files::planned::{self, PathLookup};
use crate::template::filters::passwords::{Scheme, generate_password, hash_password};
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::template::values::errors::template_error;
use crate::template::values::taint;
use minijinja::Error;
use protocol::value::Value;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

pub(crate) const LOOKUPS: &[(&str, Lookup)] =
    &[("password", |r| r.term_strings().map(|t| password(r, &t)).collect())];

/// Ensures that only one host generates a password when several request it concurrently.
static GENERATION_LOCK: Mutex<()> = Mutex::new(());

const OPTIONS: [&str; 5] = ["length", "chars", "encrypt", "ident", "seed"];

/// The content of a password file: `PASSWORD salt=SALT ident=IDENT`.
#[derive(Default)]
struct PasswordFile {
    password: String,
    salt: Option<String>,
    ident: Option<String>,
}

impl PasswordFile {
    fn parse(text: &str) -> PasswordFile {
        let line = text.trim_end_matches('\n');
        let (line, ident) =
            line.rsplit_once(" ident=").map_or((line, None), |(l, i)| (l, Some(i.to_owned())));
        let (line, salt) =
            line.rsplit_once(" salt=").map_or((line, None), |(l, s)| (l, Some(s.to_owned())));
        PasswordFile { password: line.to_owned(), salt, ident }
    }

    /// Formats the line of a password file: `PASSWORD salt=SALT ident=IDENT`, without the parts
    /// that are unset.
    fn to_line(&self) -> String {
        let salt = self.salt.as_ref().map(|s| format!(" salt={s}")).unwrap_or_default();
        let ident = self.ident.as_ref().map(|i| format!(" ident={i}")).unwrap_or_default();
        format!("{}{salt}{ident}\n", self.password)
    }
}

/// Handles a term such as `path length=20 chars=ascii_letters,digits encrypt=sha512_crypt seed=x`.
/// Returns the password stored in the file, generating it if there is none. A plan writes no file,
/// so the result is unknown if the password has yet to be generated, or if the file depends on an
/// earlier task (`Open`).
fn password(request: &LookupRequest<'_>, term: &str) -> Result<Value, Error> {
    let options_start = OPTIONS.iter().filter_map(|o| term.find(&format!(" {o}="))).min();
    let (path, options) = term.split_at(options_start.unwrap_or(term.len()));
    let option = |name: &str| -> Result<Option<Value>, Error> {
        let supplied =
            options.split_whitespace().find_map(|o| o.strip_prefix(name)?.strip_prefix('='));
        supplied.map_or_else(|| request.option(name), |g| Ok(Some(Value::str(g))))
    };
    let length = option("length")?.and_then(|l| l.to_string().parse().ok()).unwrap_or(20);
    let chars = expand_alphabet(option("chars")?.as_ref());
    let seed = option("seed")?.filter(Value::truthy);
    let scheme = option("encrypt")?
        .filter(Value::truthy)
        .map(|e| Scheme::from_name(&e.to_string()))
        .transpose()?;
    let ident = option("ident")?.filter(|i| *i != Value::Null).map(|i| i.to_string());
    taint::mark_secret();
    let path = match Path::new(path).is_absolute() {
        true => PathBuf::from(path),
        false => playbook_dir(request).join(path),
    };
    let is_persistent = path != Path::new("/dev/null");
    let _guard = GENERATION_LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    if let PathLookup::Open(reason) = planned::lookup(&path, true) {
        return Err(taint::unknown_error(&reason));
    }
    let existing = if is_persistent { read_password_file(&path)? } else { None };
    let is_complete = existing.as_ref().is_some_and(|k| scheme.is_none() || k.salt.is_some());
    if are_volatile_values_constant() && !is_complete {
        // Constants must not end up in a password file.
        return if is_persistent {
            Err(taint::unknown_error("a new password"))
        } else {
            Ok("".into())
        };
    }
    let is_plan = || {
        request.frame.is_prediction()
            || request.frame.lookup("ansible_check_mode").is_some_and(|v| v.is_true())
    };
    if is_persistent && !is_complete && is_plan() {
        planned::mark_content_unknown(&path, "the lookup `password`");
        return Err(taint::unknown_error(&format!("the password in {}", path.display())));
    }
    let mut record = match existing {
        Some(record) => record,
        None => PasswordFile {
            password: generate_password(&chars, length, seed.as_ref())?,
            ..PasswordFile::default()
        },
    };
    if let (Some(stored), Some(requested)) = (&record.ident, &ident)
        && stored != requested
    {
        return Err(template_error(format!(
            "the option `ident` is {requested}, but the password file has {stored}"
        )));
    }
    if let Some(scheme) = scheme.filter(|_| record.salt.is_none()) {
        record.salt = Some(scheme.random_salt()?);
        record.ident =
            ident.clone().or_else(|| (scheme == Scheme::Bcrypt).then(|| "2b".to_owned()));
    }
    if is_persistent && !is_complete {
        write_password_file(&path, &record)
            .map_err(|e| template_error(format!("cannot write {}: {e}", path.display())))?;
    }
    request.frame.engine().vault().record_secret(record.password.as_str().into());
    if !is_persistent && seed.is_none() {
        request.frame.engine().vault().record_unstored_password(&record.password);
    }
    match scheme {
        Some(scheme) => hash_password(
            scheme,
            &record.password,
            record.salt.as_deref().unwrap_or_default(),
            None,
            record.ident.as_deref().or(ident.as_deref()),
        )
        .map(Value::from),
        None => Ok(Value::from(record.password)),
    }
}

/// Returns `playbook_dir`, or an empty path if it is not set.
fn playbook_dir(request: &LookupRequest<'_>) -> PathBuf {
    let directory =
        request.frame.lookup("playbook_dir").and_then(|d| d.as_str().map(PathBuf::from));
    directory.unwrap_or_default()
}

/// Reads a password file, or returns `None` if it does not exist. Any other failure is an error,
/// because the caller would replace the stored password with a new one.
fn read_password_file(path: &Path) -> Result<Option<PasswordFile>, Error> {
    let text = planned::content(path).and_then(|planned| match planned {
        Some((bytes, _)) => std::io::read_to_string(bytes.as_slice()),
        None => std::fs::read_to_string(path),
    });
    match text {
        Ok(text) => Ok(Some(PasswordFile::parse(&text))),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(template_error(format!("cannot read {}: {error}", path.display()))),
    }
}

/// Writes a password file atomically, creating its parent directories with mode 0700.
fn write_password_file(path: &Path, record: &PasswordFile) -> std::io::Result<()> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    std::os::unix::fs::DirBuilderExt::mode(std::fs::DirBuilder::new().recursive(true), 0o700)
        .create(directory)?;
    let mut file = tempfile::Builder::new().prefix(".password").tempfile_in(directory)?;
    file.write_all(record.to_line().as_bytes())?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

/// Expands the `chars` option (a list or comma-separated string) to characters. Set names such as
/// `digits` expand to their members; anything else is literal.
fn expand_alphabet(supplied: Option<&Value>) -> Vec<char> {
    let names: Vec<String> = match supplied {
        None | Some(Value::Null) => {
            ["ascii_letters", "digits", ".,:-_"].map(str::to_owned).to_vec()
        }
        Some(Value::List(names)) => names.iter().map(ToString::to_string).collect(),
        Some(names) => names
            .to_string()
            .replace(",,", ",\u{1},")
            .split(',')
            .map(|n| n.replace('\u{1}', ","))
            .collect(),
    };
    let mut out = Vec::new();
    for name in &names {
        let set: String = match name.as_str() {
            "ascii_letters" => ('a'..='z').chain('A'..='Z').collect(),
            "ascii_lowercase" => ('a'..='z').collect(),
            "ascii_uppercase" => ('A'..='Z').collect(),
            "digits" => ('0'..='9').collect(),
            "hexdigits" => "0123456789abcdefABCDEF".into(),
            "octdigits" => ('0'..='7').collect(),
            "punctuation" => "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~".into(),
            other => other.into(),
        };
        out.extend(set.chars());
    }
    out
}
