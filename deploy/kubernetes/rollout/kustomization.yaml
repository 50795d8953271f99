# With this component, `kubectl apply` replaces no coordinator. A job does, and it takes none that runs while another is not ready:
#
#   kubectl create job rollout --from=cronjob/netbank-rollout
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [rbac.yaml, job.yaml]
patches:
  # null removes the partition that Kubernetes has given to a StatefulSet that exists.
  - target: {kind: StatefulSet, name: netbank-coordinator}
    patch: |
      - {op: add, path: /spec/updateStrategy, value: {type: OnDelete, rollingUpdate: null}}
