# The whole bank: kubectl apply -k deploy/kubernetes. Edit this file and netbank.yaml; docs/kubernetes.md has the steps.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

images:
  - {name: netbank, newName: registry.bank.example/netbank, newTag: "VERSION"}

# A change gives a ConfigMap a new name, so Kubernetes replaces the pods that read it.
configMapGenerator:
  - name: netbank-config
    files: [netbank.yaml]
  # The settings that the Ingress or the restore pod need too. Neither can read netbank.yaml.
  - name: netbank-env
    literals:
      # Customers come to https://CUSTOMER_HOST.
      - CUSTOMER_HOST=pay.bank.example
      # The time zone of the times that customers see, and of those in messages to the core.
      - TZ=Asia/Shanghai
      - ARCHIVE=s3://bank-archive/netbank
      - AWS_ENDPOINT_URL=https://s3.bank.example
      # The public authorities, and those in the optional ConfigMap netbank-authorities.
      - SSL_CERT_DIR=/etc/ssl/certs:/authorities
      # Change it only for a restore: three coordinators with empty directories create a new, empty bank.
      - DATA_DIR=/data/journal

# Change this only for a restore.
replicas:
  - {name: netbank-coordinator, count: 3}
# Recommended: [rollout, fallback, min-domains]. Each folder says what it does. Add restore only during a restore.
# WARNING: without rollout, a change replaces coordinators even while another one is down, which closes the bank.
components: []

resources: [rbac.yaml, networkpolicy.yaml, services.yaml, ingress.yaml, coordinators.yaml, workers.yaml]
patches:
  - path: node.yaml
    target: {kind: StatefulSet|Deployment, name: netbank-coordinator|netbank-worker}
replacements:
  - source: {kind: ConfigMap, name: netbank-env, fieldPath: data.CUSTOMER_HOST}
    targets:
      - select: {kind: Ingress}
        fieldPaths: [spec.rules.0.host, spec.tls.0.hosts.0]
