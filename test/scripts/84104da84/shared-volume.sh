#!/bin/bash
# Page projects, "Shared volumes": services share a volume, which takes an older export and outlives its project.
. "$LIBRARY"

cat >compose.yaml <<EOF
name: wiki
services:
  editor: {image: busybox, volumes: ["pages:/pages"]}
  web: {image: busybox, volumes: ["pages:/pages:ro"], deploy: {replicas: 2}}
volumes: {pages: {}}
EOF
mesoctl project deploy
mesoctl volume list wiki:pages --json | satisfies 'map([.app, .size_mb, .state]) == [["/wiki:pages", 1024, "in-use"]]'
mesoctl app exec wiki/editor -- touch /pages/home
mesoctl volume export wiki:pages pages.tar.gz --live
mesoctl app exec wiki/editor -- touch /pages/spam

mesoctl project stop wiki
exits 6 mesoctl volume import wiki:pages pages.tar.gz
mesoctl volume import wiki:pages pages.tar.gz --replace

mesoctl project delete wiki --yes
mesoctl project deploy
prints home mesoctl app exec wiki/web -- ls /pages
