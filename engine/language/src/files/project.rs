//! What hosts call a project: the same wherever it is cloned, and never the same for two repositories.

use std::path::{Path, PathBuf};

/// A file of a repository that holds its name, for those that have no remote or several.
pub const NAME_FILE: &str = ".engine-project";

/// What a project is called on hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Project {
    /// Its name.
    pub name: String,
    /// What 0.1.0 may have called it.
    pub formerly: Vec<String>,
    /// Which clone it is, where only its folder names it: another repository may be cloned to a folder of the same name.
    pub clone: Option<String>,
}

impl Project {
    /// Returns a project with a name that the user gave.
    pub fn named(name: &str) -> Project {
        Project { name: name.to_owned(), ..Project::default() }
    }

    /// Returns the project of these playbooks. Its name is that of their repository, followed by their paths in it.
    pub fn of(playbooks: &[PathBuf]) -> Project {
        let standing: Vec<Standing> = playbooks.iter().map(|playbook| Standing::of(playbook)).collect();
        let named = |name: &dyn Fn(&Standing) -> String| standing.iter().map(name).collect::<Vec<_>>().join(" ");
        let by_folder = named(&|one| format!("{}{}", one.folder, one.path));
        if standing.iter().any(|one| one.name.is_none()) {
            let roots = standing.iter().map(|one| one.root.display().to_string()).collect::<Vec<_>>().join("\n");
            let text = format!("{}\n{roots}", rustix::system::uname().nodename().to_string_lossy());
            let clone = modules::host::digest::content(text.as_bytes()).chars().take(16).collect();
            return Project { name: by_folder, formerly: Vec::new(), clone: Some(clone) };
        }
        let name = named(&|one| format!("{}/{}", one.name.as_deref().unwrap_or_default(), one.path));
        let last = |one: &Standing| one.name.as_deref().and_then(|name| name.rsplit('/').next()).unwrap_or_default().to_owned();
        let mut formerly = vec![by_folder, named(&|one| format!("{}/{}", last(one), one.path))];
        formerly.dedup();
        formerly.retain(|other| *other != name);
        Project { name, formerly, clone: None }
    }

    /// Returns the name that 0.1.0 gave these playbooks, and wrote into none of its plans.
    pub fn by_folder(playbooks: &[PathBuf]) -> String {
        playbooks
            .iter()
            .map(|playbook| Standing::of(playbook))
            .map(|one| format!("{}{}", one.folder, one.path))
            .collect::<Vec<_>>()
            .join(" ")
    }
}

/// Where a playbook stands.
struct Standing {
    /// The folder of its repository; without one, its own.
    root: PathBuf,
    /// That folder's name, with a slash.
    folder: String,
    /// The playbook below it.
    path: String,
    /// The repository's own name.
    name: Option<String>,
}

impl Standing {
    /// Locates a playbook: finds its repository's root and name, and its path below that root.
    fn of(playbook: &Path) -> Standing {
        let path = playbook.canonicalize().unwrap_or_else(|_| playbook.to_owned());
        let repository = path.parent().and_then(super::checkout::repository);
        let root = repository.or_else(|| path.parent()).unwrap_or(Path::new("")).to_owned();
        let folder = root.file_name().map(|name| format!("{}/", name.to_string_lossy())).unwrap_or_default();
        let name = repository.and_then(|root| name_from_file(root).or_else(|| remote(root)));
        Standing { folder, path: path.strip_prefix(&root).unwrap_or(&path).display().to_string(), name, root }
    }
}

/// Returns the project name in the repository's `.engine-project`: its first line that is neither empty nor a comment.
fn name_from_file(root: &Path) -> Option<String> {
    let text = std::fs::read_to_string(root.join(NAME_FILE)).ok()?;
    text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned)
}

/// Returns the address of the repository that this one was cloned from: of its remote `origin`, else of the only one that there is.
fn remote(root: &Path) -> Option<String> {
    let config = std::fs::read_to_string(git_folders(root)?.common.join("config")).ok()?;
    let remotes = remotes(&config);
    let url = remotes.iter().find(|(name, _)| name == "origin").or_else(|| remotes.first().filter(|_| remotes.len() == 1));
    url.and_then(|(_, url)| address(url))
}

