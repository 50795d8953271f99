# Prometheus for a netbank cluster on machines; kubernetes.yml is for pods. Write your nodes' operator ports into the targets.
# Files are looked for in the directory of this one.
rule_files: [alerts.yaml]
# Prometheus only finds alerts; an Alertmanager tells people. Write the bank's into the targets, all of them if it has several.
alerting:
  alertmanagers:
    - static_configs:
        - targets: ['localhost:9093']
scrape_configs:
  - job_name: netbank
    # Not a minute, which is Prometheus's default: some alerts need two values a minute.
    scrape_interval: 15s
    scheme: https
    # The operators' authority, and a client certificate that it has signed.
    tls_config: {ca_file: operators-ca.pem, cert_file: monitoring.pem, key_file: monitoring-key.pem}
    static_configs:
      - labels: {role: coordinator}
        targets: ['10.0.0.1:9090', '10.0.0.2:9090', '10.0.0.3:9090']
      # Workers that run only when they are needed: a stopped one pages nobody. Standby workers always run, and get the role standby.
      - labels: {role: worker}
        targets: ['10.0.0.21:9090']
