//! Logging in to NATS: passwords, tokens, NKeys, credentials files and client certificates.

use super::keys::{BusDirectory, read_text};
use async_nats::{ConnectOptions, ServerAddr};
use language::diagnostic::{Diagnostic, Result};
use percent_encoding::percent_decode_str;

/// A user name and password, or a token without a password.
pub(super) type Login = (String, Option<String>);

/// Adds the credentials and certificates in the key directory to the options. A login in the URL
/// takes precedence over the file `login`.
pub(super) fn configure(
    mut options: ConnectOptions,
    directory: &BusDirectory,
    url_login: Option<Login>,
) -> Result<ConnectOptions> {
    let existing_file = |name: &str| Some(directory.file(name)).filter(|path| path.exists());
    let invalid_file_error = |name: &str, why: &str| {
        Diagnostic::input(format!("{} {why}", directory.file(name).display()))
    };
    if let Some(path) = existing_file("credentials") {
        options = options.credentials(read_text(&path)?.text()).map_err(|e| {
            Box::new(
                invalid_file_error("credentials", "contains no NATS credentials")
                    .note(e.to_string()),
            )
        })?;
    } else if let Some(path) = existing_file("nkey") {
        let source = read_text(&path)?;
        let seed = source.text().split_whitespace().find(|word| word.starts_with("SU"));
        let seed = seed.ok_or_else(|| {
            let error = invalid_file_error("nkey", "contains no NKey seed of a user");
            Box::new(error.hint("a seed starts with `SU`; `nk -gen user` creates one"))
        })?;
        options = options.nkey(seed.to_owned());
    }
    let login = match (url_login, existing_file("login")) {
        (None, Some(path)) => Some(parse_login(read_text(&path)?.text()).ok_or_else(|| {
            Box::new(invalid_file_error(
                "login",
                "must contain a token, or a user and a password on two lines",
            ))
        })?),
        (login, _) => login,
    };
    match login {
        Some((user, Some(password))) => options = options.user_and_password(user, password),
        Some((token, None)) => options = options.token(token),
        None => {}
    }
    if let Some(path) = existing_file("ca.pem") {
        options = options.add_root_certificates(path);
    }
    match (existing_file("client.pem"), existing_file("client-key.pem")) {
        (Some(certificate), Some(key)) => Ok(options.add_client_certificate(certificate, key)),
        (Some(_), None) => {
            Err(Box::new(invalid_file_error("client-key.pem", "is missing for client.pem")))
        }
        (None, Some(_)) => {
            Err(Box::new(invalid_file_error("client.pem", "is missing for client-key.pem")))
        }
        (None, None) => Ok(options),
    }
}

/// Returns the first login in a comma-separated list of server URLs. async-nats ignores it.
pub(super) fn login_in_urls(servers: &str) -> Option<Login> {
    let percent_decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    servers.split(',').find_map(|server| {
        let server: ServerAddr = server.trim().parse().ok()?;
        Some((percent_decode(server.username()?), server.password().map(percent_decode)))
    })
}

/// Splits a comma-separated list of server URLs into the same list without credentials, and the
/// content of an equivalent `login` file. Returns `None` if a URL or the login is invalid.
pub fn split_login(servers: &str) -> Option<(String, Option<String>)> {
    let is_valid = |server: &str| server.trim().parse::<ServerAddr>().is_ok();
    if !servers.split(',').filter(|server| !server.is_empty()).all(is_valid) {
        return None;
    }
    let urls = without_credentials(servers).join(",");
    let Some(login) = login_in_urls(servers) else { return Some((urls, None)) };
    let text = match &login {
        (user, Some(password)) => format!("{user}\n{password}\n"),
        (token, None) => format!("{token}\n"),
    };
    (parse_login(&text) == Some(login)).then_some((urls, Some(text)))
}

/// Returns each of the comma-separated server URLs without its credentials.
pub(super) fn without_credentials(servers: &str) -> Vec<String> {
    let strip_login = |server: &str| match (server.split_once("://"), server.rsplit_once('@')) {
        (Some((scheme, _)), Some((_, rest))) => format!("{scheme}://{rest}"),
        (None, Some((_, rest))) => rest.to_owned(),
        _ => server.to_owned(),
    };
    servers.split(',').map(|server| strip_login(server.trim())).collect()
}

/// Parses the file `login`.
fn parse_login(text: &str) -> Option<Login> {
    match text.lines().filter(|line| !line.is_empty()).collect::<Vec<_>>()[..] {
        [token] => Some((token.to_owned(), None)),
        [user, password] => Some((user.to_owned(), Some(password.to_owned()))),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_is_split_from_its_urls() {
        let split =
            |urls: &str, login: Option<&str>| Some((urls.to_owned(), login.map(str::to_owned)));
        assert_eq!(split_login("nats://a:4222,b"), split("nats://a:4222,b", None));
        assert_eq!(
            split_login("tls://me:s%40cret@a,tls://me:s%40cret@b"),
            split("tls://a,tls://b", Some("me\ns@cret\n"))
        );
        assert_eq!(split_login("t0ken@a:4222"), split("a:4222", Some("t0ken\n")));
        for invalid in ["nats://me:one,two@a", "nats://me:one/two@a", "nats://me:one%0Atwo@a"] {
            assert_eq!(split_login(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn incomplete_credentials_are_refused_by_file_name() {
        for (name, text, expected) in [
            ("login", "me\nsecret\nmore\n", "login must contain a token"),
            ("nkey", "UPUBLICKEY\n", "nkey contains no NKey seed"),
            ("credentials", "", "credentials contains no NATS credentials"),
            ("client.pem", "", "client-key.pem is missing"),
            ("client-key.pem", "", "client.pem is missing"),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let directory = BusDirectory::new(Some(directory.path().to_owned()));
            std::fs::write(directory.file(name), text).unwrap();
            let configured = configure(ConnectOptions::new(), &directory, None);
            assert!(configured.is_err_and(|error| error.summary.contains(expected)), "{name}");
        }
    }
}
