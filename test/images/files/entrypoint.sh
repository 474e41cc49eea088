#!/bin/sh
# Gives /data to the image's unprivileged user, and runs the command as that user.
set -e
if [ "$(id -u)" = 0 ]; then
  chown -R 999:999 /data
  exec /usr/bin/setpriv --reuid 999 --regid 999 --init-groups "$@"
fi
exec "$@"
