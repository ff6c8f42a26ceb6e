apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "raftbus.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "raftbus.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "raftbus.selector" . | nindent 6 }}
