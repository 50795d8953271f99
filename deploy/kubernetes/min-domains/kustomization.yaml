# Keeps the coordinators on three machines. Without it they share machines if there are too few, and the loss of one can then close the bank.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, name: netbank-coordinator}
    patch: |
      - {op: add, path: /spec/template/spec/topologySpreadConstraints/0/minDomains, value: 3}
