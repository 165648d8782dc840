//! The `deb822_repository` module: manages apt sources in deb822 format.

use contract::{arguments, module};
use formats::openpgp;
use host::Host;
use host::clients::http::without_credentials;
use host::files::edit::lines::require_single_line;
use host::files::{Content, DesiredPath, Entry, Mode};
use host::large_content::LargeContent;
use host::packages::sources::SOURCES_DIR;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Type { Deb = "deb", Source = "deb-src" } }

arguments! {
    pub struct Args {
        /// The repository's name, from which its file names are derived.
        name: String,
        /// Whether the repository should exist.
        state: State = State::Present,
        /// The package types: binary (`deb`) or source (`deb-src`).
        types: Vec<Type> = vec![Type::Deb],
        /// The repository's base URLs.
        uris: Option<Vec<String>>,
        /// The suites. A suite that ends with `/` is an exact path.
        suites: Option<Vec<String>>,
        /// The components, e.g. `main`.
        components: Option<Vec<String>>,
        /// The signing key: an ASCII-armored block, a URL, a path on the host, or fingerprints.
        signed_by: Option<String>,
        /// If false, apt ignores the repository.
        enabled: Option<bool>,
        /// The architectures to download.
        architectures: Option<Vec<String>>,
        /// The languages to download package descriptions for.
        languages: Option<Vec<String>>,
        /// The index targets to download.
        targets: Option<Vec<String>>,
        /// If true, trust the repository without verifying signatures (insecure).
        trusted: Option<bool>,
        /// If true, allow an unsigned repository (insecure).
        allow_insecure: Option<bool>,
        /// If true, allow signatures with weak digests (insecure).
        allow_weak: Option<bool>,
        /// If true, allow a previously signed repository to become unsigned (insecure).
        allow_downgrade_to_insecure: Option<bool>,
        /// If true, download indexes by their hash.
        by_hash: Option<bool>,
        /// If true, trust the host's clock and check the dates of indexes.
        check_date: Option<bool>,
        /// If true, reject expired indexes.
        check_valid_until: Option<bool>,
        /// How many seconds in the future an index's date may be.
        date_max_future: Option<i64>,
        /// The path of the `InRelease` file.
        inrelease_path: Option<String>,
        /// If true, update indexes by applying diffs.
        pdiffs: Option<bool>,
        /// Use only these packages from the repository.
        include: Option<Vec<String>>,
        /// Packages to ignore in the repository.
        exclude: Option<Vec<String>>,
        /// The permissions of the sources file.
        mode: Mode = Mode::Bits(0o644),
        /// Accepted but ignored: no Python libraries are needed.
        install_python_debian: bool = false => NoEffect,
    }
}

module! {
    name: "deb822_repository", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    traits: [writes_file_content, owns_files, removal_argument = Some(("state", "absent"))],
    resources: |task| {
        task.resources(Kind::File, "{name}")
            .renamed(|name| sources_file(&new_slug(name)))
    },
    doc: "Manages an apt repository in deb822 format, along with its signing key. It does not \
          update the package lists; use `apt` with `update_cache` for that. The task fails if apt could no \
          longer read its sources, for example because another file gives the repository another key.",
    examples: [
        r#"{"name": "debian", "uris": "http://deb.debian.org/debian", "suites": "stable", "components": ["main", "contrib"]}"#,
        r#"{"name": "debian", "state": "absent"}"#,
    ],
}

const KEYRING_DIR: &str = "/etc/apt/keyrings";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let slugs = slugs_in_use(&args.name, host)?;
    let slug = slugs[0].clone();
    let dest_text = sources_file(&slug);
    let dest = PathBuf::from(&dest_text);
    if args.state == State::Absent {
        let key = |slug: &str, extension: &str| format!("{KEYRING_DIR}/{slug}.{extension}");
        for path in
            slugs.iter().flat_map(|slug| [sources_file(slug), key(slug, "gpg"), key(slug, "asc")])
        {
            host.files().converge(
                Path::new(&path),
                &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
            )?;
        }
        let outcome =
            Outcome::new().with("dest", dest_text).with("key_filename", key(&slug, "gpg"));
        return Ok(outcome.with("repo", protocol::value::Value::Null));
    }
    let key = args.signed_by.as_ref().map(|it| resolve_signed_by(it, &slug, host)).transpose()?;
    let text = render_sources_file(args, key.as_ref().map(|key| key.signed_by.as_str()))?;
    host.packages().require_readable_sources(&dest, text.as_bytes())?;
    let key_file = key.as_ref().and_then(|key| key.file.clone());
    if let Some(SigningKey { file: Some(file), download: Some(content), .. }) = key {
        install_key(&file, content, host)?;
    }
    let entry = Some(Entry::File(Content::of(text.clone().into_bytes())));
    host.files().converge(
        &dest,
        &DesiredPath {
            entry,
            mode: Some(args.mode.clone()),
            follow: true,
            ..DesiredPath::default()
        },
    )?;
    let key_file = key_file.map(|f| f.display().to_string());
    let outcome =
        Outcome::new().with("dest", dest_text).with("key_filename", key_file).with("repo", text);
    host.with_path_info(&dest, outcome)
}

