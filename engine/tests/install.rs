//! `engine install`, against a mock Galaxy server on loopback.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod ansible_galaxy;

use crate::support::galaxy::{Galaxy, GalaxyConfig, role_archive, write_files};
use crate::support::launcher;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// A project whose user has no roles or collections installed.
struct Project(tempfile::TempDir);

/// A command's output and exit code.
#[derive(Debug)]
struct CommandOutput {
    out: String,
    err: String,
    code: i32,
}

impl Project {
    /// Creates a project with `server` as its only Galaxy server.
    fn new(server: &Galaxy, requirements: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        let config =
            format!("[galaxy]\nserver_list = own\n[galaxy_server.own]\nurl = {}\n", server.url);
        write_files(
            project.0.path(),
            &[("ansible.cfg", config.as_str()), ("requirements.yml", requirements)],
        );
        project
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.at(name)).unwrap_or_default()
    }

    fn run_as(&self, program: &str, arguments: &str) -> CommandOutput {
        let name = self.at(program);
        let mut command = launcher::engine_as(&name);
        command
            .args(arguments.split_whitespace())
            .current_dir(self.0.path())
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("HOME", self.at("home"))
            .env("PYTHONPATH", self.at("site-packages"))
            .env("GIT_CONFIG_GLOBAL", "/dev/null");
        let output = command.output().unwrap();
        let text = |bytes: &[u8]| {
            String::from_utf8_lossy(bytes).replace(&self.0.path().display().to_string(), "[here]")
        };
        CommandOutput {
            out: text(&output.stdout),
            err: text(&output.stderr),
            code: output.status.code().unwrap(),
        }
    }

    /// Runs `engine install` with these options and asserts that it succeeds.
    fn install(&self, options: &str) -> String {
        let output = self.run_as("engine", &format!("install {options}"));
        assert_eq!(output.code, 0, "{}{}", output.out, output.err);
        output.out
    }

    /// Runs `engine install` with these options and asserts that it fails.
    fn install_fails(&self, options: &str) -> String {
        let output = self.run_as("engine", &format!("install {options}"));
        assert_eq!(output.code, 1, "{}{}", output.out, output.err);
        output.err
    }

    fn remove_installed(&self) {
        if self.at("home/.ansible").exists() {
            std::fs::remove_dir_all(self.at("home/.ansible")).unwrap();
        }
    }
}

const NAMESPACE_DIR: &str = "home/.ansible/collections/ansible_collections/acme";
const ROLES_DIR: &str = "home/.ansible/roles";

fn galaxy_content() -> GalaxyConfig {
    let site = GalaxyConfig::default().collection("acme.tools", "1.0.0", &[]).collection(
        "acme.tools",
        "1.2.0",
        &[("acme.base", ">=1.0.0,<2.0.0")],
    );
    let site =
        site.collection("acme.tools", "2.0.0-beta.1", &[]).collection("acme.tools", "1.1.0", &[]);
    let site = site
        .collection("acme.base", "1.5.0", &[])
        .collection("acme.base", "2.0.0", &[])
        .collection("acme.base", "1.0.0", &[]);
    let site = site
        .role("acme.web", "1.9.0", &[])
        .role("acme.web", "1.10.0", &["acme.common"])
        .role("acme.web", "0.1", &[]);
    site.role("acme.common", "v2", &[])
}

const ROLE_AND_COLLECTION: &str = "roles:\n  - name: acme.web\ncollections:\n  - acme.tools\n";

#[test]
fn a_name_is_added_to_the_requirements_and_locked() {
    let server = galaxy_content().start();
    let project = Project::new(&server, "");
    std::fs::remove_file(project.at("requirements.yml")).unwrap();
    assert!(project.install_fails("acme.web").contains("--role"));
    project.install("--check acme.tools");
    assert!(!project.at("requirements.yml").exists());

    assert!(project.install("acme.tools:<1.2.0").contains("+ collection acme.tools 1.1.0"));
    project.install("--role acme.web");
    project.install("acme.tools");
    assert_eq!(
        project.read("requirements.yml"),
        "collections:\n  - name: acme.tools\n    version: <1.2.0\nroles:\n  - src: acme.web\n"
    );
    project.remove_installed();
    assert!(project.install("--locked").contains("3 installed"));
}

