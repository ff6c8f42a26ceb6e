{{- $name := include "raftbus.name" . }}
{{- $bootstrap := include "raftbus.bootstrap" . }}
{{- $host := printf "$(POD_NAME).%s" (include "raftbus.nodesHost" .) }}
{{- $listen := .Values.listenAddress }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty .Values.metrics.tlsSecret) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "raftbus.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  # The pod template must not depend on these two values, or scaling would restart every pod.
  replicas: {{ int .Values.replicas }}
  ordinals: {start: {{ int .Values.firstOrdinal }}}
  # No pod is ready without a quorum, so the pods must not wait for each other to start.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "raftbus.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "raftbus.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "raftbus.config" . | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: raftbus
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      # Service links would add variables that begin with RAFTBUS_, like the node's options.
      enableServiceLinks: false
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- range $field := list "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- $pods := dict "matchLabels" (include "raftbus.selector" . | fromYaml) }}
      {{- $sameHost := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods | toJson }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ $sameHost }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ $sameHost }}}]
          {{- end }}
      {{- if not $bootstrap }}
      initContainers:
        # A member with an empty volume has forgotten its votes, so it must be repaired before it
        # starts. The repair needs a quorum. A node that is not yet a member joins by itself.
        - name: repair
          {{- include "raftbus.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              if [ -e /var/lib/raftbus/data/identity ]; then exit 0; fi
              node=$((${POD_NAME##*-} + 1))
              members=$(raftbus members -o json --timeout 20s)
              if echo "$members" | grep -Eq "\"node\": *$node[,}]"; then
                raftbus repair /var/lib/raftbus/data --node "$node" --timeout 20s
              fi
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: RAFTBUS_ENDPOINTS, value: "{{ include "raftbus.clientHost" . }}:7238"}
            - {name: RAFTBUS_KEY, value: /etc/raftbus/keys/join.key}
          volumeMounts:
            - {name: data, mountPath: /var/lib/raftbus}
            - {name: keys, mountPath: /etc/raftbus/keys, readOnly: true}
      {{- end }}
      containers:
        - name: raftbus
          {{- include "raftbus.container" . | nindent 10 }}
          command: [raftbus, node]
          args:
            - --config=/etc/raftbus/config/raftbus.conf
            - --id=hostname
            # The root of a volume can contain lost+found.
            - --data=/var/lib/raftbus/data
            - --keys=/etc/raftbus/keys
            {{- if $bootstrap }}
            - --discover=_peer._tcp.{{ include "raftbus.nodesHost" . }}
            - --initial-nodes={{ int .Values.initialNodes }}
            {{- else }}
            - --join=tcp://{{ include "raftbus.clientHost" . }}:7238
            - --peer=tcp://{{ $host }}:7239
            {{- end }}
            - --peer-bind=tcp://{{ $listen }}:7239
            - --client=tcp://{{ $host }}:7238
            - --client-bind=tcp://{{ $listen }}:7238
            - --trace=tcp://{{ $host }}:7241
            - --trace-bind=tcp://{{ $listen }}:7241
            - --plain-client=ipc:///run/raftbus/socket
            - --metrics={{ $listen }}:7242
            {{- if .Values.metrics.tlsSecret }}
            - --metrics-cert=/etc/raftbus/metrics/tls.crt
            - --metrics-key=/etc/raftbus/metrics/tls.key
            {{- end }}
            {{- if .Values.etcd.enabled }}
            - --etcd={{ $listen }}:2379
            - --etcd-cert=/etc/raftbus/etcd/tls.crt
            - --etcd-key=/etc/raftbus/etcd/tls.key
            - --etcd-ca=/etc/raftbus/etcd/ca.crt
            {{- end }}
            {{- if .Values.backup.enabled }}
            - --backup-dir=/var/backups/raftbus
            - --backup-every={{ .Values.backup.every }}
            - --backup-keep={{ int .Values.backup.keep }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # The node joins with this key file. Commands in `kubectl exec` use both variables.
            - {name: RAFTBUS_KEY, value: /etc/raftbus/keys/join.key}
            - {name: RAFTBUS_ENDPOINTS, value: "{{ $host }}:7238"}
          ports:
            - {name: client, containerPort: 7238}
            - {name: peer, containerPort: 7239}
            - {name: trace, containerPort: 7241}
            - {name: metrics, containerPort: 7242}
            {{- if .Values.etcd.enabled }}
            - {name: etcd, containerPort: 2379}
            {{- end }}
          startupProbe:
            httpGet: {path: /livez, port: metrics, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: {{ div .Values.startupSeconds 2 }}
          livenessProbe:
            httpGet: {path: /livez, port: metrics, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # The volumes usually fill together, and full nodes still serve reads and deletions.
            httpGet: {path: "/readyz?exclude=room", port: metrics, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          volumeMounts:
            - {name: data, mountPath: /var/lib/raftbus}
            - {name: run, mountPath: /run/raftbus}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/raftbus/config, readOnly: true}
            # A subPath mount would not receive rotated key files.
            - {name: keys, mountPath: /etc/raftbus/keys, readOnly: true}
            {{- if .Values.metrics.tlsSecret }}
            - {name: metrics-tls, mountPath: /etc/raftbus/metrics, readOnly: true}
            {{- end }}
            {{- if .Values.etcd.enabled }}
            - {name: etcd-tls, mountPath: /etc/raftbus/etcd, readOnly: true}
            {{- end }}
            {{- if .Values.backup.enabled }}
            - {name: backups, mountPath: /var/backups/raftbus}
            {{- end }}
      # The mode 288 is 0440 in octal.
      volumes:
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: keys, secret: {secretName: {{ include "raftbus.keysSecret" . | quote }}, defaultMode: 288}}
        {{- with .Values.metrics.tlsSecret }}
        - {name: metrics-tls, secret: {secretName: {{ quote . }}, defaultMode: 288}}
        {{- end }}
        {{- if .Values.etcd.enabled }}
        - {name: etcd-tls, secret: {secretName: {{ quote .Values.etcd.tlsSecret }}, defaultMode: 288}}
        {{- end }}
  volumeClaimTemplates:
    - {{- include "raftbus.claim" (list "data" .Values.storage) | nindent 6 }}
    {{- if .Values.backup.enabled }}
    - {{- include "raftbus.claim" (list "backups" .Values.backup.storage) | nindent 6 }}
    {{- end }}
