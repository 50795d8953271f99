# Part of the bank only during a restore: the pod that restores, and Services that lead to no node, which keeps customers and partners away.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [pod.yaml]
patches:
  - target: {kind: Service, name: netbank-customers|netbank-partners}
    patch: |
      - {op: replace, path: /spec/selector, value: {app.kubernetes.io/component: fallback}}