#[test]
fn installs_the_newest_with_dependencies_and_locks_them() {
    let server = galaxy_content().start();
    let project = Project::new(&server, ROLE_AND_COLLECTION);
    let out = project.install("");
    for line in [
        "+ collection acme.tools 1.2.0",
        "+ collection acme.base 1.5.0",
        "+ role acme.web 1.10.0",
        "+ role acme.common v2",
    ] {
        assert!(out.contains(line), "{line}: {out}");
    }
    assert_eq!(project.read(&format!("{NAMESPACE_DIR}/tools/plugins/modules/hello.py")), "1.2.0");
    assert!(project.read(&format!("{ROLES_DIR}/acme.web/tasks/main.yml")).contains("1.10.0"));
    let lock = project.read("requirements.lock");
    server.take_requests();
    // Installed content is not requested again, and the cache can restore everything without the
    // server.
    assert_eq!(project.install(""), "0 installed, 4 unchanged\n");
    project.remove_installed();
    assert!(project.install("--locked").contains("4 installed"));
    assert_eq!((server.take_requests(), project.read("requirements.lock")), (Vec::new(), lock));
    assert!(project.at(&format!("{ROLES_DIR}/acme.web/tasks/main.yml")).exists());
}

#[test]
fn lock_pins_versions_until_upgraded() {
    let server = galaxy_content().start();
    let project = Project::new(
        &server,
        "collections:\n  - name: acme.tools\n    version: '<1.2'\nroles:\n  - src: acme.web\n    version: 1.9.0\n",
    );
    project.install("");
    let lock = project.read("requirements.lock");
    let other = Project::new(&server, ROLE_AND_COLLECTION);
    std::fs::write(other.at("requirements.lock"), &lock).unwrap();
    assert!(other.install("--locked").contains("+ collection acme.tools 1.1.0\n"));
    assert_eq!(other.read("requirements.lock"), lock);
    let preview = other.install("--upgrade --check");
    assert!(
        preview.contains("~ collection acme.tools 1.1.0 -> 1.2.0\n")
            && other.read("requirements.lock") == lock,
        "{preview}"
    );
    let out = other.install("--upgrade");
    assert!(
        out.contains("~ collection acme.tools 1.1.0 -> 1.2.0\n")
            && out.contains("~ role acme.web 1.9.0 -> 1.10.0\n"),
        "{out}"
    );
    assert_ne!(other.read("requirements.lock"), lock);
    // A requirement missing from the lock file fails with `--locked`. Otherwise it is resolved
    // without changing the other pins.
    std::fs::write(project.at("requirements.yml"), "collections: [acme.tools, acme.base]\n")
        .unwrap();
    assert!(project.install_fails("--locked").contains("does not list the collection `acme.base`"));
    let out = project.install("");
    assert!(out.contains("+ collection acme.base 2.0.0\n") && !out.contains("acme.tools"), "{out}");
}

#[test]
fn ignored_failure_keeps_its_pin() {
    let server = galaxy_content().start();
    let project = Project::new(&server, ROLE_AND_COLLECTION);
    project.install("");
    let lock = project.read("requirements.lock");
    write_files(
        project.0.path(),
        &[(
            "requirements.yml",
            "roles: [acme.web]\ncollections: [{name: acme.tools, version: '>9'}]\n",
        )],
    );
    let output = project.run_as("ansible-galaxy", "install -r requirements.yml --ignore-errors");
    assert!(output.code == 0 && output.err.contains("acme.tools"), "{}", output.err);
    assert!(!output.out.contains("All requested collections"), "{}", output.out);
    assert_eq!(project.read("requirements.lock"), lock);
}

