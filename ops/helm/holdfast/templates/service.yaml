apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if eq .Values.service.type "LoadBalancer" }}
  # Keeps the clients' addresses, on which rate limits and password delays depend.
  externalTrafficPolicy: Local
  {{- end }}
  selector:
    {{- include "holdfast.selectorLabels" . | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.service.httpPort }}, targetPort: http}
    - {name: https, port: {{ .Values.service.httpsPort }}, targetPort: https}
