#!/bin/sh
# The master process of nginx stays root, and its workers drop privileges.
set -e
chown -R nginx:nginx /data
exec "$@"