#[test]
fn contradictions_are_explained() {
    let server = galaxy_content().collection("acme.old", "1.0.0", &[("acme.base", "<1.5")]).start();
    let project = Project::new(
        &server,
        "collections:\n  - name: acme.tools\n    version: '>=1.2'\n  - name: acme.old\n  - name: acme.base\n    version: '>=1.5'\n",
    );
    let err = project.install_fails("");
    for part in [
        "no version of the collection `acme.base` satisfies all requirements",
        "requirements.yml:5 requires >=1.5",
        "acme.old 1.0.0 requires <1.5",
    ] {
        assert!(err.contains(part), "{part}: {err}");
    }
    for (requirements, expected) in [
        (
            "collections:\n  - name: acme.tools\n    version: 9.9.9\n",
            "available versions: 2.0.0-beta.1, 1.2.0, 1.1.0, 1.0.0",
        ),
        ("collections: [acme.none]\n", "no galaxy server has the collection `acme.none`"),
        ("roles: [acme.none]\n", "no galaxy server has the role `acme.none`"),
        ("roles: [{src: acme.web, version: 7}]\n", "the role `acme.web` has no version `7`"),
        ("roles: [{src: x, name: ../../etc}]\n", "requirements.yml:1"),
        ("colections: []\n", "did you mean `collections`?"),
    ] {
        std::fs::write(project.at("requirements.yml"), requirements).unwrap();
        let err = project.install_fails("");
        assert!(err.contains(expected), "{expected}: {err}");
    }
    assert!(!project.at("home/.ansible").exists(), "nothing is partially installed");
    // An older version may satisfy the constraints when the newest does not.
    std::fs::write(
        project.at("requirements.yml"),
        "collections: [acme.tools, {name: acme.base, version: '>=2'}]\n",
    )
    .unwrap();
    let out = project.install("");
    assert!(out.contains("acme.tools 1.1.0") && out.contains("acme.base 2.0.0"), "{out}");
}

#[test]
fn slow_and_failing_servers_are_retried_concurrently() {
    let mut site = galaxy_content();
    (site.failures, site.delay) = (1, Duration::from_millis(200));
    for number in 0..12 {
        site = site.role(&format!("many.r{number}"), "1.0", &[]);
    }
    let peak_concurrency = site.peak_concurrency.clone();
    let server = site.start();
    let roles: String = (0..12).map(|number| format!("- many.r{number}\n")).collect();
    let project = Project::new(&server, &roles);
    assert!(project.install("").contains("12 installed"));
    assert!(peak_concurrency.load(Ordering::Relaxed) > 3, "{peak_concurrency:?}");
}

#[test]
fn tokens_stay_with_their_server() {
    let archives = galaxy_content().start();
    let mut private = galaxy_content();
    (private.token, private.download_redirect) =
        (Some("secret".into()), Some(archives.url.clone()));
    let private = private.start();
    let project = Project::new(&private, "collections: [acme.base]\n");
    let err = project.install_fails("");
    assert!(
        err.contains("401") && err.contains("Invalid token.") && err.contains("`token`"),
        "{err}"
    );
    let config = project.read("ansible.cfg") + "token = secret\n";
    std::fs::write(project.at("ansible.cfg"), config).unwrap();
    project.install("");
    assert!(private.take_requests().iter().any(|request| request.ends_with("Token secret")));
    assert_eq!(
        archives.take_requests(),
        ["/download/acme-base-2.0.0.tar.gz"],
        "a redirect to another server carries no credentials"
    );
    assert!(!project.read("requirements.lock").contains("secret"));
}

#[test]
fn errors_omit_the_password_in_a_server_url() {
    let mut site = galaxy_content();
    site.archive_url = Some("file:///etc/x.tar.gz".into());
    let server = site.start();
    let url = server.url.replace("://", "://me:open-sesame@");
    for (requirements, path, message) in [
        ("collections: [acme.base]", "", "returned an unexpected response"),
        ("collections: [acme.base]", "/elsewhere", "there is no Galaxy API"),
        ("collections: [acme.absent]", "", "acme.absent"),
        ("roles: [{name: acme.web, version: '7'}]", "", "acme.web"),
    ] {
        let project = Project::new(&server, requirements);
        let error = project.install_fails(&format!("--server {url}{path}"));
        assert!(error.contains(message) && !error.contains("sesame"), "{error}");
    }
}

