apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.fullname" . }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # Nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "holdfast.selectorLabels" . | nindent 4 }}
  ports:
    - {name: peer, port: 9201, targetPort: peer}
    - {name: admin, port: 9101, targetPort: admin}
