#!/bin/sh
# Stands in for ZooKeeper's zkCleanup.sh, so that cron jobs keep succeeding. It ignores its arguments.
echo 'Nothing was deleted: Quoll purges its own snapshots and logs, unless quoll.purge=false. You can remove this job.'
