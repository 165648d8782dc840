//! Python and Node.js libraries requested by loop items or consecutive tasks are installed one at a
//! time, each with its own result.

use serde_json::{Value, json};
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use tests::{Hosts, Program};

const LIBRARY_NAMES: [&str; 7] = ["plum", "skin", "apple", "sour", "cherry", "peach", "lime"];

/// Builds wheels for all libraries but one, including one with a dependency, and a pip wrapper that
/// counts installs.
const WHEELS: &str = r#"set -e; python3 -m venv /srv/venv; mkdir -p /srv/wheels
python3 - <<'END'
import zipfile
for name in ["plum", "skin", "apple", "cherry", "peach", "lime"]:
    with zipfile.ZipFile(f"/srv/wheels/fruit_{name}-1.0-py3-none-any.whl", "w") as wheel:
        info = f"fruit_{name}-1.0.dist-info"
        needs = "Requires-Dist: fruit-skin\n" if name == "plum" else ""
        wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: fruit-{name}\nVersion: 1.0\n{needs}")
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr(f"{info}/RECORD", "")
END
printf '#!/bin/sh\n[ "$1" != install ] || echo >>/srv/runs\nexec /srv/venv/bin/pip "$@"\n' >/srv/pip; chmod 755 /srv/pip"#;

/// Builds a playbook that installs all libraries in a loop and writes each item's result to the
/// file `report_path`.
fn playbook(module: &str, args: &Value, report_path: &str) -> String {
    let mut args = args.clone();
    args["name"] = json!("fruit-{{ item }}");
    let task =
        json!({module: args, "loop": LIBRARY_NAMES, "register": "all", "ignore_errors": true});
    let output = "{% for one in all.results %}{{ one.item }}: {{ 'failed' if one.failed | default(false) else one.changed }}\n{% endfor %}";
    let tasks = [task, json!({"copy": {"dest": report_path, "content": output}})];
    json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string()
}

/// Builds a playbook that installs each available library with its own task.
fn playbook_of_tasks(module: &str, args: &Value, report_path: &str) -> String {
    let task = |name: &&str| {
        let mut args = args.clone();
        args["name"] = json!(format!("fruit-{name}"));
        json!({module: args, "register": name})
    };
    let output = |name: &&str| format!("{name}: {{{{ {name}.changed }}}}\n");
    let available: Vec<&str> = LIBRARY_NAMES.into_iter().filter(|name| *name != "sour").collect();
    let copy = json!({"copy": {"dest": report_path, "content": available.iter().map(output).collect::<String>()}});
    let tasks: Vec<Value> = available.iter().map(task).chain([copy]).collect();
    json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string()
}

#[test]
#[ignore = "needs test hosts"]
fn python_packages_are_installed_one_after_another() {
    let hosts = Hosts::for_test(2, &["python3-venv"]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let args =
        json!({"executable": "/srv/pip", "extra_args": "--no-index --find-links /srv/wheels"});
    std::fs::write(directory.path().join("site.yaml"), playbook("pip", &args, "/srv/told"))
        .unwrap();
    (0..2).for_each(|host| drop(hosts.sh(host, WHEELS)));
    let apply = || {
        Program::engine(
            ["apply", "--yes", "-i", "hosts.yaml", "site.yaml"],
            directory.path(),
            directory.path(),
        )
        .run()
        .expect_exit(0);
        hosts.sh(0, "cat /srv/told")
    };
    assert_eq!(
        apply(),
        "plum: True\nskin: False\napple: True\nsour: failed\ncherry: True\npeach: True\nlime: True\n"
    );
    let runs: usize = hosts.sh(0, "wc -l </srv/runs").trim().parse().unwrap();
    assert_eq!(runs, 6, "runs of pip for six missing packages");
    assert_eq!(hosts.sh(0, "/srv/pip list --format=freeze | grep -c '^fruit.*==1.0'").trim(), "6");
    assert!(!apply().contains("True"), "nothing changes again");

    let remove = "rm /srv/runs; /srv/venv/bin/pip uninstall -q -y $(/srv/pip list --format=freeze | grep -o '^fruit[^=]*')";
    (0..2).for_each(|host| drop(hosts.sh(host, remove)));
    std::fs::write(
        directory.path().join("site.yaml"),
        playbook_of_tasks("pip", &args, "/srv/told"),
    )
    .unwrap();
    assert_eq!(
        apply(),
        "plum: True\nskin: False\napple: True\ncherry: True\npeach: True\nlime: True\n"
    );
    (0..2).for_each(|host| {
        assert_eq!(
            hosts.sh(host, "wc -l </srv/runs").trim(),
            "5",
            "runs of pip for six tasks, of which one finds its package"
        )
    });
    assert!(!apply().contains("True"), "nothing changes again");
}

/// Serves one request with a file from `directory`.
fn serve_file(mut stream: TcpStream, directory: &Path) -> std::io::Result<()> {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte)?;
        request.push(byte[0]);
    }
    let path = String::from_utf8_lossy(&request)
        .split_whitespace()
        .nth(1)
        .unwrap_or("/")
        .trim_start_matches('/')
        .to_owned();
    let (status, body) = std::fs::read(directory.join(path))
        .map_or_else(|_| ("404 Not Found", b"{}".to_vec()), |body| ("200 OK", body));
    write!(
        stream,
        "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        body.len()
    )?;
    stream.write_all(&body)
}

