#!/bin/sh
# Prints the denials since the last call.
dmesg --read-clear | grep 'avc: *denied' || true
