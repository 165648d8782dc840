# shellcheck shell=bash
mkdir -p ~/.ansible/collections/ansible_collections/vitabaks
cp -a upstream/automation ~/.ansible/collections/ansible_collections/vitabaks/autobase