/// Returns the commit that is checked out in the repository of a folder.
pub fn commit(folder: &Path) -> Option<String> {
    let GitFolders { own, common } = git_folders(super::checkout::repository(folder)?)?;
    let head = std::fs::read_to_string(own.join("HEAD")).ok()?;
    let Some(branch) = head.trim().strip_prefix("ref: ") else { return Some(head.trim().to_owned()) };
    // git moves branches that rest into one file.
    let packed = || {
        let all = std::fs::read_to_string(common.join("packed-refs")).ok()?;
        all.lines().find_map(|line| line.split_once(' ').filter(|(_, name)| *name == branch).map(|(commit, _)| commit.to_owned()))
    };
    std::fs::read_to_string(common.join(branch)).ok().map(|commit| commit.trim().to_owned()).or_else(packed)
}

/// Where git keeps what it knows of a checkout, and what it shares with other checkouts of the same clone.
struct GitFolders {
    own: PathBuf,
    common: PathBuf,
}

/// Returns a checkout's git directory and common directory: `.git`, or where the file of that name leads (worktrees, submodules).
fn git_folders(root: &Path) -> Option<GitFolders> {
    let git = root.join(".git");
    if git.is_dir() {
        return Some(GitFolders { own: git.clone(), common: git });
    }
    let text = std::fs::read_to_string(&git).ok()?;
    let own = root.join(text.strip_prefix("gitdir:")?.trim());
    let common = std::fs::read_to_string(own.join("commondir")).ok();
    let common = common.map_or_else(|| own.clone(), |common| own.join(common.trim()));
    Some(GitFolders { own, common })
}

/// Returns the remotes of git's configuration: names and addresses.
fn remotes(config: &str) -> Vec<(String, String)> {
    let (mut all, mut section) = (Vec::<(String, String)>::new(), None::<String>);
    for line in config.lines().map(str::trim) {
        if let Some(head) = line.strip_prefix('[') {
            let name = head.strip_prefix("remote \"").and_then(|rest| rest.split_once('"'));
            section = name.map(|(name, _)| name.to_owned());
        } else if let (Some(name), Some((key, url))) = (&section, line.split_once('='))
            && key.trim().eq_ignore_ascii_case("url")
            && all.iter().all(|(known, _)| known != name)
        {
            all.push((name.clone(), url.trim().trim_matches('"').to_owned()));
        }
    }
    all
}

