//! The `postgresql_privs` module: manages privileges on database objects.

mod planned;

use super::{Client, quote_identifier, quote_literal, quote_role};
use crate::arguments;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;
use std::collections::BTreeSet;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! {
    pub enum Kind {
        Table = "table", Database = "database", DefaultPrivs = "default_privs", ForeignDataWrapper = "foreign_data_wrapper",
        ForeignServer = "foreign_server", Function = "function", Group = "group", Language = "language", Tablespace = "tablespace",
        Schema = "schema", Sequence = "sequence", Type = "type", Procedure = "procedure", Parameter = "parameter",
    }
}

arguments! {
    pub struct Args {
        /// Whether to grant or revoke the privileges.
        state: State = State::Present,
        /// A comma-separated list of privileges.
        privs ["priv"]: Option<String>,
        /// The type of the objects.
        kind as "type": Kind = Kind::Table,
        /// A comma-separated list of objects, or `ALL_IN_SCHEMA` for all objects in the schema.
        objs ["obj"]: Option<String>,
        /// The schema that contains the objects. Defaults to `public`.
        schema: Option<String>,
        /// A comma-separated list of roles.
        roles ["role"]: String,
        /// For `default_privs`, a comma-separated list of the roles whose future objects are
        /// affected.
        target_roles: Option<String>,
        /// If true, the roles may grant the privileges to others. If false, that right is revoked.
        grant_option ["admin_option"]: Option<bool>,
        /// If true, fail if a role does not exist. If false, skip that role with a warning.
        fail_on_role: bool = true,
        /// The database to connect to.
        login_db ["db", "database"]: String,
    } with postgresql login
}

module! {
    name: "postgresql_privs", collection: "community.postgresql", aliases: [], effects: World,
    foresight: Declares,
    traits: [client_programs = &["psql"]],
    resources: |task| task.resources(Kind::DatabasePrivileges, "{login_db} for {roles}"),
    doc: "Manages privileges on PostgreSQL objects, default privileges for future objects, and \
          group membership. The current state is read from the server's access control lists and \
          includes owners' implicit privileges. Granting default privileges revokes the roles' \
          other default privileges for that type of object.",
    examples: [
        r#"{"login_db": "app", "roles": "reader", "privs": "SELECT", "objs": "ALL_IN_SCHEMA"}"#,
        r#"{"login_db": "app", "roles": "app", "type": "database", "objs": "app", "privs": "ALL", "grant_option": true}"#,
        r#"{"login_db": "postgres", "type": "group", "objs": "staff", "roles": "alice,bob", "state": "absent"}"#,
    ],
}

/// Splits a comma-separated list, trimming items and dropping empty ones.
fn split_commas(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|part| !part.is_empty()).map(str::to_string).collect()
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut roles = split_commas(&args.roles);
    if args.kind != Kind::Group && args.privs.is_none() {
        return Err(ModuleError::failed(
            "argument \"privs\" is required except for type \"group\"",
        ));
    }
    if args.kind == Kind::Group && args.privs.is_some() {
        return Err(ModuleError::failed("argument \"privs\" is not allowed for type \"group\""));
    }
    if args.objs.is_none() && !matches!(args.kind, Kind::Database) {
        return Err(ModuleError::failed(format!(
            "argument \"objs\" is required for type \"{}\"",
            args.kind.word()
        )));
    }
    args.reject_sql_injection(&[
        &args.roles,
        args.objs.as_deref().unwrap_or_default(),
        args.schema.as_deref().unwrap_or_default(),
    ])?;
    if args.kind == Kind::DefaultPrivs && args.objs.as_deref() == Some("ALL_IN_SCHEMA") {
        return Err(ModuleError::failed(
            "ALL_IN_SCHEMA can be used only for type: table, sequence, function, procedure",
        ));
    }
    let client = args.login().connect(&args.login_db, host)?;
    let mut missing = Vec::new();
    for name in &roles {
        let is_keyword_or_planned = quote_role(name) != quote_identifier(name)
            || host.planned_state("database role", name).is_some_and(|v| !matches!(v, Value::Null));
        let query = format!(
            "SELECT 1 AS n FROM pg_catalog.pg_roles WHERE rolname = {}",
            quote_literal(name)
        );
        if !is_keyword_or_planned && client.query_row(&query, host)?.is_none() {
            missing.push(name.clone());
        }
    }
    let mut outcome = Outcome::new();
    for name in &missing {
        if args.fail_on_role {
            return Err(host.defer_failure(Failure::new(format!("Role {name} does not exist"))));
        }
        outcome = outcome.warn(format!("Role {name} does not exist, pass it"));
    }
    roles.retain(|name| !missing.contains(name));
    if roles.is_empty() {
        return Ok(outcome.with("queries", Value::list([])));
    }
    let objects = match args.objs.as_deref() {
        None => vec![args.login_db.clone()],
        Some(text) if matches!(args.kind, Kind::Function | Kind::Procedure) => {
            split_signatures(text)
        }
        Some(text) => split_commas(text),
    };
    let task = PrivilegeTask { args, client: &client, roles: &roles, objects };
    let sql = if args.kind == Kind::DefaultPrivs {
        task.converge_defaults(host)?
    } else {
        task.converge_objects(host)?
    };
    Ok(outcome.with("queries", sql))
}

