# Hourly backups of the cluster in cluster.yaml: kubectl apply -f deploy/backup.yaml
#
# Copy the volume to another place from time to time: it can be lost with all backups. To restore one
# into a new cluster, run this job's image with the same volume and:
#
#   backup restore /backups --endpoints=HOST:7001
#
# For a cluster with certificates, store one in a secret, and apply this file without the marks "tls:":
#
#   holdfast certs create --cluster holdfast --users backup
#   kubectl create secret generic holdfast-backup --from-file certs/user-backup
#   sed 's/# tls: //' deploy/backup.yaml | kubectl apply -f -
#
# A keyspace with its own CA needs the certificate of an operator instead (docs/reference/backups.md).
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: holdfast-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 100Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: holdfast-backup
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 1800
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        spec:
          restartPolicy: Never
          # Variables of a Service named holdfast would look like settings.
          enableServiceLinks: false
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              # The image is built from deploy/Dockerfile. For the tag latest, Kubernetes would otherwise pull it from
              # Docker Hub at every start. To upgrade, set a new tag.
              image: holdfast:latest
              imagePullPolicy: IfNotPresent
              args:
                - backup
                - create
                - /backups
                - --keep=4
                - --rate=50MiB
                - --endpoints=holdfast-client:7001
                # tls: - --tls-dir=/tls/user-backup
              resources:
                requests: {cpu: 100m, memory: 128Mi}
                limits: {memory: 512Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                # tls: - {name: tls, mountPath: /tls/user-backup, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: holdfast-backup}
            # tls: - name: tls
            # tls:   secret: {secretName: holdfast-backup, defaultMode: 0440}
