//! The Debian base image of every host and the package layers on top of it. Each is built once and
//! cached.

use super::{Error, cache_dir, io_error, run_program};
use sha2::{Digest, Sha256};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The sudo password of the user `carol`.
pub const CAROLS_PASSWORD: &str = "correct horse";

/// A Debian release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Release {
    Bookworm,
    Trixie,
}

const PACKAGES: &str = "systemd,systemd-sysv,dbus,openssh-server,iproute2,sudo,nftables,iptables,ca-certificates,curl,procps,\
iputils-ping,libpam-systemd,kmod,netbase,cron,unzip,xz-utils,bzip2";

/// The setup script for a new image; `$1` is carol's password.
///
/// It disables timers, whose effects would look like changes made by the program under test. It
/// disables OpenSSH 9's default key exchange, sntrup761, which costs each client a quarter of a
/// second of CPU time, because the tests log in hundreds of times. It builds apt's cache, so that
/// each host does not have to, and masks generators for disks that no host has, which would run
/// every time systemd loads its units.
const SETUP_SCRIPT: &str = r#"set -e
useradd -m -s /bin/bash ubuntu
useradd -m -s /bin/bash carol
printf 'carol:%s\n' "$1" | chpasswd
echo 'ubuntu ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/ubuntu
echo 'carol ALL=(ALL) ALL' >/etc/sudoers.d/carol
chmod 440 /etc/sudoers.d/ubuntu /etc/sudoers.d/carol
systemctl enable ssh systemd-networkd
systemctl disable apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer e2scrub_reap.service
systemctl mask systemd-tmpfiles-clean.timer
printf 'MaxSessions 20\nMaxStartups 100\nKexAlgorithms -sntrup761*\n' >/etc/ssh/sshd_config.d/tests.conf
mkdir -p /etc/systemd/system-generators
for kind in gpt-auto hibernate-resume integritysetup veritysetup; do
  ln -s /dev/null /etc/systemd/system-generators/systemd-$kind-generator
done
rm -f /var/lib/dbus/machine-id
ln -s /etc/machine-id /var/lib/dbus/machine-id
for home in /root /home/ubuntu /home/carol; do
  mkdir -p -m 700 $home/.ssh $home/.cache
  cp /authorized_keys $home/.ssh/authorized_keys