/// Splits a list of function signatures at commas outside parentheses. Inside them, colons between
/// arguments become commas.
fn split_signatures(text: &str) -> Vec<String> {
    let (mut out, mut depth, mut word) = (Vec::new(), 0, String::new());
    for c in text.chars() {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            ',' if depth == 0 => {
                out.push(std::mem::take(&mut word));
                continue;
            }
            _ => {}
        }
        word.push(if c == ':' && depth > 0 { ',' } else { c });
    }
    out.push(word);
    out.into_iter().map(|w| w.trim().to_string()).filter(|w| !w.is_empty()).collect()
}

struct PrivilegeTask<'a> {
    args: &'a Args,
    client: &'a Client,
    roles: &'a [String],
    objects: Vec<String>,
}

/// Returns all privileges for a kind of object, in the order of the server's ACL letters.
fn all_privileges(kind: Kind, version: i64) -> Vec<&'static str> {
    match kind {
        Kind::Table if version >= 170_000 => vec![
            "SELECT",
            "INSERT",
            "UPDATE",
            "DELETE",
            "TRUNCATE",
            "REFERENCES",
            "TRIGGER",
            "MAINTAIN",
        ],
        Kind::Table => {
            vec!["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"]
        }
        Kind::Sequence => vec!["USAGE", "SELECT", "UPDATE"],
        Kind::Database => vec!["CREATE", "CONNECT", "TEMPORARY"],
        Kind::Schema => vec!["CREATE", "USAGE"],
        Kind::Function | Kind::Procedure => vec!["EXECUTE"],
        Kind::Tablespace => vec!["CREATE"],
        Kind::Parameter => vec!["SET", "ALTER SYSTEM"],
        Kind::Language | Kind::ForeignDataWrapper | Kind::ForeignServer | Kind::Type => {
            vec!["USAGE"]
        }
        Kind::Group | Kind::DefaultPrivs => vec!["MEMBER"],
    }
}

/// The objects' names, the same names quoted for statements, and their ACL entries.
type ObjectAcls = (Vec<String>, Vec<String>, BTreeSet<AclEntry>);

/// An ACL entry: object, role, privilege, and whether it has the grant option.
type AclEntry = (String, String, String, bool);

