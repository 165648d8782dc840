- mysql_query:
    query:
      - create database shop
      - create table shop.t (a text) -- a comment
      - "create procedure shop.p() begin /* kept */ insert into t values ('a\r\n;'); select a from t; end"
      - create user app identified by 'p#"w'; grant all on shop.* to app
      - install soname 'auth_ed25519'
      - create user edward identified via ed25519 using password('secret'); grant all on shop.* to edward
- mysql_query: {login_db: shop, query: [call p(), show create procedure p]}
  register: r
- assert: {that: ["r.query_result[0] == rows", "'/* kept */' in r.query_result[1][0]['Create Procedure']"]}
  vars: {rows: [{a: "a\r\n;"}]}
- copy: {dest: /root/app.cnf, content: "[client]\nuser = app\npassword = 'p#\"w' # quoted\n"}
- mysql_query:
    query: "# types\nselect '12' a, 12 b, 2.5e0 c, null d, 'NULL' e, %s f, timestamp '2024-02-03 04:05:06' g"
    positional_args: ['é\''']
    config_file: "{{ item.file | default('') }}"
    login_host: "{{ item.host | default('localhost') }}"
    session_vars: {sql_mode: "{{ item.mode | default('') }}"}
  loop: [{}, {file: /root/app.cnf, host: 127.0.0.1}, {mode: NO_BACKSLASH_ESCAPES}]
  vars: {row: {a: "12", b: 12, c: 2.5, d: null, e: "NULL", f: 'é\''', g: "2024-02-03 04:05:06"}}
  register: r
  failed_when: r.query_result != [[row]] or r is changed
- name: A login that needs the command-line client
  mysql_query:
    login_user: edward
    login_password: secret
    login_db: shop
    query:
      - "-- first\ncreate procedure q() begin insert into t values ('b'); select count(*) n from t; end;"
      - call q() -- a comment
  register: r
- assert: {that: "r.query_result == [[], [{'n': 2}]]"}
- name: A failure rolls back the transaction
  mysql_query: {login_db: shop, single_transaction: true, query: [delete from t, 'select 1\G']}
  register: r
  failed_when: "'1064' not in r.msg"
- mysql_query: {login_db: shop, query: select * from t}
  register: r
- assert: {that: "r.rowcount == [2]"}
- mysql_replication: {mode: resetprimary, config_file: /root/app.cnf}
  register: r
- assert: {that: [r is not changed, "'nothing was reset' in r.msg"]}
- mysql_db: {name: mysql, state: absent, config_file: /root/app.cnf}
