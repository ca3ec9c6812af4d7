# Badger refuses to open if a crash has left an empty .mem or .vlog file, as one does between the
# truncation of such a file and its removal. No setting avoids that.
start: attack-embedded -listen {client} -store badger # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
faults: [kill]
for: 30s
