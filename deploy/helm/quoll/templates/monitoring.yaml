{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "quoll.metadata" (list . "") | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "quoll.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "quoll.metadata" (list . "") | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- .Files.Get "monitoring/alerts.yaml" | trim | nindent 2 }}
    {{- if .Values.monitoring.podMonitor }}
    {{- /* The rules above know only the jobs that were scraped in the last day. */}}
    - name: quoll-release
      rules:
        - alert: QuollNoPods
          expr: absent(quoll_serving{job="{{ .Release.Namespace }}/{{ include "quoll.name" . }}"})
          for: 5m
          labels: {severity: critical, namespace: {{ .Release.Namespace | quote }}}
          annotations:
            summary: No pod of {{ .Release.Namespace }}/{{ include "quoll.name" . }} is running
            description: For the steps, run quoll explain QuollNoPods
    {{- end }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quoll.metadata" (list . "-dashboard") | nindent 2 }}
    grafana_dashboard: "1"
data:
  quoll.json: {{ .Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