/// Normalises a git URL to `host/path`, dropping the scheme, credentials, port and `.git`; `None` if it has no path.
fn address(url: &str) -> Option<String> {
    let url = url.split(['?', '#']).next().unwrap_or_default();
    let (host, path) = match url.split_once("://") {
        Some(("file", path)) => ("", path),
        Some((_, rest)) => {
            let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
            let host = host.rsplit('@').next().unwrap_or_default();
            // An address of version 6 has colons of its own.
            let port = host.rsplit_once(':').filter(|(_, port)| port.chars().all(|c| c.is_ascii_digit()));
            (port.map_or(host, |(host, _)| host), path)
        }
        // `user@host:path`, as scp writes it; a path has a slash before any colon.
        None => match url.split_once(':').filter(|(host, _)| !host.contains('/')) {
            Some((host, path)) => (host.rsplit('@').next().unwrap_or_default(), path),
            None => ("", url),
        },
    };
    let path = path.trim_end_matches('/');
    let path = path.strip_suffix("/.").unwrap_or(path);
    let path = path.strip_suffix(".git").unwrap_or(path).trim_end_matches('/');
    let path = if host.is_empty() { path } else { path.trim_start_matches('/') };
    let name = if host.is_empty() { path.to_owned() } else { format!("{}/{path}", host.to_lowercase()) };
    Some(name).filter(|_| !path.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_repository_has_one_address() {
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
            assert_eq!(address(url).as_deref(), Some("github.com/org/shop"), "{url}");
        }
        for url in ["/srv/git/shop.git", "file:///srv/git/shop"] {
            assert_eq!(address(url).as_deref(), Some("/srv/git/shop"), "{url}");
        }
        assert_eq!(address("ssh://git@[2001:db8::1]:2222/org/shop").as_deref(), Some("[2001:db8::1]/org/shop"));
        assert_eq!(address("ssh://host"), None);
    }

    #[test]
    fn a_checkout_knows_its_commit() {
        let dir = tempfile::tempdir().unwrap();
        let git = |words: &[&str]| {
            let mut line = std::process::Command::new("git");
            let run = line.current_dir(dir.path()).args(["-c", "user.name=me", "-c", "user.email=me@here"]).args(words).output().unwrap();
            assert!(run.status.success(), "{words:?}: {}", String::from_utf8_lossy(&run.stderr));
            String::from_utf8(run.stdout).unwrap().trim().to_owned()
        };
        assert_eq!(commit(dir.path()), None);
        git(&["init", "-q", "-b", "trunk/one"]);
        assert_eq!(commit(dir.path()), None);
        git(&["commit", "-q", "--allow-empty", "-m", "one"]);
        let first = Some(git(&["rev-parse", "HEAD"]));
        std::fs::create_dir(dir.path().join("plays")).unwrap();
        assert_eq!(commit(&dir.path().join("plays")), first);
        git(&["pack-refs", "--all"]);
        assert_eq!(commit(dir.path()), first);
        git(&["worktree", "add", "-q", "-b", "other", "tree"]);
        assert_eq!(commit(&dir.path().join("tree")), first);
        git(&["commit", "-q", "--allow-empty", "-m", "two"]);
        git(&["checkout", "-q", "--detach"]);
        let second = Some(git(&["rev-parse", "HEAD"]));
        assert_eq!((commit(dir.path()), commit(&dir.path().join("tree"))), (second, first));
    }

    #[test]
    fn a_name_does_not_depend_on_the_folder() {
        let dir = tempfile::tempdir().unwrap();
        let clone = |folder: &str, config: &str| {
            let root = dir.path().join(folder);
            std::fs::create_dir_all(root.join(".git")).unwrap();
            std::fs::create_dir_all(root.join("plays")).unwrap();
            std::fs::write(root.join(".git/config"), config).unwrap();
            std::fs::write(root.join("plays/site.yaml"), "").unwrap();
            Project::of(&[root.join("plays/site.yaml")])
        };
        let ssh =
            "[core]\n\tbare = false\n[remote \"fork\"]\n\turl = x:y\n[remote \"origin\"]\n\turl = git@host:org/shop.git\n\tfetch = +refs\n";
        let one = clone("job-1", ssh);
        let other = clone("job-2", "[remote \"origin\"]\n\turl = https://me:secret@host/org/shop\n");
        assert_eq!((one.name.as_str(), &one.clone), ("host/org/shop/plays/site.yaml", &None));
        assert_eq!(one.name, other.name);
        assert_eq!(one.formerly, ["job-1/plays/site.yaml", "shop/plays/site.yaml"]);

        let unnamed = clone("src", "[core]\n");
        let elsewhere = clone("other/src", "[core]\n");
        assert_eq!((&unnamed.name, &unnamed.formerly), (&"src/plays/site.yaml".to_owned(), &Vec::new()));
        assert_eq!(unnamed.name, elsewhere.name);
        assert!(unnamed.clone.is_some() && unnamed.clone != elsewhere.clone);
        std::fs::write(dir.path().join("src").join(NAME_FILE), "# what hosts call it\nmail\n").unwrap();
        assert_eq!(Project::of(&[dir.path().join("src/plays/site.yaml")]).name, "mail/plays/site.yaml");
    }

    #[test]
    fn worktrees_are_their_repository() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        std::fs::create_dir_all(at("main/.git/worktrees/side")).unwrap();
        std::fs::create_dir_all(at("side")).unwrap();
        std::fs::write(at("main/.git/config"), "[remote \"up\"]\nurl = host:shop\n").unwrap();
        std::fs::write(at("main/.git/worktrees/side/commondir"), "../..\n").unwrap();
        std::fs::write(at("side/.git"), format!("gitdir: {}\n", at("main/.git/worktrees/side").display())).unwrap();
        std::fs::write(at("side/site.yaml"), "").unwrap();
        assert_eq!(Project::of(&[at("side/site.yaml")]).name, "host/shop/site.yaml");
    }
}
