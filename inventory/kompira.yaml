# Kompira Enterprise 2.0 on three servers. Clone https://github.com/fixpoint/ke2-docker next to this repository, and set the servers'
# addresses and a secret. Each inventory name must be the server's host name, because RabbitMQ finds its peers by name.
#   engine plan  -i inventory/kompira.yaml
#   engine apply -i inventory/kompira.yaml
swarm:
  vars:
    ansible_user: ubuntu
    # A long random string, encrypted by `engine vault encrypt-string -J -p -n cluster_secret`.
    # cluster_secret: !vault |
    # For database clients outside the cluster: an unused address in the servers' network, and their interface on that network.
    # pgpool_virtual_ip: 10.0.0.49
    # pgpool_interface: eth0
    kompira_source: "{{ inventory_dir }}/../../ke2-docker"

    postgres_database: kompira
    postgres_user: kompira
    postgres_user_attributes: CREATEDB
    postgres_extensions: [pgcrypto]

    stack_name: ke2
    stack_compose_files:
      - "{{ kompira_source }}/ke2/cluster/swarm/docker-compose.yml"
      - "{{ kompira_source }}/ke2/cluster/swarm/docker-compose.override.yml"
    stack_database_scheme: pgsql
    stack_check_path: /.login
    # A new database needs an empty file. To use an existing database, set its key here before the first apply.
    stack_secret_key: ""
    stack_secret_key_file: "{{ stack_shared_dir }}/var/.secret_key"
    # Kompira's instructions create the file with this mode, which lets every user of the servers read it.
    stack_secret_key_mode: "0644"
    stack_environment:
      KOMPIRA_LOG_DIR: "{{ stack_log_dir }}"
      KOMPIRA_VAR_DIR: "{{ stack_shared_dir }}/var"
      KOMPIRA_SSL_DIR: "{{ stack_shared_dir }}/ssl"
      # The Compose files require a value, but the override file replaces it everywhere.
      HOSTNAME: unused
      NGINX_PORT_MODE: "{{ stack_nginx_mode }}"
      SWARM_REPLICAS: "{{ stack_replicas }}"
      AMQP_URL: !unsafe "amqp://guest:guest@mq-{{.Node.Hostname}}:5672"
      RABBITMQ_ERLANG_COOKIE: "{{ (cluster_secret ~ ' rabbitmq') | hash('sha256') }}"
      RABBITMQ_USE_LONGNAME: "{{ ('.' in cluster_hosts[0]) | lower }}"
    stack_configs:
      rabbitmq-config-cluster: |
        {{ lookup('file', kompira_source ~ '/configs/rabbitmq-cluster.conf') }}
        {% for host in cluster_hosts %}
        cluster_formation.classic_config.nodes.{{ loop.index }} = rabbit@mq-{{ host }}
        {% endfor %}
      # The self-signed certificate is its own CA. Remove this entry if you add your own certificate and ssl/local-ca.crt.
      rabbitmq-config-ssl: |
        {{ lookup('file', kompira_source ~ '/configs/rabbitmq-ssl.conf') | replace('local-ca.crt', 'server.crt') }}
  hosts:
    ke2-server1:
      ansible_host: 203.0.113.40
      private_ip: 10.0.0.40
    ke2-server2:
      ansible_host: 203.0.113.41
      private_ip: 10.0.0.41
    ke2-server3:
      ansible_host: 203.0.113.42
      private_ip: 10.0.0.42
