# SPDX-License-Identifier: Apache-2.0
# docs/operate/kubernetes.md explains this chart.

# Required: the image that Containerfile builds, or one of your own on top of it, as in "example.com/leat:1".
image: ""
imagePullPolicy: IfNotPresent
# The names of Secrets.
imagePullSecrets: []

job:
  # The job's file in /etc/leat. The name of a job in SQL ends with .sql.
  name: topology.json
  # The text of that file: --set-file job.text=FILE. If it is empty, the file comes from the image.
  text: ""
  # Further files in /etc/leat, by name: operators in Python, schemas or certificates.
  files: {}
  # The same in base64, for compiled plugins. All files together may have 1 MiB.
  binaryFiles: {}
  # Other values for keys of the job's file, by their path, as `topology run --set` takes them.
  set: {}

# Environment variables, by name. The job's file reads them as ${NAME}.
env: {}
# The names of Secrets. The job's file reads a key of one as {"file": "/etc/leat-secrets/NAME/KEY"}.
secrets: []
# The names of Secrets whose keys become environment variables, for {"env": "KEY"}.
envSecrets: []
# Set it to false if a text in `job` or `env` only looks like a password, as in a comparison of SQL.
refusePasswords: true

# The number of instances. With autoscaling it has no effect.
replicas: 2

# Each instance has a volume for its state. Kubernetes does not let an upgrade change these two values.
volume:
  size: 10Gi
  # If it is empty, the cluster's default applies.
  storageClass: ""

# The memory that the process leaves free caches its stores.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

http:
  port: 8080
  # Set it if the job has `http_tls`, so that the probes and Prometheus use HTTPS.
  tls: false

# The instances are spread evenly over the values of these labels of nodes.
spread:
  keys: [kubernetes.io/hostname]
  # If it is true, a pod waits rather than break that rule.
  required: false

# How many instances the drain of a node may stop at once.
maxUnavailable: 1
terminationGracePeriodSeconds: 60

# The name of an existing ServiceAccount. If it is empty, the namespace's default applies.
serviceAccount: ""
podAnnotations: {}
nodeSelector: {}
tolerations: []

monitoring:
  # Gives the pods the annotations prometheus.io/scrape, port and scheme.
  annotations: true
  # These two need the Prometheus Operator. The alerts cover all jobs, so switch them on in one release only.
  podMonitor: false
  alerts: false
  # The labels by which your Prometheus selects these two objects.
  labels: {}
  # How the PodMonitor checks the certificate of `http_tls`.
  tlsConfig: {}

# Runs `topology export --live` on a schedule.
backup:
  enabled: false
  schedule: "0 3 * * *"
  # Required: the name of an existing PersistentVolumeClaim, which thus outlives the release.
  claim: ""
  # How many backups are kept.
  keep: 7

# Scales by the share of their time that the workers spend in operators. It needs the Prometheus Adapter.
autoscaling:
  enabled: false
  minReplicas: 2
  maxReplicas: 4
  busyPercent: 50
