apiVersion: v2
name: redoubt
description: A durable Redis-compatible database on etcd and S3
type: application
version: 0.1.0
# 1.30 has the sleep before a stop, which needs no program in the image, and minDomains.
kubeVersion: ">=1.30.0-0"
keywords: [redis, database]
