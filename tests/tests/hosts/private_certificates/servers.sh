#!/bin/sh
# Starts TLS servers on the loopback interface of a test host.
set -eu
mkdir -p /srv/tls/hashed
cd /srv/tls
authority() { # NAME CURVE OPTION...
  name=$1 curve=$2
  shift 2
  openssl req -x509 -newkey ec -pkeyopt "ec_paramgen_curve:$curve" -nodes -subj "/CN=${name%-twin}" -keyout "$name.key" -out "$name.pem" "$@"
}
serve() { # PORT AUTHORITY COMMON_NAME EXTENSION DAYS OPTION...
  port=$1
  echo "$4" >extensions
  openssl req -new -key server.key -subj "/O=Corp/CN=$3" |
    openssl x509 -req -CA "$2.pem" -CAkey "$2.key" -days "$5" ${4:+-extfile extensions} -out "$port.pem"
  shift 5
  systemd-run -d openssl s_server -quiet -www -accept "127.0.0.1:$port" -key server.key -cert "$port.pem" "$@"
  timeout 60 sh -c "until ss -ltn | grep -q :$port; do sleep 0.1; done"
}
openssl genrsa -out server.key 2048
authority corp P-256
authority corp-twin P-256
authority p521 P-521 -sha512
authority p521-twin P-521 -sha512
authority limited P-256 -addext 'nameConstraints=critical,permitted;DNS:example.org'
cat corp.pem p521.pem limited.pem >trusted.pem
cp corp.pem hashed
openssl rehash hashed
echo '127.0.0.1 web.corp.test' >>/etc/hosts
host=web.corp.test
serve 9001 corp $host '' 1
serve 9002 corp $host '' 1 -tls1_2
serve 9003 corp '*.corp.test' basicConstraints=CA:false 1
serve 9004 p521 other subjectAltName=DNS:$host 1
serve 9005 corp other subjectAltName=DNS:$host 1
serve 9006 corp $host '' 1 -Verify 1 -CAfile corp.pem
serve 9011 corp other '' 1
serve 9012 corp $host subjectAltName=DNS:other 1
serve 9013 corp 'w*.corp.test' '' 1
serve 9014 corp $host '' -1
serve 9015 corp-twin $host '' 1
serve 9016 p521-twin other subjectAltName=DNS:$host 1
serve 9017 limited $host basicConstraints=CA:false 1
serve 9018 corp $host extendedKeyUsage=clientAuth 1
serve 9021 corp $host '' 1 -tls1_2 -cipher AES128-SHA
