# shellcheck shell=bash
mkdir -p ~/.ansible/collections/ansible_collections/confluent
cp -a upstream ~/.ansible/collections/ansible_collections/confluent/platform