impl PrivilegeTask<'_> {
    /// Returns the schema to work in: `public` by default, `None` for `not-specified`.
    fn schema(&self) -> Option<&str> {
        match self.args.schema.as_deref() {
            Some("not-specified") => None,
            Some(schema) => Some(schema),
            None => Some("public"),
        }
    }

    /// Returns the task's privileges in upper case, with `ALL` expanded for this kind of object.
    fn privileges(&self, kind: Kind) -> Vec<String> {
        let all = || {
            all_privileges(kind, self.client.version)
                .into_iter()
                .map(str::to_string)
                .collect::<Vec<_>>()
        };
        let Some(text) = &self.args.privs else { return all() };
        let requested = split_commas(&text.to_uppercase());
        if requested.iter().any(|w| matches!(w.as_str(), "ALL" | "ALL PRIVILEGES")) {
            return all();
        }
        requested
            .into_iter()
            .map(|w| if w == "TEMP" { "TEMPORARY".into() } else { w.replace('_', " ") })
            .collect()
    }

    /// Returns the SQL query for the task's objects, with the columns `name`, `quoted_name` (the
    /// name quoted for statements) and `acl`.
    fn objects_query(&self) -> Result<String, ModuleError> {
        let schema = || {
            self.schema().map_or("true".to_string(), |schema| {
                format!("n.nspname = {}", quote_literal(schema))
            })
        };
        let name_filter_for = |column: &str| {
            let list: Vec<String> = self.objects.iter().map(|name| quote_literal(name)).collect();
            format!("{column} IN ({})", list.join(","))
        };
        let all_in_schema = self.objects.iter().any(|name| name == "ALL_IN_SCHEMA");
        let relation_query = |kinds: &str, letter: &str| {
            let name_filter =
                if all_in_schema { "true".to_string() } else { name_filter_for("c.relname") };
            format!(
                "SELECT c.relname AS name, pg_catalog.format('%I.%I', n.nspname, c.relname) AS quoted_name, coalesce(c.relacl, pg_catalog.acldefault('{letter}', c.relowner)) AS acl \
                 FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
                 WHERE c.relkind IN ({kinds}) AND {} AND {name_filter}",
                schema()
            )
        };
        let catalog_query = |table: &str, name: &str, acl: &str, owner: &str, letter: &str| {
            let default = if owner.is_empty() {
                acl.to_string()
            } else {
                format!("coalesce({acl}, pg_catalog.acldefault('{letter}', {owner}))")
            };
            let quoted_name = if table == "pg_parameter_acl" {
                name.to_string()
            } else {
                format!("'\"' || pg_catalog.replace({name}, '\"', '\"\"') || '\"'")
            };
            format!(
                "SELECT {name} AS name, {quoted_name} AS quoted_name, {default} AS acl FROM pg_catalog.{table} WHERE {}",
                name_filter_for(name)
            )
        };
        Ok(match self.args.kind {
            Kind::Table => relation_query("'r','v','m','f','p'", "r"),
            Kind::Sequence => relation_query("'S'", "s"),
            Kind::Database => catalog_query("pg_database", "datname", "datacl", "datdba", "d"),
            Kind::Schema => catalog_query("pg_namespace", "nspname", "nspacl", "nspowner", "n"),
            Kind::Language => catalog_query("pg_language", "lanname", "lanacl", "lanowner", "l"),
            Kind::Tablespace => {
                catalog_query("pg_tablespace", "spcname", "spcacl", "spcowner", "t")
            }
            Kind::ForeignDataWrapper => {
                catalog_query("pg_foreign_data_wrapper", "fdwname", "fdwacl", "fdwowner", "F")
            }
            Kind::ForeignServer => {
                catalog_query("pg_foreign_server", "srvname", "srvacl", "srvowner", "S")
            }
            Kind::Parameter => {
                let list: Vec<String> =
                    self.objects.iter().map(|name| format!("({})", quote_literal(name))).collect();
                format!(
                    "SELECT v.n AS name, v.n AS quoted_name, coalesce(p.paracl, pg_catalog.acldefault('p', 10)) AS acl FROM (VALUES {}) v(n) \
                     LEFT JOIN pg_catalog.pg_parameter_acl p ON p.parname = v.n",
                    list.join(",")
                )
            }
            Kind::Type => format!(
                "SELECT t.typname AS name, pg_catalog.format('%I.%I', n.nspname, t.typname) AS quoted_name, coalesce(t.typacl, pg_catalog.acldefault('T', t.typowner)) AS acl \
                 FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace WHERE {} AND {}",
                schema(),
                name_filter_for("t.typname")
            ),
            Kind::Function | Kind::Procedure => {
                let kind = if self.args.kind == Kind::Procedure {
                    "p.prokind = 'p'"
                } else {
                    "p.prokind <> 'p'"
                };
                let signature = "p.proname || '(' || pg_catalog.replace(pg_catalog.oidvectortypes(p.proargtypes), ' ', '') || ')'";
                // Let the server resolve the signature, because types have aliases: `int` is
                // `integer`.
                let (name, from) = if all_in_schema {
                    (signature.to_string(), "pg_catalog.pg_proc p".to_string())
                } else {
                    let requested = self.objects.iter().map(|object| {
                        let (name, types) = object.split_once('(').unwrap_or((object, ")"));
                        let schema_prefix = self.schema().map_or(String::new(), |schema| {
                            format!("{}.", quote_identifier(schema))
                        });
                        let function =
                            format!("{schema_prefix}{}({types}", quote_identifier(name.trim()));
                        format!(
                            "({}, pg_catalog.to_regprocedure({})::oid)",
                            quote_literal(object),
                            quote_literal(&function)
                        )
                    });
                    let requested = requested.collect::<Vec<_>>().join(",");
                    (
                        "v.name".to_string(),
                        format!(
                            "(VALUES {requested}) v(name, oid) JOIN pg_catalog.pg_proc p ON p.oid = v.oid"
                        ),
                    )
                };
                format!(
                    "SELECT {name} AS name, pg_catalog.format('%I.%I(%s)', n.nspname, p.proname, pg_catalog.pg_get_function_identity_arguments(p.oid)) AS quoted_name, \
                     coalesce(p.proacl, pg_catalog.acldefault('f', p.proowner)) AS acl \
                     FROM {from} JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace WHERE {kind} AND {}",
                    schema()
                )
            }
            Kind::Group => format!(
                "SELECT g.rolname AS name, '\"' || pg_catalog.replace(g.rolname, '\"', '\"\"') || '\"' AS quoted_name, NULL::aclitem[] AS acl FROM pg_catalog.pg_roles g WHERE {}",
                name_filter_for("g.rolname")
            ),
            Kind::DefaultPrivs => {
                return Err(ModuleError::failed(
                    "cannot list database objects for `type: default_privs`",
                ));
            }
        })
    }

    /// Returns the names of the task's objects that exist, the same names quoted for statements
    /// (the column `quoted_name`), and their current ACL entries. The column `grantable` is the
    /// grant option.
    fn read_acls(&self, host: &mut Host) -> Result<ObjectAcls, ModuleError> {
        let query = self.objects_query()?;
        let mut objects = self.client.query_rows(
            &format!("SELECT name, quoted_name FROM ({query}) q ORDER BY quoted_name"),
            host,
        )?;
        // Keep the task's order for the objects that it names.
        objects.sort_by_key(|object| {
            self.objects.iter().position(|name| object["name"].as_str() == Some(name))
        });
        let column = |key: &str| {
            objects.iter().filter_map(|o| o[key].as_str().map(str::to_string)).collect::<Vec<_>>()
        };
        let entries = match self.args.kind {
            Kind::Group => String::from(
                "SELECT g.rolname AS name, m.rolname AS role, 'MEMBER' AS privilege, a.admin_option AS grantable FROM pg_catalog.pg_auth_members a \
                 JOIN pg_catalog.pg_roles g ON g.oid = a.roleid JOIN pg_catalog.pg_roles m ON m.oid = a.member",
            ),
            _ => format!(
                "SELECT q.quoted_name AS name, CASE WHEN x.grantee = 0 THEN 'PUBLIC' ELSE pg_catalog.pg_get_userbyid(x.grantee) END AS role, \
                 x.privilege_type AS privilege, x.is_grantable AS grantable FROM ({query}) q, LATERAL pg_catalog.aclexplode(q.acl) x"
            ),
        };
        let rows = self.client.query_rows(&entries, host)?;
        Ok((column("name"), column("quoted_name"), acl_entries(&rows)))
    }

    /// Returns a role's name as ACLs list it, resolving `CURRENT_USER` and the like.
    fn role_name(&self, name: &str) -> String {
        match quote_role(name).as_str() {
            "PUBLIC" => "PUBLIC".into(),
            "CURRENT_USER" | "CURRENT_ROLE" => {
                self.args.session_role.as_ref().unwrap_or(&self.args.login_user).clone()
            }
            "SESSION_USER" => self.args.login_user.clone(),
            _ => name.to_string(),
        }
    }

    /// Grants or revokes the privileges on existing objects where they differ. Returns the
    /// statements, even if none had to run.
    fn converge_objects(&self, host: &mut Host) -> Result<Vec<String>, ModuleError> {
        let kind = self.args.kind;
        let all_in_schema = self.objects.iter().any(|name| name == "ALL_IN_SCHEMA");
        let (names, quoted_names, mut existing) = self.read_acls(host)?;
        if kind == Kind::Database
            && let Some(name) = names.iter().find(|name| super::is_dropped("database", name, host))
        {
            let reason = format!("the database {name} (an earlier task drops it)");
            return Err(ModuleError::Unknown(reason));
        }
        // These objects belong to the whole server.
        let is_shared =
            matches!(kind, Kind::Database | Kind::Tablespace | Kind::Parameter | Kind::Group);
        let scope = format!("{} {}", kind.word(), if is_shared { "" } else { &self.args.login_db });
        planned::apply(&scope, &mut existing, host);
        let without_spaces = |name: &String| name.replace(' ', "");
        if let Some(missing) = self.objects.iter().find(|o| {
            !all_in_schema && !names.iter().any(|n| without_spaces(n) == without_spaces(o))
        }) {
            return Err(host.defer_failure(Failure::new(format!(
                "{} \"{missing}\" does not exist",
                kind.word()
            ))));
        }
        let privileges = self.privileges(kind);
        let keys = if kind == Kind::Group { &names } else { &quoted_names };
        let (mut needed, differences) = self.compare_acls(&privileges, keys, &existing);
        // Return the statement even if nothing has to change.
        needed.0 |= differences.is_empty();
        let roles: Vec<String> = self.roles.iter().map(|name| quote_role(name)).collect();
        let statements = match (kind, self.args.state) {
            (Kind::Group, State::Absent)
                if !differences.is_empty() && self.client.version >= 160_000 =>
            {
                super::revoke_membership_sql(self.client, &names, self.roles, host)?
            }
            _ => grant_statements(self.args, kind, &privileges, &quoted_names, &roles, needed),
        };
        if !differences.is_empty() {
            self.apply_and_verify(
                self.args.state,
                statements.clone(),
                &differences,
                host,
                |task, host| {
                    let (_, _, existing) = task.read_acls(host)?;
                    Ok(task.compare_acls(&privileges, keys, &existing).1)
                },
            )?;
            self.plan_acls(&scope, &privileges, keys, &existing, host);
        }
        Ok(statements)
    }

    /// Stores the task's ACL entries for the objects `keys`, for a plan's later tasks.
    fn plan_acls(
        &self,
        scope: &str,
        privileges: &[String],
        keys: &[String],
        existing: &BTreeSet<AclEntry>,
        host: &mut Host,
    ) {
        for (key, role) in keys.iter().flat_map(|key| self.roles.iter().map(move |r| (key, r))) {
            for privilege in privileges {
                let mut entry = (key.clone(), self.role_name(role), privilege.clone(), true);
                entry.3 = self.args.grant_option.unwrap_or_else(|| existing.contains(&entry));
                planned::store(scope, &entry, self.args.state == State::Present, host);
            }
        }
    }

    /// Compares the ACL entries `existing` with the task, for the objects `keys`. Returns whether a
    /// grant (for `state: absent`, a revoke) is needed, whether the grant option has to be revoked,
    /// and a description of each difference.
    fn compare_acls(
        &self,
        privileges: &[String],
        keys: &[String],
        existing: &BTreeSet<AclEntry>,
    ) -> ((bool, bool), Vec<String>) {
        let (mut grant, mut revoke_grant_option, mut differences) = (false, false, Vec::new());
        for key in keys {
            for name in self.roles {
                for privilege in privileges {
                    let grantee = self.role_name(name);
                    let has_entry = |grantable: bool| {
                        existing.contains(&(
                            key.clone(),
                            grantee.clone(),
                            privilege.clone(),
                            grantable,
                        ))
                    };
                    let (is_granted, grantable) =
                        (has_entry(true) || has_entry(false), has_entry(true));
                    let differs = match (self.args.state, self.args.grant_option) {
                        (State::Absent, _) => is_granted,
                        (State::Present, Some(true)) => !grantable,
                        (State::Present, Some(false)) => {
                            revoke_grant_option |= grantable;
                            grant |= !is_granted;
                            !is_granted || grantable
                        }
                        (State::Present, None) => !is_granted,
                    };
                    grant |= differs && self.args.grant_option != Some(false);
                    if differs {
                        differences.push(format!("{privilege} on {key}: {name}"));
                    }
                }
            }
        }
        ((grant, revoke_grant_option), differences)
    }

    /// Records the change and runs the statements, then fails if `find_differences` still finds a
    /// difference.
    fn apply_and_verify(
        &self,
        state: State,
        statements: Vec<String>,
        differences: &[String],
        host: &mut Host,
        find_differences: impl FnOnce(&PrivilegeTask<'_>, &mut Host) -> Result<Vec<String>, ModuleError>,
    ) -> Result<(), ModuleError> {
        let name = format!("{} {}", self.args.login_db, statements.join("; "));
        let (before, after) = if state == State::Absent {
            (Value::from(differences.to_vec()), Value::Null)
        } else {
            (Value::Null, Value::from(differences.to_vec()))
        };
        let action = if state == State::Absent { Action::Delete } else { Action::Create };
        let change = Change::new(action, protocol::kind::Kind::DatabasePrivileges, name).field(
            "privileges",
            before,
            after,
        );
        host.perform_change(change, Value::Bool(true), |host| {
            self.client.execute(&statements, host)?;
            match find_differences(self, host)?.first() {
                Some(remaining_difference) => Err(Failure::new(format!(
                    "privileges did not converge: {remaining_difference}, though the server reported no error"
                ))
                .hint("it may come from another role, from PUBLIC, or from the owner's own rights")
                .into()),
                None => Ok(()),
            }
        })
    }

    /// Grants or revokes default privileges for future objects where they differ, and returns the
    /// statements.
    fn converge_defaults(&self, host: &mut Host) -> Result<Vec<String>, ModuleError> {
        let targets = match &self.args.target_roles {
            Some(text) => split_commas(text),
            None => vec![self.role_name("CURRENT_USER")],
        };
        let mut all = Vec::new();
        let objects = match self.objects.iter().any(|object| object == "ALL_DEFAULT") {
            true => ["TABLES", "SEQUENCES", "FUNCTIONS", "TYPES"].map(str::to_string).to_vec(),
            false => self.objects.clone(),
        };
        for object in &objects {
            let (kind, letter, plural) = match object.to_uppercase().as_str() {
                "TABLES" => (Kind::Table, 'r', "TABLES"),
                "SEQUENCES" => (Kind::Sequence, 'S', "SEQUENCES"),
                "FUNCTIONS" | "ROUTINES" => (Kind::Function, 'f', "FUNCTIONS"),
                "TYPES" => (Kind::Type, 'T', "TYPES"),
                "SCHEMAS" => (Kind::Schema, 'n', "SCHEMAS"),
                other => {
                    return Err(ModuleError::failed(format!(
                        "objs: {other} has no default privileges; valid values: TABLES, SEQUENCES, FUNCTIONS, TYPES, SCHEMAS"
                    )));
                }
            };
            let privileges = self.privileges(kind);
            for target in &targets {
                all.extend(self.converge_default_privileges(
                    target,
                    (letter, plural),
                    &privileges,
                    host,
                )?);
            }
        }
        Ok(all)
    }

    /// Runs `ALTER DEFAULT PRIVILEGES` for the role `target` and one type of object if needed, and
    /// returns the statements. `object_type` is the type's `defaclobjtype` letter and its keyword,
    /// e.g. `TABLES`.
    fn converge_default_privileges(
        &self,
        target: &str,
        object_type: (char, &str),
        privileges: &[String],
        host: &mut Host,
    ) -> Result<Vec<String>, ModuleError> {
        let (letter, plural) = object_type;
        let schema = self.schema().filter(|_| letter != 'n');
        let query = default_acl_query(&self.role_name(target), schema, object_type);
        let read = |host: &mut Host| {
            Ok::<_, ModuleError>(acl_entries(&self.client.query_rows(&query, host)?))
        };
        let mut existing = read(host)?;
        let (database, owner) = (&self.args.login_db, self.role_name(target));
        let scope = format!("default {:?}", (database, owner, schema, plural));
        planned::apply(&scope, &mut existing, host);
        let in_schema =
            schema.map_or(String::new(), |s| format!(" IN SCHEMA {}", quote_identifier(s)));
        let alter = format!("ALTER DEFAULT PRIVILEGES FOR ROLE {}{in_schema}", quote_role(target));
        let mut sql = Vec::new();
        let surplus = self.surplus_defaults(privileges, &existing);
        if !surplus.is_empty() {
            sql.extend(surplus.iter().map(|clause| format!("{alter} REVOKE {clause}")));
            self.apply_and_verify(State::Absent, sql.clone(), &surplus, host, |task, host| {
                Ok(task.surplus_defaults(privileges, &read(host)?))
            })?;
            for (objects, role, privilege, is_grantable) in &existing {
                if self.roles.iter().any(|name| self.role_name(name) == *role) {
                    let is_grantable = *is_grantable && self.args.grant_option == Some(true);
                    let entry = (objects.clone(), role.clone(), privilege.clone(), is_grantable);
                    planned::store(&scope, &entry, privileges.contains(privilege), host);
                }
            }
            planned::apply(&scope, &mut existing, host);
        }
        let keys = [plural.to_string()];
        let ((grant, _), differences) = self.compare_acls(privileges, &keys, &existing);
        let roles = self.roles.iter().map(|name| quote_role(name)).collect::<Vec<_>>().join(", ");
        let list = privileges.join(", ");
        let option = if self.args.grant_option == Some(true) { " WITH GRANT OPTION" } else { "" };
        let statement = match self.args.state {
            State::Absent if !differences.is_empty() => {
                format!("{alter} REVOKE {list} ON {plural} FROM {roles}")
            }
            State::Present if grant => {
                format!("{alter} GRANT {list} ON {plural} TO {roles}{option}")
            }
            _ => return Ok(sql),
        };
        sql.push(statement.clone());
        self.apply_and_verify(
            self.args.state,
            vec![statement],
            &differences,
            host,
            |task, host| Ok(task.compare_acls(privileges, &keys, &read(host)?).1),
        )?;
        self.plan_acls(&scope, privileges, &keys, &existing, host);
        Ok(sql)
    }

    /// Returns a `REVOKE` clause for each default privilege that the roles have beyond the task's.
    /// Unlike privileges on objects, these are set exactly.
    fn surplus_defaults(
        &self,
        privileges: &[String],
        existing: &BTreeSet<AclEntry>,
    ) -> Vec<String> {
        let mut clauses = Vec::new();
        for (objects, role, privilege, is_grantable) in existing {
            if self.args.state == State::Absent
                || self.roles.iter().all(|name| self.role_name(name) != *role)
            {
                continue;
            }
            let clause = format!("{privilege} ON {objects} FROM {}", quote_role(role));
            if !privileges.contains(privilege) {
                clauses.push(clause);
            } else if *is_grantable && self.args.grant_option != Some(true) {
                clauses.push(format!("GRANT OPTION FOR {clause}"));
            }
        }
        clauses
    }
}

