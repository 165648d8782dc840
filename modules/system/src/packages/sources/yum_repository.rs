//! The `yum_repository` module: manages yum and dnf repositories.

use contract::{arguments, module};
use host::Host;
use host::files::edit::lines::{detect_line_ending, require_single_field, require_single_line};
use host::files::encoding;
use host::files::{Content, DesiredPath, Entry};
use host::ledger::{FilePart, FilePartKind};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The repository ID, which is also the name of its section.
        name: String,
        /// A human-readable description of the repository.
        description: Option<String>,
        /// Whether the repository should exist.
        state: State = State::Present,
        /// The file name, without `.repo`. Defaults to the repository ID.
        file: Option<String>,
        /// The directory that contains the `.repo` files.
        reposdir: PathBuf = PathBuf::from("/etc/yum.repos.d"),
        /// The repository's base URLs.
        baseurl: Option<Vec<String>>,
        /// The URL of a list of mirrors.
        mirrorlist: Option<String>,
        /// The URL of a metalink file.
        metalink: Option<String>,
        /// If false, the repository is disabled.
        enabled: Option<bool>,
        /// If false, do not verify package signatures (insecure).
        gpgcheck: Option<bool>,
        /// The URLs of the repository's signing keys.
        gpgkey: Option<Vec<String>>,
        /// The URL of the CA key that signs the repository's keys.
        gpgcakey: Option<String>,
        /// If true, verify the signature of the repository's metadata.
        repo_gpgcheck: Option<bool>,
        /// If true, download from this repository in parallel with others.
        parallel as "async": Option<bool>,
        /// The available network bandwidth, which `throttle` can refer to.
        bandwidth: Option<String>,
        /// The cost of using this repository, relative to others.
        cost: Option<String>,
        /// If true, let the repository's servers count this host.
        countme: Option<bool>,
        /// The relative size above which metadata deltas are not used.
        deltarpm_metadata_percentage: Option<String>,
        /// The relative size above which package deltas are not used.
        deltarpm_percentage: Option<String>,
        /// If true, allow package groups from this repository.
        enablegroups: Option<bool>,
        /// Packages to exclude.
        exclude ["excludepkgs"]: Option<Vec<String>>,
        /// How to choose the next URL if one fails.
        failovermethod: Option<String>,
        /// Which downloads HTTP caches may store.
        http_caching: Option<String>,
        /// An additional configuration file to include.
        include: Option<String>,
        /// Use only these packages from the repository.
        includepkgs: Option<Vec<String>>,
        /// Whether host names resolve to IPv4 or IPv6 addresses.
        ip_resolve: Option<String>,
        /// If true, use HTTP keep-alive.
        keepalive: Option<bool>,
        /// Whether to keep downloaded files in the cache.
        keepcache: Option<String>,
        /// How many seconds until the metadata expires.
        metadata_expire: Option<String>,
        /// Which commands may use expired metadata.
        metadata_expire_filter: Option<String>,
        /// How many seconds until the mirror list expires.
        mirrorlist_expire: Option<String>,
        /// If true, module streams do not hide this repository's packages.
        module_hotfixes: Option<bool>,
        /// The password for the repository.
        password: Option<String>,
        /// The repository's priority, starting at 1.
        priority: Option<String>,
        /// If true, other repositories cannot update this repository's packages.
        protect: Option<bool>,
        /// The URL of a proxy.
        proxy: Option<String>,
        /// The password for the proxy.
        proxy_password: Option<String>,
        /// The user name for the proxy.
        proxy_username: Option<String>,
        /// How many times to retry a download.
        retries: Option<String>,
        /// If true, the repository is hosted on S3.
        s3_enabled: Option<bool>,
        /// If true, continue without this repository if it is unreachable.
        skip_if_unavailable: Option<bool>,
        /// If true, check the permissions of certificate files.
        ssl_check_cert_permissions: Option<bool>,
        /// The CA certificates to trust.
        sslcacert ["ca_cert"]: Option<String>,
        /// The client certificate.
        sslclientcert ["client_cert"]: Option<String>,
        /// The private key for the client certificate.
        sslclientkey ["client_key"]: Option<String>,
        /// If false, do not verify TLS certificates (insecure).
        sslverify ["validate_certs"]: Option<bool>,
        /// The download rate limit.
        throttle: Option<String>,
        /// The connection timeout in seconds.
        timeout: Option<String>,
        /// Variables to display next to the repository ID.
        ui_repoid_vars: Option<String>,
        /// The user name for the repository.
        username: Option<String>,
    } with file attributes
}

