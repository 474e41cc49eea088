#!/bin/bash
# Page volumes, "Back up and restore": the volume of a Compose service goes by the name of its app.
. "$LIBRARY"

cat >compose.yaml <<EOF
services:
  db: {image: busybox, volumes: ["data:/data"]}
volumes: {data: {}}
EOF
db=$(basename "$PWD")/db
mesoctl app deploy compose.yaml
mesoctl app exec "$db" -- touch /data/saved

mesoctl app scale "$db" 0
mesoctl volume export "$db" db.tar.gz
mkdir copy
tar -C copy -xzf db.tar.gz
mv copy/saved copy/restored
tar -C copy -c . | mesoctl volume import "$db" --replace
mesoctl app scale "$db" 1

mesoctl app set "$db" --volume-size 2G
prints restored mesoctl app exec "$db" -- ls /data
mesoctl volume list "$db" --json | satisfies "map([.app, .size_mb, .state]) == [[\"/$db\", 2048, \"in-use\"]]"
