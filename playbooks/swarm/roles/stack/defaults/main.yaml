# present, or absent (stops the stack, but keeps its files and databases)
stack_state: present
stack_name: app

# Absolute paths of Compose files on the controller. They replace the built-in stack of `stack_image` and nginx.
stack_compose_files: []
stack_compose_command: [docker, compose]
# Contents for configs of those files, by name. They replace the configs' own files.
stack_configs: {}

# The application's image, an optional command that overrides the image's, and its container port.
stack_image: "{{ undef(hint='set stack_image to the image of your application') }}"
stack_command: []
stack_port: 8000
stack_replicas: "{{ cluster_hosts | length }}"

# The application's environment: SHARED_DIR, LOG_DIR, SECRET_KEY_FILE, DATABASE_URL and the extra variables set below.
stack_shared_dir: "{{ gluster_mount }}"
stack_log_dir: "{{ stack_shared_dir }}/log"
stack_database_scheme: postgresql
stack_database_url: >-
  {{ stack_database_scheme }}://{{ postgres_user }}:{{ postgres_password | urlencode }}@{{ swarm_gateway }}:{{ pgpool_port }}/{{ postgres_database }}
stack_environment: {}

# The application's secret key. It is written only if the file does not exist.
stack_secret_key_file: "{{ stack_shared_dir }}/var/secret_key"
stack_secret_key: "{{ (cluster_secret ~ ' key') | hash('sha512') }}\n"
stack_secret_key_mode: "0600"

# The UID that the application runs as in its container.
stack_uid: 0

# The nginx reverse proxy, on every host (`host`) or behind the swarm's load balancer (`ingress`).
stack_nginx_image: nginx:stable
stack_nginx_mode: host
stack_http_port: 80
stack_https_port: 443

# The name in the certificate. To use your own certificate, put ssl/server.crt and ssl/server.key in the shared directory.
stack_server_name: "{{ stack_name }}.example.com"

# A registry that requires a login.
stack_registry: https://index.docker.io/v1/
stack_registry_user: ""
stack_registry_password: ""

# For hosts without registry access: maps each image name to a `docker save` archive on the controller.
stack_archives: {}

# The path that every host must serve on `stack_https_port`. If empty, nothing is requested.
stack_check_path: /
