apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftbus.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "raftbus.labels" . | nindent 4 }}
data:
  raftbus.conf: {{ include "raftbus.config" . | quote }}
