//! Resolves a host's connection and `become` user from variables, keywords and options, in that
//! order of precedence.

use super::Run;
use super::options::RunOptions;
use crate::graph::Context;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use language::template::{Binding, Scope};
use protocol::arguments::FromValue;
use protocol::value::Value;
use std::time::Duration;
use transport::container::{ContainerConnection, ContainerVariables};
use transport::{
    AgentSocket, Become, BusHost, Connection, ConnectionKind, Ssh, container,
    validate_host_or_user_name, validate_user_name,
};

/// The variables and keywords that determine a task's connection.
pub(crate) struct ConnectionOptions<'a> {
    run: &'a Run,
    /// The scope for the `ansible_*` variables: that of the host, or of the delegate.
    scope: HostScope,
    /// The task's keywords.
    context: &'a Context,
    /// The scope for rendering keywords, which is always the task's own.
    task_scope: HostScope,
}

/// Returns a connection variable, or `None` if it is null or `omit`. Facts are ignored, because a
/// host must not control how it is connected to.
pub(crate) fn connection_variable(
    run: &Run,
    scope: &HostScope,
    name: &str,
) -> Result<Option<Value>> {
    let scope = &scope.for_connection();
    let value = match scope.lookup(name) {
        Some(Binding::Value(value)) => value,
        Some(Binding::Source(node)) => {
            run.templates.render_value(&node, &scope.template_scope())?
        }
        _ => return Ok(None),
    };
    if let Some(cause) = value.first_unknown() {
        return Err(Box::new(Diagnostic::unknown(name, cause)));
    }
    Ok(Some(value)
        .filter(|v| !matches!(v, Value::Null) && v.as_str() != Some(language::template::OMIT)))
}

