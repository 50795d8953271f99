{{- $labels := "{app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netbank-workers
spec:
  maxUnavailable: 25%
  selector:
    matchLabels: {{ $labels }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: netbank-worker
  labels: {{ $labels }}
spec:
  # There is no number of replicas here, because `netbank scale` sets it.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      serviceAccountName: netbank-worker
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      {{- include "netbank.pod" . | nindent 6 }}
      topologySpreadConstraints:
        - {{ include "netbank.spread" (list "worker" "kubernetes.io/hostname" "ScheduleAnyway") | indent 10 | trim }}
        {{- if .Values.workers.zoneSpread }}
        - {{ include "netbank.spread" (list "worker" "topology.kubernetes.io/zone" "ScheduleAnyway") | indent 10 | trim }}
        {{- end }}
      containers:
        - {{ include "netbank.container" . | indent 10 | trim }}
          args: [--role=worker]
          env:
            {{- include "netbank.operatorEnv" . | nindent 12 }}
          ports:
            {{- include "netbank.ports" . | nindent 12 }}
          startupProbe:
            httpGet: {path: /readyz, port: customers}
            periodSeconds: 1
            failureThreshold: 60
          {{- include "netbank.resources" (list . "workers") | nindent 10 }}
          volumeMounts:
            {{- include "netbank.mounts" . | nindent 12 }}
      volumes:
        - {name: config, configMap: {name: {{ include "netbank.configName" . }}}}
        {{- include "netbank.volumes" . | nindent 8 }}
