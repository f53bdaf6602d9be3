{{/* The pod template. Takes the root context and "voter" or "observer". */}}
{{- define "quoll.pod" -}}
{{- $root := first . -}}
{{- $component := last . -}}
{{- $values := $root.Values -}}
{{- $isVoter := eq $component "voter" -}}
{{- $role := ternary $values $values.observers $isVoter -}}
{{- $config := include "quoll.config" $root -}}
{{- $secrets := dict -}}
{{- if $values.peerEncryption.enabled -}}
{{- $_ := set $secrets "peers" (default (print (include "quoll.name" $root) "-peers") $values.peerEncryption.existingSecret) -}}
{{- end -}}
{{- with $values.clientTls.existingSecret }}{{ $_ := set $secrets "tls" . }}{{ end -}}
metadata:
  labels:
    {{- include "quoll.selector" $root | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
    {{- with $values.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations: {{ toJson $values.podAnnotations }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 60
  imagePullSecrets: {{ toJson $values.imagePullSecrets }}
  priorityClassName: {{ $values.priorityClassName | quote }}
  securityContext: {{ toJson $values.podSecurityContext }}
  nodeSelector: {{ toJson $role.nodeSelector }}
  tolerations: {{ toJson $role.tolerations }}
  affinity:
    {{- if $role.affinity }}{{ toYaml $role.affinity | nindent 4 }}{{ else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - weight: 100
          podAffinityTerm:
            topologyKey: {{ . }}
            labelSelector:
              matchLabels:
                {{- include "quoll.selector" $root | nindent 16 }}
                app.kubernetes.io/component: {{ $component }}
        {{- end }}
    {{- end }}
  containers:
    - name: quoll
      image: "{{ required "set image.repository to an image that you built from deploy/docker/Dockerfile" $values.image.repository }}:{{ default $root.Chart.AppVersion $values.image.tag | toJson | trimAll "\"" }}"
      imagePullPolicy: {{ $values.image.pullPolicy }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext: {{ toJson $values.securityContext }}
      resources: {{ toJson $role.resources }}
      env:
        {{- with $values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
        - name: ZOO_DATA_LOG_DIR
          value: /data
        {{- if $isVoter }}
        - name: QUOLL_POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - name: ZOO_STANDALONE_ENABLED
          value: "false"
        {{- /* In the pod template, so that another replicaCount causes a rolling restart. */}}
        - name: ZOO_SERVERS
          value: |
            {{- range until (int $values.replicaCount) }}
            server.{{ add1 . }}={{ include "quoll.quorumAddress" (list $root .) }}:{{ $values.ports.gossip }}
            {{- end }}
        {{- else }}
        {{- $seeds := list }}
        {{- range until (int (min 3 $values.replicaCount)) }}
        {{- $seeds = append $seeds (include "quoll.quorumAddress" (list $root .)) }}
        {{- end }}
        - name: QUOLL_JOIN
          value: {{ join "," $seeds | quote }}
        {{- end }}
        - name: QUOLL_CFG
          value: |
            {{- $config | nindent 12 }}
            {{- if not $isVoter }}
            gossip.port={{ $values.ports.gossip }}
            {{- end }}
      ports:
        {{- range $name, $port := include "quoll.clientPorts" $root | fromYaml }}
        - {name: {{ $name }}, containerPort: {{ $port }}}
        {{- end }}
        - {name: http, containerPort: {{ $values.ports.http }}}
        {{- if $isVoter }}
        - {name: quorum, containerPort: {{ $values.ports.quorum }}}
        {{- end }}
        - {name: gossip, containerPort: {{ $values.ports.gossip }}}
      {{- range $probe, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" "/readyz" }}
      {{ $probe }}: {{ mergeOverwrite (dict "httpGet" (dict "path" $path "port" "http")) (index $values $probe) | toJson }}
      {{- end }}
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: conf, mountPath: /conf}
        {{- /* For the Kerberos replay cache. */}}
        - {name: tmp, mountPath: /var/tmp}
        {{- range $name, $_ := $secrets }}
        - {name: {{ $name }}, mountPath: /secrets/{{ $name }}, readOnly: true}
        {{- end }}
        {{- with $values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - {name: conf, emptyDir: {}}
    - {name: tmp, emptyDir: {}}
    {{- if not $isVoter }}
    - {name: data, emptyDir: {}}
    {{- end }}
    {{- range $name, $secret := $secrets }}
    - name: {{ $name }}
      secret: {secretName: {{ $secret | quote }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with $values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
