//! Users' SQL reaches real servers once and as written, and its arguments stay out of plans.

use tests::program::Program;
use tests::tasks::HostFixture;

#[test]
#[ignore = "needs test hosts"]
fn postgresql_runs_queries_once_and_as_written() {
    let fixture = HostFixture::new(&["postgresql"]);
    fixture.sh("echo 'log_statement = all' | tee -a /etc/postgresql/*/main/postgresql.conf; systemctl restart postgresql");
    fixture.sh("timeout 60 sh -c 'until pg_isready; do sleep 0.1; done'");
    fixture.engine(&["apply", "--yes"], include_str!("queries/postgresql.yaml")).expect_exit(0);
    assert_eq!(
        fixture.sh("cat /var/log/postgresql/*.log | grep -c 'statement: .*called_once'"),
        "1"
    );

    let task = |arguments: &str| {
        format!("- {{become: true, become_user: postgres, postgresql_query: {{{arguments}}}}}")
    };
    fixture.engine(&["plan", "--out", "plan.json"], &task("query: select pay()")).expect_exit(0);
    Program::engine(["apply", "plan.json"], fixture.path(), fixture.path()).run().expect_exit(0);
    assert_eq!(fixture.sh("cd /; runuser -u postgres -- psql -Atc 'table purse'"), "87");

    let failing = task("query: 'select %s::int', positional_args: ['{{ \"canary\" | upper }}']");
    let run = fixture.engine(&["plan"], &failing).expect_exit(3);
    let output = run.out + &run.err;
    assert!(output.contains("ERROR:  invalid input") && !output.contains("CANARY"), "{output}");
}

#[test]
#[ignore = "needs test hosts"]
fn mariadb_runs_queries_once_and_as_written() {
    let fixture = HostFixture::new(&["mariadb-server"]);
    fixture.sh("systemctl start mariadb");
    let run =
        fixture.engine(&["apply", "--yes"], include_str!("queries/mysql.yaml")).expect_exit(0);
    let output = run.out + &run.err;
    assert!(output.contains("client_ed25519") && output.contains("may still exist"), "{output}");

    let insert = "- slurp: {src: /root/value}\n  register: value\n\
                  - mysql_query: {query: 'insert into shop.t values (%s)', positional_args: ['{{ value.content | b64decode }}']}";
    for (value_at_apply, exit_code, rows) in [("canary-2", 5, "0"), ("canary-1", 0, "1")] {
        fixture.sh("printf canary-1 >/root/value");
        let plan = fixture.engine(&["plan", "-v", "--out", "plan.json"], insert).expect_exit(0);
        let shown = plan.out
            + &plan.err
            + &std::fs::read_to_string(fixture.path().join("plan.json")).unwrap();
        assert!(!shown.contains("canary"), "{shown}");
        fixture.sh(&format!("printf {value_at_apply} >/root/value"));
        Program::engine(["apply", "plan.json"], fixture.path(), fixture.path())
            .run()
            .expect_exit(exit_code);
        assert_eq!(
            fixture.sh("mariadb -Ne 'select count(*) from shop.t where a like \"canary%\"'"),
            rows
        );
    }
}
