{{- if .Values.observers.replicaCount }}
{{- if not (regexMatch "(?m)^(gossip.keyFile=|(gossip.insecure|sslQuorum|quorum.auth.serverRequireSasl)=true)" (include "quoll.config" .)) }}
{{- fail "observers need peerEncryption.enabled, quorum TLS or quorum SASL while config switches gossip.insecure off" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "quoll.metadata" (list . "-observers") | nindent 2 }}
spec:
  replicas: {{ .Values.observers.replicaCount }}
  selector:
    matchLabels:
      {{- include "quoll.selector" . | nindent 6 }}
      app.kubernetes.io/component: observer
  template:
    {{- include "quoll.pod" (list . "observer") | nindent 4 }}
{{- end }}
