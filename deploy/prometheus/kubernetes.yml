# Prometheus for the pods of deploy/kubernetes. Its service account must be allowed to list and watch pods in their namespace.
rule_files: [alerts.yaml]
# Prometheus only finds alerts; an Alertmanager tells people. Write the bank's into the targets, all of them if it has several.
alerting:
  alertmanagers:
    - static_configs:
        - targets: ['alertmanager:9093']
scrape_configs:
  - job_name: netbank
    # Not a minute, which is Prometheus's default: some alerts need two values a minute.
    scrape_interval: 15s
    kubernetes_sd_configs:
      - role: pod
        namespaces: {names: [default]} # netbank's
        selectors: [{role: pod, label: app.kubernetes.io/name=netbank}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: metrics, action: keep}
      - {source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], target_label: role}
      - {source_labels: [__meta_kubernetes_namespace], target_label: bank}
      # A pod keeps its name, but not its address.
      - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}
