{{/* 52 characters leave room for the revision hash in a StatefulSet's pod labels. */}}
{{- define "quoll.name" -}}
{{- $name := ternary .Release.Name (printf "%s-quoll" .Release.Name) (contains "quoll" .Release.Name) -}}
{{- default $name .Values.fullnameOverride | replace "." "-" | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "quoll.selector" -}}
app.kubernetes.io/name: quoll
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes the root context and a name suffix. Ends inside the labels, so callers can add some. */}}
{{- define "quoll.metadata" -}}
{{- $root := first . -}}
name: {{ include "quoll.name" $root }}{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "quoll.selector" $root | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{- define "quoll.serviceAccount" -}}
{{- default (include "quoll.name" .) .Values.serviceAccount.name -}}
{{- end }}

{{/* Takes the root context and an ordinal. */}}
{{- define "quoll.quorumAddress" -}}
{{- $root := first . -}}
{{- $name := include "quoll.name" $root -}}
{{ $name }}-{{ last . }}.{{ $name }}-headless.{{ $root.Release.Namespace }}.svc.{{ $root.Values.clusterDomain }}:{{ $root.Values.ports.quorum }}
{{- end }}

{{/* The open client ports, by name. */}}
{{- define "quoll.clientPorts" -}}
{{- if or (not .Values.clientTls.existingSecret) .Values.clientTls.allowPlaintext }}
client: {{ .Values.ports.client }}
{{- end }}
{{- if .Values.clientTls.existingSecret }}
tls: {{ .Values.ports.tls }}
{{- end }}
{{- end }}

{{/* Nested maps become dotted keys, as --set config.a.b=1 intends. toJson avoids 4.194304e+06. */}}
{{- define "quoll.properties" -}}
{{- $prefix := first . -}}
{{- range $name, $value := last . -}}
{{- $key := print $prefix $name -}}
{{- if kindIs "map" $value -}}
{{- include "quoll.properties" (list (print $key ".") $value) -}}
{{- else if regexMatch "^(server\\..*|data(Log)?Dir|(secureC|c)lientPort|admin\\.(serverPort|enableServer)|(standalone|reconfig)Enabled|dynamicConfigFile)$" $key -}}
{{- fail (printf "config.%s is managed by the chart; use replicaCount, ports or persistence" $key) -}}
{{- else if and (kindIs "bool" $value) (regexMatch "^(zookeeper\\.)?(skipACL|forceSync|leaderServes)$" $key) }}
{{- /* YAML reads an unquoted yes or no as a boolean, and these keys take only those words. */}}
{{ $key }}={{ ternary "yes" "no" $value }}
{{- else if kindIs "slice" $value }}
{{ $key }}={{ join "," $value }}
{{- else if kindIs "string" $value }}
{{ $key }}={{ $value | trim | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- else if not (kindIs "invalid" $value) }}
{{ $key }}={{ toJson $value }}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "quoll.config" -}}
{{- $ports := include "quoll.clientPorts" . | fromYaml -}}
admin.serverPort={{ .Values.ports.http }}
{{- with $ports.client }}
clientPort={{ . }}
{{- end }}
{{- if $ports.tls }}
secureClientPort={{ $ports.tls }}
ssl.keyStore.location=/secrets/tls/{{ .Values.clientTls.keyStore }}
ssl.trustStore.location=/secrets/tls/{{ .Values.clientTls.trustStore }}
{{- end }}
{{- $properties := include "quoll.properties" (list "" .Values.config) }}
{{- if .Values.peerEncryption.enabled }}
gossip.keyFile=/secrets/peers/gossip.keys
{{- else if not (regexMatch "(?m)^gossip[.](insecure|keyFile)=" $properties) }}
{{- /* A new pod must serve before the rollout restarts the others, whose files do not list it yet. */}}
gossip.insecure=true
{{- end }}
{{- $properties }}
{{- end }}

{{/*
Takes the root context and an entry of extraEnv. The directory, if the entry is a ZOO_DATA_LOG_DIR
outside every volume: the server would move its log there, and lose it with the pod.
*/}}
{{- define "quoll.ignoredLogDir" -}}
{{- $values := (first .).Values -}}
{{- $variable := last . -}}
{{- if and (eq $variable.name "ZOO_DATA_LOG_DIR") (not $variable.valueFrom) -}}
{{- $directory := default "/datalog" $variable.value | clean -}}
{{- $isUsed := contains "$(" $directory -}}
{{- range append ($values.extraVolumeMounts | default list) (dict "mountPath" "/data") -}}
{{- if hasPrefix (print (clean .mountPath) "/") (print $directory "/") }}{{ $isUsed = true }}{{ end -}}
{{- end -}}
{{- if not $isUsed }}{{ $directory }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* One line, for the notes and for a comment in the manifests: "helm template" prints no notes. */}}
{{- define "quoll.logDirWarning" -}}
{{- $directory := "" -}}
{{- range .Values.extraEnv }}{{ $directory = include "quoll.ignoredLogDir" (list $ .) | default $directory }}{{ end -}}
{{- with $directory -}}
WARNING: ZOO_DATA_LOG_DIR in extraEnv is ignored, because {{ quote . }} is neither below /data nor in one of extraVolumeMounts. The transaction log stays in /data. Mount a volume at that directory, or remove the variable.
{{- end -}}
{{- end -}}
