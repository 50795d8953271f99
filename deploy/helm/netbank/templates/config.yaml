{{- /* Each version of the settings has a name of its own, and stays. So a pod that a rollout has not reached keeps its settings when it restarts. */}}
{{- range $name := list "config" "env" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include (print "netbank." $name "Name") $ }}
  annotations: {helm.sh/resource-policy: keep}
{{ include (print "netbank." $name) $ }}
---
{{- end }}
{{- /* The directory of the journal in use, for the guards. Like the disks, it outlives the release. */}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: netbank-journal
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- if include "netbank.restoring" . }}
  dataDir: {{ dig "data" "dataDir" "" (lookup "v1" "ConfigMap" .Release.Namespace "netbank-journal") | quote }}
  {{- else }}
  dataDir: {{ quote .Values.dataDir }}
  {{- end }}
