packages: [mariadb-server, postgresql-15, python3-pymysql, python3-psycopg2]
once: |
  cd /etc/postgresql/15/main; openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -days 99 -subj /CN=authority
  openssl req -newkey rsa:2048 -nodes -keyout /root/sure.key -out sure.csr -subj /CN=sure
  openssl x509 -req -in sure.csr -CA ca.pem -CAkey ca.key -CAcreateserial -out /root/sure.pem -days 99
  echo "ssl_ca_file = '/etc/postgresql/15/main/ca.pem'" >conf.d/tls.conf
  printf 'local all all trust\nhostssl all sure 127.0.0.1/32 cert\nhost all all 127.0.0.1/32 scram-sha-256\n' >pg_hba.conf
  systemctl restart postgresql; sleep 1
  psql -U postgres -c "create role sure login" -c "create role admin superuser login password 'pw'" -c "create database shop"
look: "true"
without: [var/lib/postgresql, etc/postgresql, run/postgresql, var/log/postgresql, var/log/mysql, run/mysqld, var/lib/mysql]
cases:
  - {}
  - {login_db: shop}
  - {login_db: none}
  - {login_db: postgres, login_host: 127.0.0.1, login_user: sure, ssl_mode: require, ssl_cert: /root/sure.pem, ssl_key: /root/sure.key}
  - {login_db: postgres, login_host: 127.0.0.1, login_user: sure, ssl_mode: require}
  - {login_db: postgres, login_host: 127.0.0.1, login_user: admin, login_password: pw, session_role: sure}
  - {session_role: nobody}
  - {session_role: "curious\"; drop database shop; --", trust_input: false}
