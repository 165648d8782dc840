//! Transports to hosts: the system's `ssh`, local processes, containers, Unix sockets and a message
//! bus.

#[doc(hidden)]
pub use crate::transport::container as inside;
pub use ::transport::{
    AgentSocket, Become, BusHost, Channel, Connection, ConnectionKind, ContainerConnection,
    ExitCodeFuture, LOGIN_REFUSED_MESSAGE, STDERR_TAIL_BYTES, Ssh, StartError, Tail, Transport,
    cannot_start_error, connection_lost_error, last_lines, quote, raise_open_file_limit,
    remote_shell_command, split_args, validate_host_or_user_name, validate_user_name,
};
#[doc(hidden)]
pub use ::transport::{Inside, Listening, Outward, refuse_option_like, refuse_user};

/// Supplies passwords to ssh.
pub mod askpass {
    #[doc(hidden)]
    pub use ::transport::askpass::answer;
    pub use ::transport::askpass::run_if_helper;
}

/// Reaches hosts over a message bus (NATS).
pub mod bus {
    pub use ::transport::bus::{
        AbandonedRun, Bus, BusAddress, BusDirectory, NamedKey, RunHeartbeat, RunInputs, RunRecord,
        ServedHosts, WorkerOptions, permissions, serve, split_login, validate_name,
    };
    #[doc(hidden)]
    pub use ::transport::bus::{BusFolder, KeyLine, Reach};
}

/// Connections to containers, pods and chroots, through a local program that runs commands in them.
pub mod container {
    pub use ::transport::container::{
        ContainerConnection, ContainerVariables, KINDS, OPTIONS, option_variable_names,
    };
    #[doc(hidden)]
    pub use ::transport::container::{Inside, Told, names};
}
