{{/*
The name of the StatefulSet and the clients' Service. Beyond 52 characters, the pods' revision label
is invalid, and no pod is created. A Service's name can't have dots or begin with a digit. The hash
keeps apart releases whose names had to be changed.
*/}}
{{- define "holdfast.fullname" -}}
{{- $release := .Release.Name -}}
{{- $name := contains "holdfast" $release | ternary $release (print $release "-holdfast") -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) -}}
{{- $name = printf "holdfast-%s-%s" ($release | replace "." "-" | trunc 34) (sha256sum $release | trunc 8) -}}
{{- end -}}
{{- .Values.fullnameOverride | default $name -}}
{{- end }}

{{/* The domain under which each pod has its name. */}}
{{- define "holdfast.peerDomain" -}}
{{ include "holdfast.fullname" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "holdfast.publicURL" -}}
{{ .Values.publicURL | default (.Values.ingress.enabled | ternary (print "https://" .Values.ingress.host) "") }}
{{- end }}

{{/* Selectors are immutable, so these must be the same in every version of the chart. */}}
{{- define "holdfast.selectorLabels" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "holdfast.labels" -}}
{{ include "holdfast.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | quote }}
{{- end }}

{{- define "holdfast.affinity" -}}
{{- $selector := dict "matchLabels" (include "holdfast.selectorLabels" . | fromYaml) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector -}}
{{- if eq .Values.spread "preferred" -}}
{{- $term = dict "weight" 100 "podAffinityTerm" $term -}}
{{- end -}}
{{- $spread := dict (print .Values.spread "DuringSchedulingIgnoredDuringExecution") (list $term) -}}
{{- set (deepCopy .Values.affinity) "podAntiAffinity" (.Values.affinity.podAntiAffinity | default $spread) | toYaml -}}
{{- end }}
