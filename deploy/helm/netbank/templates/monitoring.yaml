{{- if .Values.monitoring.serviceMonitor }}
apiVersion: v1
kind: Service
metadata:
  name: netbank-metrics
  labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: metrics}
spec:
  clusterIP: None
  # The metrics of a node that is not ready matter most.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: netbank}
  ports:
    - {name: metrics, port: 9091, targetPort: metrics}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: netbank
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: metrics}
  endpoints:
    - port: metrics
      # Some alerts need two values a minute.
      interval: 15s
      # The labels that the alerts and the dashboard expect, as in deploy/prometheus/kubernetes.yml.
      relabelings:
        - {targetLabel: job, replacement: netbank}
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: role}
        - {sourceLabels: [__meta_kubernetes_namespace], targetLabel: bank}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: netbank
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  {{- .Files.Get "alerts.yaml" | nindent 2 }}
{{- end }}
