# shellcheck shell=bash
# Kafka is not available offline, so these are dummies with the files that the roles use.
echo 'echo dummy >&2' | sed '1i #!/bin/sh' | install -D /dev/stdin /opt/java/bin/java
cp /opt/java/bin/{java,keytool}
mkdir /srv/confluent-8.3.0 && cd /srv/confluent-8.3.0 || exit
printf '#!/bin/sh\nexec sleep infinity\n' | install -D /dev/stdin bin/kafka-server-start
install /dev/stdin bin/kafka-storage <<'SCRIPT'
#!/bin/sh
[ "$1" != random-uuid ] || exec echo 0123456789abcdefghijkl
action=$1
until [ "$1" = -c ]; do shift; done
data=$(sed -n 's/^log.dirs=//p' "$2")
[ "$action" = format ] || exec test -e "$data/meta.properties"
mkdir -p "$data" && echo cluster.id=0123456789abcdefghijkl >"$data/meta.properties"
SCRIPT
install -D -m 644 /dev/stdin lib/systemd/system/confluent-server.service <<'UNIT'
[Service]
ExecStart=/bin/false
[Install]
WantedBy=multi-user.target
UNIT
install -D -m 644 /dev/stdin etc/kafka/log4j2.yaml <<'YAML'
Configuration:
  Appenders:
    RollingFile:
      - {name: KafkaAppender, fileName: server.log, filePattern: server.log.%i}
  Loggers:
    Root: {level: INFO, AppenderRef: [{ref: KafkaAppender}]}
YAML
tar -C /srv -czf /srv/confluent.tar.gz confluent-8.3.0
