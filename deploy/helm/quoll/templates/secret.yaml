{{- if and .Values.peerEncryption.enabled (not .Values.peerEncryption.existingSecret) }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (print (include "quoll.name" .) "-peers") }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "quoll.metadata" (list . "-peers") | nindent 2 }}
  annotations:
    # Helm would otherwise delete it when existingSecret is set to its name.
    helm.sh/resource-policy: keep
data:
  gossip.keys: {{ dig "data" "gossip.keys" (randBytes 32 | b64enc) $installed | quote }}
{{- end }}
