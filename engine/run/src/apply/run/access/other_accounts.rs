//! Looks for another account that this run's credentials can log in to, after the host has refused
//! the original login.
//!
//! The account must be able to become root, or nobody could administer the host. It must also have
//! been set up by a task: an account that came with the image, such as `ubuntu`, is no evidence
//! that the lockout was intended.

use super::ATTEMPT_TIMEOUT;
use crate::apply::run::Run;
use crate::apply::run::records::queries::Login;
use host::ledger::{DeclaredAccounts, Query};
use protocol::wire::{Mode, Permission, Request};
use transport::{Become, Connection};

/// Each refused attempt counts towards limits such as fail2ban's five.
const MAX_ACCOUNTS: usize = 3;

/// Prints the accounts that have a shell and either SSH keys or sudo rights, those with the newest
/// keys first. Each line has the age of the keys in seconds, the name, and `password` if the
/// account has one and may run any command with sudo.
const LIST_ACCOUNTS: &str = r#"PATH=$PATH:/usr/sbin:/sbin; now=$(date +%s)
while IFS=: read -r name _ _ _ _ home shell; do
  case $shell in */nologin | */false | */sync) continue ;; esac
  keys=$(stat -c %Y -- "$home/.ssh/authorized_keys" 2>/dev/null) || keys=0
  sudo= ; LC_ALL=C sudo -n -l -U "$name" 2>/dev/null | grep -Eq '^ *\((ALL|root)[^)]*\).* ALL$' && sudo=1
  [ "$keys$sudo" != 0 ] || continue
  password= ; [ -n "$sudo" ] && grep -q "^$name:[^!*:]" /etc/shadow && password=password
  echo "${sudo:-0} $((now - keys)) $name $password"
done </etc/passwd | sort -k1,1nr -k2,2n | cut -d' ' -f2-"#;

struct Account {
    name: String,
    /// True if it can become root with a password, which this run may not have.
    has_sudo_password: bool,
}

impl Run {
    /// Returns an administrator account that accepts a new login, and the first of `ports` on which
    /// it does. `None` means the configured port.
    pub(super) async fn find_other_admin_account(
        &self,
        logins: &[Login],
        ports: &[Option<u16>],
    ) -> Option<(String, Option<u16>)> {
        let (connection, _) = logins.first().filter(|_| !ports.is_empty())?;
        for account in self.candidate_accounts(logins).await {
            for port in ports {
                let mut new_connection = connection.with_own_master();
                let ssh = new_connection.kind.ssh_mut()?;
                (ssh.user, ssh.port) = (Some(account.name.clone()), port.or(ssh.port));
                let is_usable = self.is_administrator(&new_connection, &account, logins).await;
                self.remotes.reset(&new_connection).await;
                tracing::debug!(
                    host = connection.host,
                    user = account.name,
                    ?port,
                    is_usable,
                    "tried another login"
                );
                if is_usable {
                    return Some((account.name, *port));
                }
            }
        }
        None
    }

    /// Lists candidate accounts over a connection that is still open.
    async fn candidate_accounts(&self, logins: &[Login]) -> Vec<Account> {
        for (connection, user) in logins {
            let login_user = connection.kind.ssh().and_then(|ssh| ssh.user.as_deref());
            let Ok(Ok(output)) = tokio::time::timeout(
                ATTEMPT_TIMEOUT,
                self.list_accounts(connection, user.as_ref()),
            )
            .await
            else {
                continue;
            };
            let declared: DeclaredAccounts = self
                .query_ledger(&(connection.clone(), user.clone()), &Query::Accounts)
                .await
                .unwrap_or_default();
            let account = |line: &str| {
                let mut words = line.split_whitespace();
                let has_new_keys = words
                    .next()?
                    .parse::<u64>()
                    .is_ok_and(|age| age <= self.records.started.elapsed().as_secs() + 1);
                let name = words.next().filter(|name| {
                    Some(*name) != login_user
                        && !name.starts_with('-')
                        && (has_new_keys || declared.contains(name))
                })?;
                Some(Account { name: name.to_owned(), has_sudo_password: words.next().is_some() })
            };
            let accounts: Vec<Account> =
                output.lines().filter_map(account).take(MAX_ACCOUNTS).collect();
            if !accounts.is_empty() {
                return accounts;
            }
        }
        Vec::new()
    }

    /// Returns the output of `LIST_ACCOUNTS`. Uses the running agent, because the run may have
    /// taken away the sudo rights that a new session would need.
    async fn list_accounts(
        &self,
        connection: &Connection,
        user: Option<&Become>,
    ) -> language::diagnostic::Result<String> {
        let args = [("_raw_params".into(), LIST_ACCOUNTS.into())].into_iter().collect();
        let request =
            Request::for_module(self.new_request_id(), "shell", args, Mode::Apply, Permission::Any);
        let response = self.remotes.run_request(connection, user, request).await?;
        Ok(response.returns.get("stdout").map(|text| text.reveal().to_string()).unwrap_or_default())
    }

    /// Returns true if the account accepts a login over this connection and can become root.
    async fn is_administrator(
        &self,
        connection: &Connection,
        account: &Account,
        logins: &[Login],
    ) -> bool {
        let prints_line = async |user: Option<&Become>, line: &str, expected: &str| {
            let output =
                tokio::time::timeout(ATTEMPT_TIMEOUT, self.remotes.run_raw(connection, user, line))
                    .await;
            matches!(output, Ok(Ok(output)) if output.stdout_text().lines().any(|line| line.trim() == expected))
        };
        if !prints_line(None, "id -un", &account.name).await {
            return false;
        }
        let escalation = logins
            .iter()
            .find_map(|(_, user)| user.clone())
            .or_else(|| self.configured_become_user(&connection.host).ok());
        let root = escalation.map(|escalation| Become { user: "root".into(), ..escalation });
        account.has_sudo_password || prints_line(root.as_ref(), "id -u", "0").await
    }
}