impl<'a> ConnectionOptions<'a> {
    /// Creates the options for a task that runs on `target`, which is its own host or a delegate.
    pub(crate) fn new(
        run: &'a Run,
        task_scope: &HostScope,
        target: &HostScope,
        context: &'a Context,
    ) -> ConnectionOptions<'a> {
        let scope = target.for_connection();
        let task_scope = if std::ptr::eq(task_scope, target) {
            scope.clone()
        } else {
            task_scope.for_connection()
        };
        ConnectionOptions { run, scope, context, task_scope }
    }

    /// Returns the value of the first of these connection variables that is set.
    fn first_variable(&self, names: &[&str]) -> Result<Option<Value>> {
        for name in names {
            if let Some(value) = connection_variable(self.run, &self.scope, name)? {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// Renders the innermost value of a task keyword that is not `omit`. Returns `None` if it is
    /// unset or null, and fails if it is known only after apply.
    fn keyword(&self, name: &str) -> Result<Option<Value>> {
        for node in self.context.others.get(name).into_iter().flatten().rev() {
            let value = self.run.templates.render_value(node, &self.task_scope.template_scope())?;
            if let Some(cause) = value.first_unknown() {
                return Err(Box::new(Diagnostic::unknown(name, cause)));
            }
            // `omit` defers to the enclosing block.
            if value.as_str() != Some(language::template::OMIT) {
                return Ok(Some(value).filter(|v| !matches!(v, Value::Null)));
            }
        }
        Ok(None)
    }

    /// Returns as text the first of `variables` that is set, or else the task's `keyword`; an empty
    /// `keyword` means there is none.
    fn string_option(&self, variables: &[&str], keyword: &str) -> Result<Option<String>> {
        let value = match self.first_variable(variables)? {
            Some(value) => Some(value),
            None if keyword.is_empty() => None,
            None => self.keyword(keyword)?,
        };
        Ok(value.map(|v| v.reveal().to_string()))
    }

    /// Returns as a boolean the first of `variables` that is set, or else the task's `keyword`; an
    /// empty `keyword` means there is none.
    fn bool_option(&self, variables: &[&str], keyword: &str) -> Result<Option<bool>> {
        let value = match self.first_variable(variables)? {
            Some(value) => Some(value),
            None if keyword.is_empty() => None,
            None => self.keyword(keyword)?,
        };
        let name = variables.first().copied().unwrap_or(keyword);
        value
            .map(|v| {
                bool::from_value(&v)
                    .map_err(|reason| Box::new(Diagnostic::input(format!("`{name}` {reason}"))))
            })
            .transpose()
    }

    /// The connection to the host.
    pub(crate) fn connection(&self) -> Result<Connection> {
        let connection = self.configured_connection()?;
        if let Some(allowed) = &self.run.options.allowed_hosts {
            allowed.check(&connection)?;
        }
        Ok(connection)
    }

    fn set_retries(&self, host: &str) -> Result<()> {
        const VARIABLE: &str = "ansible_ssh_retries";
        let invalid = |reason| Box::new(Diagnostic::input(format!("`{VARIABLE}` {reason}")));
        let configured =
            self.first_variable(&[VARIABLE])?.map(|value| u16::from_value(&value).map(u32::from));
        let retries =
            configured.transpose().map_err(invalid)?.unwrap_or(self.run.options.ssh_retries);
        if retries > 0 {
            self.run.remotes.set_retries(host, retries);
        }
        Ok(())
    }

    fn configured_connection(&self) -> Result<Connection> {
        let host = self.scope.host_name().unwrap_or_default().to_owned();
        self.run.fleet.check_variable_files(&host)?;
        let settings = &self.run.options;
        let is_local = || {
            let has_local_name = matches!(host.as_str(), "localhost" | "127.0.0.1" | "::1");
            has_local_name
                && !language::locks::read(&self.run.fleet.inventory).hosts.contains_key(&host)
        };
        let configured = self
            .string_option(&["ansible_connection"], "connection")?
            .or_else(|| settings.connection.clone());
        let kind =
            configured.unwrap_or_else(|| if is_local() { "local" } else { "ssh" }.to_string());
        let short_kind = match kind.rsplit('.').next().unwrap_or(&kind) {
            // The Docker CLI talks to the same daemon.
            "docker_api" => "docker",
            short_kind => short_kind,
        };
        if short_kind == "local" {
            return Ok(Connection { host, kind: ConnectionKind::Local });
        }
        if let Some(directory) = self.string_option(&["ansible_remote_tmp"], "")? {
            self.run.remotes.set_agent_fallback_dir(&host, &directory);
        }
        match short_kind {
            "ssh" | "smart" | "paramiko" | "paramiko_ssh" | "openssh" => self.set_retries(&host)?,
            "socket" => {
                let path = self
                    .string_option(&["ansible_host"], "")?
                    .filter(|path| path.starts_with('/'))
                    .ok_or_else(|| {
                    let error = Diagnostic::input(format!(
                        "the connection `socket` of host `{host}` needs the full path of a socket"
                    ));
                    Box::new(error.hint("set `ansible_host` to it"))
                })?;
                let user = self
                    .string_option(&["ansible_user"], "remote_user")?
                    .unwrap_or_else(|| "root".into());
                return Ok(Connection {
                    host,
                    kind: ConnectionKind::Socket(AgentSocket { path: path.into(), user }),
                });
            }
            "bus" => {
                let name =
                    self.string_option(&["ansible_host"], "")?.unwrap_or_else(|| host.clone());
                let user = self.login_user()?.unwrap_or_else(|| "root".into());
                return Ok(Connection { host, kind: ConnectionKind::Bus(BusHost { name, user }) });
            }
            container_kind if container::KINDS.contains(&container_kind) => {
                let kind =
                    ConnectionKind::Inside(self.container_connection(container_kind, &host)?);
                return Ok(Connection { host, kind });
            }
            other => {
                let error = Diagnostic::input(format!(
                    "host `{host}` asks for the connection `{other}`, which is not supported"
                ));
                let keyword_node = self
                    .context
                    .innermost_keyword("connection")
                    .filter(|node| node.as_str() == Some(&kind));
                let error = keyword_node.into_iter().fold(error, |e, node| e.at(node.place()));
                return Err(Box::new(error.hint(format!(
                    "supported connections: ssh, local, socket, bus, {}",
                    container::KINDS.join(", ")
                ))));
            }
        }
        let address = self
            .string_option(&["ansible_ssh_host", "ansible_host"], "")?
            .unwrap_or_else(|| host.clone());
        validate_host_or_user_name(&address)?;
        let ssh = self.ssh_options(address, settings)?;
        if let Some(bus) = self.run.remotes.bus()
            && let Some(site) = self.string_option(&["engine_site"], "")?
        {
            bus.set_site(&host, site);
        }
        let client = self
            .string_option(&["ansible_ssh_executable"], "")?
            .or_else(|| self.run.options.ssh_program.clone());
        let kind = match client {
            Some(client) => ConnectionKind::SshClient(client, ssh),
            None => ConnectionKind::Ssh(ssh),
        };
        Ok(Connection { host, kind })
    }

    /// Resolves the connection to a container or similar environment.
    fn container_connection(&self, kind: &str, host: &str) -> Result<ContainerConnection> {
        let name = self.string_option(&["ansible_host"], "")?.unwrap_or_else(|| host.to_owned());
        let user =
            self.string_option(&[&format!("ansible_{kind}_user"), "ansible_user"], "remote_user")?;
        let mut option = |suffix: &str| {
            let (variable_names, environment_names) =
                container::option_variable_names(kind, suffix);
            let value = self.string_option(
                &variable_names.iter().map(String::as_str).collect::<Vec<_>>(),
                "",
            )?;
            Ok(value
                .or_else(|| environment_names.iter().find_map(|name| std::env::var(name).ok()))
                .filter(|text| !text.is_empty()))
        };
        ContainerConnection::new(
            kind,
            ContainerVariables {
                name: &name,
                user: user.or_else(|| self.run.options.user.clone()),
                option: &mut option,
            },
        )
    }

    /// Resolves the user to log in as, over SSH or the message bus.
    fn login_user(&self) -> Result<Option<String>> {
        let user = self
            .string_option(&["ansible_ssh_user", "ansible_user"], "remote_user")?
            .or_else(|| self.run.options.user.clone());
        if let Some(user) = &user {
            validate_user_name(user)?;
        }
        Ok(user)
    }

    /// Resolves the SSH options for an address from the host's variables, the task's keywords and
    /// the settings, in that order of precedence.
    fn ssh_options(&self, address: String, settings: &RunOptions) -> Result<Ssh> {
        let port = self
            .first_variable(&["ansible_ssh_port", "ansible_port"])?
            .map_or_else(|| self.keyword("port"), |v| Ok(Some(v)))?;
        let port = port.map(|v| {
            u16::from_value(&v)
                .map_err(|reason| Box::new(Diagnostic::input(format!("`ansible_port` {reason}"))))
        });
        let user = self.login_user()?;
        let mut args = settings.ssh_args.clone();
        for name in ["ansible_ssh_common_args", "ansible_ssh_extra_args"] {
            if let Some(text) = self.string_option(&[name], "")? {
                args.extend(transport::split_args(&text)?);
            }
        }
        let seconds = self
            .first_variable(&["ansible_ssh_timeout", "ansible_timeout"])?
            .and_then(|v| u64::from_value(&v).ok());
        Ok(Ssh {
            address,
            port: port.transpose()?.or(settings.port),
            user,
            key_file: self
                .string_option(&["ansible_ssh_private_key_file", "ansible_private_key_file"], "")?
                .or_else(|| settings.key_file.clone()),
            password: self
                .string_option(
                    &["ansible_password", "ansible_ssh_password", "ansible_ssh_pass"],
                    "",
                )?
                .or_else(|| settings.password.clone()),
            args,
            host_key_checking: self
                .bool_option(&["ansible_ssh_host_key_checking", "ansible_host_key_checking"], "")?
                .unwrap_or(settings.host_key_checking),
            timeout: Duration::from_secs(seconds.unwrap_or(settings.connect_timeout_seconds)),
        })
    }

    /// Returns the task's `become` user, or `None` if `become` is off.
    pub(crate) fn become_user(&self) -> Result<Option<Become>> {
        self.becomes()?.then(|| self.configured_become_user()).transpose()
    }

    /// Like `become_user`, but renders only the name.
    pub(crate) fn become_user_name(&self) -> Result<Option<Value>> {
        self.becomes()?.then(|| self.configured_user_name()).transpose()
    }

    /// Returns true if a variable or a keyword turns `become` on or off.
    pub(crate) fn sets_become(&self) -> bool {
        !matches!(self.bool_option(&["ansible_become"], "become"), Ok(None))
    }

    fn becomes(&self) -> Result<bool> {
        Ok(self.bool_option(&["ansible_become"], "become")?.unwrap_or(self.run.options.becomes))
    }

    fn configured_user_name(&self) -> Result<Value> {
        let name = match self.first_variable(&["ansible_become_user"])? {
            None => self.keyword("become_user")?,
            name => name,
        };
        Ok(name.unwrap_or_else(|| self.run.options.become_user.as_deref().unwrap_or("root").into()))
    }

    /// Returns the `become` user, whether or not `become` is on.
    fn configured_become_user(&self) -> Result<Become> {
        let settings = &self.run.options;
        let method = self
            .string_option(&["ansible_become_method"], "become_method")?
            .or_else(|| settings.become_method.clone());
        let method = method.map_or_else(
            || "sudo".to_string(),
            |m| m.rsplit('.').next().unwrap_or_default().to_string(),
        );
        let user = self.configured_user_name()?.reveal().to_string();
        validate_user_name(&user)?;
        let passwords = [
            "ansible_become_password",
            "ansible_become_pass",
            "ansible_sudo_pass",
            "ansible_sudo_password",
        ];
        let password =
            self.string_option(&passwords, "")?.or_else(|| settings.become_password.clone());
        Ok(Become {
            method,
            user,
            exe: self
                .string_option(&["ansible_become_exe"], "become_exe")?
                .or_else(|| self.run.options.become_exe.clone()),
            flags: self
                .string_option(&["ansible_become_flags"], "become_flags")?
                .or_else(|| self.run.options.become_flags.clone()),
            password,
        })
    }
}

/// Where a task runs: the connection, the `become` user, and the delegate's name if it is not the
/// task's own host.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) connection: Connection,
    pub(crate) user: Option<Become>,
    pub(crate) delegate: Option<String>,
}

impl Run {
    /// Resolves a host's connection and `become` user outside any task.
    pub(crate) fn connection_and_user(&self, host: &str) -> Result<(Connection, Option<Become>)> {
        let scope = HostScope::of_host(&self.fleet, host);
        let context = Context::default();
        let options = ConnectionOptions::new(self, &scope, &scope, &context);
        Ok((options.connection()?, options.become_user()?))
    }

    /// Returns the connections that plays with their own login user would make to a host.
    pub(crate) fn play_connections(&self, host: &str) -> indexmap::IndexSet<Connection> {
        let connect = |play: &std::sync::Arc<playbook::Play>| {
            let mut context =
                Context { vars: vec![play.keywords.vars.clone().into()], ..Context::default() };
            for (name, node) in &play.keywords.others {
                context.others.entry(name.clone()).or_default().push(node.clone());
            }
            let context = std::sync::Arc::new(context);
            let scope = HostScope::of_host(&self.fleet, host).in_context(context.clone());
            // A play's variables may depend on its tasks. Such a play offers no login.
            ConnectionOptions::new(self, &scope, &scope, &context).connection().ok()
        };
        let Ok((default, _)) = self.connection_and_user(host) else {
            return indexmap::IndexSet::new();
        };
        // The play may be meant for other hosts, so nothing but its user is taken from it.
        let with_user = |of_play: Connection| {
            let mut connection = default.clone();
            match (&mut connection.kind, of_play.kind) {
                (
                    ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh),
                    ConnectionKind::Ssh(theirs) | ConnectionKind::SshClient(_, theirs),
                ) => ssh.user = theirs.user,
                (ConnectionKind::Bus(bus), ConnectionKind::Bus(theirs)) => bus.user = theirs.user,
                _ => {}
            }
            Some(connection).filter(|connection| *connection != default)
        };
        let selects_host = |play: &&std::sync::Arc<playbook::Play>| {
            let pattern = play.hosts.as_str().filter(|pattern| !pattern.contains('{'));
            let hosts = pattern.and_then(|pattern| {
                language::locks::read(&self.fleet.inventory).select(pattern).ok()
            });
            hosts.is_none_or(|hosts| hosts.iter().any(|selected| selected == host))
        };
        self.records
            .source
            .plays()
            .filter(selects_host)
            .filter_map(connect)
            .filter_map(with_user)
            .collect()
    }

    /// Returns the user that a host's tasks would become if a play enabled `become`.
    pub(crate) fn configured_become_user(&self, host: &str) -> Result<Become> {
        let scope = HostScope::of_host(&self.fleet, host);
        ConnectionOptions::new(self, &scope, &scope, &Context::default()).configured_become_user()
    }
}
