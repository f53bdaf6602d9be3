apiVersion: v1
kind: Service
metadata:
  {{- include "quoll.metadata" (list . "-headless") | nindent 2 }}
spec:
  clusterIP: None
  # Voters must resolve each other to become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "quoll.selector" . | nindent 4 }}
    app.kubernetes.io/component: voter
  ports:
    {{- range $name, $port := merge (include "quoll.clientPorts" . | fromYaml) (pick .Values.ports "quorum" "gossip" "http") }}
    - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}}
    {{- end }}
{{- range $component, $suffix := dict "voter" "" "observer" "-observers" }}
{{- if or (eq $component "voter") $.Values.observers.replicaCount }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "quoll.metadata" (list $ $suffix) | nindent 2 }}
  annotations: {{ toJson $.Values.service.annotations }}
spec:
  type: {{ $.Values.service.type }}
  selector:
    {{- include "quoll.selector" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  ports:
    {{- range $name, $port := include "quoll.clientPorts" $ | fromYaml }}
    - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}}
    {{- end }}
{{- end }}
{{- end }}
