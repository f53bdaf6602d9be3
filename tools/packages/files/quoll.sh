#!/bin/bash
# Runs Quoll with the Node.js of its own folder. Link to this file; a copy cannot find the folder.
quoll_script=$(readlink -f -- "$0") || exit
quoll_folder=${quoll_script%/*/*}
exec "$quoll_folder/runtime/bin/node" "$quoll_folder/dist/quoll.cjs" "$@"