/// Returns the query for the default privileges on the objects that `owner` creates.
fn default_acl_query(owner: &str, schema: Option<&str>, (letter, plural): (char, &str)) -> String {
    // Without a schema, the server's own defaults apply until they are first altered.
    let (namespace, initial) = match schema {
        Some(schema) => (
            format!(
                "(SELECT oid FROM pg_catalog.pg_namespace WHERE nspname = {})",
                quote_literal(schema)
            ),
            "NULL".to_owned(),
        ),
        None => {
            let letter = if letter == 'S' { 's' } else { letter };
            ("0".to_owned(), format!("pg_catalog.acldefault('{letter}', r.oid)"))
        }
    };
    format!(
        "SELECT {} AS name, CASE WHEN x.grantee = 0 THEN 'PUBLIC' ELSE pg_catalog.pg_get_userbyid(x.grantee) END AS role, \
         x.privilege_type AS privilege, x.is_grantable AS grantable FROM pg_catalog.pg_roles r \
         LEFT JOIN pg_catalog.pg_default_acl d ON d.defaclrole = r.oid AND d.defaclobjtype = '{letter}' AND d.defaclnamespace = {namespace}, \
         LATERAL pg_catalog.aclexplode(nullif(coalesce(d.defaclacl, {initial}), '{{}}')) x WHERE r.rolname = {}",
        quote_literal(plural),
        quote_literal(owner)
    )
}

