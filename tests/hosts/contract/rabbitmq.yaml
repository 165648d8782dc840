# RabbitMQ virtual hosts, users, policies and plugins.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a virtual host
      rabbitmq_vhost: {name: shop}
    - name: Create a user
      rabbitmq_user: {user: app, password: example-password, vhost: shop, read_priv: '.*'}
    - name: Create a policy
      rabbitmq_policy: {name: short, vhost: shop, pattern: '.*', tags: {max-length: 100}}
    - name: Enable a plugin
      rabbitmq_plugin: {names: rabbitmq_shovel}
