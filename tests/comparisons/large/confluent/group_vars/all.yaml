installation_method: archive
confluent_package_version: 8.3.0
confluent_archive_file_source: /srv/confluent.tar.gz
custom_java_path: /opt/java
confluent_cli_download_enabled: false
health_checks_enabled: false
validate_hosts: false
support_bundle_auto_collect_on_failure: false
