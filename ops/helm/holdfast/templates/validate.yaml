{{- /* Renders nothing. It refuses what values.schema.json can't express, or can't explain. */ -}}
{{- $replicas := int .Values.replicaCount }}
{{- if not .Values.existingSecret }}
  {{- fail "existingSecret is required, because the chart generates no secret. Run `kubectl create secret generic holdfast --from-literal=cluster-secret=$(openssl rand -hex 32)` in the release's namespace, and set existingSecret=holdfast" }}
{{- end }}
{{- if eq $replicas 2 }}
  {{- fail "replicaCount must be 1, or at least 3: two nodes are no safer than one" }}
{{- end }}

{{- if and .Values.ingress.enabled (not .Values.ingress.host) }}
  {{- fail "ingress.host is required with an Ingress" }}
{{- end }}
{{- if and .Values.ingress.enabled (not .Values.trustedProxies) }}
  {{- fail "trustedProxies must list the addresses of the Ingress controller, or all users would share its rate limits and password delays" }}
{{- end }}
{{- if eq (int .Values.service.httpPort) (int .Values.service.httpsPort) }}
  {{- fail "service.httpPort and service.httpsPort must differ" }}
{{- end }}

{{- with .Values.backup }}
  {{- if and (hasPrefix "s3://" .to) (not .existingSecret) }}
    {{- fail "backup.existingSecret must name a Secret with the AWS_ variables for backup.to" }}
  {{- end }}
  {{- if and (hasPrefix "/" .to) (not .existingClaim) }}
    {{- fail "backup.existingClaim must name the claim to mount at /backup" }}
  {{- end }}
{{- end }}

{{- $given := keys .Values.settings }}
{{- range .Values.extraEnv }}
  {{- $given = append $given .name }}
{{- end }}
{{- range include "holdfast.env" . | fromYamlArray }}
  {{- if has .name $given }}
    {{- fail (printf "%s can't be in settings or extraEnv: the chart derives it from its other values" .name) }}
  {{- end }}
{{- end }}
{{- range include "holdfast.selectorLabels" . | fromYaml | keys }}
  {{- if hasKey $.Values.podLabels . }}
    {{- fail (printf "podLabels can't change %s, which selects the pods" .) }}
  {{- end }}
{{- end }}

{{- /* The list of peers is the cluster's size even while `kubectl scale` has stopped its pods. */}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (print (include "holdfast.fullname" .) "-peers") }}
  {{- $current := splitList "," .data.peers | len }}
  {{- if and (lt $replicas $current) (ne $replicas (int $.Values.confirmShrinkTo)) }}
    {{- fail (printf "replicaCount would fall from %d to %d, which can lose the quorum and data. First run `holdfast node drain` for the nodes of pods %d and above, then set confirmShrinkTo=%d. See ops/guide/kubernetes.md#shrink" $current $replicas $replicas $replicas) }}
  {{- end }}
{{- end }}
