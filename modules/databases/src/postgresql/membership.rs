//! The `postgresql_membership` module: manages role memberships.

use super::{is_dropped, quote_identifier, quote_literal, revoke_membership_sql};
use crate::arguments;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::BTreeSet;

choices! { pub enum State { Present = "present", Absent = "absent", Exact = "exact" } }

arguments! {
    pub struct Args {
        /// The group roles.
        groups ["group", "source_role", "source_roles"]: Vec<String>,
        /// The member roles.
        target_roles ["target_role", "users", "user"]: Vec<String>,
        /// Whether to grant or revoke the memberships. `exact` grants them and revokes all other
        /// memberships of `target_roles`.
        state: State = State::Present,
        /// If true, fail if a role does not exist. If false, skip that role with a warning.
        fail_on_role: bool = true,
        /// The database to log in to.
        login_db ["db"]: String = "postgres".to_string(),
    } with postgresql login
}

module! {
    name: "postgresql_membership", collection: "community.postgresql", aliases: [], effects: World,
    foresight: Declares,
    traits: [client_programs = &["psql"]],
    resources: |task| task.resources(Kind::DatabaseMembership, "{target_roles} in {groups}"),
    doc: "Manages PostgreSQL role memberships, which give members the privileges of their groups.",
    examples: [r#"{"groups": ["readers"], "target_roles": ["ann", "bob"]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let all: Vec<&str> = args.groups.iter().chain(&args.target_roles).map(String::as_str).collect();
    args.reject_sql_injection(&all)?;
    let client = args.login().connect(&args.login_db, host)?;
    let sql_list = |names: &[String]| {
        names.iter().map(|name| quote_literal(name)).collect::<Vec<_>>().join(", ")
    };
    let text =
        |row: &serde_json::Value, name: &str| row[name].as_str().unwrap_or_default().to_string();

    // Existing roles. Changes from earlier in this plan are applied below.
    let existing_roles =
        client.query_rows("SELECT rolname AS name FROM pg_catalog.pg_roles", host)?;
    let existing_roles: Vec<String> = existing_roles.iter().map(|row| text(row, "name")).collect();
    let mut outcome = Outcome::new();
    let mut filter_existing = |names: &[String],
                               host: &mut Host|
     -> Result<Vec<String>, ModuleError> {
        let mut existing = Vec::new();
        for name in names {
            let exists = host
                .planned_state("database role", name)
                .map_or(existing_roles.contains(name), |role| !matches!(role, Value::Null));
            if exists {
                existing.push(name.clone());
            } else if args.fail_on_role {
                return Err(host.defer_failure(Failure::new(format!("Role {name} does not exist"))));
            } else {
                outcome.warnings.push(format!("Role {name} does not exist, pass"));
            }
        }
        Ok(existing)
    };
    let (groups, members) =
        (filter_existing(&args.groups, host)?, filter_existing(&args.target_roles, host)?);
    if members.is_empty() {
        return Ok(build_outcome(args, outcome, &groups, &members, &[], Vec::new()));
    }

    let query = format!(
        "SELECT g.rolname AS group, m.rolname AS member FROM pg_catalog.pg_auth_members a JOIN pg_catalog.pg_roles g ON g.oid = a.roleid \
         JOIN pg_catalog.pg_roles m ON m.oid = a.member WHERE m.rolname IN ({}) ORDER BY 1, 2",
        sql_list(&members)
    );
    let mut memberships: Vec<(String, String)> = client
        .query_rows(&query, host)?
        .iter()
        .map(|row| (text(row, "group"), text(row, "member")))
        .collect();
    memberships.retain(|(group, member)| {
        !is_dropped("role", group, host) && !is_dropped("role", member, host)
    });
    for (name, state) in host.planned_resources("database membership") {
        memberships.retain(|(group, member)| membership_name(group, member) != name);
        let granted = state.get("group").zip(state.get("member"));
        memberships.extend(granted.map(|(group, member)| (group.to_string(), member.to_string())));
    }
    let is_member =
        |group: &str, member: &str| memberships.iter().any(|(g, m)| g == group && m == member);
    let mut changes: Vec<(String, String, bool)> = Vec::new();
    for group in &groups {
        for member in &members {
            if is_member(group, member) == (args.state == State::Absent) {
                changes.push((group.clone(), member.clone(), args.state != State::Absent));
            }
        }
    }
    if args.state == State::Exact {
        let unlisted_groups: BTreeSet<&String> = memberships
            .iter()
            .map(|(group, _)| group)
            .filter(|group| !groups.contains(group))
            .collect();
        for group in unlisted_groups {
            let leaving: Vec<&String> =
                members.iter().filter(|member| is_member(group, member)).collect();
            changes
                .extend(leaving.into_iter().map(|member| (group.clone(), member.clone(), false)));
        }
    }
    let mut queries = Vec::new();
    for (group, member, is_grant) in &changes {
        let sql = match is_grant {
            true => {
                vec![format!("GRANT {} TO {}", quote_identifier(group), quote_identifier(member))]
            }
            false => revoke_membership_sql(
                &client,
                std::slice::from_ref(group),
                std::slice::from_ref(member),
                host,
            )?,
        };
        let change = Change::new(
            if *is_grant { Action::Create } else { Action::Delete },
            Kind::DatabaseMembership,
            membership_name(group, member),
        );
        let roles = [("group", Value::str(group)), ("member", Value::str(member))];
        let new_state = if *is_grant { Value::map(roles) } else { Value::Null };
        host.perform_change(change, new_state, |host| client.execute(&sql, host))?;
        queries.extend(sql);
    }
    Ok(build_outcome(args, outcome, &groups, &members, &changes, queries))
}

/// Returns a membership's name in changes: `MEMBER in GROUP`.
fn membership_name(group: &str, member: &str) -> String {
    format!("{member} in {group}")
}

/// Builds the return values, with `granted` and `revoked` members by group; with `exact`, only for
/// groups that changed. Each change is a group, a member, and whether it was granted.
fn build_outcome(
    args: &Args,
    outcome: Outcome,
    groups: &[String],
    members: &[String],
    changes: &[(String, String, bool)],
    queries: Vec<String>,
) -> Outcome {
    let members_by_group = |is_grant: bool| {
        let listed_groups = if args.state == State::Exact { &[] } else { groups };
        let mut all: Vec<&String> = listed_groups
            .iter()
            .chain(changes.iter().filter(|step| step.2 == is_grant).map(|step| &step.0))
            .collect();
        all.sort();
        all.dedup();
        let members_of = |group: &String| {
            changes
                .iter()
                .filter(|step| step.0 == *group && step.2 == is_grant)
                .map(|step| step.1.clone())
                .collect::<Vec<_>>()
        };
        Value::map(all.into_iter().map(|group| (group.clone(), Value::from(members_of(group)))))
    };
    let outcome = outcome
        .with("state", args.state.word())
        .with("groups", groups.to_vec())
        .with("target_roles", members.to_vec());
    let outcome = if args.state == State::Absent {
        outcome
    } else {
        outcome.with("granted", members_by_group(true))
    };
    let outcome = if args.state == State::Present {
        outcome
    } else {
        outcome.with("revoked", members_by_group(false))
    };
    outcome.with("queries", queries)
}
