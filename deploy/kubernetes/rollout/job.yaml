# It never runs by itself. Unlike a Job, a CronJob can be applied again with a new image.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: netbank-rollout
spec:
  schedule: "@yearly"
  suspend: true
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        metadata:
          labels: {app.kubernetes.io/component: rollout}
        spec:
          restartPolicy: Never
          serviceAccountName: netbank-rollout
          securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: rollout
              image: netbank
              args: [kubernetes, rollout, --wait=3m, --partition=0]
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 512Mi}}
