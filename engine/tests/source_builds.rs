//! The build script and the Cargo configuration, in a workspace whose program only prints its
//! version.

use crate::support::launcher;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A directory with the repository `clone`, which has one commit.
struct Workspace(tempfile::TempDir);

impl Workspace {
    fn new() -> Workspace {
        let workspace = Workspace(tempfile::tempdir().unwrap());
        workspace.write("clone/Cargo.toml", "[workspace]\nresolver = '3'\nmembers = ['engine']\n");
        workspace.write(
            "clone/engine/Cargo.toml",
            "[package]\nname = 'engine'\nversion = '1.2.3'\nedition = '2024'\n",
        );
        workspace.write(
            "clone/engine/src/main.rs",
            r#"fn main() { print!(env!("ENGINE_BUILD_VERSION")) }"#,
        );
        // In a source archive, git has already replaced the placeholder of the real file.
        workspace.write("clone/engine/archived-commit", "$Format:%H$\n");
        workspace.sh(
            r#"cd clone && cp -R "$SOURCE/../.cargo" . && cp "$SOURCE/build.rs" "$SOURCE/.gitattributes" engine
            git init -q && git add . && commit"#,
        );
        workspace
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), text).unwrap();
    }

    fn command(&self, script: &str) -> Command {
        let commit =
            "git -c user.name=Ann -c user.email=ann@example.org commit -qm Change --allow-empty";
        let toolchain = Path::new(env!("CARGO")).parent().unwrap();
        let path = std::env::var("PATH").unwrap();
        let mut shell = launcher::isolate(Command::new("sh"), &self.0, &self.0, &self.0);
        shell.args(["-ec", &format!("commit() {{ {commit}; }}\n{script}")]);
        shell.env("PATH", format!("{}:{}:{path}", self.path("bin").display(), toolchain.display()));
        shell.env("SOURCE", env!("CARGO_MANIFEST_DIR"));
        shell
    }

    #[track_caller]
    fn sh(&self, script: &str) -> String {
        launcher::run(&mut self.command(script), 0)
    }

    fn version_of_head(&self) -> String {
        format!("1.2.3 ({:.12})", self.sh("git -C clone rev-parse HEAD"))
    }
}

#[test]
fn optimised_builds_follow_the_commit() {
    let workspace = Workspace::new();
    for change in ["true", "commit", "git pack-refs --all", "commit", "git checkout -q HEAD~1"] {
        let version = workspace.sh(&format!("cd clone && {change} && cargo run -q --release"));
        assert_eq!(version, workspace.version_of_head(), "{change}");
    }
    let log = workspace.sh("cd clone && git branch other && cargo build --release");
    assert!(!log.contains("Compiling"), "{log}");
}

#[test]
fn commits_do_not_rebuild_development_builds() {
    let workspace = Workspace::new();
    assert_eq!(workspace.sh("cd clone && cargo run -q"), "1.2.3");
    let log = workspace.sh("cd clone && commit && cargo build");
    assert!(!log.contains("Compiling"), "{log}");
}

#[test]
fn copies_show_their_own_commit_or_none() {
    let workspace = Workspace::new();
    let installed = r#"cargo install -q --git "file://$PWD/clone" --root . engine && bin/engine"#;
    assert_eq!(workspace.sh(installed), workspace.version_of_head());

    workspace.sh("git init -q && commit && mkdir archive copy");
    let run = "cargo run -q --release";
    let archived = format!("git -C clone archive HEAD | tar -xC archive && cd archive && {run}");
    assert_eq!(workspace.sh(&archived), workspace.version_of_head());
    assert_eq!(workspace.sh(&format!("cp -R clone/* copy && cd copy && {run}")), "1.2.3");
}

#[test]
fn a_missing_static_library_stops_the_build_and_names_its_package() {
    let workspace = Workspace::new();
    let real = workspace.sh("command -v cc");
    let compiler = format!(
        "#!/bin/sh\ncase \" $* \" in\n*' -print-file-name=libc.a '*) echo libc.a ;;\n\
         *' -static'*) exit 1 ;;\n*) exec {} \"$@\" ;;\nesac\n",
        real.trim()
    );
    workspace.write("bin/cc", &compiler);
    std::fs::set_permissions(workspace.path("bin/cc"), PermissionsExt::from_mode(0o755)).unwrap();

    let log = launcher::run(&mut workspace.command("cd clone && cargo build"), 101);
    assert!(log.contains("dnf install gcc glibc-static") && !log.contains("linking"), "{log}");
    workspace.sh("cd clone && cargo check");
    // This command ignores the repository's configuration, so it can link dynamically instead.
    workspace.sh(r#"cargo install --git "file://$PWD/clone" --root . engine && bin/engine"#);
    workspace.sh("rm bin/cc && cd clone && cargo run");
}

/// Runs `.ci/release` with mock compilers, of which `broken_target` fails. Returns the exit code,
/// the packaged targets and the list of failed targets, one to a line.
fn release_with_broken_target(broken_target: &str) -> String {
    let workspace = Workspace::new();
    let rustc = r#"case $1 in -vV) echo 'host: x86_64-unknown-linux-gnu' ;; *) echo "$PWD/../sysroot" ;; esac"#;
    let cargo = r#"while [ $# -gt 0 ]; do
          case $1 in --target) target=$2 ;; --profile) profile=$2 ;; esac
          shift
        done
        [ "$target" != "$BROKEN" ] || exit 101
        mkdir -p "target/$target/$profile" && cd "target/$target/$profile"
        touch engine engine-agent engine-core-agent && cp ../../../../bin/packaging ."#;
    let objcopy = r#"shift $(($# - 2)) && cp "$@""#;
    let packaging = r#"test -e "$2" && touch "target/packages/$6""#;
    for (name, script) in [
        ("bin/rustc", rustc),
        ("bin/cargo", cargo),
        ("bin/cargo-zigbuild", cargo),
        ("bin/packaging", packaging),
        ("bin/aarch64-linux-gnu-gcc", ""),
        ("bin/objcopy", objcopy),
        ("bin/aarch64-linux-gnu-objcopy", objcopy),
        ("clone/.ci/crates", ""),
    ] {
        workspace.write(name, &format!("#!/bin/sh\n{script}\n"));
    }
    workspace.sh(&format!(
        r#"for target in x86_64-unknown-linux-gnu aarch64-unknown-linux-gnu aarch64-apple-darwin; do
          mkdir -p sysroot/lib/rustlib/$target/lib
        done
        chmod +x bin/* clone/.ci/crates && cd clone && cp "$SOURCE/../.ci/release" .ci
        BROKEN={broken_target} .ci/release >/dev/null 2>&1 && echo 0 || echo $?
        echo $(ls target/packages)
        cat target/failed-targets 2>/dev/null || true"#
    ))
}

#[test]
fn a_release_packages_the_targets_that_build_and_reports_the_others() {
    let [native, arm, macos] =
        ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu", "aarch64-apple-darwin"];
    assert_eq!(release_with_broken_target("none"), format!("0\n{macos} {arm} {native}\n"));
    assert_eq!(release_with_broken_target(macos), format!("1\n{arm} {native}\n{macos}\n"));
    assert_eq!(release_with_broken_target(arm), format!("1\n{macos} {native}\n{arm}\n"));
    assert_eq!(release_with_broken_target(native), "1\n\n", "nothing may be published");
}
