{{/* The name of the StatefulSet and of the client Service. */}}
{{- define "raftbus.name" -}}
{{ .Release.Name }}{{ if not (contains "raftbus" .Release.Name) }}-raftbus{{ end }}
{{- end }}

{{/* The DNS name of the client Service. */}}
{{- define "raftbus.clientHost" -}}
{{ include "raftbus.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The DNS name of the headless Service. Each pod has a name below it. */}}
{{- define "raftbus.nodesHost" -}}
{{ include "raftbus.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "raftbus.keysSecret" -}}
{{ .Values.keysSecret | default (printf "%s-keys" (include "raftbus.name" .)) }}
{{- end }}

{{/* Not empty if pods with empty volumes may form a new cluster. */}}
{{- define "raftbus.bootstrap" -}}
{{ $setting := toString .Values.bootstrap -}}
{{ if or (eq $setting "true") (and (eq $setting "auto") .Release.IsInstall) }}true{{ end }}
{{- end }}

{{- define "raftbus.selector" -}}
app.kubernetes.io/name: raftbus
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "raftbus.labels" -}}
{{ include "raftbus.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The node's configuration file. Helm reads numbers as floats, which would print as 1e+06. */}}
{{- define "raftbus.config" -}}
{{ range $name, $value := .Values.options -}}
{{ if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end -}}
{{ $name }} = "{{ $value }}"
{{ end -}}
{{- end }}

{{/* The fields that the node's container and the init container share. */}}
{{- define "raftbus.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources: {{ toJson .Values.resources }}
{{- end }}

{{/* A volume claim template. Takes a list of the name and the storage values. */}}
{{- define "raftbus.claim" -}}
{{ $storage := index . 1 -}}
metadata: {name: {{ index . 0 }}}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: {{ $storage.size }}}}
  {{- with $storage.className }}
  storageClassName: {{ quote . }}
  {{- end }}
{{- end }}
