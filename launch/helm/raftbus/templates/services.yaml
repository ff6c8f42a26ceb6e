# The first contact of clients and joining nodes. Native clients then connect to each pod by name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftbus.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "raftbus.labels" . | nindent 4 }}
spec:
  selector: {{- include "raftbus.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 7238, targetPort: client}
    {{- if .Values.etcd.enabled }}
    - {name: etcd, port: 2379, targetPort: etcd}
    {{- end }}
---
# Gives each pod a stable DNS name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftbus.name" . }}-nodes
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "raftbus.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # A node becomes ready only after its peers have reached it by name.
  publishNotReadyAddresses: true
  selector: {{- include "raftbus.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 7238, targetPort: client}
    - {name: peer, port: 7239, targetPort: peer}
    - {name: trace, port: 7241, targetPort: trace}
    - {name: metrics, port: 7242, targetPort: metrics}