/// Converts the rows of an ACL query to entries. The column `grantable` is the grant option.
fn acl_entries(rows: &[Json]) -> BTreeSet<AclEntry> {
    let text = |row: &Json, key: &str| row[key].as_str().unwrap_or_default().to_string();
    rows.iter()
        .map(|row| {
            (text(row, "name"), text(row, "role"), text(row, "privilege"), row["grantable"] == true)
        })
        .collect()
}

/// Returns the GRANT and REVOKE statements, worded as Ansible's module words them. `needed` says
/// whether to grant, and whether to revoke the grant option.
fn grant_statements(
    args: &Args,
    kind: Kind,
    privileges: &[String],
    quoted_names: &[String],
    roles: &[String],
    needed: (bool, bool),
) -> Vec<String> {
    let (grant, revoke_grant_option) = needed;
    let (objects, roles, list) = (quoted_names.join(","), roles.join(","), privileges.join(","));
    let (what, option) = match kind {
        Kind::Group => (objects, "ADMIN OPTION"),
        Kind::ForeignDataWrapper => {
            (format!("{list} ON FOREIGN DATA WRAPPER {objects}"), "GRANT OPTION")
        }
        Kind::ForeignServer => (format!("{list} ON FOREIGN SERVER {objects}"), "GRANT OPTION"),
        other => (format!("{list} ON {} {objects}", other.word()), "GRANT OPTION"),
    };
    match args.state {
        State::Absent => vec![format!("REVOKE {what} FROM {roles};")],
        State::Present => {
            let grant_option_clause = if args.grant_option == Some(true) {
                format!(" WITH {option}")
            } else {
                String::new()
            };
            let grant = grant.then(|| format!("GRANT {what} TO {roles}{grant_option_clause};"));
            grant
                .into_iter()
                .chain(
                    revoke_grant_option
                        .then(|| format!("REVOKE {option} FOR {what} FROM {roles};")),
                )
                .collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_with_arguments() {
        assert_eq!(
            split_signatures("add(integer:integer), now()"),
            ["add(integer,integer)", "now()"]
        );
        assert_eq!(split_signatures("ALL_IN_SCHEMA"), ["ALL_IN_SCHEMA"]);
    }

    #[test]
    fn privileges_of_kinds() {
        assert_eq!(all_privileges(Kind::Schema, 150_000), ["CREATE", "USAGE"]);
        assert!(
            all_privileges(Kind::Table, 170_000).contains(&"MAINTAIN")
                && !all_privileges(Kind::Table, 150_000).contains(&"MAINTAIN")
        );
        let rows = [
            serde_json::json!({"name": "a", "role": "PUBLIC", "privilege": "USAGE", "grantable": true}),
        ];
        assert!(acl_entries(&rows).contains(&("a".into(), "PUBLIC".into(), "USAGE".into(), true)));
    }
}
