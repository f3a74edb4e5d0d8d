apiVersion: v2
name: holdfast
description: File sync and sharing on a replicated, S3-compatible object store
type: application
version: 0.4.0
appVersion: "0.4.0"
# The preStop hook's sleep action needs 1.30.
kubeVersion: ">=1.30.0-0"
keywords: [s3, object-storage, file-sync, webdav]
