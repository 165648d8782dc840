//! Plans tasks for users, logins and privileges that do not exist until the plan is applied.

use super::{Host, SentRequest};
use crate::Shared;
use crate::agent::{Agent, await_response};
use host::overlay::Overlay;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use protocol::change::Action;
use protocol::value::{Map, Value};
use protocol::wire::{Mode, Request, Response, Status};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use transport::bus::Bus;
use transport::{Become, ConnectionKind};

impl Host {
    /// Plans a task for a `become` user that the plan itself may create, on another user's agent,
    /// so that later tasks see its changes. `None` if nothing planned so far can create the user.
    pub(super) async fn plan_for_future_user(
        &self,
        user: &str,
        request: Box<Request>,
    ) -> Option<Result<Response>> {
        let overlay_holder =
            self.overlay_holders.overlay_holder_for(&self.started_agents()).await?;
        let overlay = match overlay_holder.take_overlay().await {
            Ok(bytes) => Overlay::parse(&bytes).ok()?,
            Err(error) => return Some(Err(error)),
        };
        if !overlay.may_have_user(user) {
            return None;
        }
        // Another user's agent would expand `~` to the wrong directory.
        let home = overlay.home_of(user).map(str::to_owned);
        let is_home_known =
            home.is_some() || !request.args.values().any(|arg| arg.to_string().contains('~'));
        let mut request = request;
        request.process.environment.extend(home.clone().map(|home| ("HOME".to_owned(), home)));
        let answer = match overlay_holder.send_request(request).await {
            Ok(answer) => await_response(answer).await,
            Err(error) => Err(error),
        };
        Some(answer.map(|mut response| {
            if let Some(Value::Map(facts)) = response.returns.get_mut("ansible_facts") {
                rewrite_user_facts(user, home.as_deref(), Arc::make_mut(facts));
            }
            // Another user's view of the host cannot be compared with a later one.
            Response {
                present_changes: None,
                ..adjust_for_planned_user(user, response, is_home_known)
            }
        }))
    }

    /// Plans a task whose login fails now but may work after earlier planned changes, over
    /// another open connection to the host. `None` if there is none, or nothing planned so far
    /// affects logins.
    pub(super) async fn plan_for_future_login(
        &self,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        mut request: Box<Request>,
        error: &Diagnostic,
    ) -> Option<Result<SentRequest>> {
        // The apply could not repeat this question before it has created the login.
        request.planning.reports_present_changes = false;
        let login = match &self.connection.kind {
            ConnectionKind::Bus(bus_host) => Some(bus_host.user.clone()),
            kind => kind.ssh()?.user.clone(),
        };
        let other_connection = self.other_live_connection(shared)?;
        let agents = other_connection.started_agents();
        let overlay_holder = self.overlay_holders.overlay_holder_for(&agents).await?;
        if !self.login_needs_apply.load(Ordering::Relaxed) {
            let overlay = overlay_holder
                .take_overlay()
                .await
                .ok()
                .and_then(|bytes| Overlay::parse(&bytes).ok())?;
            if !login.as_ref().is_some_and(|login| overlay.may_have_user(login))
                && !overlay.may_change_logins()
            {
                return None;
            }
            let is_planned =
                overlay.states_of("user").any(|(name, _)| login.as_deref() == Some(name));
            if !self.login_needs_apply.swap(true, Ordering::Relaxed) && !is_planned {
                shared
                    .emit_warning(format!("{}: planning continues over another open connection, because earlier tasks of the apply may enable this one", error.summary));
            }
        }
        let become_login = login.map(|user| {
            // Root does not need sudo, which minimal systems lack.
            let method = if overlay_holder.user == "root" { "su" } else { "sudo" };
            Become { method: method.into(), user, exe: None, flags: None, password: None }
        });
        Some(other_connection.send_request(shared, user.or(become_login.as_ref()), request).await)
    }

