{{/* The variables that the chart derives. None may depend on replicaCount, or growing restarts all pods. */}}
{{- define "holdfast.env" -}}
{{- $name := include "holdfast.fullname" . -}}
- name: POD_NAME
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
- name: HOLDFAST_HOST
  value: $(POD_NAME).{{ include "holdfast.peerDomain" . }}
- name: HOLDFAST_PEERS
  valueFrom:
    configMapKeyRef: {name: {{ $name }}-peers, key: peers}
- name: HOLDFAST_MACHINE
  valueFrom:
    fieldRef: {fieldPath: spec.nodeName}
{{- if eq .Values.zones "pod" }}
- name: HOLDFAST_ZONE
  value: $(POD_NAME)
{{- end }}
- name: HOLDFAST_DATA
  value: /var/lib/holdfast
{{- /* The volume's root belongs to root, so only a subdirectory can be private. */}}
- name: HOLDFAST_IDENTITY
  value: /etc/holdfast/identity
- name: TMPDIR
  value: /tmp
- name: XDG_CACHE_HOME
  value: /tmp
{{- range $listener, $port := dict "HTTP" 9001 "ADMIN" 9101 "PEER" 9201 "HTTPS" 9401 }}
- name: HOLDFAST_{{ $listener }}_LISTEN
  value: "{{ $.Values.ipv6 | ternary "[::]" "0.0.0.0" }}:{{ $port }}"
{{- end }}
{{- $service := print $name "." .Release.Namespace }}
{{- $domains := list "localhost" $service (print $service ".svc") (print $service ".svc." .Values.clusterDomain) }}
- name: HOLDFAST_DOMAINS
  value: {{ concat $domains .Values.domains | join "," | quote }}
{{- with include "holdfast.publicURL" . }}
- name: HOLDFAST_PUBLIC_URL
  value: {{ quote . }}
{{- end }}
{{- with .Values.trustedProxies }}
- name: HOLDFAST_TRUSTED_PROXIES
  value: {{ join "," . | quote }}
{{- end }}
{{- /* Even the cluster secret is optional, because a member restarts without it. */}}
{{- range list "cluster-secret" "initial-admin-password" "initial-access-key" "initial-secret-key" }}
- name: HOLDFAST_{{ upper . | replace "-" "_" }}
  valueFrom:
    secretKeyRef: {name: {{ quote $.Values.existingSecret }}, key: {{ trimPrefix "initial-" . }}, optional: true}
{{- end }}
{{- with .Values.initialBuckets }}
- name: HOLDFAST_INITIAL_BUCKETS
  value: {{ join "," . | quote }}
{{- end }}
{{- if .Values.forRestore }}
- name: HOLDFAST_FOR_RESTORE
  value: "on"
{{- else if .Values.backup.to }}
- name: HOLDFAST_BACKUP_TO
  value: {{ quote .Values.backup.to }}
- name: HOLDFAST_BACKUP_INTERVAL
  value: {{ quote .Values.backup.interval }}
{{- end }}
{{- end }}

{{/* A setting as text. YAML reads `on` as true, and Helm would print 1048576 as 1.048576e+06. */}}
{{- define "holdfast.setting" -}}
{{- if kindIs "bool" . }}{{ ternary "on" "off" . }}
{{- else if kindIs "string" . }}{{ . }}
{{- else }}{{ int64 . }}
{{- end }}
{{- end }}
