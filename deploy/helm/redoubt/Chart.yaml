apiVersion: v2
name: redoubt
description: A durable Redis-compatible database on etcd and S3
type: application
version: 0.1.0
# 1.30 is required for minDomains and for the preStop sleep action, which needs no binary in the image.
kubeVersion: ">=1.30.0-0"
keywords: [redis, database]
