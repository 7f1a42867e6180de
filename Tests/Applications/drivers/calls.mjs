// Every call of the TypeScript client, on a new node. test_languages.py runs it.

import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import test from "node:test";
import * as s from "syncpay";

const client = new s.Client(process.env.NODE_URL);
const [ann, currency] = ["wallets/ann é+%", "EUR"];
const pay = (fields) =>
  s.payment({ sender: ann, receiver: "shop", amount: 1, currency, ...fields });

async function all(items) {
  const found = [];
  for await (const item of items) found.push(item);
  return found;
}

test("amounts stay exact, and floats are refused", () => {
  for (const amount of [Number.NaN, Infinity, 0.1, 2 ** 53, "NaN", "1e3", "", null, true]) {
    assert.throws(() => pay({ amount }), TypeError);
    assert.throws(() => s.refund({ payment: "p", amount }), TypeError);
  }
  assert.throws(() => s.capture({ hold: "h", member: Number.NaN }), TypeError);
  for (const id of [undefined, null, " "]) assert.throws(() => pay().withId(id), TypeError);
  assert.throws(() => pay({ transaction_id: "ignored" }), TypeError);
  assert.equal(s.toMinorUnits("-1234.000000000000000001", 18), -1234000000000000000001n);
  assert.equal(s.fromMinorUnits(-5, 2), "-0.05");
  assert.throws(() => s.toMinorUnits("0.001", 2), RangeError);
  const shares = [
    ["a", 1],
    ["b", "1.0"],
    ["c", 4n],
  ];
  const parts = s.split({ sender: "x", shares, amount: "0.10", decimals: 2 });
  assert.deepEqual(
    parts.map((part) => part.fields.amount),
    ["0.02", "0.02", "0.06"],
  );
  assert.throws(
    () => new s.Client("http://me:hunter2@host"),
    (error) => !/hunter2/.test(error),
  );
});

test("every type is applied, and every read gives it back", async () => {
  const outcomes = await client.sendAll([
    s.openAccount({ account: ann, currency, floor: 0, ceiling: "500", metadata: { tier: "a b" } }),
    s.defineCurrency({ currency: "WEI", decimals: 18 }),
    pay({ sender: "bank", receiver: ann, amount: 100n, value_date: "2020-01-02" }).withId("top-up"),
    s
      .hold({ sender: ann, receiver: "shop", amount: "40", currency, timeout_seconds: 900 })
      .withId("h"),
    s.capture({ hold: "h", amount: "5.50", final: false, reference: "a+b" }).withId("c"),
    s.refund({ payment: "c", amount: 1 }),
    s.group([s.check({ account: ann, currency, balance_min: 1 }), pay()]),
    s.changeAccount({ account: ann, currency, ceiling: null }),
    s.closePeriod({ through: "2020-01-31" }),
    pay({ sender: "bank", receiver: "chain", currency: "WEI", amount: "9.000000000000000001" }),
  ]);
  assert.deepEqual(
    outcomes.map((outcome) => outcome.code),
    Array(10).fill("applied"),
  );
  const account = await client.account(ann);
  assert.deepEqual([account.balance, account.available, account.ceiling], ["94.50", "60.00", null]);
  assert.equal((await client.account("chain")).balance, "9.000000000000000001");
  assert.equal((await client.hold("h")).remaining, "34.50");
  assert.equal((await all(client.holds({ account: ann, currency }))).length, 1);
  assert.equal((await client.send(s.adjustHold({ hold: "h", amount: 45 }))).amount, "45.00");
  assert.equal((await client.dryRun(pay({ amount: 999, force: true }))).code, "applied");
  assert.deepEqual(await all(client.operations({ force: true })), []);
  assert.equal((await client.send(s.voidHold({ hold: "h" }))).type, "void");
  assert.equal(await client.hold("none"), null);
  assert.equal((await client.dryRun(pay({ amount: 999 }))).code, "insufficient_funds");
  await assert.rejects(client.send(pay({ amount: 999 }).withId("no")), s.Rejected);
  await assert.rejects(client.dryRun(pay({ receiver: ann })), s.Refused);
  assert.equal((await client.sumsAfter(ann, outcomes[2].sequence)).balance, "100.00");
  assert.equal((await client.balanceAt(ann, new Date(0))).least, "0.00");
  assert.equal(await client.balanceOn(ann, "2020-01-02"), "100.00");
  const days = { from: "2020-01-01", to: "2020-02-01", dates: "value" };
  assert.equal((await client.statement(ann, days)).closing.balance, "100.00");
  const books = await client.trialBalance({ from: "2020-01-01", through: "2020-01-31", currency });
  assert.deepEqual([books.final, books.rows.length], [true, 2]);
  assert.equal(await client.closedThrough(), "2020-01-31");
  assert.equal((await client.totals({ prefix: "wallets/" }))[0].balance, "94.50");
  assert.equal((await all(client.branches())).at(-1).name, "wallets/");
  assert.ok((await client.currencies()).some((one) => one.currency === "WEI"));
  assert.equal((await all(client.accounts({ metadata: { tier: "a b" } })))[0].account, ann);
  const found = await all(client.operations({ reference: "a+b", type: ["capture", "void"] }));
  assert.deepEqual(
    found.map((event) => event.transaction_id),
    ["c"],
  );
  assert.equal((await client.get("/v1/periods")).zone, "UTC");
});

