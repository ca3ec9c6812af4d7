# After the sync of a meta page has failed, bbolt reuses pages that the last durable commit still
# needs. A power loss then leaves a damaged database.
start: attack-embedded -listen {client} -store bbolt # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
faults: [sync-error]
for: 30s
ready: 20s
