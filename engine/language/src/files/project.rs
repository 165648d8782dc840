//! The name that identifies a project on hosts. It is the same in every clone and differs between
//! repositories.

use formats::ini;
use std::path::{Path, PathBuf};

/// The file that sets the project name, for repositories with no remote or with several.
pub const NAME_FILE: &str = ".engine-project";

/// A project's identity on hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Project {
    /// The project name.
    pub name: String,
    /// Names that version 0.1.0 may have used for the project.
    pub formerly: Vec<String>,
    /// Identifies the clone if the name is derived only from its directory, since another
    /// repository may be cloned to a directory with the same name.
    pub clone: Option<String>,
}

impl Project {
    /// Creates a project with a user-supplied name.
    pub fn named(name: &str) -> Project {
        Project { name: name.to_owned(), ..Project::default() }
    }

    /// Returns the project for these playbooks. Its name is the repository name followed by each
    /// playbook's path in the repository.
    pub fn of(playbooks: &[PathBuf]) -> Project {
        let locations: Vec<PlaybookLocation> =
            playbooks.iter().map(|playbook| PlaybookLocation::of(playbook)).collect();
        let join_names = |name: &dyn Fn(&PlaybookLocation) -> String| {
            locations.iter().map(name).collect::<Vec<_>>().join(" ")
        };
        let by_directory =
            join_names(&|location| format!("{}{}", location.directory, location.path));
        if locations.iter().any(|location| location.repository_name.is_none()) {
            let roots = locations
                .iter()
                .map(|location| location.root.display().to_string())
                .collect::<Vec<_>>()
                .join("\n");
            let text = format!("{}\n{roots}", rustix::system::uname().nodename().to_string_lossy());
            let clone_id =
                formats::digest::content_hash(text.as_bytes()).chars().take(16).collect();
            return Project { name: by_directory, formerly: Vec::new(), clone: Some(clone_id) };
        }
        let name = join_names(&|location| {
            format!("{}/{}", location.repository_name.as_deref().unwrap_or_default(), location.path)
        });
        let repository_basename = |location: &PlaybookLocation| {
            location
                .repository_name
                .as_deref()
                .and_then(|name| name.rsplit('/').next())
                .unwrap_or_default()
                .to_owned()
        };
        let mut former_names = vec![
            by_directory,
            join_names(&|location| format!("{}/{}", repository_basename(location), location.path)),
        ];
        former_names.dedup();
        former_names.retain(|other| *other != name);
        Project { name, formerly: former_names, clone: None }
    }

    /// Returns the name that version 0.1.0 used for these playbooks but did not record in its
    /// plans.
    pub fn legacy_name(playbooks: &[PathBuf]) -> String {
        playbooks
            .iter()
            .map(|playbook| PlaybookLocation::of(playbook))
            .map(|location| format!("{}{}", location.directory, location.path))
            .collect::<Vec<_>>()
            .join(" ")
    }
}

/// The location of a playbook.
struct PlaybookLocation {
    /// The repository root, or the playbook's directory if there is no repository.
    root: PathBuf,
    /// The name of the root directory, with a trailing slash.
    directory: String,
    /// The playbook's path relative to the root.
    path: String,
    /// The repository name, from the name file or the remote.
    repository_name: Option<String>,
}

impl PlaybookLocation {
    /// Locates a playbook: finds its repository's root and name, and its path below that root.
    fn of(playbook: &Path) -> PlaybookLocation {
        let path = playbook.canonicalize().unwrap_or_else(|_| playbook.to_owned());
        let repository = path.parent().and_then(super::checkout::repository_root);
        let root = repository.or_else(|| path.parent()).unwrap_or(Path::new("")).to_owned();
        let directory =
            root.file_name().map(|name| format!("{}/", name.to_string_lossy())).unwrap_or_default();
        let repository_name =
            repository.and_then(|root| name_from_file(root).or_else(|| remote_url(root)));
        PlaybookLocation {
            directory,
            path: path.strip_prefix(&root).unwrap_or(&path).display().to_string(),
            repository_name,
            root,
        }
    }
}

/// Returns the project name in the repository's `.engine-project`: its first line that is neither
/// empty nor a comment.
fn name_from_file(root: &Path) -> Option<String> {
    let text = std::fs::read_to_string(root.join(NAME_FILE)).ok()?;
    text.lines()
        .map(str::trim)
        .find(|line| !line.is_empty() && !line.starts_with('#'))
        .map(str::to_owned)
}

/// Returns the normalised URL of the `origin` remote, or else of the only remote.
fn remote_url(root: &Path) -> Option<String> {
    let config = std::fs::read_to_string(git_directories(root)?.common.join("config")).ok()?;
    let remotes = parse_remotes(&config);
    let url = remotes
        .iter()
        .find(|(name, _)| name == "origin")
        .or_else(|| remotes.first().filter(|_| remotes.len() == 1));
    url.and_then(|(_, url)| normalise_git_url(url))
}