    /// Returns the running agent of `user`, if `become` has failed with these settings but may work after
    /// earlier planned changes. Only a plan has an overlay.
    pub(super) async fn agent_for_future_become(
        &self,
        shared: &Shared,
        user: &Become,
        error: &Diagnostic,
    ) -> Option<Arc<Agent>> {
        let agent = self.live_agents().into_iter().find(|agent| agent.user == user.user)?;
        let overlay_holder =
            self.overlay_holders.overlay_holder_for(&self.started_agents()).await?;
        let overlay = Overlay::parse(&overlay_holder.take_overlay().await.ok()?).ok()?;
        if !overlay.may_change_privileges() {
            return None;
        }
        lock(&self.future_becomes).push(user.clone());
        shared.emit_warning(format!(
            "{}: planning continues with an earlier task's settings, because earlier tasks of the apply may enable these",
            error.summary
        ));
        Some(agent)
    }

    /// Before the first request of an apply, makes the `become` settings that have failed in its plan start
    /// an agent again. In the plan, keeps a request from asking what the apply could not repeat in advance.
    pub(super) fn account_for_future_becomes(&self, user: Option<&Become>, request: &mut Request) {
        let mut users = lock(&self.future_becomes);
        if request.mode == Mode::Apply {
            users.drain(..).for_each(|user| _ = self.agents().remove(&Some(user)));
        } else if user.is_some_and(|user| users.contains(user)) {
            request.planning.reports_present_changes = false;
        }
    }

    /// Returns the same host over another SSH or bus connection that has a live agent.
    pub(super) fn other_live_connection(&self, shared: &Shared) -> Option<Arc<Host>> {
        let is_live_alternative = |host: &&Arc<Host>| {
            Bus::supports_connection(&host.connection)
                && !std::ptr::eq(&raw const ***host, self)
                && !host.has_no_agents()
        };
        shared.hosts().named(self.name()).iter().find(is_live_alternative).cloned()
    }
}

/// Adjusts a response that another user's agent planned for a user who does not exist yet: new
/// files get that owner and an unknown group. The status is unknown without `is_home_known`, or if
/// the task did not succeed.
fn adjust_for_planned_user(user: &str, mut response: Response, is_home_known: bool) -> Response {
    if !is_home_known || !matches!(response.status, Status::Done | Status::Skipped) {
        return Response {
            status: Status::Unknown(format!("runs as the user {user}, who does not exist yet")),
            ..response
        };
    }
    let creations = response.changes.iter_mut().filter(|change| change.action == Action::Create);
    for field in
        creations.filter(|change| change.kind.get().is_path()).flat_map(|change| &mut change.fields)
    {
        match field.name.as_str() {
            "owner" => field.after = Value::str(user),
            "group" => field.after = Value::unknown(format!("the group of {user}")),
            _ => {}
        }
    }
    response
}

/// Rewrites the user facts that another user gathered so that they describe `user`, who does not
/// exist yet; ids, GECOS and shell become unknown.
fn rewrite_user_facts(user: &str, home: Option<&str>, facts: &mut Map) {
    let unknown_value =
        || Value::unknown(format!("the account of {user}, which does not exist yet"));
    for (name, value) in facts.iter_mut() {
        match name.as_str() {
            Some("ansible_user_id") => *value = Value::str(user),
            Some("ansible_user_dir") => *value = home.map_or_else(unknown_value, Value::str),
            Some(
                "ansible_user_uid"
                | "ansible_user_gid"
                | "ansible_user_gecos"
                | "ansible_user_shell"
                | "ansible_real_user_id"
                | "ansible_effective_user_id"
                | "ansible_real_group_id"
                | "ansible_effective_group_id",
            ) => *value = unknown_value(),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn facts_describe_the_planned_user() {
        let text = |text: &str| Value::str(text);
        let facts = || {
            [
                ("ansible_user_id", "root"),
                ("ansible_user_dir", "/root"),
                ("ansible_user_uid", "0"),
                ("ansible_system", "Linux"),
            ]
        };
        let mut reported: Map =
            facts().into_iter().map(|(name, value)| (text(name), text(value))).collect();
        rewrite_user_facts("deploy", Some("/home/deploy"), &mut reported);
        let fact = |name: &str| reported.get(name).cloned().unwrap_or_default();
        assert_eq!(
            [fact("ansible_user_id"), fact("ansible_user_dir"), fact("ansible_system")],
            ["deploy", "/home/deploy", "Linux"].map(text)
        );
        assert!(fact("ansible_user_uid").first_unknown().is_some());
    }
}
