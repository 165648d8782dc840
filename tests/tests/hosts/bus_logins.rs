//! Logging in to a real NATS server with passwords, NKeys and client certificates.

use std::path::Path;
use tests::Program;
use tests::bus::Bus;

const INVENTORY: &str = "all:\n  hosts:\n    edge: {ansible_connection: bus}\n";
/// A key pair that was generated for this test.
const NKEY_SEED: &str = "SUANE7DBKNMOM34XAM727Q4AZEQBNAW7MKIPIZWVU4GLHOXOLMMHVXNJA4";
const NKEY: &str = "UCREI5JE6YKOAPLBAVTHGE2ED4V5QJLQBRYKLITZADSZSWX3JYERJNF4";

/// Checks that a server with this configuration refuses a controller until it has these files.
fn assert_login_needs(configuration: &str, files: &[(&str, String)]) {
    let bus = Bus::with_configuration(configuration);
    bus.trust(&["edge"]);
    let install = |machine: &str| {
        for (name, text) in files {
            std::fs::write(bus.path(machine).join(".config/engine/bus").join(name), text).unwrap();
        }
    };
    install("edge");
    let _edge = bus.start_worker("edge", &["agent"]);
    let refused = bus.apply(INVENTORY, "    - ping:\n", &[]);
    assert!(refused.code != 0 && refused.err.contains("cannot be used"), "{refused:?}");
    install("desk");
    bus.apply(INVENTORY, "    - ping:\n", &[]).expect_exit(0);
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn a_password_or_token_is_read_from_a_file() {
    let login = "\u{feff}shop\r\nopen: sesame%40\r\n".to_owned();
    assert_login_needs(
        "authorization {user: shop, password: 'open: sesame%40'}",
        &[("login", login)],
    );
    assert_login_needs("authorization {token: sesame}", &[("login", "sesame\n".to_owned())]);
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn an_nkey_signs_the_login() {
    let configuration = format!("authorization {{users = [{{nkey: {NKEY}}}]}}");
    assert_login_needs(&configuration, &[("nkey", format!("{NKEY_SEED}\r\n{NKEY}\r\n"))]);
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn a_client_certificate_is_presented() {
    let directory = tempfile::tempdir().unwrap();
    let at: &Path = directory.path();
    let script = "
        new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'
        $new -subj /CN=authority -keyout ca-key.pem -out ca.pem
        for name in server client; do
            $new -subj /CN=$name -keyout $name-key.pem -out $name.pem -CA ca.pem -CAkey ca-key.pem \
                -addext basicConstraints=CA:false -addext subjectAltName=IP:127.0.0.1
        done";
    Program::new("sh", ["-ec", script], at, at).run().expect_exit(0);
    let configuration = format!(
        "tls {{cert_file: '{0}/server.pem', key_file: '{0}/server-key.pem', ca_file: '{0}/ca.pem', verify: true}}",
        at.display()
    );
    let files = ["ca.pem", "client.pem", "client-key.pem"]
        .map(|name| (name, std::fs::read_to_string(at.join(name)).unwrap()));
    assert_login_needs(&configuration, &files);
}
