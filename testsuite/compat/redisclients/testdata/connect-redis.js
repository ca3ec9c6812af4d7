// @ts-check
// Keeps thousands of sessions with connect-redis, and reads and clears them through other nodes.

const assert = require("node:assert/strict");
const { RedisStore } = require("connect-redis");
const { nodeRedisClients, main } = require("./clients.js");

const day = 86_400;

/**
 * Returns a session that expires after some days.
 * @param {string} user
 * @param {number} days
 */
function session(user, days) {
  const age = days * day * 1000;
  return { user, cookie: { originalMaxAge: age, expires: new Date(Date.now() + age) } };
}

main(async () => {
  const clients = await nodeRedisClients(3);
  const stores = clients.map((client) => new RedisStore({ client, prefix: "myapp:" }));
  await clients[0].set("myapp-other", "kept");
  const ids = Array.from({ length: 3000 }, (_, i) => `id${i}`).sort();
  await Promise.all(ids.map((id, i) => stores[i % stores.length].set(id, session(`user of ${id}`, 1))));

  assert.equal((await stores[1].get("id0")).user, "user of id0");
  assert.equal(await stores[1].get("none"), null);
  assert.ok(Math.abs((await clients[2].ttl("myapp:id0")) - day) < 3600);
  await stores[1].touch("id0", session("", 2));
  assert.ok(Math.abs((await clients[2].ttl("myapp:id0")) - 2 * day) < 3600);

  assert.equal(await stores[0].length(), ids.length);
  assert.deepEqual((await stores[1].ids()).sort(), ids);
  /** @type {{id: string, user: string}[]} */
  const all = await stores[2].all();
  assert.deepEqual(new Map(all.map((s) => [s.id, s.user])), new Map(ids.map((id) => [id, `user of ${id}`])));

  await stores[0].destroy("id0");
  assert.equal(await stores[1].get("id0"), null);
  await stores[1].clear();
  assert.equal(await stores[2].length(), 0);
  assert.equal(await clients[0].get("myapp-other"), "kept");
});