/// Starts an npm registry with one version of each library, and returns its URL.
fn start_registry(directory: &Path, names: &[&str]) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    for name in names {
        let name = format!("fruit-{name}");
        let manifest = json!({"name": name, "version": "1.0.0"});
        std::fs::create_dir_all(directory.join("package")).unwrap();
        std::fs::write(directory.join("package/package.json"), manifest.to_string()).unwrap();
        let packed = Command::new("tar")
            .args(["-czf", &format!("{name}.tgz"), "package"])
            .current_dir(directory)
            .status()
            .unwrap();
        assert!(packed.success());
        let version = json!({"name": name, "version": "1.0.0", "dist": {"tarball": format!("{address}/{name}.tgz")}});
        let all =
            json!({"name": name, "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": version}});
        std::fs::write(directory.join(&name), all.to_string()).unwrap();
    }
    let directory = directory.to_owned();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let directory = directory.clone();
            // Ignore errors from clients that disconnect early.
            std::thread::spawn(move || drop(serve_file(stream, &directory)));
        }
    });
    address
}

#[test]
#[ignore = "needs npm"]
fn node_libraries_are_installed_one_after_another() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    let served = directory.path().join("served");
    std::fs::create_dir(&served).unwrap();
    let registry = start_registry(&served, &["plum", "skin", "apple", "cherry", "peach", "lime"]);
    std::fs::write(
        path("npm"),
        format!("#!/bin/sh\n[ \"$1\" != install ] || echo >>{}\nexec npm \"$@\"\n", path("runs")),
    )
    .unwrap();
    assert!(Command::new("chmod").args(["755", &path("npm")]).status().unwrap().success());
    let args = json!({"path": path("app"), "registry": registry, "executable": path("npm")});
    std::fs::write(path("site.yaml"), playbook("npm", &args, &path("told"))).unwrap();
    let apply = || {
        Program::engine(
            ["apply", "--yes", "-i", "localhost,", "-c", "local", "site.yaml"],
            directory.path(),
            directory.path(),
        )
        .run()
        .expect_exit(0);
        std::fs::read_to_string(path("told")).unwrap()
    };
    assert_eq!(
        apply(),
        "plum: True\nskin: True\napple: True\nsour: failed\ncherry: True\npeach: True\nlime: True\n"
    );
    let runs = std::fs::read(path("runs")).unwrap().len();
    assert_eq!(runs, 7, "runs of npm for seven libraries");
    assert_eq!(
        std::fs::read_dir(path("app/node_modules"))
            .unwrap()
            .filter(|entry| entry.as_ref().unwrap().path().is_dir())
            .count(),
        6
    );
    assert!(!apply().contains("True"), "nothing changes again");

    std::fs::remove_dir_all(path("app")).unwrap();
    std::fs::remove_file(path("runs")).unwrap();
    std::fs::write(path("site.yaml"), playbook_of_tasks("npm", &args, &path("told"))).unwrap();
    assert_eq!(
        apply(),
        "plum: True\nskin: True\napple: True\ncherry: True\npeach: True\nlime: True\n"
    );
    assert_eq!(std::fs::read(path("runs")).unwrap().len(), 6, "runs of npm for six tasks");
}
