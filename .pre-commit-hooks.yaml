- id: engine-check
  name: engine check
  description: Check playbooks and roles for errors, without connecting to hosts. List them in `args`; the default is site.yaml.
  entry: engine check
  # Uses the engine binary installed on this machine.
  language: system
  files: \.(ya?ml|j2)$
  pass_filenames: false
