# `docker compose up` builds the image, and starts one node. See ops/guide/containers.md.

# The project of the files in ops/compose, so that both ways to start it use the same volume.
name: compose
include: [ops/compose/one-node.yaml]