fn sources_file(slug: &str) -> String {
    format!("{SOURCES_DIR}/{slug}.sources")
}

/// Returns the base names of the repository's existing files, or else the name for a new file.
/// Ansible has changed how it derives them, and a second file would list the repository twice.
fn slugs_in_use(name: &str, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let candidates = [legacy_slug(name), name.replace(' ', "-"), lowercase_slug(name)];
    let new = new_slug(name);
    let mut found = Vec::new();
    if candidates.iter().any(|slug| *slug != new) {
        for slug in candidates.into_iter().filter(|slug| !slug.contains('/')) {
            match host.files().stat(Path::new(&sources_file(&slug))) {
                Ok(Some(_)) if !found.contains(&slug) => found.push(slug),
                // An earlier command is unlikely to create the file under a former name.
                Ok(_) | Err(ModuleError::Unknown(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(if found.is_empty() { vec![new] } else { found })
}

/// Returns the base name for a new file: Ansible's, unless apt would ignore such a file.
fn new_slug(name: &str) -> String {
    if name.chars().all(|c| c.is_ascii_alphanumeric() || " ._-:".contains(c)) {
        name.replace(' ', "-")
    } else {
        legacy_slug(name)
    }
}

/// Returns the base name that older versions of Ansible chose.
fn legacy_slug(name: &str) -> String {
    let is_separator = |c: &char| *c == '_' || c.is_whitespace();
    let mut letters: Vec<char> = name.to_lowercase().chars().collect();
    letters.dedup_by(|next, previous| is_separator(next) && is_separator(previous));
    let letters = letters.into_iter().map(|c| if is_separator(&c) { '-' } else { c });
    letters.filter(|c| c.is_ascii_alphanumeric() || *c == '-').collect()
}

/// Returns the base name that older versions of `engine` chose.
fn lowercase_slug(name: &str) -> String {
    let lower = name.to_lowercase().split_whitespace().collect::<Vec<_>>().join("-");
    lower.chars().filter(|c| c.is_alphanumeric() || "._-".contains(*c)).collect()
}

/// The key that signs a repository.
struct SigningKey {
    /// The value of `Signed-By`.
    signed_by: String,
    file: Option<PathBuf>,
    /// The content for `file`, if it comes from a URL.
    download: Option<LargeContent>,
}

/// Resolves the argument `signed_by`. A URL is downloaded, and an armored block is inlined.
fn resolve_signed_by(
    signed_by: &str,
    slug: &str,
    host: &mut Host,
) -> Result<SigningKey, ModuleError> {
    if signed_by.contains("-----BEGIN PGP") {
        // In a multi-line field, lines are indented and an empty line is written as a dot.
        let lines = signed_by.trim().lines().map(|l| {
            if l.trim().is_empty() { "    .".to_string() } else { format!("    {}", l.trim()) }
        });
        let signed_by = format!("\n{}", lines.collect::<Vec<_>>().join("\n"));
        return Ok(SigningKey { signed_by, file: None, download: None });
    }
    if !signed_by.contains("://") {
        return Ok(SigningKey {
            signed_by: signed_by.into(),
            file: Some(signed_by.into()),
            download: None,
        });
    }
    let content = host.download(signed_by)?;
    if openpgp::parse_keyring(&content).is_none() {
        return Err(ModuleError::failed(format!(
            "the content of {} is not an OpenPGP key",
            without_credentials(signed_by)
        )));
    }
    let extension = if openpgp::is_armored(&content) { "asc" } else { "gpg" };
    let file = format!("{KEYRING_DIR}/{slug}.{extension}");
    Ok(SigningKey { file: Some(PathBuf::from(&file)), signed_by: file, download: Some(content) })
}

/// Writes a downloaded key to a file in `/etc/apt/keyrings`.
fn install_key(file: &Path, content: LargeContent, host: &mut Host) -> Result<(), ModuleError> {
    let dir = DesiredPath { entry: Some(Entry::Directory), ..DesiredPath::default() };
    if host.files().stat_followed(Path::new(KEYRING_DIR))?.is_none() {
        host.files().converge(
            Path::new(KEYRING_DIR),
            &DesiredPath { mode: Some(Mode::Bits(0o755)), ..dir },
        )?;
    }
    let entry = Some(Entry::File(Content::of(content)));
    host.files().converge(
        file,
        &DesiredPath {
            entry,
            // apt verifies signatures as an unprivileged user.
            mode: Some(Mode::Bits(0o644)),
            follow: true,
            ..DesiredPath::default()
        },
    )?;
    Ok(())
}

/// Returns the file's content. Fields are sorted by argument name and capitalised as in Ansible;
/// apt ignores their case.
fn render_sources_file(args: &Args, signed_by: Option<&str>) -> Result<String, ModuleError> {
    let list = |values: &Option<Vec<String>>| {
        values.as_ref().filter(|v| !v.is_empty()).map(|v| v.join(" "))
    };
    let flag = |value: Option<bool>| value.map(|v| if v { "yes" } else { "no" }.to_string());
    let types: Vec<&str> = args.types.iter().map(|t| t.word()).collect();
    let fields = [
        ("Allow-Downgrade-To-Insecure", flag(args.allow_downgrade_to_insecure)),
        ("Allow-Insecure", flag(args.allow_insecure)),
        ("Allow-Weak", flag(args.allow_weak)),
        ("Architectures", list(&args.architectures)),
        ("By-Hash", flag(args.by_hash)),
        ("Check-Date", flag(args.check_date)),
        ("Check-Valid-Until", flag(args.check_valid_until)),
        ("Components", list(&args.components)),
        ("Date-Max-Future", args.date_max_future.map(|n| n.to_string())),
        ("Enabled", flag(args.enabled)),
        ("Exclude", list(&args.exclude)),
        ("Include", list(&args.include)),
        ("Inrelease-Path", args.inrelease_path.clone()),
        ("Languages", list(&args.languages)),
        ("X-Repolib-Name", Some(args.name.clone())),
        ("Pdiffs", flag(args.pdiffs)),
        ("Signed-By", signed_by.map(str::to_string)),
        ("Suites", list(&args.suites)),
        ("Targets", list(&args.targets)),
        ("Trusted", flag(args.trusted)),
        ("Types", Some(types.join(" "))),
        ("URIs", list(&args.uris)),
    ];
    let mut lines = String::new();
    for (name, value) in fields.into_iter().filter_map(|(name, value)| Some((name, value?))) {
        match value.strip_prefix('\n') {
            // A multi-line value with indented lines.
            Some(block) if block.lines().all(|line| line.starts_with(' ')) => {
                lines.push_str(&format!("{name}:{value}\n"))
            }
            _ => lines.push_str(&format!("{name}: {}\n", require_single_line(&value)?)),
        }
    }
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server};
    use protocol::arguments::Arguments;
    use protocol::value::Value;
    use serde_json::json;

    fn args(json: serde_json::Value) -> Args {
        Args::parse("deb822_repository", Value::from_json(&json).as_map().unwrap()).unwrap()
    }

    #[test]
    fn files_as_observed() {
        let given = json!({"name": "debian", "types": "deb", "uris": "http://deb.debian.org/debian", "suites": "stretch",
            "components": ["main", "contrib"], "allow_insecure": true, "date_max_future": 5, "languages": ["en", "none"], "check_date": false});
        let expected = "Allow-Insecure: yes\nCheck-Date: no\nComponents: main contrib\nDate-Max-Future: 5\nLanguages: en none\nX-Repolib-Name: debian\nSuites: stretch\nTypes: deb\nURIs: http://deb.debian.org/debian\n";
        assert_eq!(render_sources_file(&args(given), None).unwrap(), expected);
        let given = json!({"name": "My repo", "types": ["deb", "deb-src"], "uris": "http://x.example/deb", "suites": "./", "enabled": false, "exclude": ["a", "b*"], "include": "c"});
        let expected = "Enabled: no\nExclude: a b*\nInclude: c\nX-Repolib-Name: My repo\nSigned-By: /usr/share/keyrings/x.gpg\nSuites: ./\nTypes: deb deb-src\nURIs: http://x.example/deb\n";
        assert_eq!(
            render_sources_file(&args(given), Some("/usr/share/keyrings/x.gpg")).unwrap(),
            expected
        );
        assert_eq!(["My repo_1.2", "../My _repo (1)"].map(new_slug), ["My-repo_1.2", "my-repo-1"]);
    }

    #[test]
    fn blocks_are_indented() {
        let mut harness = contract::test_support::ModuleHarness::new();
        let given =
            "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nmDMEYCQj\n-----END PGP PUBLIC KEY BLOCK-----";
        let args = args(json!({"name": "key", "signed_by": given}));
        let key = resolve_signed_by(given, "key", &mut harness.host).unwrap();
        let expected = "X-Repolib-Name: key\nSigned-By:\n    -----BEGIN PGP PUBLIC KEY BLOCK-----\n    .\n    mDMEYCQj\n    -----END PGP PUBLIC KEY BLOCK-----\nTypes: deb\n";
        assert_eq!(render_sources_file(&args, Some(&key.signed_by)).unwrap(), expected);
    }

    #[test]
    fn an_invalid_key_is_reported_without_the_password_in_its_url() {
        let server = Server::start(&[("/key", "200 OK", "Please log in")]);
        let url = format!("{}/key", server.url);
        let signed_by = url.replace("://", "://ann:hunter2@");
        let mut harness = ModuleHarness::new();
        let result = resolve_signed_by(&signed_by, "a", &mut harness.host).map(|key| key.file);
        let Err(ModuleError::Failed(failure)) = result else { panic!("{result:?}") };
        assert_eq!(failure.message, format!("the content of {url} is not an OpenPGP key"));
    }
}