#[test]
fn mismatched_artifact_is_not_installed() {
    let mut corrupt = galaxy_content();
    corrupt.wrong_digest = true;
    let corrupt = corrupt.start();
    let project = Project::new(&corrupt, "collections: [acme.base]\n");
    assert!(project.install_fails("").contains("does not match the checksum from the server"));
    assert!(!project.at("home/.ansible/collections").exists());
    // Neither a server nor an archive can make the installer read local files.
    let mut with_file_urls = galaxy_content().role("acme.odd", "1", &["file:///etc/x.tar.gz,1,x"]);
    with_file_urls.archive_url = Some("file:///etc/x.tar.gz".into());
    let with_file_urls = with_file_urls.start();
    let project = Project::new(&with_file_urls, "collections: [acme.base]\n");
    assert!(project.install_fails("").contains("returned an unexpected response"));
    std::fs::write(project.at("requirements.yml"), "roles: [acme.odd]\n").unwrap();
    assert!(project.install_fails("").contains("the role `acme.odd` depends on a local file"));
    // A release that was modified after it was locked.
    let original = galaxy_content().start();
    let project = Project::new(&original, "roles: [acme.common]\n");
    project.install("");
    let changed = GalaxyConfig::default()
        .role("acme.common", "v2", &["acme.web"])
        .role("acme.web", "1", &[])
        .start();
    let other = Project::new(&changed, "roles: [acme.common]\n");
    std::fs::write(
        other.at("requirements.lock"),
        project.read("requirements.lock").replace(&original.url, &changed.url),
    )
    .unwrap();
    assert!(other.install_fails("--locked").contains("does not match the lock file"));
}

/// Creates a Git repository with a role and two collections at two tags, and returns its URL.
fn repository(directory: &Path) -> String {
    let git = |args: &[&str]| {
        let mut command = Command::new("git");
        command
            .args([
                "-c",
                "user.name=me",
                "-c",
                "user.email=me@example.org",
                "-c",
                "init.defaultBranch=main",
            ])
            .args(args);
        assert!(
            command
                .current_dir(directory)
                .env("GIT_CONFIG_GLOBAL", "/dev/null")
                .status()
                .unwrap()
                .success()
        );
    };
    std::fs::create_dir_all(directory).unwrap();
    git(&["init", "--quiet"]);
    for version in ["1.0.0", "2.0.0"] {
        let galaxy_yml = |name: &str| {
            format!(
                "namespace: acme\nname: {name}\nversion: {version}\ndependencies: {{acme.base: '*'}}\n"
            )
        };
        write_files(
            directory,
            &[
                ("tasks/main.yml", &format!("# {version}\n")),
                ("sets/one/galaxy.yml", &galaxy_yml("one")),
                ("sets/two/galaxy.yml", &galaxy_yml("two")),
            ],
        );
        git(&["add", "."]);
        git(&["commit", "--quiet", "-m", version]);
        git(&["tag", version]);
    }
    format!("git+file://{}", directory.display())
}

#[test]
fn repositories_archives_and_folders_are_sources_too() {
    let server = galaxy_content().start();
    let project = Project::new(&server, "");
    let url = repository(&project.at("repository"));
    std::fs::write(project.at("web.tar.gz"), role_archive(&[("tasks/main.yml", "# packed\n")]))
        .unwrap();
    write_files(
        &project.at("mine"),
        &[("galaxy.yml", "namespace: acme\nname: mine\nversion: 0.1.0\n"), ("README.md", "one")],
    );
    let requirements = format!(
        "roles:\n  - src: {url}\n    version: 1.0.0\n    name: tagged\n  - src: {url}\n    name: newest\n  - src: web.tar.gz\n  \
         - src: {}/download/acme.common/v2.tar.gz\n    name: loaded\n\
         collections:\n  - name: {url}#/sets/\n    type: git\n    version: 1.0.0\n  - name: ./mine\n    type: dir\n  \
         - name: {}/download/acme-tools-1.0.0.tar.gz\n    type: url\n",
        server.url, server.url
    );
    std::fs::write(project.at("requirements.yml"), requirements).unwrap();
    let out = project.install("");
    let role = |name: &str| project.read(&format!("{ROLES_DIR}/{name}/tasks/main.yml"));
    assert_eq!(
        (role("tagged").as_str(), role("newest").as_str(), role("web").as_str()),
        ("# 1.0.0\n", "# 2.0.0\n", "# packed\n")
    );
    assert!(role("loaded").contains("acme.common"), "{out}");
    for line in [
        "collection acme.one 1.0.0",
        "collection acme.two 1.0.0",
        "collection acme.mine 0.1.0",
        "collection acme.tools 1.0.0",
        "collection acme.base 2.0.0",
    ] {
        assert!(out.contains(line), "{line}: {out}");
    }
    // Branches stay pinned to their commit, but local directories are installed with their current
    // content.
    std::fs::write(project.at("mine/README.md"), "two").unwrap();
    Command::new("git")
        .args([
            "-C",
            &project.at("repository").display().to_string(),
            "checkout",
            "--quiet",
            "1.0.0",
        ])
        .status()
        .unwrap();
    let lock = project.read("requirements.lock");
    project.remove_installed();
    std::fs::remove_dir_all(project.at("home/.cache")).unwrap();
    project.install("--locked");
    assert_eq!(
        (
            role("newest").as_str(),
            project.read(&format!("{NAMESPACE_DIR}/mine/README.md")).as_str()
        ),
        ("# 2.0.0\n", "two")
    );
    assert_eq!(project.read("requirements.lock"), lock);
    for requirements in [
        "- {src: --upload-pack=x, scm: git, name: x}\n",
        "- {src: 'git+file:///x', version: --output=x, name: x}\n",
    ] {
        std::fs::write(project.at("requirements.yml"), requirements).unwrap();
        assert!(project.install_fails("").contains("begins with a dash"));
    }
}

