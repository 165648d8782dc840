//! The groups of arguments that several modules of this crate share.

/// Declares a module's arguments like [`contract::arguments!`]. To add a shared group of arguments,
/// end the declaration with one of:
///
/// - `with docker connection`: adds `docker_host` and related arguments, and the method `engine`;
/// - `with kubernetes connection`: adds `kubeconfig` and related arguments, and the method
///   `cluster`.
#[macro_export]
macro_rules! arguments {
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with docker connection) => {
        $crate::contract::arguments! {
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
                use_ssh_client: bool = false => NoEffect,
                /// Ignored. It only makes the original log more.
                debug: bool = false => NoEffect,
            }
        }
        impl $name {
            /// Returns the Docker Engine that the task connects to.
            $vis fn engine(&self, host: &$crate::contract::host::Host) -> Result<$crate::contract::host::clients::docker::Engine, $crate::contract::protocol::outcome::ModuleError> {
                $crate::docker::Connection {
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
        $crate::contract::arguments! {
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
                kubeconfig: Option<$crate::contract::protocol::value::Value>,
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
                proxy_headers: Option<$crate::contract::protocol::value::Map>,
                /// Accepted but ignored: the kubeconfig is never written.
                persist_config: Option<bool> => Ignored,
                /// The user to impersonate. Defaults to the kubeconfig's `as`.
                impersonate_user: Option<String>,
                /// The groups to impersonate.
                impersonate_groups: Vec<String> = Vec::new(),
            }
        }
        impl $name {
            /// Returns the task's connection settings for the cluster.
            fn cluster(&self, host: &mut $crate::contract::host::Host) -> Result<$crate::kubernetes::config::Cluster, $crate::contract::protocol::outcome::ModuleError> {
                $crate::kubernetes::config::ConnectionArgs {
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
        $crate::contract::arguments! { $($declaration)* }
    };
}
