#!/bin/bash
# Page deployments: app rollback restores the earlier image, also of a project's service with a volume.
. "$LIBRARY"

push_image albums-1 1
push_image albums-2 2
cat >compose.yaml <<EOF
name: albums
services:
  web: {image: "$REGISTRY/albums-1", volumes: ["uploads:/uploads"]}
volumes: {uploads: {}}
EOF
mesoctl project deploy
mesoctl app set albums/web --image "$REGISTRY/albums-2"
mesoctl app exec albums/web -- sh -c 'echo photo >/uploads/file'
mesoctl app rollback albums/web
prints $'1\nphoto' mesoctl app exec albums/web -- cat /version /uploads/file
