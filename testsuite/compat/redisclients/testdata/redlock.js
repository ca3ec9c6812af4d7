// @ts-check
// Acquires, extends and releases locks with redlock, through different nodes.

const assert = require("node:assert/strict");
const { default: Redlock, ExecutionError } = require("redlock");
const { ioredisClients, main } = require("./clients.js");

// Longer than the test, so that no lock expires because the machine is busy.
const day = 86_400_000;

main(async () => {
  const clients = ioredisClients(6);
  // A cluster is one Redis instance to redlock, so each Redlock gets one client.
  const redlocks = clients.map((client) => new Redlock([client], { retryCount: -1, retryDelay: 20, retryJitter: 10 }));
  const once = { retryCount: 0 };

  let lock = await redlocks[0].acquire(["a", "b"], day, once);
  await assert.rejects(redlocks[1].acquire(["c", "b"], day, once), ExecutionError);
  assert.equal(await clients[2].exists("a", "b", "c"), 2);
  lock = await lock.extend(2 * day);
  assert.ok((await clients[1].pttl("b")) > 1.5 * day);
  await lock.release();
  assert.equal(await clients[2].exists("a", "b"), 0);

  // A lock that has expired goes to the next client, and its former holder cannot release that one.
  const expired = await redlocks[0].acquire(["a"], 50);
  lock = await redlocks[1].acquire(["a"], day);
  await assert.rejects(redlocks[0].release(expired, once), ExecutionError);
  assert.equal(await clients[2].get("a"), lock.value);
  await lock.release();

  const times = 5;
  let holders = 0;
  await Promise.all(
    clients.map(async (client, i) => {
      for (let n = 0; n < times; n++) {
        await redlocks[i].using(["a", "b"], day, async () => {
          assert.equal(++holders, 1);
          await client.set("counter", Number(await client.get("counter")) + 1);
          holders--;
        });
      }
    }),
  );
  assert.equal(Number(await clients[0].get("counter")), clients.length * times);
});
