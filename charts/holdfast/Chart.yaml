apiVersion: v2
name: holdfast
description: The Kubernetes operator for Holdfast, a durable, Redis-compatible in-memory database
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.31.0-0"
keywords: [redis, valkey, memorydb, database, operator]
annotations:
  artifacthub.io/category: database
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  artifacthub.io/operatorCapabilities: Basic Install
