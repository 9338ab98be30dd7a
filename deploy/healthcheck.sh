#!/bin/sh
# The probe of Bitnami's chart. It needs `ruok` in ZOO_4LW_COMMANDS_WHITELIST, and passes without a quorum.
echo ruok | nc -w "${ZOO_HC_TIMEOUT:-5}" localhost "${ZOO_PORT_NUMBER:-2181}" | grep imok
