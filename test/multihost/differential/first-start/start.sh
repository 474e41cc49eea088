# Like the official image, this never resumes an interrupted initialization, which here outlasts six checks.
if [ ! -e "$PGDATA/PG_VERSION" ]; then
  docker-entrypoint.sh postgres --version
  : >/tmp/checks
  until [ "$(wc -l </tmp/checks)" -ge 6 ]; do sleep 1; done
  echo "create table setup as select 'finished'" | docker-entrypoint.sh postgres --single postgres
fi
exec docker-entrypoint.sh postgres
