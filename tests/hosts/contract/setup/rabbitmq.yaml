# A running broker.
- hosts: all
  gather_facts: false
  tasks:
    - name: Start RabbitMQ
      service: {name: rabbitmq-server, state: started}
