//! The `rabbitmq_vhost` module: manages RabbitMQ virtual hosts.

use super::{Broker, Listing, Operation, State, converge_setting, string_property, with_tls_files};
use contract::module;
use host::Host;
use host::system::settings::Setting;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

arguments_with_broker! {
    pub struct Args {
        /// The name of the virtual host.
        name ["vhost"]: String,
        /// Whether the virtual host should exist.
        state: State = State::Present,
        /// If true, enable message tracing.
        tracing ["trace"]: bool = false,
        /// The CA certificates to trust if `login_protocol` is `https`.
        ca_cert: Option<PathBuf>,
        /// The client certificate for the management API.
        client_cert: Option<PathBuf>,
        /// The private key for `client_cert`.
        client_key: Option<PathBuf>,
    }
}

module! {
    name: "rabbitmq_vhost", collection: "community.rabbitmq", aliases: [], effects: World,
    resources: |task| task.resources(Kind::RabbitmqVhost, "{name}"),
    doc: "Manages the virtual hosts of a RabbitMQ broker.",
    examples: [r#"{"name": "/test"}"#, r#"{"name": "/test", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let api =
        with_tls_files(args.management_api(), [&args.ca_cert, &args.client_cert, &args.client_key]);
    let broker = &Broker::for_task(&args.node, api, host)?;
    let name = args.name.as_str();
    let display_name = broker.resource_name(name);
    let setting = |field| Setting { kind: "rabbitmq vhost", name: &display_name, field };
    let find_vhost = |host: &mut Host| {
        let all = broker.list(Listing::Vhosts, host)?;
        Ok::<_, ModuleError>(all.into_iter().find(|vhost| string_property(vhost, "name") == name))
    };
    let exists =
        |host: &mut Host| Ok(find_vhost(host)?.map_or(Value::Null, |_| Value::str("present")));
    let outcome = Outcome::new().with("name", name).with("state", args.state.word());
    if args.state == State::Absent {
        converge_setting(
            broker,
            setting("state"),
            &Value::Null,
            exists,
            Operation::DeleteVhost(name),
            host,
        )?;
        return Ok(outcome);
    }
    converge_setting(
        broker,
        setting("state"),
        &Value::str("present"),
        exists,
        Operation::AddVhost(name),
        host,
    )?;
    let observe_tracing = |host: &mut Host| {
        Ok(Value::Bool(
            find_vhost(host)?.is_some_and(|vhost| vhost.get("tracing").is_some_and(Value::truthy)),
        ))
    };
    let operation = Operation::Trace { vhost: name, on: args.tracing };
    converge_setting(
        broker,
        setting("tracing"),
        &Value::Bool(args.tracing),
        observe_tracing,
        operation,
        host,
    )?;
    Ok(outcome)
}