/// Returns the commit checked out in the repository that contains `directory`.
pub fn head_commit(directory: &Path) -> Option<String> {
    let GitDirectories { git_dir, common } =
        git_directories(super::checkout::repository_root(directory)?)?;
    let head = std::fs::read_to_string(git_dir.join("HEAD")).ok()?;
    let Some(branch) = head.trim().strip_prefix("ref: ") else {
        return Some(head.trim().to_owned());
    };
    // Git moves inactive branches into `packed-refs`.
    let read_packed_ref = || {
        let packed_refs = std::fs::read_to_string(common.join("packed-refs")).ok()?;
        packed_refs.lines().find_map(|line| {
            line.split_once(' ')
                .filter(|(_, name)| *name == branch)
                .map(|(commit, _)| commit.to_owned())
        })
    };
    std::fs::read_to_string(common.join(branch))
        .ok()
        .map(|commit| commit.trim().to_owned())
        .or_else(read_packed_ref)
}

/// A checkout's own git directory, and the common directory that it shares with other worktrees.
struct GitDirectories {
    git_dir: PathBuf,
    common: PathBuf,
}

/// Returns a checkout's git directory and common directory. For worktrees and submodules, `.git` is
/// a file that points to the former.
fn git_directories(root: &Path) -> Option<GitDirectories> {
    let git = root.join(".git");
    if git.is_dir() {
        return Some(GitDirectories { git_dir: git.clone(), common: git });
    }
    let text = std::fs::read_to_string(&git).ok()?;
    let git_dir = root.join(text.strip_prefix("gitdir:")?.trim());
    let common = std::fs::read_to_string(git_dir.join("commondir")).ok();
    let common = common.map_or_else(|| git_dir.clone(), |common| git_dir.join(common.trim()));
    Some(GitDirectories { git_dir, common })
}

/// Returns the name and URL of each remote in a git configuration file.
fn parse_remotes(config: &str) -> Vec<(String, String)> {
    let (mut remotes, mut section) = (Vec::<(String, String)>::new(), None::<String>);
    for line in ini::lines(config) {
        if let Some(head) = line.text.strip_prefix('[') {
            let name = head.strip_prefix("remote \"").and_then(|rest| rest.split_once('"'));
            section = name.map(|(name, _)| name.to_owned());
        } else if let (Some(name), Some((key, url))) = (&section, line.entry(&['='], &[]))
            && key.eq_ignore_ascii_case("url")
            && remotes.iter().all(|(existing, _)| existing != name)
        {
            remotes.push((name.clone(), url.trim_matches('"').to_owned()));
        }
    }
    remotes
}

