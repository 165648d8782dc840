# The services of a Compose file run as several users, and may take ownership of their directories.
stack_owner: "{{ '' if stack_compose_files and stack_uid | int == 0 else stack_uid }}"
stack_folders:
  - {path: "{{ stack_log_dir }}", mode: "0755", owner: "{{ stack_owner }}"}
  - {path: "{{ stack_shared_dir }}/var", mode: "{{ '0755' if stack_compose_files else '0750' }}", owner: "{{ stack_owner }}"}
  - {path: "{{ stack_shared_dir }}/ssl", mode: "{{ '0755' if stack_compose_files else '0700' }}", owner: 0}
  - {path: "{{ stack_shared_dir }}/stack", mode: "0700", owner: 0}
  - {path: "{{ stack_shared_dir }}/images", mode: "0700", owner: 0}
stack_certificate: "{{ stack_shared_dir }}/ssl/server.crt"
stack_key: "{{ stack_shared_dir }}/ssl/server.key"
stack_variables:
  SHARED_DIR: "{{ stack_shared_dir }}"
  LOG_DIR: "{{ stack_log_dir }}"
  SECRET_KEY_FILE: "{{ stack_secret_key_file }}"
  DATABASE_URL: "{{ stack_database_url }}"
stack_updates: >-
  {{ stack_deployed.services | default([], true) | selectattr('UpdateStatus', 'defined') | selectattr('UpdateStatus.State', 'defined')
     | map(attribute='UpdateStatus.State') | list }}
# The user's Compose files, merged and with their variables substituted.
stack_model: "{{ stack_composed.stdout | from_yaml }}"
# The configs and secrets whose content comes from the controller, each as [section, name].
stack_uploads: >-
  {%- set uploads = [] -%}
  {%- for section in ['configs', 'secrets'] -%}
  {%- for name, source in (stack_model[section] | default({})).items() -%}
  {%- if 'file' in source or (section == 'configs' and name in stack_configs) -%}{%- set _ = uploads.append([section, name]) -%}{%- endif -%}
  {%- endfor -%}
  {%- endfor -%}
  {{ uploads }}
stack_starting: >-
  {{ stack_tasks.tasks | selectattr('DesiredState', 'in', ['ready', 'running'])
     | rejectattr('Status.State', 'in', ['running', 'complete'] + (['pending'] if cluster_missing else [])) | map(attribute='ID') | list }}
