# A container reads this whenever it starts. So growing restarts no pod, and a pod that has lost its
# volumes never starts with an old, shorter list, with which it could found a second cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "holdfast.fullname" . }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
data:
  {{- $peers := list }}
  {{- range until (int .Values.replicaCount) }}
  {{- $peers = printf "%s-%d.%s" (include "holdfast.fullname" $) . (include "holdfast.peerDomain" $) | append $peers }}
  {{- end }}
  peers: {{ join "," $peers | quote }}
