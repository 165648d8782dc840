- set_fact:
    up_to_19: level 19
    up_to_20: level 19
    up_to_21: level 19
    up_to_22: level 19
- include_vars: included.yaml
- include_tasks: report.yaml
  vars:
    up_to_21: level 21
    up_to_22: level 21
