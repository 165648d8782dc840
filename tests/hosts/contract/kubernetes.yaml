# Kubernetes objects. These tasks run on the controller, against the mock API server and against a real one.
- hosts: all
  gather_facts: false
  module_defaults:
    k8s: &connection {host: '{{ server }}', api_key: '{{ token | default(omit) }}', ca_cert: '{{ certificate | default(omit) }}'}
    k8s_info: *connection
  tasks:
    - name: Create a namespace
      k8s: {definition: {apiVersion: v1, kind: Namespace, metadata: {name: shop}}}
    - name: Create a config map
      k8s:
        definition: {apiVersion: v1, kind: ConfigMap, metadata: {name: web, namespace: shop}, data: {size: '1'}}
    - name: List config maps
      k8s_info: {kind: ConfigMap, namespace: shop}