/// Normalises a git URL to `host/path`, dropping the scheme, credentials, port and `.git`; `None`
/// if it has no path.
fn normalise_git_url(url: &str) -> Option<String> {
    let url = url.split(['?', '#']).next().unwrap_or_default();
    let (host, path) = match url.split_once("://") {
        Some(("file", path)) => ("", path),
        Some((_, rest)) => {
            let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
            let host = host.rsplit('@').next().unwrap_or_default();
            // An IPv6 address also contains colons.
            let port =
                host.rsplit_once(':').filter(|(_, port)| port.chars().all(|c| c.is_ascii_digit()));
            (port.map_or(host, |(host, _)| host), path)
        }
        // The scp-like syntax `user@host:path`. A local path has a slash before any colon.
        None => match url.split_once(':').filter(|(host, _)| !host.contains('/')) {
            Some((host, path)) => (host.rsplit('@').next().unwrap_or_default(), path),
            None => ("", url),
        },
    };
    let path = path.trim_end_matches('/');
    let path = path.strip_suffix("/.").unwrap_or(path);
    let path = path.strip_suffix(".git").unwrap_or(path).trim_end_matches('/');
    let path = if host.is_empty() { path } else { path.trim_start_matches('/') };
    let name =
        if host.is_empty() { path.to_owned() } else { format!("{}/{path}", host.to_lowercase()) };
    (!path.is_empty()).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repository_urls_are_normalised() {
        for url in [
            "https://github.com/org/shop",
            "https://github.com/org/shop.git",
            "https://ci-token:s3cr:et@github.com/org/shop.git/",
            "https://GitHub.com:443/org/shop?x=y",
            "ssh://git@github.com:22/org/shop.git",
            "git@github.com:org/shop.git",
            "github.com:/org/shop",
            "git://github.com/org/shop",
        ] {
            assert_eq!(normalise_git_url(url).as_deref(), Some("github.com/org/shop"), "{url}");
        }
        for url in ["/srv/git/shop.git", "file:///srv/git/shop"] {
            assert_eq!(normalise_git_url(url).as_deref(), Some("/srv/git/shop"), "{url}");
        }
        assert_eq!(
            normalise_git_url("ssh://git@[2001:db8::1]:2222/org/shop").as_deref(),
            Some("[2001:db8::1]/org/shop")
        );
        assert_eq!(normalise_git_url("ssh://host"), None);
    }

    #[test]
    fn reads_the_commit_of_a_checkout() {
        let dir = tempfile::tempdir().unwrap();
        let git = |words: &[&str]| {
            let mut line = std::process::Command::new("git");
            let run = line
                .current_dir(dir.path())
                .args(["-c", "user.name=me", "-c", "user.email=me@here"])
                .args(words)
                .output()
                .unwrap();
            assert!(run.status.success(), "{words:?}: {}", String::from_utf8_lossy(&run.stderr));
            String::from_utf8(run.stdout).unwrap().trim().to_owned()
        };
        assert_eq!(head_commit(dir.path()), None);
        git(&["init", "-q", "-b", "trunk/one"]);
        assert_eq!(head_commit(dir.path()), None);
        git(&["commit", "-q", "--allow-empty", "-m", "one"]);
        let first = Some(git(&["rev-parse", "HEAD"]));
        std::fs::create_dir(dir.path().join("plays")).unwrap();
        assert_eq!(head_commit(&dir.path().join("plays")), first);
        git(&["pack-refs", "--all"]);
        assert_eq!(head_commit(dir.path()), first);
        git(&["worktree", "add", "-q", "-b", "other", "tree"]);
        assert_eq!(head_commit(&dir.path().join("tree")), first);
        git(&["commit", "-q", "--allow-empty", "-m", "two"]);
        git(&["checkout", "-q", "--detach"]);
        let second = Some(git(&["rev-parse", "HEAD"]));
        assert_eq!(
            (head_commit(dir.path()), head_commit(&dir.path().join("tree"))),
            (second, first)
        );
    }

    #[test]
    fn name_does_not_depend_on_the_directory() {
        let dir = tempfile::tempdir().unwrap();
        let clone = |directory: &str, config: &str| {
            let root = dir.path().join(directory);
            std::fs::create_dir_all(root.join(".git")).unwrap();
            std::fs::create_dir_all(root.join("plays")).unwrap();
            std::fs::write(root.join(".git/config"), config).unwrap();
            std::fs::write(root.join("plays/site.yaml"), "").unwrap();
            Project::of(&[root.join("plays/site.yaml")])
        };
        let ssh = "[core]\n\tbare = false\n[remote \"fork\"]\n\turl = x:y\n[remote \"origin\"]\n\turl = git@host:org/shop.git\n\tfetch = +refs\n";
        let one = clone("job-1", ssh);
        let other =
            clone("job-2", "[remote \"origin\"]\n\turl = https://me:secret@host/org/shop\n");
        assert_eq!((one.name.as_str(), &one.clone), ("host/org/shop/plays/site.yaml", &None));
        assert_eq!(one.name, other.name);
        assert_eq!(one.formerly, ["job-1/plays/site.yaml", "shop/plays/site.yaml"]);

        let unnamed = clone("src", "[core]\n");
        let elsewhere = clone("other/src", "[core]\n");
        assert_eq!(
            (&unnamed.name, &unnamed.formerly),
            (&"src/plays/site.yaml".to_owned(), &Vec::new())
        );
        assert_eq!(unnamed.name, elsewhere.name);
        assert!(unnamed.clone.is_some() && unnamed.clone != elsewhere.clone);
        std::fs::write(dir.path().join("src").join(NAME_FILE), "# what hosts call it\nmail\n")
            .unwrap();
        assert_eq!(
            Project::of(&[dir.path().join("src/plays/site.yaml")]).name,
            "mail/plays/site.yaml"
        );
    }

    #[test]
    fn worktrees_belong_to_their_repository() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        std::fs::create_dir_all(at("main/.git/worktrees/side")).unwrap();
        std::fs::create_dir_all(at("side")).unwrap();
        std::fs::write(at("main/.git/config"), "[remote \"up\"]\nurl = host:shop\n").unwrap();
        std::fs::write(at("main/.git/worktrees/side/commondir"), "../..\n").unwrap();
        std::fs::write(
            at("side/.git"),
            format!("gitdir: {}\n", at("main/.git/worktrees/side").display()),
        )
        .unwrap();
        std::fs::write(at("side/site.yaml"), "").unwrap();
        assert_eq!(Project::of(&[at("side/site.yaml")]).name, "host/shop/site.yaml");
    }
}
