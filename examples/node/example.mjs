// @ts-check
// A tour of Holdfast's gRPC service. Usage: node example.mjs [ADDRESS]
import { readFileSync } from "node:fs";
import grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";

// 64-bit integers are read as strings, because a number would round large versions.
const definition = loadSync("holdfast.proto", { longs: String, enums: String, defaults: true });
const service = /** @type {grpc.ServiceDefinition} */ (definition["holdfast.store.v1.Store"]);
const Store = grpc.makeClientConstructor(service, "Store");

// Connect with TLS and a token if CA_FILE and TOKEN are set.
const { CA_FILE, TOKEN } = process.env;
const credentials = CA_FILE ? grpc.credentials.createSsl(readFileSync(CA_FILE)) : grpc.credentials.createInsecure();
const store = new Store(process.argv[2] ?? "127.0.0.1:7001", credentials);
const metadata = grpc.Metadata.fromHttp2Headers(CA_FILE ? { authorization: `Bearer ${TOKEN}` } : {});

// Keys and values must be Buffers: the library would decode a string as base64.
const bytes = (/** @type {string} */ text) => Buffer.from(text);

/** @type {(method: string, request: object) => Promise<any>} */
const call = (method, request) =>
  new Promise((resolve, reject) => {
    /** @type {grpc.requestCallback<object>} */
    const done = (error, response) => (error ? reject(error) : resolve(response));
    store[method](request, metadata, done);
  });

/**
 * Reports whether a failed call has certainly changed nothing.
 * @param {grpc.ServiceError} error
 */
const notApplied = (error) => error.metadata.get("holdfast-outcome").includes("not-applied");

/**
 * Moves an amount between two keys, and starts over if the source changes meanwhile.
 * @param {Buffer} source
 * @param {Buffer} target
 * @param {number} amount
 */
async function transfer(source, target, amount) {
  for (;;) {
    const balance = await call("Get", { key: source });
    if (Number(balance.value.toString()) < amount) throw new Error("insufficient funds");
    const { succeeded } = await call("Txn", {
      conditions: [{ key: source, version: balance.version }],
      operations: [{ increment: { key: source, delta: -amount } }, { increment: { key: target, delta: amount } }],
    });
    if (succeeded) return;
  }
}

/**
 * Keeps a lease alive while work runs, and then revokes it.
 * @param {number} ttlMs
 * @param {(lease: string) => Promise<void>} work
 */
async function withLease(ttlMs, work) {
  const { lease } = await call("GrantLease", { ttlMs });
  // If the lease is lost, the lock's guard fails.
  const timer = setInterval(() => call("KeepAlive", { lease }).catch(console.error), ttlMs / 3);
  try {
    await work(lease);
  } finally {
    clearInterval(timer);
    await call("RevokeLease", { lease });
  }
}

await call("DeleteRange", { prefix: bytes("demo/") });

await call("Put", { key: bytes("demo/account/ann"), value: bytes("100") });
await transfer(bytes("demo/account/ann"), bytes("demo/account/bob"), 30);
for (const { key, value } of (await call("List", { prefix: bytes("demo/account/") })).entries) {
  console.log(`${key} ${value}`);
}

await call("Put", { key: bytes("demo/code"), value: bytes("secret"), ttlMs: 3_600_000 });
console.log(`expires: ${(await call("GetTTL", { key: bytes("demo/code") })).ttlMs !== "0"}`);
await call("Increment", { key: bytes("demo/code"), delta: 1 }).catch((error) => {
  console.log(grpc.status[error.code], notApplied(error) ? "not applied" : "outcome unknown");
});

await withLease(60_000, async (lease) => {
  const lock = await call("Lock", { name: "demo/report", lease, waitMs: 120_000 });
  if (!lock.acquired) throw new Error("another client still holds the lock");
  const write = { put: { key: bytes("demo/report"), value: bytes("done") } };
  const guarded = await call("Txn", { conditions: [lock.guard], operations: [write] });
  console.log(`written under the lock: ${guarded.succeeded}`);
});

const watch = store.Watch({ keys: [bytes("demo/report")], initialState: true }, metadata);
for await (const response of watch) {
  for (const { kind, key, value } of response.events) {
    if (kind === "PUT") console.log(`watched: ${key} ${value}`);
  }
  if (response.synced) break; // Keep reading to receive later changes.
}
watch.cancel();
store.close();
