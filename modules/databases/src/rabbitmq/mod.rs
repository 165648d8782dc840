//! Modules for RabbitMQ. They use the broker's command-line tools or its management API.

/// Declares a module's arguments, adding those that select the broker.
macro_rules! arguments_with_broker {
    ($vis:vis struct $name:ident { $($body:tt)* }) => {
        $crate::arguments! {
            $vis struct $name {
                $($body)*
                /// The name of the broker's node.
                node: String = "rabbit".to_string(),
                /// The host of the broker's management API, which needs no tools on the task's
                /// host. If omitted, `rabbitmqctl` is used.
                login_host: Option<String>,
                /// The port of the management API.
                login_port: String = "15672".to_string(),
                /// The protocol of the management API.
                login_protocol: $crate::rabbitmq::Protocol = $crate::rabbitmq::Protocol::Http,
                /// The user to log in to the management API as.
                login_user: Option<String>,
                /// The password for `login_user`.
                login_password: Option<String>,
            }
        }
        impl $name {
            /// Returns the base request for the management API, if the task sets `login_host`.
            fn management_api(&self) -> Option<host::clients::http::Request> {
                let url = format!("{}://{}:{}", self.login_protocol.word(), self.login_host.as_ref()?, self.login_port);
                let login = (self.login_user.clone().unwrap_or_default(), self.login_password.clone().unwrap_or_default());
                Some(host::clients::http::Request { login: Some(login), ..host::clients::http::Request::get(&url) })
            }
        }
    };
}

mod broker;
pub mod plugin;
pub mod policy;
pub mod user;
pub mod vhost;

use broker::{Broker, Listing, Operation};
use host::Host;
use host::clients::http::Request;
use host::system::settings::Setting;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::PathBuf;

protocol::choices! { pub enum State { Present = "present", Absent = "absent" } }
protocol::choices! { pub enum Protocol { Http = "http", Https = "https" } }

/// Adds the CA file, client certificate and client key to the management API's base request, if
/// there is one.
fn with_tls_files(
    api: Option<Request>,
    [authority, certificate, key]: [&Option<PathBuf>; 3],
) -> Option<Request> {
    let client_certificate = certificate.clone().map(|certificate| (certificate, key.clone()));
    api.map(|request| Request { ca_path: authority.clone(), client_certificate, ..request })
}

/// Converges a broker setting: sends `operation` if `observe` finds a value other than `wanted`.
fn converge_setting(
    broker: &Broker,
    setting: Setting<'_>,
    wanted: &Value,
    observe: impl Fn(&mut Host) -> Result<Value, ModuleError>,
    operation: Operation<'_>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    host.converge_setting_with(setting, wanted, observe, |host, _| {
        broker.execute(&[operation], host).map(|()| Vec::new())
    })
    .map(drop)
}

/// Returns a property of a listed item as a string.
fn string_property(item: &Value, name: &str) -> String {
    item.get(name).map(ToString::to_string).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    /// Creates a CA, a server certificate and a client certificate.
    const CERTIFICATES: &str = r#"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout ca.key -out ca.pem -days 9 -subj /CN=authority
for who in server client; do
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout $who.key -out $who.csr -subj /CN=$who
    echo subjectAltName=IP:127.0.0.1 >names
    openssl x509 -req -in $who.csr -CA ca.pem -CAkey ca.key -CAcreateserial -extfile names -out $who.pem -days 9
done"#;

    #[test]
    #[ignore = "needs openssl"]
    fn brokers_are_reached_by_tls_with_certificates() {
        let mut harness = ModuleHarness::new();
        harness
            .write("api/vhosts", "HTTP/1.0 200 OK\r\n\r\n[{\"name\": \"/\", \"tracing\": false}]");
        harness.write("api/policies/%2F", "HTTP/1.0 200 OK\r\n\r\n[]");
        let directory = harness.path("");
        let made = Command::new("sh")
            .args(["-ec", CERTIFICATES])
            .current_dir(&directory)
            .output()
            .expect("it runs");
        assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
        let words = "s_server -accept 0 -HTTP -cert server.pem -key server.key -CAfile ca.pem -Verify 1 -verify_return_error";
        let mut server = Command::new("openssl")
            .args(words.split(' '))
            .current_dir(&directory)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("it runs");
        let mut lines =
            BufReader::new(server.stdout.take().expect("a pipe")).lines().map_while(Result::ok);
        let port = lines
            .find_map(|line| {
                Some(line.strip_prefix("ACCEPT")?.rsplit(':').next()?.trim().to_string())
            })
            .expect("it listens");
        // Drain the rest of the server's output.
        let listening = std::thread::spawn(move || lines.count());
        let login = json!({"login_host": "127.0.0.1", "login_port": port, "login_protocol": "https", "login_user": "admin", "login_password": "pw",
            "ca_cert": "/scratch/ca.pem", "client_cert": "/scratch/client.pem", "client_key": "/scratch/client.key"});
        let with = |more: serde_json::Value, but: &str| {
            let mut args = merge_arguments(login.clone(), &more);
            args.as_object_mut().unwrap().retain(|name, _| name != but);
            args
        };
        let vhost = json!({"name": "/"});
        let well = harness.run(true, &vhost::MODULE, with(vhost.clone(), ""));
        let policy = harness.run(
            true,
            &policy::MODULE,
            with(json!({"name": "none", "state": "absent"}), ""),
        );
        let (unknown, nobody) = ["ca_cert", "client_cert"]
            .map(|but| harness.run(true, &vhost::MODULE, with(vhost.clone(), but)).result.is_err())
            .into();
        server.kill().expect("it runs");
        server.wait().expect("it ends");
        listening.join().expect("no panic");
        for ran in [well, policy] {
            ran.result.expect("it answers");
            assert_eq!(ran.changes, []);
        }
        assert!(unknown, "nobody vouches for the server");
        assert!(nobody, "the server wants to know its client");
    }
}
