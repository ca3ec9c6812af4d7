# With a rollback journal, SQLite commits by removing the journal. At synchronous=FULL it does not
# sync that removal, so a power loss can bring the journal back, which undoes the transaction.
start: attack-embedded -listen {client} -store sqlite-full # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
faults: [power-loss]
for: 15s
