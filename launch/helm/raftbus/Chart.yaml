apiVersion: v2
name: raftbus
description: A replicated key-value store built on Raft and ZeroMQ
type: application
version: 3.0.0
appVersion: "3.0.0"
# Scaling down needs the StatefulSet field ordinals.start.
kubeVersion: ">=1.27.0-0"
annotations:
  licenses: MPL-2.0
