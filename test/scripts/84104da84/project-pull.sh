#!/bin/bash
# Page projects, "Digests" and "Rollback": only --pull follows a tag, and a rollback restores images and secrets.
. "$LIBRARY"

cat >compose.yaml <<EOF
name: pinned
services:
  web: {image: "$REGISTRY/pinned", secrets: [key]}
secrets: {key: {environment: KEY}}
EOF
runs() { prints "$1"$'\n'"$2" mesoctl app exec pinned/web -- cat /version /run/secrets/key; }

push_image pinned 1
KEY=old mesoctl project deploy
push_image pinned 2
KEY=old mesoctl project deploy
runs 1 old
KEY=new mesoctl project deploy --pull --json | satisfies '.release | .number == 2 and .state == "succeeded"'
runs 2 new
mesoctl project rollback pinned
runs 1 old
mesoctl project list | has_columns 'PROJECT VERDICT READY SERVICES RELEASE STATE AGE MODIFIED'
