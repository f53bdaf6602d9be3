#!/usr/bin/env bash
# The entry point of Bitnami's image, which its chart calls as "/entrypoint.sh /run.sh".
# run.sh writes the configuration, so this only runs its arguments.
exec "$@"
