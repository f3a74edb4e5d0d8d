{{- if .Values.clamav.enabled }}
{{- $name := print (include "holdfast.fullname" .) "-clamav" }}
{{- /* Other labels than the nodes', or their Service would send clients here. */}}
{{- $labels := dict "app.kubernetes.io/name" "clamav" "app.kubernetes.io/instance" .Release.Name }}
{{- $config := .Files.Get "files/clamd.conf" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
data:
  clamd.conf: {{ quote $config }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  selector: {{ toJson $labels }}
  ports:
    - {name: clamd, port: 3310}
---
# clamd has no authentication, and whoever reaches it can shut it down.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  podSelector:
    matchLabels: {{ toJson $labels }}
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "holdfast.selectorLabels" . | nindent 14 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  replicas: {{ .Values.clamav.replicaCount }}
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ toJson $labels }}
      annotations:
        checksum/config: {{ sha256sum $config | quote }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The image's user clamav.
      securityContext: {runAsNonRoot: true, runAsUser: 100, runAsGroup: 101, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: clamav
          image: {{ quote .Values.clamav.image }}
          command: [/init-unprivileged]
          ports:
            - {name: clamd, containerPort: 3310}
          readinessProbe:
            tcpSocket: {port: clamd}
          resources: {{ toJson .Values.clamav.resources }}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: config, mountPath: /etc/clamav/clamd.conf, subPath: clamd.conf}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
{{- end }}
