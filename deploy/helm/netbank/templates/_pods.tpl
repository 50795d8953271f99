{{- define "netbank.tag" }}{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- define "netbank.image" }}{{ printf "%s:%s" .Values.image.repository (include "netbank.tag" .) | quote }}{{ end }}
{{- define "netbank.labImage" }}{{ printf "%s-lab:%s" .Values.image.repository (include "netbank.tag" .) | quote }}{{ end }}

{{/* What the specs of all pods have. It meets the Pod Security Standard "restricted". */}}
{{- define "netbank.pod" -}}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $key := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "netbank.restricted" -}}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* Takes the chart's context, and the name of the value that has resources. */}}
{{- define "netbank.resources" -}}
{{- $values := (first .).Values }}
{{- if $values.trial -}}
resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 1Gi}}
{{- else -}}
resources: {{ toJson (get $values (last .)).resources }}
{{- end }}
{{- end }}

{{- define "netbank.jobResources" -}}
resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 512Mi}}
{{- end }}

{{- define "netbank.claim" -}}
{{- if .Values.trial -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: 1Gi}}
{{- else -}}
accessModes: [ReadWriteOncePod]
resources: {requests: {storage: {{ .Values.coordinators.storage }}}}
{{- end }}
{{- with .Values.coordinators.storageClassName }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* Takes a component, a topology key and what to do if the pods cannot be spread. */}}
{{- define "netbank.spread" -}}
maxSkew: 1
topologyKey: {{ index . 1 }}
whenUnsatisfiable: {{ index . 2 }}
labelSelector:
  matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: {{ index . 0 }}}
{{- end }}
