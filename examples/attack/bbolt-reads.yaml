# bbolt shows a commit to new read transactions before it has synced the meta page, so a power loss
# can take a value that a client has read.
start: attack-embedded -listen {client} -store bbolt # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: set
faults: [power-loss]
crash-first-start: false # A power loss can ruin a file that bbolt has just created.
for: 15s
