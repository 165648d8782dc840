postgres_package: "{{ cluster_system.postgres }}"

# How far a standby may lag behind and still catch up automatically.
postgres_wal_keep_size: 1GB

# Extensions to create in the application's database, such as [pgcrypto], and the package that is then installed to provide them.
postgres_extensions: []
postgres_contrib_package: "{{ cluster_system.postgres_contrib | default('') }}"

# Attributes of the application's role, such as CREATEDB.
postgres_user_attributes: ""
