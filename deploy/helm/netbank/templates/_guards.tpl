{{/* Changes that would lose the journal or its quorum. Only a command that reaches the cluster can look things up. */}}
{{- define "netbank.guards" }}
{{- $dataDir := dig "data" "DATA_DIR" .Values.dataDir (lookup "v1" "ConfigMap" .Release.Namespace "netbank-env") }}
{{- $restoring := and .Values.restore.enabled (eq (int .Values.coordinators.replicas) 0) }}
{{- if and (ne $dataDir .Values.dataDir) (not $restoring) }}
  {{- fail (printf "dataDir is %s, but the bank's journal is in %s; write that into your values. Only a restore changes it" .Values.dataDir $dataDir) }}
{{- end }}
{{- if and (eq (int .Values.coordinators.replicas) 1) (not .Values.restore.enabled) }}
  {{- fail "coordinators.replicas is 1, which has no quorum except during a restore; write 3" }}
{{- end }}
{{- $wasTrial := lookup "v1" "Secret" .Release.Namespace "netbank-trial" }}
{{- if and $wasTrial (not .Values.trial) }}
  {{- fail "this namespace has a trial, whose journal and keys must not meet a real core; keep --set trial=true, or use another namespace" }}
{{- end }}
{{- if and .Values.trial (not $wasTrial) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "data-netbank-coordinator-0") }}
  {{- fail "this namespace has a bank's journal, but not the keys of a trial; leave out trial, or use another namespace" }}
{{- end }}
{{- end }}
