# shellcheck shell=bash
mkdir ~/ansible
