#!/usr/bin/env bash
# The health check of Bitnami's image. As there, ZOO_4LW_COMMANDS_WHITELIST must allow ruok.
# With Bitnami's variables the plaintext port is open beside the TLS port, so it needs no certificate.
seconds=${ZOO_HC_TIMEOUT:-5} port=${ZOO_PORT_NUMBER:-2181}
reply=$(timeout "${seconds//[[:space:]]/}" bash -c \
  'exec 3<>"/dev/tcp/localhost/$0" && printf ruok >&3 && cat <&3' "${port//[[:space:]]/}")
[[ $reply == imok ]] && exit 0
echo "the health check failed: ${reply:-no reply to ruok on port $port}" >&2
exit 1