test("lists go in several requests, and come in several pages", async () => {
  const payments = Array.from({ length: 1001 }, () => pay({ sender: "bank", receiver: "many" }));
  const outcomes = await client.sendAll(payments, { entries: false });
  const ids = payments.map((payment) => payment.id);
  assert.deepEqual(
    outcomes.map((outcome) => outcome.transaction_id),
    ids,
  );
  assert.deepEqual(
    (await all(client.entries("many"))).map((entry) => entry.transaction_id),
    ids,
  );
  assert.equal((await client.receipt(ids[0], await client.trustPolicy())).outcome, "applied");
});

test("a receipt proves its outcome, and no changed one does", async () => {
  const policy = await client.trustPolicy();
  const receipt = await client.receipt("c", policy);
  assert.deepEqual(receipt.steps, [`capture of 5.50 EUR from ${ann} to shop`]);
  const rejection = await client.receipt("no", policy, { anyOutcome: true });
  assert.equal(rejection.outcome, "insufficient_funds");
  const hidden = rejection.text.replace(/— syncpay\/outcome .*\n/, "");
  for (const text of [rejection.text, hidden, receipt.text.replace("index ", "index 1"), ""]) {
    await assert.rejects(s.verifyReceipt(text, policy), s.Unproven);
  }
});

test("an abort says whether the operation was sent", async () => {
  await assert.rejects(client.send(pay(), { signal: AbortSignal.abort() }), s.Unavailable);
  const ending = new AbortController();
  const aborting = new s.Client(process.env.NODE_URL, {
    fetch(url, options) {
      if (options.method === "POST") ending.abort();
      return fetch(url, options);
    },
  });
  for (const kind of [s.InDoubt, s.Unavailable]) {
    await assert.rejects(
      aborting.send(pay(), { signal: ending.signal }),
      (error) => error instanceof kind && error.cause === ending.signal.reason,
    );
  }
  const events = client.events({ after: "end", signal: AbortSignal.timeout(50) });
  await assert.rejects(events.next(), s.Unavailable);
});

test("what JSON or a URL would lose is refused", async () => {
  const dropping = s.group([pay({}).withId("leg")]);
  await assert.rejects(client.send(dropping), /withId/);
  assert.throws(() => s.Operation.stringify(dropping), /withId/);
  assert.match(s.Operation.stringify(dropping.withId("order")), /"order"/);
  const metadata = new Map([["order", "17"]]);
  assert.throws(() => pay({ metadata }), TypeError);
  for (const search of [{ metadata }, { account: null }, { key: "secret" }]) {
    await assert.rejects(client.operations(search).next(), TypeError);
  }
  const stored = JSON.parse(JSON.stringify(s.refund({ payment: "c", amount: "0.01" })));
  for (const amount of [Number.NaN, null]) {
    await assert.rejects(
      client.send({ ...stored, fields: { ...stored.fields, amount } }),
      TypeError,
    );
  }
  assert.equal((await client.send(stored)).payment, "c");
  assert.equal((await client.get("/v1/accounts?prefix=sh", { limit: 1 })).accounts.length, 1);
});

