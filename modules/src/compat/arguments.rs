//! The released `Args` structs of the modules that have since gained arguments or choices. Callers
//! build them with struct literals, so they never change. The modules use private structs instead.

pub(crate) mod sudoers {
    use std::path::PathBuf;
    use system::accounts::sudoers::{State, Validation};

    contract::arguments! {
        pub struct Args {
            /// The name of the rule, which is also its file name.
            name: String,
            /// Whether the rule should exist.
            state: State = State::Present,
            /// The user who may run the commands.
            user: Option<String>,
            /// The group whose members may run the commands.
            group: Option<String>,
            /// The allowed commands, or `ALL` for any command.
            commands: Option<Vec<String>>,
            /// The host that the rule applies to.
            host: String = "ALL".to_string(),
            /// The user that the commands may run as.
            runas: Option<String>,
            /// If true, sudo does not ask for a password.
            nopassword: bool = true,
            /// If true, the user may preserve their environment.
            setenv: bool = false,
            /// If true, prevent the commands from running other programs.
            noexec: bool = false,
            /// The directory that contains the rule files.
            sudoers_path: PathBuf = PathBuf::from("/etc/sudoers.d"),
            /// When to check the rule with `visudo` before writing it: never (`absent`), if `visudo` is
            /// installed (`detect`), or always (`required`).
            validation: Validation = Validation::Detect,
        }
    }
}

pub(crate) mod archive {
    use std::path::PathBuf;

    protocol::choices! { pub enum Format { Bz2 = "bz2", Gz = "gz", Tar = "tar", Xz = "xz", Zip = "zip" } }

    contract::arguments! {
        pub struct Args {
            /// The paths or glob patterns to archive.
            path: Vec<PathBuf>,
            /// The archive to create. Required for directories and multiple files. For a single file,
            /// defaults to its path with `format` appended as an extension.
            dest: Option<PathBuf>,
            /// The archive or compression format.
            format: Format = Format::Gz,
            /// Paths or glob patterns to remove from the list in `path`.
            exclude_path: Vec<PathBuf> = Vec::new(),
            /// Glob patterns for member names to leave out of the archive.
            exclusion_patterns: Vec<String> = Vec::new(),
            /// If true, put a single file in an archive instead of only compressing it.
            force_archive: bool = false,
            /// If true, delete the source files after archiving them. Excluded files are kept.
            remove: bool = false,
        } with file attributes
    }
}

pub(crate) mod filesystem {
    use system::storage::filesystem::State;

    contract::arguments! {
        pub struct Args {
            @no_leading_dash ["dev", "fstype"];
            /// Path of the block device or image file.
            dev ["device"]: String,
            /// Whether the device should have a file system. `absent` wipes it.
            state: State = State::Present,
            /// File system type, such as `ext4`, `xfs`, `btrfs`, `vfat`, `swap` or `lvm`.
            fstype ["type"]: Option<String>,
            /// Overwrite whatever is on the device, on every run. This is dangerous: its data is lost.
            force: bool = false,
            /// Grow the file system to the size of the device. Supported for ext2, ext3, ext4 and
            /// `lvm`.
            resizefs: bool = false,
            /// Additional options for `mkfs` or its equivalent.
            opts: Option<String>,
            /// UUID of the file system, which is also set on an existing one. `random`, `time` and
            /// `generate` assign a new UUID on every run.
            uuid: Option<String>,
        }
    }
}

pub(crate) mod uri {
    use protocol::value::{Map, Value};
    use std::path::PathBuf;
    use system::web::uri::{BodyFormat, Follow};

    contract::arguments! {
        pub struct Args {
            /// URL to request.
            url: String,
            /// HTTP method. Methods other than `GET`, `HEAD` and `OPTIONS` are sent only during apply,
            /// so their response is unknown in a plan.
            method: String = "GET".to_string(),
            /// Request body.
            body: Option<Value>,
            /// How to encode `body`.
            body_format: BodyFormat = BodyFormat::Raw,
            /// File to send instead of `body`.
            src: Option<PathBuf>,
            /// Read `src` from the host instead of the controller.
            remote_src: bool = false,
            /// Path to save the response body to.
            dest: Option<PathBuf>,
            /// Return the response body as `content`, even if the request fails.
            return_content: bool = false,
            /// Status codes that are treated as success.
            status_code: Vec<i64> = vec![200],
            /// HTTP headers to send.
            headers: Map = Map::default(),
            /// Seconds to wait for the server to respond.
            timeout: u64 = 30,
            /// Which redirects to follow. `safe` follows them only for `GET` and `HEAD`.
            follow_redirects: Follow = Follow::Safe,
            /// Skip the task if this file exists.
            creates: Option<PathBuf>,
            /// Skip the task if this file does not exist.
            removes: Option<PathBuf>,
            /// Bypass caches by sending `Cache-Control: no-cache`.
            force: bool = false,
            /// User name for HTTP authentication.
            url_username ["user"]: Option<String>,
            /// Password for HTTP authentication.
            url_password ["password"]: Option<String>,
            /// Send the credentials with the first request instead of waiting for a challenge.
            force_basic_auth: bool = false,
            /// Path of a TLS client certificate.
            client_cert: Option<PathBuf>,
            /// Path of the client certificate's key, if it is not in `client_cert`.
            client_key: Option<PathBuf>,
            /// Path of CA certificates to trust instead of the system's.
            ca_path: Option<PathBuf>,
            /// Verify the server's TLS certificate. Disabling this is insecure.
            validate_certs: bool = true,
            /// Use the proxies set in the environment.
            use_proxy: bool = true,
            /// Value of the `User-Agent` header.
            http_agent: String = "ansible-httpget".to_string(),
            /// Decompress a compressed response.
            decompress: bool = true,
            /// Ignored. The built-in TLS client uses its own cipher suites.
            ciphers: Option<Vec<String>>,
            /// Use matching credentials from `~/.netrc`, or from the file named by `NETRC`.
            use_netrc: bool = true,
            /// Ignored. Kerberos is not supported.
            use_gssapi: bool = false,
            /// Headers to omit when following redirects. `Authorization` and `Cookie` are never sent to
            /// another host, or from `https` to `http`.
            unredirected_headers: Vec<String> = Vec::new(),
            /// Internal: the content of `src`, set by the controller.
            blob as "_blob": Option<String>,
            /// Internal: the file name of `src`, set by the controller.
            source_name as "_source_name": Option<String>,
        } with file attributes
    }
}

pub(crate) mod shell {
    use protocol::value::Value;

    contract::arguments! {
        pub struct Args {
            /// The free-form command line after the module name.
            _raw_params: Option<String>,
            /// The command line to run.
            cmd: Option<String>,
            /// The working directory for the command.
            chdir: Option<String>,
            /// A path or glob pattern. If it matches anything, the command is skipped.
            creates: Option<String>,
            /// A path or glob pattern. If it matches nothing, the command is skipped.
            removes: Option<String>,
            /// The absolute path of the shell.
            executable: Option<String>,
            /// Data to pass to the shell on standard input.
            stdin: Option<String>,
            /// If true, append a newline to `stdin`.
            stdin_add_newline: bool = true,
            /// If true, strip trailing newlines from the output.
            strip_empty_ends: bool = true,
            /// Rejected, because the shell expands variables itself. Only `command` supports this
            /// argument.
            expand_argument_vars: Option<Value>,
            /// Ignored with a warning. Ansible removed this argument in 2.14.
            warn: Option<Value>,
        }
    }
}
