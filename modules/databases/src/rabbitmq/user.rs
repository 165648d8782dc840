//! The `rabbitmq_user` module: manages RabbitMQ users and their permissions.

use super::broker::user_tags;
use super::{Broker, Listing, Operation, State, string_property};
use contract::module;
use host::Host;
use host::files::edit::lines;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const KIND: &str = Kind::RabbitmqUser.name();

choices! { pub enum UpdatePassword { OnCreate = "on_create", Always = "always" } }

arguments_with_broker! {
    pub struct Args {
        /// The user name.
        user ["username", "name"]: String,
        /// The user's password.
        password: Option<String>,
        /// Whether to set the password only for a new user (`on_create`), or also for an existing
        /// one (`always`).
        update_password: UpdatePassword = UpdatePassword::OnCreate,
        /// Whether the user should exist.
        state: State = State::Present,
        /// The user's tags: `administrator`, `monitoring`, `policymaker` or `management`. All other
        /// tags are removed.
        tags: Vec<String> = Vec::new(),
        /// The complete list of the user's permissions: `configure_priv`, `write_priv` and
        /// `read_priv` for each `vhost`.
        permissions: Vec<Map> {
            /// The virtual host. Defaults to `/`.
            vhost: Option<String>,
            /// The resources that the user may create and delete.
            configure_priv: Option<String>,
            /// The resources that the user may write to.
            write_priv: Option<String>,
            /// The resources that the user may read from.
            read_priv: Option<String>,
        } = Vec::new(),
        /// The complete list of the user's topic permissions: `write_priv` and `read_priv` for each
        /// `vhost` and `exchange`.
        topic_permissions: Vec<Map> {
            /// The virtual host. Defaults to `/`.
            vhost: Option<String>,
            /// The exchange. Defaults to `amq.topic`.
            exchange: Option<String>,
            /// The topics that the user may write to.
            write_priv: Option<String>,
            /// The topics that the user may read from.
            read_priv: Option<String>,
        } = Vec::new(),
        /// The virtual host that `configure_priv`, `write_priv` and `read_priv` apply to if
        /// `permissions` is not set. Permissions in other virtual hosts are kept.
        vhost: String = "/".to_string(),
        /// A regular expression for the resources that the user may create and delete.
        configure_priv: String = "^$".to_string(),
        /// A regular expression for the resources that the user may write to.
        write_priv: String = "^$".to_string(),
        /// A regular expression for the resources that the user may read from.
        read_priv: String = "^$".to_string(),
        /// If true, delete the user and create it again.
        force: bool = false,
    }
}

module! {
    name: "rabbitmq_user", collection: "community.rabbitmq", aliases: [], effects: World,
    values: Lines,
    traits: [checked_without = &["password"], changes_omit_secrets],
    resources: |task| task.resources(Kind::RabbitmqUser, "{user}"),
    doc: "Manages RabbitMQ users and their permissions. Passwords never appear on a command line.",
    examples: [
        r#"{"user": "joe", "password": "changeme", "configure_priv": ".*", "read_priv": ".*", "write_priv": ".*"}"#,
        r#"{"user": "joe", "state": "absent"}"#,
    ],
}

