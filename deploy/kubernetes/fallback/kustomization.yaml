# Two pods that answer customers and partners with 503 while no node is ready. Without them, customers get the Ingress's own error.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [fallback.yaml]
