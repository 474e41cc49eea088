#!/bin/bash
# Page definition-files: forcePullImage checks the registry at each launch.
. "$LIBRARY"

push_image forced 1
cat >forced.yaml <<EOF
id: /forced
container: {type: DOCKER, docker: {image: "$REGISTRY/forced", forcePullImage: true}}
EOF
mesoctl app deploy forced.yaml
prints 1 mesoctl app exec forced -- cat /version

push_image forced 2
mesoctl task kill "$(mesoctl app show forced --json | jq -r '.instances[0].task')"
eventually prints 2 mesoctl app exec forced -- cat /version
