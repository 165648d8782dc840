- become: true
  become_user: postgres
  block:
    - postgresql_query:
        query: |
          create table purse as select 100 as balance; create table spent (id serial);
          create function pay() returns int language sql as $$
            update purse set balance = balance - 1; select balance from purse $$
    - postgresql_query:
        query: update purse set balance = balance - 10; insert into spent default values returning id
      register: r
    - assert: {that: ["r.query_result == [{'id': 1}]", r.statusmessage == 'INSERT 0 1', r is changed]}
    - postgresql_query: {query: select pay() as called_once}
      register: r
    - assert: {that: "r.query_result[0].called_once == 89"}
    - postgresql_query: {query: "{{ item }}"}
      loop:
        - "-- a; comment\nselect current_query() q, false b; -- it's the end"
        - " select 1;\r\n\n select current_query() q, ';\\' = $x$'é$x$ b /* /* ; */ */ ;; "
        - with t as (select 1 port) select current_query() q, (array[1,2])[1:PORT] <> array[1] b from t
      register: r
      failed_when: "r.query_result != [{'q': item, 'b': false}] or r is changed"
    - postgresql_query:
        query:
          - set transaction isolation level serializable; select 1 a where false
          - select 'INSERT' a, '' b, null c, E'x\n' d, '12' e, '{"a":[1]}'::json f, 1.5 g
          - show transaction_isolation;
          - declare c cursor for select true a; fetch c
          - update purse set balance = 0 where false
      register: r
    - assert: {that: [r.query_all_results == expected, r is not changed]}
      vars:
        expected:
          - []
          - [{a: INSERT, b: "", c: null, d: "x\n", e: "12", f: {a: [1]}, g: 1.5}]
          - [{transaction_isolation: serializable}]
          - [{a: true}]
          - {}
    - name: A failure rolls back the list
      postgresql_query: {query: [delete from purse, "{{ item }}"]}
      loop: ['select 1 \g', "select 'open", copy purse from stdin]
      register: r
      failed_when: r.msg is not defined
    - name: A statement that cannot be described afterwards still commits
      postgresql_query:
        query:
          - create function once() returns int language plpgsql as 'begin drop function once; return pay(); end'
          - select once()
    - postgresql_query: {query: [vacuum (analyze) purse, table purse], autocommit: true}
      register: r
    - assert: {that: "r.query_result == [{'balance': 88}]"}
    - copy: {dest: /tmp/restore.sql, content: "insert into spent default values;\nVACUUM spent;\n"}
    - postgresql_db: {name: postgres, state: restore, target: /tmp/restore.sql}
    - postgresql_query: {query: select max(id) from spent}
      register: r
    - assert: {that: "r.query_result[0].max == 2"}