/// A user's settings on the broker, apart from the password.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Account {
    tags: BTreeSet<String>,
    /// The configure, write and read permissions, by virtual host.
    permissions: BTreeMap<String, [String; 3]>,
    /// The write and read permissions, by virtual host and exchange.
    topics: BTreeMap<String, BTreeMap<String, [String; 2]>>,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    // `rabbitmqctl` reads the password as a single line.
    args.password.iter().try_for_each(|text| lines::require_single_line(text).map(drop))?;
    let broker = &Broker::for_task(&args.node, args.management_api(), host)?;
    let name = args.user.as_str();
    let display_name = broker.resource_name(name);
    let outcome = Outcome::new().with("user", name).with("state", args.state.word());
    let existing = match host.planned_state(KIND, &display_name) {
        Some(planned_state) => serde_json::from_value(planned_state.to_json()).ok(),
        None => read_account(broker, name, host)?,
    };
    host.declare_resource(KIND, &display_name, args.state == State::Absent);
    if args.state == State::Absent {
        if existing.is_some() {
            let change = Change::new(Action::Delete, Kind::RabbitmqUser, display_name).field(
                "state",
                "present",
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| {
                broker.execute(&[Operation::DeleteUser(name)], host)
            })?;
        }
        return Ok(outcome);
    }
    let mut operations = Vec::new();
    let (action, before) = match existing {
        Some(account) if !args.force => (Action::Update, Some(account)),
        // Deleting the login user would make it impossible to create that user again.
        Some(account) if broker.is_login_user(name) => {
            host.warn(format!(
                "{name} is this task's login user, so it is updated instead of recreated"
            ));
            (Action::Update, Some(account))
        }
        Some(_) => {
            operations.push(Operation::DeleteUser(name));
            (Action::Update, None)
        }
        None => (Action::Create, None),
    };
    let mut change = Change::new(action, Kind::RabbitmqUser, display_name);
    let password = args.password.as_deref().unwrap_or_default();
    match &before {
        None => {
            operations.push(Operation::AddUser(name, password));
            change = change.field("state", Value::Null, "present");
        }
        Some(_)
            if args.update_password == UpdatePassword::Always
                && (password.is_empty() || !broker.has_password(name, password, host)?) =>
        {
            operations.push(Operation::SetPassword(name, password));
            change = change.field(
                "password",
                Value::str("(another one)").into_secret(),
                Value::str(password).into_secret(),
            );
        }
        Some(_) => {}
    }
    let before = before.unwrap_or_default();
    let wanted = desired_account(args, &before)?;
    let is_administrator = |account: &Account| account.tags.contains("administrator");
    if broker.is_login_user(name) && is_administrator(&before) && !is_administrator(&wanted) {
        let message = format!(
            "{name} is this task's login user and would no longer be an administrator, so further requests as that user would fail"
        );
        return Err(Failure::new(message)
            .hint("add `administrator` to `tags`, or log in as another user")
            .into());
    }
    for (field, old, new) in [
        ("tags", serialize_to_value(&before.tags), serialize_to_value(&wanted.tags)),
        (
            "permissions",
            serialize_to_value(&before.permissions),
            serialize_to_value(&wanted.permissions),
        ),
        (
            "topic_permissions",
            serialize_to_value(&before.topics),
            serialize_to_value(&wanted.topics),
        ),
    ] {
        if old != new {
            change = change.field(field, old, new);
        }
    }
    operations.extend(permission_operations(name, &before, &wanted));
    if operations.is_empty() {
        return Ok(outcome);
    }
    host.perform_change(change, serialize_to_value(&wanted), |host| {
        broker.execute(&operations, host)?;
        let login_changed =
            operations.iter().any(|operation| matches!(operation, Operation::SetPassword(..)))
                && broker.is_login_user(name);
        let updated_broker =
            if login_changed { broker.with_password(password) } else { broker.clone() };
        match read_account(&updated_broker, name, host)? {
            Some(actual) if actual == wanted => Ok(()),
            actual => Err(Failure::new(format!(
                "the user {name} did not converge: the broker has {actual:?}, not {wanted:?}"
            ))
            .into()),
        }
    })?;
    Ok(outcome)
}

/// Serialises anything into a `Value`, by way of JSON.
fn serialize_to_value(value: &impl Serialize) -> Value {
    serde_json::to_value(value).map(|json| Value::from_json(&json)).unwrap_or_default()
}

