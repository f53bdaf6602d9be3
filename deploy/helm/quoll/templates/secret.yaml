{{- /*
The key is created once, by a hook. In the release's manifest it would be stored with each revision,
and helm rollback would put a retired key back.
*/}}
{{- if and .Values.peerEncryption.enabled (not .Values.peerEncryption.existingSecret) }}
{{- if not (lookup "v1" "Secret" .Release.Namespace (print (include "quoll.name" .) "-peers")) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "quoll.metadata" (list . "-peers") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/resource-policy: keep
data:
  gossip.keys: {{ randBytes 32 | b64enc | quote }}
{{- end }}
{{- end }}