module! {
    name: "yum_repository", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    traits: [writes_file_content, writes_companion_files, removal_argument = Some(("state", "absent"))],
    resources: |task| {
        task.resources(Kind::File, "{reposdir=/etc/yum.repos.d}/{file}.repo")
            .or(task.resources(Kind::File, "{reposdir=/etc/yum.repos.d}/{name}.repo"))
            .entry("repository", "{name}")
    },
    doc: "Manages a yum or dnf repository, which is a section of a file in `/etc/yum.repos.d`. \
          Other sections of the file are left unchanged. A file that becomes empty is deleted.",
    examples: [
        r#"{"name": "epel", "description": "EPEL", "baseurl": "https://example.com/epel/$releasever", "gpgcheck": false, "reposdir": "/scratch"}"#,
        r#"{"name": "epel", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let present = args.state == State::Present;
    if present && args.baseurl.is_none() && args.mirrorlist.is_none() && args.metalink.is_none() {
        return Err(ModuleError::failed(
            "state is present but any of the following are missing: baseurl, mirrorlist, metalink",
        ));
    }
    if present && args.description.is_none() {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: description",
        ));
    }
    if host.files().stat_followed(&args.reposdir)?.is_none() {
        let message = format!("Repo directory '{}' does not exist.", args.reposdir.display());
        return Err(Failure::new(message).hint("is this a Red Hat-based host?").into());
    }
    let path = args.reposdir.join(format!("{}.repo", args.file.as_ref().unwrap_or(&args.name)));
    let before = host.read_lines(&path)?.to_text();
    let section = if present { Some(render_section(args)?) } else { None };
    let after = replace_section(&before, &args.name, section.as_deref());
    if present {
        host.declare_part(
            &path,
            &before,
            &FilePart::new(FilePartKind::Section, &args.name, "repository", &args.name),
        )?;
    }
    if after.trim().is_empty() {
        host.files().converge(
            &path,
            &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
        )?;
    } else {
        let entry = Some(Entry::File(Content::of(encoding::to_raw_bytes(&after))));
        host.files().converge(&path, &DesiredPath { entry, ..args.desired() })?;
    }
    Ok(Outcome::new().with("repo", args.name.as_str()).with("state", args.state.word()))
}

/// Returns `text` with the section `name` replaced, or removed if `section` is `None`. A new
/// section is appended. Other sections are preserved byte for byte.
fn replace_section(text: &str, name: &str, section: Option<&str>) -> String {
    let line_ending = detect_line_ending(text);
    let section = section.map(|section| section.replace('\n', line_ending));
    let mut parts: Vec<String> = Vec::new();
    for line in text.split_inclusive('\n') {
        match parts.last_mut().filter(|_| !line.starts_with('[')) {
            Some(part) => part.push_str(line),
            None => parts.push(line.to_string()),
        }
    }
    let is_target_section = |part: &str| part.trim_start().starts_with(&format!("[{name}]"));
    let found = parts.iter().any(|part| is_target_section(part));
    let new_parts = parts.iter().filter_map(|part| {
        if is_target_section(part) { section.clone() } else { Some(part.clone()) }
    });
    let mut out: String = new_parts.collect();
    if let Some(section) = section.filter(|_| !found) {
        if !out.is_empty() && !out.ends_with('\n') {
            out.push_str(line_ending);
        }
        if !out.is_empty() && !out.ends_with(&line_ending.repeat(2)) {
            out.push_str(line_ending);
        }
        out.push_str(&section);
    }
    out
}

