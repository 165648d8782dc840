# Kubernetes objects. Test hosts cannot run a cluster, so these tasks run on the controller against the mock API server.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a namespace
      k8s: {host: '{{ server }}', definition: {apiVersion: v1, kind: Namespace, metadata: {name: shop}}}
    - name: Create a config map
      k8s:
        host: '{{ server }}'
        definition: {apiVersion: v1, kind: ConfigMap, metadata: {name: web, namespace: shop}, data: {size: '1'}}
    - name: List config maps
      k8s_info: {host: '{{ server }}', kind: ConfigMap, namespace: shop}