/// Reads a user's tags, permissions and topic permissions from the broker; `None` if there is no
/// such user.
fn read_account(
    broker: &Broker,
    name: &str,
    host: &mut Host,
) -> Result<Option<Account>, ModuleError> {
    let users = broker.list(Listing::Users, host)?;
    // `rabbitmqctl` and the management API use different keys for the user name.
    let Some(user) = users
        .iter()
        .find(|user| ["user", "name"].iter().any(|key| string_property(user, key) == name))
    else {
        return Ok(None);
    };
    let mut account = Account { tags: user_tags(user).into_iter().collect(), ..Account::default() };
    for item in broker.list(Listing::Permissions(name), host)? {
        account.permissions.insert(
            string_property(&item, "vhost"),
            ["configure", "write", "read"].map(|field| string_property(&item, field)),
        );
    }
    for item in broker.list(Listing::TopicPermissions(name), host)? {
        let exchanges = account.topics.entry(string_property(&item, "vhost")).or_default();
        exchanges.insert(
            string_property(&item, "exchange"),
            ["write", "read"].map(|field| string_property(&item, field)),
        );
    }
    Ok(Some(account))
}

/// Returns the account as the task wants it, keeping from `before` the permissions that the task
/// does not replace.
fn desired_account(args: &Args, before: &Account) -> Result<Account, ModuleError> {
    let field_or = |map: &Map, field: &str, fallback: &str| {
        map.get(field).map_or_else(|| fallback.to_string(), ToString::to_string)
    };
    let mut wanted = Account {
        tags: args.tags.iter().filter(|tag| !tag.is_empty()).cloned().collect(),
        ..before.clone()
    };
    if args.permissions.is_empty() {
        let patterns = [&args.configure_priv, &args.write_priv, &args.read_priv].map(Clone::clone);
        wanted.permissions.insert(args.vhost.clone(), patterns);
    } else {
        wanted.permissions.clear();
        for map in &args.permissions {
            let vhost = field_or(map, "vhost", "/");
            if wanted.permissions.contains_key(&vhost) {
                return Err(ModuleError::failed(format!(
                    "permissions: the vhost {vhost} is listed twice"
                )));
            }
            wanted.permissions.insert(
                vhost,
                ["configure_priv", "write_priv", "read_priv"]
                    .map(|field| field_or(map, field, "^$")),
            );
        }
    }
    if !args.topic_permissions.is_empty() {
        wanted.topics.clear();
        for map in &args.topic_permissions {
            let exchanges = wanted.topics.entry(field_or(map, "vhost", "/")).or_default();
            exchanges.insert(
                field_or(map, "exchange", "amq.topic"),
                ["write_priv", "read_priv"].map(|field| field_or(map, field, "^$")),
            );
        }
    }
    Ok(wanted)
}

/// Returns the broker commands that change a user's tags and permissions from `before` to `wanted`.
fn permission_operations<'a>(
    name: &'a str,
    before: &'a Account,
    wanted: &'a Account,
) -> Vec<Operation<'a>> {
    let mut operations = Vec::new();
    if before.tags != wanted.tags {
        operations.push(Operation::SetTags(name, &wanted.tags));
    }
    for vhost in before.permissions.keys().filter(|vhost| !wanted.permissions.contains_key(*vhost))
    {
        operations.push(Operation::ClearPermissions(vhost, name));
    }
    for (vhost, patterns) in &wanted.permissions {
        if before.permissions.get(vhost) != Some(patterns) {
            operations.push(Operation::SetPermissions(vhost, name, patterns));
        }
    }
    for (vhost, exchanges) in &before.topics {
        let wanted_topics = wanted.topics.get(vhost);
        for exchange in exchanges.keys().filter(|exchange| {
            wanted_topics.is_none_or(|wanted_topics| !wanted_topics.contains_key(*exchange))
        }) {
            operations.push(Operation::ClearTopicPermissions(vhost, name, exchange));
        }
    }
    for (vhost, exchanges) in &wanted.topics {
        for (exchange, patterns) in exchanges {
            if before.topics.get(vhost).and_then(|old_exchanges| old_exchanges.get(exchange))
                != Some(patterns)
            {
                operations.push(Operation::SetTopicPermissions(vhost, name, exchange, patterns));
            }
        }
    }
    operations
}