/// Formats the repository's section, with its settings sorted by name.
fn render_section(args: &Args) -> Result<String, ModuleError> {
    let flag = |value: Option<bool>| value.map(|v| if v { "1" } else { "0" }.to_string());
    let one_per_line = |value: &Option<Vec<String>>| value.as_ref().map(|v| v.join("\n"));
    let space_separated = |value: &Option<Vec<String>>| value.as_ref().map(|v| v.join(" "));
    let mut settings = vec![
        ("async", flag(args.parallel)),
        ("bandwidth", args.bandwidth.clone()),
        ("baseurl", one_per_line(&args.baseurl)),
        ("cost", args.cost.clone()),
        ("countme", flag(args.countme)),
        ("deltarpm_metadata_percentage", args.deltarpm_metadata_percentage.clone()),
        ("deltarpm_percentage", args.deltarpm_percentage.clone()),
        ("enabled", flag(args.enabled)),
        ("enablegroups", flag(args.enablegroups)),
        ("exclude", space_separated(&args.exclude)),
        ("failovermethod", args.failovermethod.clone()),
        ("gpgcakey", args.gpgcakey.clone()),
        ("gpgcheck", flag(args.gpgcheck)),
        ("gpgkey", one_per_line(&args.gpgkey)),
        ("http_caching", args.http_caching.clone()),
        ("include", args.include.clone()),
        ("includepkgs", space_separated(&args.includepkgs)),
        ("ip_resolve", args.ip_resolve.clone()),
        ("keepalive", flag(args.keepalive)),
        ("keepcache", args.keepcache.clone()),
        ("metadata_expire", args.metadata_expire.clone()),
        ("metadata_expire_filter", args.metadata_expire_filter.clone()),
        ("metalink", args.metalink.clone()),
        ("mirrorlist", args.mirrorlist.clone()),
        ("mirrorlist_expire", args.mirrorlist_expire.clone()),
        ("module_hotfixes", flag(args.module_hotfixes)),
        ("name", args.description.clone()),
        ("password", args.password.clone()),
        ("priority", args.priority.clone()),
        ("protect", flag(args.protect)),
        ("proxy", args.proxy.clone()),
        ("proxy_password", args.proxy_password.clone()),
        ("proxy_username", args.proxy_username.clone()),
        ("repo_gpgcheck", flag(args.repo_gpgcheck)),
        ("retries", args.retries.clone()),
        ("s3_enabled", flag(args.s3_enabled)),
        ("skip_if_unavailable", flag(args.skip_if_unavailable)),
        ("ssl_check_cert_permissions", flag(args.ssl_check_cert_permissions)),
        ("sslcacert", args.sslcacert.clone()),
        ("sslclientcert", args.sslclientcert.clone()),
        ("sslclientkey", args.sslclientkey.clone()),
        ("sslverify", flag(args.sslverify)),
        ("throttle", args.throttle.clone()),
        ("timeout", args.timeout.clone()),
        ("ui_repoid_vars", args.ui_repoid_vars.clone()),
        ("username", args.username.clone()),
    ];
    settings.sort_by_key(|(name, _)| *name);
    let mut lines = format!("[{}]\n", require_single_field(&args.name, |c| c == ']')?);
    for (name, value) in settings.into_iter().filter_map(|(name, value)| Some((name, value?))) {
        // A multi-line value continues on indented lines.
        let parts = value
            .split('\n')
            .map(|part| require_single_line(part.trim()))
            .collect::<Result<Vec<_>, _>>()?;
        lines.push_str(&format!("{name} = {}\n", parts.join("\n\t")));
    }
    Ok(lines + "\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn sections_as_observed() {
        let mut harness = ModuleHarness::new();
        let args = json!({"name": "epel", "description": "EPEL YUM repo", "baseurl": "https://x.example/$releasever", "gpgcheck": false,
            "exclude": ["a", "b"], "enabled": true, "reposdir": "/scratch"});
        harness.assert_converges(&MODULE, args);
        let expected = "[epel]\nbaseurl = https://x.example/$releasever\nenabled = 1\nexclude = a b\ngpgcheck = 0\nname = EPEL YUM repo\n\n";
        assert_eq!(harness.read("epel.repo").unwrap(), expected);
        let other = json!({"name": "x", "file": "epel", "description": "X", "baseurl": ["a://b", "c://d"], "reposdir": "/scratch"});
        harness.assert_converges(&MODULE, other);
        assert_eq!(
            harness.read("epel.repo").unwrap(),
            format!("{expected}[x]\nbaseurl = a://b\n\tc://d\nname = X\n\n")
        );
        harness.assert_converges(
            &MODULE,
            json!({"name": "epel", "state": "absent", "reposdir": "/scratch"}),
        );
        assert_eq!(
            harness.read("epel.repo").unwrap(),
            "[x]\nbaseurl = a://b\n\tc://d\nname = X\n\n"
        );
        harness.assert_converges(
            &MODULE,
            json!({"name": "x", "file": "epel", "state": "absent", "reposdir": "/scratch"}),
        );
        assert_eq!(harness.read("epel.repo"), None);
    }

    #[test]
    fn refuses_as_documented() {
        let mut harness = ModuleHarness::new();
        let message = harness.expect_failure(&MODULE, json!({"name": "x", "reposdir": "/scratch"}));
        assert_eq!(
            message,
            "state is present but any of the following are missing: baseurl, mirrorlist, metalink"
        );
    }
}