#[test]
fn dependencies_may_be_in_repositories() {
    let server = galaxy_content().start();
    let project = Project::new(&server, "collections: [{name: top, type: dir}]\n");
    let url = repository(&project.at("repository"));
    let galaxy_yml = format!(
        "namespace: acme\nname: top\nversion: 1.0.0\ndependencies:\n  '{url}#/sets/one': 1.0.0\n  '{url}#/sets/two': origin/main\n"
    );
    write_files(&project.at("top"), &[("galaxy.yml", &galaxy_yml)]);
    let assert_installed = || {
        for (name, version) in [("one", "1.0.0"), ("two", "2.0.0"), ("base", "2.0.0")] {
            let manifest = project.read(&format!("{NAMESPACE_DIR}/{name}/MANIFEST.json"));
            assert!(
                manifest.contains(&format!("\"version\": \"{version}\"")),
                "{name}: {manifest}"
            );
        }
    };
    project.install("");
    assert_installed();
    project.remove_installed();
    project.install("--locked");
    assert_installed();
}

#[test]
fn service_accounts_log_in_with_their_secret() {
    let mut site = galaxy_content();
    (site.token, site.client_secret) = (Some("issued".into()), Some("right".into()));
    let server = site.start();
    let project = Project::new(&server, "collections: [acme.base]\n");
    let base = project.read("ansible.cfg");
    let configure = |secret: &str| {
        let config = format!(
            "{base}auth_url = {}/token\nclient_id = ci\nclient_secret = {secret}\n",
            server.url
        );
        std::fs::write(project.at("ansible.cfg"), config).unwrap();
    };
    configure("wrong");
    let error = project.install_fails("");
    assert!(error.contains("invalid_client") && error.contains("`client_secret`"), "{error}");
    configure("right");
    project.install("");
    assert!(project.at(&format!("{NAMESPACE_DIR}/base/MANIFEST.json")).exists());
    let logins = server.take_requests().iter().filter(|request| *request == "/token").count();
    assert_eq!(logins, 2, "one for each run");
}

#[test]
fn local_edits_are_preserved() {
    let server = galaxy_content().start();
    let project = Project::new(&server, "roles: [acme.common]\n");
    write_files(&project.at(ROLES_DIR), &[("acme.common/tasks/main.yml", "# mine\n")]);
    assert!(project.install_fails("").contains("has no installation record"));
    assert_eq!(project.read(&format!("{ROLES_DIR}/acme.common/tasks/main.yml")), "# mine\n");
    project.install("--force");
    std::fs::write(project.at(&format!("{ROLES_DIR}/acme.common/tasks/main.yml")), "# edited\n")
        .unwrap();
    std::fs::write(
        project.at("requirements.yml"),
        "roles: [{src: acme.web, version: 1.9.0, name: acme.common}]\n",
    )
    .unwrap();
    assert!(project.install_fails("").contains("was edited since it was installed"));
    assert!(project.install("--force").contains("~ role acme.common v2 -> 1.9.0"));
}

#[test]
fn incompatible_collections_are_skipped() {
    let mut site = galaxy_content();
    site.requires_ansible =
        [("1.2.0".into(), ">=2.99".into()), ("1.1.0".into(), ">=2.15.0,<3".into())].into();
    let server = site.start();
    let project = Project::new(&server, "collections: [acme.tools]\n");
    assert!(project.install("").contains("+ collection acme.tools 1.1.0"));
    std::fs::write(
        project.at("requirements.yml"),
        "collections: [{name: acme.tools, version: 1.2.0}]\n",
    )
    .unwrap();
    let refused = project.install_fails("--upgrade");
    assert!(refused.contains("it requires ansible-core >=2.99"), "{refused}");
    std::fs::write(
        project.at("ansible.cfg"),
        project.read("ansible.cfg")
            + "[defaults]\ncollections_on_ansible_version_mismatch = ignore\n",
    )
    .unwrap();
    let output = project.install("--upgrade");
    assert!(project.read("requirements.lock").contains("1.2.0"), "{output}");
}