done
rm /authorized_keys
chown -R ubuntu: /home/ubuntu/.ssh /home/ubuntu/.cache
chown -R carol: /home/carol/.ssh /home/carol/.cache
rm -rf /var/cache/apt/archives/*.deb
apt-get -q check"#;

/// Waits until no other process is building the image or layer with this name.
pub(super) fn lock(name: &str) -> Result<File, Error> {
    let directory = cache_dir();
    std::fs::create_dir_all(&directory).map_err(io_error(&directory))?;
    let path = directory.join(format!("{name}.lock"));
    let file = File::create(&path).map_err(io_error(&path))?;
    file.lock().map_err(io_error(&path))?;
    Ok(file)
}

pub(super) fn digest(text: &str) -> String {
    Sha256::digest(text).iter().take(4).map(|b| format!("{b:02x}")).collect()
}

/// The private key that is authorized for every user on every host.
pub(super) fn private_key_path() -> PathBuf {
    cache_dir().join("id_ed25519")
}

/// Returns the hosts' public host key, `ssh-ed25519 …`.
pub(super) fn host_key(lower_dirs: &str) -> Result<String, Error> {
    let base = lower_dirs.rsplit(':').next().unwrap_or(lower_dirs);
    let path = Path::new(base).join("etc/ssh/ssh_host_ed25519_key.pub");
    let text = std::fs::read_to_string(&path).map_err(io_error(&path))?;
    Ok(text.split(' ').take(2).collect::<Vec<_>>().join(" ").trim().to_owned())
}

/// Returns the overlayfs `lowerdir` list, topmost first, for hosts with these packages, and builds
/// any layers that are missing. Each package set is a layer on top of the previous ones.
pub(super) fn ensure_lower_dirs(release: Release, sets: &[&[&str]]) -> Result<String, Error> {
    let base = ensure_base_image(release)?.to_string_lossy().into_owned();
    sets.iter().filter(|packages| !packages.is_empty()).try_fold(base, |below, packages| {
        let layer = ensure_layer(&below, packages)?;
        Ok(format!("{}:{below}", layer.display()))
    })
}

/// Builds the base image unless it is cached.
///
/// # Errors
/// If the image cannot be built on this machine.
pub fn prepare() -> Result<(), Error> {
    ensure_base_image(Release::Bookworm).map(drop)
}

/// Returns the public key that every user authorizes, and creates the key pair on first use.
fn ensure_public_key() -> Result<String, Error> {
    let _lock = lock("key")?;
    if !private_key_path().exists() {
        run_program(
            "ssh-keygen",
            &[
                "-q",
                "-t",
                "ed25519",
                "-N",
                "",
                "-C",
                "engine-tests",
                "-f",
                &private_key_path().to_string_lossy(),
            ],
        )?;
    }
    let public = private_key_path().with_extension("pub");
    std::fs::read_to_string(&public).map_err(io_error(&public))
}

fn ensure_base_image(release: Release) -> Result<PathBuf, Error> {
    let (codename, packages, hooks): (_, _, &[&str]) = match release {
        Release::Bookworm => (
            "bookworm",
            format!("{PACKAGES},usr-is-merged"),
            &["--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr"],
        ),
        // Debian 13's minimal variant no longer includes these packages.
        Release::Trixie => ("trixie", format!("{PACKAGES},e2fsprogs,login"), &[]),
    };
    let authorized = ensure_public_key()?;
    let _lock = lock(codename)?;
    let image = cache_dir().join(format!(
        "base-{}",
        digest(&format!("{codename} {packages} {SETUP_SCRIPT} {CAROLS_PASSWORD} {authorized}"))
    ));
    if image.exists() {
        return Ok(image);
    }
    let staging = cache_dir().join(format!("{codename}.new"));
    if staging.exists() {
        std::fs::remove_dir_all(&staging).map_err(io_error(&staging))?;
    }
    eprintln!("building the test host image (first use only, about a minute)");
    let packages = format!("--include={packages}");
    // The image is disposable, so skip disk syncs. Keep the package lists, as real machines do.
    let options = [
        "--variant=minbase",
        "--components=main",
        "--dpkgopt=force-unsafe-io",
        "--skip=cleanup/apt",
    ];
    run_program(
        "mmdebstrap",
        &[
            &options[..],
            hooks,
            &[&packages, codename, &staging.to_string_lossy(), "http://deb.debian.org/debian"],
        ]
        .concat(),
    )?;
    let authorized_keys = staging.join("authorized_keys");
    std::fs::write(&authorized_keys, authorized).map_err(io_error(&authorized_keys))?;
    run_program(
        "chroot",
        &[&staging.to_string_lossy(), "sh", "-c", SETUP_SCRIPT, "setup", CAROLS_PASSWORD],
    )?;
    std::fs::rename(&staging, &image).map_err(io_error(&image))?;
    Ok(image)
}

/// Returns the layer that adds these packages on top of `lower_dirs`, and builds it unless it is
/// cached.
fn ensure_layer(lower_dirs: &str, packages: &[&str]) -> Result<PathBuf, Error> {
    let name = format!("layer-{}", digest(&format!("{lower_dirs} {}", packages.join(" "))));
    // Lock per layer, so that builds of other package sets do not wait.
    let _lock = lock(&name)?;
    let layer_dir = cache_dir().join(&name);
    if layer_dir.exists() {
        return Ok(layer_dir);
    }
    let work = cache_dir().join(format!("{name}.new"));
    let root = work.join("root");
    // A run that was killed while building a layer leaves its mounts behind.
    for mount in ["root/proc", "root"] {
        let _ = run_program("umount", &["-l", &work.join(mount).to_string_lossy()]);
    }
    if work.exists() {
        std::fs::remove_dir_all(&work).map_err(io_error(&work))?;
    }
    for part in ["upper", "work", "root"] {
        std::fs::create_dir_all(work.join(part)).map_err(io_error(&work))?;
    }
    let mount_point = root.to_string_lossy();
    let options =
        format!("lowerdir={lower_dirs},upperdir={0}/upper,workdir={0}/work", work.display());
    run_program("mount", &["-t", "overlay", "overlay", "-o", &options, &mount_point])?;
    let installed = install(&root, packages);
    run_program("umount", &["-l", &root.join("proc").to_string_lossy()])?;
    run_program("umount", &["-l", &mount_point])?;
    installed?;
    std::fs::rename(work.join("upper"), &layer_dir).map_err(io_error(&layer_dir))?;
    std::fs::remove_dir_all(&work).map_err(io_error(&work))?;
    Ok(layer_dir)
}

/// Installs packages without starting their services. Names of the form `NAME==VERSION` come from
/// PyPI, without their dependencies; all others come from Debian.
fn install(root: &Path, packages: &[&str]) -> Result<(), Error> {
    let policy_script = root.join("usr/sbin/policy-rc.d");
    let resolver = root.join("etc/resolv.conf");
    run_program("mount", &["-t", "proc", "proc", &root.join("proc").to_string_lossy()])?;
    std::fs::copy("/etc/resolv.conf", &resolver).map_err(io_error(&resolver))?;
    std::fs::write(&policy_script, "#!/bin/sh\nexit 101\n").map_err(io_error(&policy_script))?;
    run_program("chmod", &["755", &policy_script.to_string_lossy()])?;
    let script = "debian=$1 pypi=$2
        apt-get -q update && apt-get -q -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io install $debian || exit
        [ -z \"$pypi\" ] || python3 -m pip install -q --break-system-packages --no-deps --ignore-requires-python --no-index /wheels/*";
    let (pypi, debian): (Vec<&str>, Vec<&str>) =
        packages.iter().partition(|package| package.contains("=="));
    let wheels = root.join("wheels");
    if !pypi.is_empty() {
        // Download outside the chroot, which may not be configured to reach the index. The
        // `ansible` package requires a newer Python than its collections do.
        let to = wheels.to_string_lossy();
        let pip_args =
            ["-m", "pip", "download", "-q", "--no-deps", "--ignore-requires-python", "-d", &to];
        run_program(
            "python3",
            &pip_args.into_iter().chain(pypi.iter().copied()).collect::<Vec<_>>(),
        )?;
    }
    let mut apt = Command::new("chroot");
    apt.arg(root).args(["sh", "-c", script, "install", &debian.join(" "), &pypi.join(" ")]);
    apt.env("DEBIAN_FRONTEND", "noninteractive").stdin(Stdio::null());
    let output = apt.output().map_err(io_error(Path::new("chroot")))?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stdout).into_owned()
            + &String::from_utf8_lossy(&output.stderr);
        return Err(Error::Failed {
            operation: format!("installing {}", packages.join(" ")),
            message,
        });
    }
    std::fs::remove_file(&policy_script).map_err(io_error(&policy_script))?;
    std::fs::write(&resolver, "").map_err(io_error(&resolver))?;
    run_program(
        "sh",
        &[
            "-c",
            "rm -rf \"$1\"/wheels \"$1\"/var/lib/apt/lists/* \"$1\"/var/cache/apt/archives/*.deb",
            "clean",
            &root.to_string_lossy(),
        ],
    )?;
    // Rebuild apt's cache, which refers to the lists that were just removed.
    run_program("chroot", &[&root.to_string_lossy(), "apt-get", "-q", "check"])?;
    Ok(())
}
