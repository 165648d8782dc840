#!/bin/sh
touch build.tmp
