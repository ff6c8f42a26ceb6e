{{- /* Refuses combinations of values that values.schema.json cannot explain. Renders nothing. */ -}}
{{- $name := include "raftbus.name" . }}

{{- /* Kubernetes appends 11 characters to the name for a label value, which may have 63. */ -}}
{{- if or (gt (len $name) 52) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) }}
  {{- fail (printf "The name %q must begin with a letter, and have no dots and at most 52 characters. Choose another release name." $name) }}
{{- end }}

{{- if not .Values.image.repository }}
  {{- fail "image.repository is not set. Build the image from launch/Dockerfile, push it, and set its name." }}
{{- end }}

{{- if and .Values.etcd.enabled (not .Values.etcd.tlsSecret) }}
  {{- fail "The etcd port requires TLS. Set etcd.tlsSecret to a Secret with tls.crt, tls.key and ca.crt." }}
{{- end }}

{{- range $option, $_ := .Values.options }}
  {{- if regexMatch "^(id|data|config|keys|key-file|peers|join|discover|initial-nodes|expect-existing|plain-client|(peer|client|trace)(-bind)?|(metrics|etcd)(-cert|-key|-ca)?|backup-(dir|every|keep))$" ($option | lower | replace "_" "-") }}
    {{- fail (printf "options.%s conflicts with the options that the chart sets. Remove it." $option) }}
  {{- end }}
{{- end }}

{{- if include "raftbus.bootstrap" . }}
  {{- if .Values.firstOrdinal }}
    {{- fail "A new cluster must begin with firstOrdinal=0. If the cluster already exists, set bootstrap=false." }}
  {{- end }}
  {{- if lt (int .Values.replicas) (int .Values.initialNodes) }}
    {{- fail (printf "%d pods cannot form a cluster of %d nodes. Set initialNodes to the value of replicas." (int .Values.replicas) (int .Values.initialNodes)) }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $end := add (dig "ordinals" "start" 0 .spec) .spec.replicas }}
  {{- if lt (add $.Values.firstOrdinal $.Values.replicas) $end }}
    {{- fail (printf "These values would delete the pod %s-%d, whose node ID cannot be used again. To scale down, remove the lowest nodes and raise firstOrdinal (docs/operations/kubernetes.md). If the pod never joined the cluster, delete it with kubectl scale first. Helm 4 then needs --force-conflicts for the next change of replicas." $name (sub $end 1)) }}
  {{- end }}
{{- end }}