#[test]
fn plans_explain_how_to_install_missing_content() {
    let server = galaxy_content().start();
    let project = Project::new(&server, ROLE_AND_COLLECTION);
    let write_playbook = |body: &str| {
        std::fs::write(
            project.at("site.yaml"),
            format!("- hosts: localhost\n  gather_facts: false\n{body}"),
        )
        .unwrap()
    };
    for (body, what) in [
        ("  roles: [acme.web]\n", "role `acme.web`"),
        ("  tasks: [{acme.tools.hello: }]\n", "collection `acme.tools`"),
    ] {
        write_playbook(body);
        for command in ["plan", "apply --yes", "check"] {
            let output = project.run_as("engine", &format!("{command} -i localhost, site.yaml"));
            let hint = format!(
                "hint: `engine install` installs it: `requirements.yml` lists the {what}\n"
            );
            assert!(
                format!("{}{}", output.out, output.err).contains(&hint),
                "{command}: {output:?}"
            );
            // A fresh clone lacks its requirements, so `check` only warns.
            assert_eq!(output.code, i32::from(command != "check"), "{command}: {output:?}");
        }
    }
    project.install("");
    write_playbook("  roles: [acme.web]\n");
    assert_eq!(project.run_as("engine", "check -i localhost, site.yaml").code, 0);
}

#[test]
#[ignore = "needs gpg"]
fn signatures_are_required_if_there_is_a_keyring() {
    let server = galaxy_content().start();
    let project = Project::new(&server, "");
    let keys = tempfile::Builder::new().prefix("k").tempdir_in("/tmp").unwrap();
    let gpg = |args: &[&str]| {
        let mut command = Command::new("gpg");
        command
            .env("GNUPGHOME", keys.path())
            .args(["--batch", "--quiet", "--passphrase", ""])
            .args(args)
            .current_dir(project.0.path());
        assert!(command.status().unwrap().success(), "{args:?}");
    };
    project.run_as("ansible-galaxy", "collection install acme.base");
    std::fs::copy(
        project.at(&format!("{NAMESPACE_DIR}/base/MANIFEST.json")),
        project.at("manifest"),
    )
    .unwrap();
    for user in ["friend", "stranger"] {
        gpg(&["--quick-gen-key", user, "ed25519", "sign", "never"]);
        gpg(&["--local-user", user, "--output", user, "--detach-sign", "manifest"]);
    }
    gpg(&["--output", "ring", "--export", "friend"]);
    let _ = Command::new("gpgconf").env("GNUPGHOME", keys.path()).args(["--kill", "all"]).status();
    for (signature, is_good) in [("friend", true), ("stranger", false), ("manifest", false)] {
        project.remove_installed();
        let arguments =
            format!("collection install acme.base --keyring ring --signature {signature}");
        assert_eq!(project.run_as("ansible-galaxy", &arguments).code == 0, is_good, "{signature}");
    }
    let unsigned = "collection install acme.tools --keyring ring --required-valid-signature-count";
    assert_eq!(
        [1, 0],
        [format!("{unsigned} +1"), format!("{unsigned} 1")]
            .map(|arguments| project.run_as("ansible-galaxy", &arguments).code)
    );
}

/// Runs the mock server for other clients and prints its URL. `ENGINE_GALAXY_SECONDS` sets how long
/// it runs.
#[test]
#[ignore = "not a test: serves the mock to other programs"]
fn serves_others() {
    let mut site = galaxy_content();
    for number in 0..15 {
        site = site.role(&format!("many.r{number}"), "1.0", &[]).collection(
            &format!("many.c{number}"),
            "1.0.0",
            &[],
        );
    }
    let server = site.start();
    println!("{}", server.url);
    let seconds = std::env::var("ENGINE_GALAXY_SECONDS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(600);
    std::thread::sleep(Duration::from_secs(seconds));
}
