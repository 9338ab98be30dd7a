#!/bin/sh
# `vivarium shell` takes the options and commands of Apache's zkCli.sh.
exec node "$(dirname "$(readlink -f "$0")")/../dist/cli/main.js" shell "$@"