test("no wait outlasts its call, and no empty text is taken", async () => {
  const key = () => new Promise(() => {});
  const keyless = new s.Client(process.env.NODE_URL, { key, timeoutMs: 50 });
  await assert.rejects(keyless.send(pay()), s.Unavailable);
  const stuck = new s.Client(process.env.NODE_URL, { fetch: key, timeoutMs: 50 });
  await assert.rejects(stuck.send(pay()), s.Unavailable);
  const ending = new AbortController();
  const { signal } = ending;
  const lists = [client.events({ signal }), client.accounts({ signal })];
  await Promise.all(lists.map((list) => list.next()));
  assert.equal(getEventListeners(signal, "abort").length, 1);
  ending.abort();
  for (const list of lists) await assert.rejects(list.next(), s.Unavailable);
  const seen = new Set();
  const emptyOnce = new s.Client(process.env.NODE_URL, {
    fetch: (url, options) =>
      seen.size < seen.add(url).size ? Promise.resolve(new Response("")) : fetch(url, options),
  });
  assert.equal((await emptyOnce.receipt("c", await emptyOnce.trustPolicy())).outcome, "applied");
});

test("getters, inherited fields and proxies are read", async () => {
  const hidden = (fields) => {
    const getters = Object.entries(fields).map(([name, value]) => [name, { get: () => value }]);
    return Object.create(Object.defineProperties({}, Object.fromEntries(getters)));
  };
  const fields = { type: "refund", payment: "p", amount: "1.50", member: 0 };
  const proxy = new Proxy({}, { get: (_, name) => fields[name] });
  for (const given of [hidden(fields), Object.create(fields), proxy]) {
    assert.deepEqual(s.refund(given).fields, fields);
    assert.deepEqual(new s.Operation(given, "id").fields, fields);
  }
  const group = s.group([pay()], hidden({ metadata: hidden({ order: "17" }) }));
  assert.deepEqual(group.fields.metadata, { order: "17" });
  assert.deepEqual(s.refund(hidden({ ...fields, label: "own" })).fields, fields);
  assert.throws(() => s.refund(hidden({ payment: "p", ammount: 1 })), TypeError);
  assert.throws(() => s.capture({ hold: "h", final: () => false }), TypeError);
  assert.equal(await client.account(ann, hidden({ currency: "CHF" })), null);
});

test("an option that would be ignored is refused", async () => {
  const payment = pay();
  for (const options of [{ idempotencyKey: "k" }, { dry_run: true }, "k", AbortSignal.abort()]) {
    await assert.rejects(client.send(payment, options), TypeError);
    await assert.rejects(client.sendAll([payment], options), TypeError);
    await assert.rejects(client.dryRun(payment, options), TypeError);
    assert.throws(() => new s.Client(process.env.NODE_URL, options), TypeError);
  }
  await assert.rejects(client.send({ ...payment, dry_run: true }), TypeError);
  assert.equal(await client.operation(payment.id), null);
  assert.throws(() => s.refund({ payment: "p" }, { idempotencyKey: "k" }), TypeError);
  assert.equal([{ payment: "p" }].map(s.refund).length, 1);
  const mistyped = { sender: "a", shares: [["b", 1]], amount: 1, decimals: 2, curency: "EUR" };
  assert.throws(() => s.split(mistyped), TypeError);
});

test("require and import give the same classes", () => {
  const require = createRequire(import.meta.url);
  assert.match(require.resolve("syncpay"), /cjs/);
  assert.equal(require("syncpay").InDoubt, s.InDoubt);
});

test("a wrapped fetch gets a string, and a response that it hides leaves doubt", async () => {
  const listed = await (await fetch(`${process.env.NODE_URL}/v1/members`)).json();
  const members = JSON.stringify({ ...listed, members: [] });
  const responses = [
    [421, "Misdirected Request"],
    [401, '{"error":"revoked","code":"api_key_invalid","source":"syncpay"}'],
  ];
  const gateway = createServer((request, response) => {
    const next = () => (responses.length === 1 ? responses[0] : responses.shift());
    const [status, body] = request.method === "GET" ? [200, members] : next();
    request.resume().on("end", () => response.writeHead(status).end(body));
  });
  await once(gateway.listen(0, "127.0.0.1"), "listening");
  const [original, logged] = [globalThis.fetch, []];
  globalThis.fetch = (url, { method, headers, body }) => {
    if (body) logged.push(JSON.parse(body));
    return original(url, { method, headers, body });
  };
  try {
    assert.equal((await client.send(pay().withId("logged"))).code, "applied");
    assert.equal(logged[0][0].transaction_id, "logged");
    const behind = new s.Client(`http://127.0.0.1:${gateway.address().port}`, { timeoutMs: 1000 });
    await assert.rejects(behind.send(pay()), s.InDoubt);
    assert.equal(responses.length, 1);
  } finally {
    globalThis.fetch = original;
    gateway.close();
    gateway.closeAllConnections();
  }
});
