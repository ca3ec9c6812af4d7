# A hunt on sixteen machines: kubectl apply -f deploy/hunt-job.yaml
#
# Each pod runs its shard of the seeds and prints the result as JSON when it ends. `sim merge`
# ignores the other lines of its log:
#
#   for p in $(kubectl get pods -l job-name=holdfast-hunt -o name); do
#     mkdir -p hunt/${p##*/}; kubectl logs $p > hunt/${p##*/}/campaign.json
#   done
#   holdfast sim merge hunt/*
#
# A failed run can be replayed on any machine. If its strategy is swarm, use its seed:
# holdfast sim run --sharded --from SEED --seeds 1. Otherwise use its plan:
#
#   holdfast sim merge hunt/* -o json | jq '.findings[0].lowest.plan' > plan.json; holdfast sim replay plan.json
apiVersion: batch/v1
kind: Job
metadata:
  name: holdfast-hunt
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  # Exit codes 10, 11 and 12 are results, not reasons to retry.
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes:
          containerName: hunt
          operator: In
          values: [10, 11, 12]
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: hunt
          # The image is built from deploy/Dockerfile. For the tag latest, Kubernetes would otherwise pull it from
          # Docker Hub at every start. To upgrade, set a new tag.
          image: holdfast:latest
          imagePullPolicy: IfNotPresent
          args: ["sim", "hunt", "--for", "8h", "--sharded", "--shard", "$(JOB_COMPLETION_INDEX)/16", "--dir", "/hunt", "-o", "json"]
          resources:
            requests: {cpu: "4", memory: 4Gi}
            limits: {memory: 8Gi}
          volumeMounts:
            - {name: hunt, mountPath: /hunt}
      volumes:
        - name: hunt
          emptyDir: {sizeLimit: 4Gi}
