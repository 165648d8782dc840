//! Module arguments: re-exports those of [`protocol`] and adds groups of arguments that several
//! modules share.

pub use protocol::arguments::*;

/// Declares a module's arguments like [`protocol::arguments!`]. To add a shared group of arguments,
/// end the declaration with one of:
///
/// - `with file attributes`: adds `mode`, `owner`, `group` and related arguments, and the method
///   `desired` that returns them;
/// - `with docker connection`: adds `docker_host` and related arguments, and the method `engine`;
/// - `with kubernetes connection`: adds `kubeconfig` and related arguments, and the method
///   `cluster`;
/// - `with mysql login` or `with postgresql login`: adds `login_user` and related arguments, and
///   the method `login`.
#[macro_export]
macro_rules! arguments {
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with file attributes) => {
        $crate::arguments! {
            $(#[$meta])*
            $vis struct $name {
                $($body)*
                /// The permissions: an octal string (`"0644"`) or a symbolic mode (`u+rwx,g-w`).
                mode: Option<$crate::host::files::Mode>,
                /// The owner, as a name or UID.
                owner: Option<String>,
                /// The group, as a name or GID.
                group: Option<String>,
                /// The user part of the SELinux context. Ignored on hosts without SELinux.
                seuser: Option<String>,
                /// The role part of the SELinux context. Ignored on hosts without SELinux.
                serole: Option<String>,
                /// The type part of the SELinux context. Ignored on hosts without SELinux.
                setype: Option<String>,
                /// The level part of the SELinux context. Ignored on hosts without SELinux.
                selevel: Option<String>,
                /// File attributes in `chattr` syntax: letters after `+`, `-` or `=`. Without an
                /// operator, exactly these attributes are set.
                attributes ["attr"]: Option<$crate::host::files::Flags>,
                /// If true, write the file in place if it cannot be replaced atomically, e.g.
                /// because a container engine has mounted it. This is unsafe: a failure can leave
                /// the file half written. Defaults to `ANSIBLE_UNSAFE_WRITES`.
                unsafe_writes: Option<bool>,
            }
        }
        impl $name {
            /// Returns the file attributes that the task declares.
            $vis fn desired(&self) -> $crate::host::files::Desired {
                $crate::host::files::Desired {
                    owner: self.owner.clone(),
                    group: self.group.clone(),
                    mode: self.mode.clone(),
                    flags: self.attributes,
                    follow: true,
                    in_place: self.unsafe_writes,
                    ..Default::default()
                }
            }
        }
    };
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with postgresql login) => {
        $crate::arguments! {
            $(#[$meta])*
            $vis struct $name {
                $($body)*
                /// The user to log in as.
                login_user ["login"]: String = "postgres".to_string(),
                /// The password for `login_user`.
                login_password: String = String::new(),
                /// The server's host. If omitted, the Unix socket is used.
                login_host ["host"]: String = String::new(),
                /// The server's port.
                login_port ["port"]: u16 = 5432,
                /// The directory of the server's Unix socket.
                login_unix_socket ["unix_socket"]: String = String::new(),
                /// The TLS mode of the connection.
                ssl_mode: $crate::databases::postgresql::SslMode = $crate::databases::postgresql::SslMode::Prefer,
                /// The CA certificates to trust.
                ca_cert ["ssl_rootcert"]: Option<String>,
                /// The client certificate.
                ssl_cert: Option<String>,
                /// The private key for the client certificate.
                ssl_key: Option<String>,
                /// Additional connection parameters.
                connect_params: $crate::protocol::value::Map = $crate::protocol::value::Map::default(),
                /// The role to switch to after logging in.
                session_role: Option<String>,
                /// If false, reject names that look like SQL injection. Names are quoted either
                /// way.
                trust_input: bool = true,
            }
        }
        impl $name {
            /// Rejects strings that look like SQL injection, unless `trust_input` is set.
            fn refuse_suspicious(&self, texts: &[&str]) -> Result<(), $crate::protocol::outcome::ModuleError> {
                let suspicious = texts.iter().find(|text| !self.trust_input && $crate::databases::postgresql::is_suspicious(text));
                suspicious.map_or(Ok(()), |text| Err($crate::protocol::outcome::ModuleError::failed(format!("Passed input '{text}' is potentially dangerous"))))
            }

            /// Returns the task's connection settings.
            fn login(&self) -> $crate::databases::postgresql::Login {
                $crate::databases::postgresql::Login {
                    user: self.login_user.clone(),
                    password: self.login_password.clone(),
                    host: self.login_host.clone(),
                    port: self.login_port,
                    socket: self.login_unix_socket.clone(),
                    ssl_mode: self.ssl_mode.word(),
                    certificates: [
                        ("PGSSLROOTCERT", self.ca_cert.clone()),
                        ("PGSSLCERT", self.ssl_cert.clone()),
                        ("PGSSLKEY", self.ssl_key.clone()),
                    ],
                    parameters: self.connect_params.clone(),
                    session_role: self.session_role.clone(),
                    trusts: self.trust_input,
                }
            }
        }
    };
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with mysql login) => {
        $crate::arguments! {
            $(#[$meta])*
            $vis struct $name {
                $($body)*
                /// The user to log in as.
                login_user: Option<String>,
                /// The password for `login_user`.
                login_password: Option<String>,
                /// The server's host. `localhost` connects through the Unix socket.
                login_host: String = "localhost".to_string(),
                /// The server's port.
                login_port: u16 = 3306,
                /// The path of the server's Unix socket.
                login_unix_socket: Option<String>,
                /// The client option file to read. If empty, none is read.
                config_file: String = "~/.my.cnf".to_string(),
                /// The connection timeout in seconds.
                connect_timeout: u64 = 30,
                /// The CA certificates to trust.
                ca_cert ["ssl_ca"]: Option<std::path::PathBuf>,
                /// The client certificate.
                client_cert ["ssl_cert"]: Option<std::path::PathBuf>,
                /// The private key for the client certificate.
                client_key ["ssl_key"]: Option<std::path::PathBuf>,
                /// If true, the server's certificate must match its host name.
                check_hostname: Option<bool>,
            }
        }
        impl $name {
            /// Returns the task's connection settings. `first` holds the statements that start each
            /// session.
            fn login(&self, first: String, implicit_admin: bool) -> $crate::databases::mysql::Login {
                $crate::databases::mysql::Login {
                    user: self.login_user.clone(),
                    password: self.login_password.clone(),
                    host: self.login_host.clone(),
                    port: self.login_port,
                    socket: self.login_unix_socket.clone(),
                    config: self.config_file.clone(),
                    timeout: self.connect_timeout,
                    ca: self.ca_cert.clone(),
                    cert: self.client_cert.clone(),
                    key: self.client_key.clone(),
                    check_hostname: self.check_hostname,
                    implicit_admin,
                    first,
                }
            }
        }
    };
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with docker connection) => {
        $crate::arguments! {
            $(#[$meta])*
            $vis struct $name {
                $($body)*
                /// The URL of the Docker Engine: `unix:///path/to/socket`, `tcp://host:port` or
                /// `ssh://user@host`. Defaults to `DOCKER_HOST`, then to the context named by
                /// `DOCKER_CONTEXT`.
                docker_host ["docker_url"]: Option<String>,
                /// The host name in the Docker Engine's certificate, if it differs from the one in
                /// `docker_host`. Defaults to `DOCKER_TLS_HOSTNAME`.
                tls_hostname: Option<String>,
                /// The API version. `auto` uses the Docker Engine's own version.
                api_version ["docker_api_version"]: Option<String>,
                /// How many seconds to wait for a response from the Docker Engine. Defaults to
                /// `DOCKER_TIMEOUT`, or 60.
                timeout: Option<u64>,
                /// A file with the CA certificates to trust.
                ca_path ["ca_cert", "tls_ca_cert", "cacert_path"]: Option<std::path::PathBuf>,
                /// The client certificate.
                client_cert ["tls_client_cert", "cert_path"]: Option<std::path::PathBuf>,
                /// The private key for the client certificate.
                client_key ["tls_client_key", "key_path"]: Option<std::path::PathBuf>,
                /// If true, use TLS without verifying the Docker Engine's certificate (insecure).
                tls: Option<bool>,
                /// If true, use TLS and verify the Docker Engine's certificate.
                validate_certs ["tls_verify"]: Option<bool>,
                /// Accepted but ignored: `ssh://` always uses the host's `ssh` client.
                use_ssh_client: bool = false,
                /// Accepted but ignored.
                debug: bool = false,
            }
        }
        impl $name {
            /// Returns the Docker Engine that the task connects to.
            $vis fn engine(&self, host: &$crate::host::Host) -> Result<$crate::host::clients::docker::Engine, $crate::protocol::outcome::ModuleError> {
                $crate::containers::docker::Connection {
                    docker_host: self.docker_host.clone(),
                    tls_hostname: self.tls_hostname.clone(),
                    api_version: self.api_version.clone(),
                    timeout: self.timeout,
                    ca_path: self.ca_path.clone(),
                    client_cert: self.client_cert.clone(),
                    client_key: self.client_key.clone(),
                    tls: self.tls,
                    validate_certs: self.validate_certs,
                }
                .engine(host)
            }
        }
    };
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with kubernetes connection) => {
        $crate::arguments! {
            $(#[$meta])*
            $vis struct $name {
                $($body)*
                /// The URL of the API server. Defaults to the server in the kubeconfig, then to the
                /// cluster that the host runs in as a pod. If credentials are given too, a
                /// kubeconfig is only read if the task names one. All connection arguments can also
                /// be set in the environment, as `K8S_AUTH_HOST`, `K8S_AUTH_CONTEXT` and so on.
                host: Option<String>,
                /// A token to authenticate with. Credentials in the task entirely replace those in
                /// the kubeconfig and the environment.
                api_key: Option<String>,
                /// The kubeconfig: a file on the host, a colon-separated list of files, or the
                /// content itself. Defaults to `K8S_AUTH_KUBECONFIG`, `KUBECONFIG` or
                /// `~/.kube/config`.
                kubeconfig: Option<$crate::protocol::value::Value>,
                /// The kubeconfig context to use instead of the current one.
                context: Option<String>,
                /// The user name for password authentication.
                username: Option<String>,
                /// The password for `username`.
                password: Option<String>,
                /// A file with the client certificate.
                client_cert ["cert_file"]: Option<std::path::PathBuf>,
                /// A file with the private key for the client certificate.
                client_key ["key_file"]: Option<std::path::PathBuf>,
                /// A file with the CA certificates to trust.
                ca_cert ["ssl_ca_cert"]: Option<std::path::PathBuf>,
                /// If false, do not verify the server's TLS certificate (insecure).
                validate_certs ["verify_ssl"]: Option<bool>,
                /// The URL of an HTTP proxy. Defaults to the kubeconfig's proxy, then to the one in
                /// the environment.
                proxy: Option<String>,
                /// A comma-separated list of host names and domains to reach without the proxy.
                no_proxy: Option<String>,
                /// Accepted only without credentials; put those in the `proxy` URL.
                proxy_headers: Option<$crate::protocol::value::Map>,
                /// Accepted but ignored: the kubeconfig is never written.
                persist_config: Option<bool>,
                /// The user to impersonate. Defaults to the kubeconfig's `as`.
                impersonate_user: Option<String>,
                /// The groups to impersonate.
                impersonate_groups: Vec<String> = Vec::new(),
            }
        }
        impl $name {
            /// Returns the task's connection settings for the cluster.
            fn cluster(&self, host: &mut $crate::host::Host) -> Result<$crate::containers::kubernetes::config::Cluster, $crate::protocol::outcome::ModuleError> {
                $crate::containers::kubernetes::config::Given {
                    host: self.host.as_deref(),
                    api_key: self.api_key.as_deref(),
                    kubeconfig: self.kubeconfig.as_ref(),
                    context: self.context.as_deref(),
                    username: self.username.as_deref(),
                    password: self.password.as_deref(),
                    client_cert: self.client_cert.as_deref(),
                    client_key: self.client_key.as_deref(),
                    ca_cert: self.ca_cert.as_deref(),
                    validate_certs: self.validate_certs,
                    proxy: self.proxy.as_deref(),
                    no_proxy: self.no_proxy.as_deref(),
                    proxy_headers: self.proxy_headers.as_ref(),
                    impersonate: (self.impersonate_user.as_deref(), &self.impersonate_groups),
                }
                .cluster(host)
            }
        }
    };
    ($($declaration:tt)*) => {
        $crate::protocol::arguments! { $($declaration)* }
    };
}
