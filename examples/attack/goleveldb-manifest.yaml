# goleveldb 1.0.0 starts to use a new MANIFEST before it has synced it, and cannot open its database
# after a power loss. No setting avoids that.
start: attack-embedded -listen {client} -store goleveldb # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
faults: [power-loss]
for: 15s
