//! The groups of arguments that several modules of this crate share.

/// Declares a module's arguments like [`contract::arguments!`]. To add a shared group of arguments,
/// end the declaration with one of:
///
/// - `with mysql login` or `with postgresql login`: adds `login_user` and related arguments, and
///   the method `login`.
#[macro_export]
macro_rules! arguments {
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with mysql login) => {
        $crate::contract::arguments! {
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
            fn login(&self, first: String, implicit_admin: bool) -> $crate::mysql::Login {
                $crate::mysql::Login {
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
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with postgresql login) => {
        $crate::contract::arguments! {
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
                ssl_mode: $crate::postgresql::SslMode = $crate::postgresql::SslMode::Prefer,
                /// The CA certificates to trust.
                ca_cert ["ssl_rootcert"]: Option<String>,
                /// The client certificate.
                ssl_cert: Option<String>,
                /// The private key for the client certificate.
                ssl_key: Option<String>,
                /// Additional connection parameters.
                connect_params: $crate::contract::protocol::value::Map = $crate::contract::protocol::value::Map::default(),
                /// The role to switch to after logging in.
                session_role: Option<String>,
                /// If false, reject names that look like SQL injection. Names are quoted either
                /// way.
                trust_input: bool = true,
            }
        }
        impl $name {
            /// Rejects strings that look like SQL injection, unless `trust_input` is set.
            fn reject_sql_injection(&self, texts: &[&str]) -> Result<(), $crate::contract::protocol::outcome::ModuleError> {
                let suspicious = texts.iter().find(|text| !self.trust_input && $crate::postgresql::is_suspicious(text));
                suspicious.map_or(Ok(()), |text| Err($crate::contract::protocol::outcome::ModuleError::failed(format!("Passed input '{text}' is potentially dangerous"))))
            }

            /// Returns the task's connection settings.
            fn login(&self) -> $crate::postgresql::Login {
                $crate::postgresql::Login {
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
    ($($declaration:tt)*) => {
        $crate::contract::arguments! { $($declaration)* }
    };
}
