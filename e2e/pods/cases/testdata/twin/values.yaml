program: nginx
replicas: 2
# The readiness probe: `route` asks what clients ask, `health` asks a port that never changes, and `none` omits it.
probe: health
# Whether a rolling update adds a pod before it removes one.
surge: true
# A label that the pods' node must have, if any.
nodeLabel: ""
tag: "1"
port: 8080
# Three separate lines of the file, which make up the answer.
value: value-0
fix: unfixed
switch: open
typo: false
# The test computes this annotation, so that one installation can change its file with and without it.
checksum: none
# Whether the ConfigMap has a second key, which adds to the answer.
extra: false
# Whether a Job reads the file after an upgrade.
hook: false
# Whether the ConfigMap has the label helm.sh/chart.
chartLabel: true
