matrix_playbook_migration_validated_version: v2026.05.18.0
matrix_domain: example.org
matrix_homeserver_generic_secret_key: not-a-secret
matrix_playbook_reverse_proxy_type: playbook-managed-traefik
postgres_connection_password: not-a-secret-either

# The images are empty, so nothing can run.
matrix_container_global_registry_prefix_override: localhost:5000/
postgres_managed_databases: []
matrix_playbook_docker_installation_enabled: false
devture_timesync_installation_enabled: false
devture_systemd_docker_base_ipv6_enabled: false
devture_playbook_state_preserver_commit_hash_preservation_enabled: false
