{{- $labels := "{app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}" -}}
apiVersion: v1
kind: Service
metadata:
  name: netbank-coordinators
  labels: {{ $labels }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: peer, port: 7000, targetPort: peer}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netbank-coordinators
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netbank-coordinator
  labels: {{ $labels }}
spec:
  replicas: {{ .Values.coordinators.replicas }}
  serviceName: netbank-coordinators
  podManagementPolicy: Parallel
  # The job netbank-rollout replaces the pods. A rolling update would take a second coordinator while one is down.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      serviceAccountName: netbank-coordinator
      terminationGracePeriodSeconds: 120
      {{- include "netbank.pod" . | nindent 6 }}
      {{- if .Values.trial }}
      # They share the archive's volume, which only one machine can mount.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ $labels }}
      {{- else }}
      topologySpreadConstraints:
        - {{ include "netbank.spread" (list "coordinator" "kubernetes.io/hostname" "DoNotSchedule") | indent 10 | trim }}
          minDomains: {{ .Values.coordinators.minDomains }}
        - {{ include "netbank.spread" (list "coordinator" "topology.kubernetes.io/zone" .Values.coordinators.zoneSpread) | indent 10 | trim }}
      {{- end }}
      containers:
        - {{ include "netbank.container" . | indent 10 | trim }}
          args:
            {{- include "netbank.coordinatorArgs" . | nindent 12 }}
          env:
            {{- include "netbank.operatorEnv" . | nindent 12 }}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            {{- include "netbank.ports" . | nindent 12 }}
            - {name: peer, containerPort: 7000}
          {{- include "netbank.resources" (list . "coordinators") | nindent 10 }}
          volumeMounts:
            {{- include "netbank.mounts" . | nindent 12 }}
            - {name: data, mountPath: /data}
            - {name: join, mountPath: /join, readOnly: true}
            {{- include "netbank.archiveMount" . | nindent 12 }}
      volumes:
        - {name: config, configMap: {name: {{ include "netbank.configName" . }}}}
        {{- include "netbank.volumes" . | nindent 8 }}
        - {name: join, secret: {secretName: netbank-coordinator-token, defaultMode: 0440, optional: true}}
        {{- include "netbank.archiveVolume" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        {{- include "netbank.claim" . | nindent 8 }}
