# The rollout may see the coordinators' pods, and replace them. Nothing more.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netbank-rollout
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netbank-rollout
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netbank-coordinator]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [netbank-coordinator-0, netbank-coordinator-1, netbank-coordinator-2]
    verbs: [delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames: [netbank-coordinator-0, netbank-coordinator-1, netbank-coordinator-2]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netbank-rollout
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: netbank-rollout}
subjects:
  - {kind: ServiceAccount, name: netbank-rollout}
