//! Failure cases for database accounts and dumps, with real servers.

use tests::program::Program;
use tests::tasks::HostFixture;

#[test]
#[ignore = "needs test hosts"]
fn root_password_does_not_lock_users_out_of_mariadb() {
    let fixture = HostFixture::new(&["mariadb-server"]);
    fixture.sh("systemctl start mariadb");
    let task = |more: &str| {
        format!(
            "- mysql_user: {{name: root, login_unix_socket: /run/mysqld/mysqld.sock, {more}}}\n"
        )
    };
    fixture.converge(&task("password: first"));
    fixture.converge(&task("password: second, priv: '*.*:ALL,GRANT'"));
    assert_eq!(
        fixture.sh("mariadb -Ne 'select 1'; mariadb -h127.0.0.1 -psecond -Ne 'select 2'"),
        "1\n2"
    );
    // A task can change the password of its own login.
    fixture.sh("mariadb -e \"create user admin identified by 'old'; grant all on *.* to admin with grant option\"");
    let own = "- mysql_user: {name: admin, host: '%', password: new, login_host: 127.0.0.1, login_user: admin, login_password: old}\n";
    fixture.engine(&["apply", "--yes"], own).expect_exit(0);
    assert_eq!(fixture.sh("mariadb -h127.0.0.1 -uadmin -pnew -Ne 'select 3'"), "3");

    // Column names keep their case.
    fixture.sh("mariadb -e 'create database bank; create table bank.orders (dueDate date)'");
    fixture.converge(&task("priv: 'bank.orders:SELECT(dueDate)'").replace("root", "clerk"));
    assert_eq!(fixture.sh("mariadb -Ne 'select Column_name from mysql.columns_priv'"), "dueDate");

    // At least one account that can manage the others must remain.
    fixture.sh("mariadb -e \"drop user admin; drop user if exists mysql@localhost\"");
    for last in ["state: absent", "locked: true", "priv: 'shop.*:SELECT'"] {
        for verb in [&["plan"][..], &["apply", "--yes"]] {
            let run = fixture.engine(verb, &task(last)).expect_exit(3);
            assert!(
                format!("{}{}", run.out, run.err)
                    .contains("is the last account that may manage others"),
                "{last}: {}{}",
                run.out,
                run.printed()
            );
        }
    }

    // An incomplete dump is not imported.
    fixture.sh("mariadb -e 'create database shop; create table shop.t select seq id from mysql.seq_1_to_9' 2>/dev/null || mariadb -e 'create table shop.t (id int); insert into shop.t values (1),(2)'");
    fixture.converge("- mysql_db: {name: copy}\n");
    fixture
        .engine(
            &["apply", "--yes"],
            "- mysql_db: {name: shop, state: dump, target: /root/shop.sql.gz}\n",
        )
        .expect_exit(0);
    fixture.sh("gzip -dc /root/shop.sql.gz | head -n -3 | gzip >/root/half.sql.gz; head -c 200 /root/shop.sql.gz >/root/cut.sql.gz");
    for (file, why) in [("half", "is incomplete"), ("cut", "cannot be decompressed")] {
        let run = fixture
            .engine(
                &["apply", "--yes"],
                &format!(
                    "- mysql_db: {{name: copy, state: import, target: /root/{file}.sql.gz}}\n"
                ),
            )
            .expect_exit(3);
        assert!(format!("{}{}", run.out, run.err).contains(why), "{}{}", run.out, run.err);
    }
    assert_eq!(fixture.sh("mariadb -Ne 'show tables from copy'"), "");
    fixture
        .engine(
            &["apply", "--yes"],
            "- mysql_db: {name: copy, state: import, target: /root/shop.sql.gz}\n",
        )
        .expect_exit(0);
    assert_eq!(fixture.sh("mariadb -Ne 'show tables from copy'"), "t");

    // The dump's path is relative to `chdir`, and MariaDB 11 may have no client named `mysql`.
    fixture.sh("mv /root/shop.sql.gz /srv && rm /usr/bin/mysql");
    let import = "- mysql_db: {name: other, state: import, target: shop.sql.gz, chdir: /srv}\n";
    fixture.engine(&["apply", "--yes"], import).expect_exit(0);
    assert_eq!(fixture.sh("mariadb -Ne 'show tables from other'"), "t");

    // A saved plan does not import a dump of the same name from another directory.
    fixture.sh("mkdir /root/dumps && cp /srv/shop.sql.gz /root/dumps");
    fixture.engine(&["plan", "--out", "plan.json"], import).expect_exit(0);
    let playbook = fixture.path().join("site.yaml");
    let edited = std::fs::read_to_string(&playbook).unwrap().replace("/srv", "/root/dumps");
    std::fs::write(playbook, edited).unwrap();
    Program::engine(["apply", "plan.json"], fixture.path(), fixture.path()).run().expect_exit(5);

    // `chdir` may itself be relative.
    let round_trip = "- mysql_db: {name: shop, state: dump, target: a.sql, chdir: dumps}\n\
                      - mysql_db: {name: third, state: import, target: a.sql, chdir: dumps}\n";
    fixture.engine(&["apply", "--yes"], round_trip).expect_exit(0);
    assert_eq!(
        fixture.sh("test -s /root/dumps/a.sql && mariadb -Ne 'show tables from third'"),
        "t"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn postgresql_restores_are_atomic() {
    let fixture = HostFixture::new(&tests::hosts::SERVICE_PACKAGES);
    let psql =
        |sql: &str| fixture.sh(&format!("cd /; su postgres -c \"psql -Atqc \\\"{sql}\\\" shop\""));
    fixture.sh("cd /; su postgres -c 'createdb shop'");
    let dump = "create table customers (id int);\ninsert into customers values (1);\ncreate table orders (id int, owner citext);\n";
    fixture.sh(&format!("printf '%s' '{dump}' >/var/tmp/shop.sql"));
    let restore = |more: &str| {
        format!(
            "- postgresql_db: {{name: shop, state: restore, target: /var/tmp/shop.sql, {more}}}\n  become: true\n  become_user: postgres\n"
        )
    };
    let run = fixture.engine(&["apply", "--yes"], &restore("")).expect_exit(3);
    assert!(
        format!("{}{}", run.out, run.err).contains(r#"type "citext" does not exist"#),
        "{}{}",
        run.out,
        run.err
    );
    assert_eq!(psql("select count(*) from pg_stat_user_tables"), "0");
    // A best-effort restore must be requested explicitly, and its errors are reported.
    let run = fixture
        .engine(&["apply", "--yes"], &restore("target_opts: '--set=ON_ERROR_STOP=0'"))
        .expect_exit(0);
    assert!(
        format!("{}{}", run.out, run.err).contains("continued after errors"),
        "{}{}",
        run.out,
        run.err
    );
    assert_eq!(psql("select count(*) from customers"), "1");
    // After changing its own password, the task does not log in with the old one again.
    fixture.sh(
        "cd /; su postgres -c \"psql -c \\\"create role admin superuser login password 'old'\\\"\"",
    );
    let own = "- postgresql_user: {name: admin, password: new, login_host: 127.0.0.1, login_user: admin, login_password: old}\n";
    fixture.engine(&["apply", "--yes"], own).expect_exit(0);
    // At least one superuser who can log in must remain.
    let user_task = |user: &str, more: &str| {
        format!(
            "- postgresql_user: {{name: {user}, {more}}}\n  become: true\n  become_user: postgres\n"
        )
    };
    fixture.engine(&["apply", "--yes"], &user_task("admin", "state: absent")).expect_exit(0);
    for last in ["role_attr_flags: NOLOGIN", "role_attr_flags: NOSUPERUSER", "state: absent"] {
        let run = fixture.engine(&["apply", "--yes"], &user_task("postgres", last)).expect_exit(3);
        assert!(
            format!("{}{}", run.out, run.err).contains("is the last superuser who may log in"),
            "{last}: {}{}",
            run.out,
            run.err
        );
    }
    // A dump that creates its own database cannot be restored in a single transaction.
    fixture.sh("cd /; su postgres -c 'pg_dump -C --clean shop >/var/tmp/whole.sql; dropdb shop; createdb shop; createdb start'");
    let task = restore("").replace("name: shop", "name: start").replace("shop.sql", "whole.sql");
    fixture.engine(&["apply", "--yes"], &task).expect_exit(0);
    assert_eq!(psql("select count(*) from customers"), "1");
}

#[test]
#[ignore = "needs test hosts"]
fn the_original_runs_if_the_client_is_missing() {
    let fixture = HostFixture::new(&[]);
    let task = "- postgresql_db: {name: shop}\n";
    let modules =
        fixture.path().join("collections/ansible_collections/community/postgresql/plugins/modules");
    std::fs::create_dir_all(&modules).unwrap();
    let original = "#!/bin/sh\ntouch /srv/called\necho '{\"changed\": true}'\n";
    std::fs::write(modules.join("postgresql_db.sh"), original).unwrap();
    std::fs::create_dir(fixture.path().join("group_vars")).unwrap();
    std::fs::write(fixture.path().join("group_vars/all.yaml"), "engine_protect: [database shop]")
        .unwrap();
    fixture
        .engine(&["apply", "--yes"], "- postgresql_db: {db: shop, state: absent}\n")
        .expect_exit(6);
    fixture.sh("test ! -e /srv/called");
    let plan = fixture.engine(&["plan"], &task.repeat(2)).expect_exit(0).out;
    assert!(!plan.contains("database shop"), "{plan}");
    fixture.engine(&["apply", "--yes"], task).expect_exit(0);
    fixture.sh("rm /srv/called && ln -s /bin/false /usr/local/bin/psql");
    fixture.engine(&["apply", "--yes"], task);
    fixture.sh("test ! -e /srv/called");
}
