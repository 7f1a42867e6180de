// Drives the TypeScript client for test_clients.py, which describes the lines.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import * as s from "syncpay";

function word(value) {
  if (value instanceof s.Rejected || value instanceof s.Refused) {
    return `${value.name.toLowerCase()}:${value.code}`;
  }
  if (value instanceof s.InDoubt) return "in_doubt";
  if (value instanceof s.Unavailable) return "unavailable";
  if (value instanceof Error) throw value;
  return value.duplicate ? "again" : "applied";
}

const [seconds, ...urls] = process.argv.slice(2);
const key = process.env.KEY ?? "";
const has = (option) => (process.env.OPTIONS ?? "").split(" ").includes(option);
const nodeFetch = fetch;
const wrapper = (...given) => nodeFetch(...given);
const client = new s.Client(urls, {
  timeoutMs: 1000 * seconds,
  key: has("key-function") ? () => key : key,
  fetch: has("transport") ? wrapper : undefined,
  batching: has("on") || (has("off") ? false : undefined),
});
if (has("wrapped")) globalThis.fetch = wrapper;
let events;

function operation([id, sender, amount, length]) {
  if (sender === "-") return s.annotate({ operation: amount, metadata: { [id]: "x" } }).withId(id);
  return s.payment({ sender, receiver: "shop", amount, reference: "x".repeat(length) }).withId(id);
}

async function call(fields) {
  if (+fields[4]) await sleep(+fields[4]);
  const signal = +fields[5] ? AbortSignal.timeout(+fields[5]) : undefined;
  return client.send(operation(fields), { signal }).then(word, word);
}

async function answer([command, ...words]) {
  const items = words.map((one) => one.split(","));
  if (command === "send") return (await client.sendAll(items.map(operation))).map(word);
  if (command === "together") return Promise.all(items.map(call));
  if (command === "close") {
    return [process.getActiveResourcesInfo().filter((kind) => kind === "Timeout").length];
  }
  if (command === "hurry") {
    const payment = s.payment({ sender: "ann", receiver: "shop", amount: 1 });
    return [word(await client.send(payment, { signal: AbortSignal.timeout(1000) }))];
  }
  if (command === "movements") {
    const found = await client.movements(words[0], { from: words[1], through: words[2] });
    return [found.opening, found.movements.length, found.movements.at(-1).date, found.closing];
  }
  if (command === "account") {
    const account = await client.account(words[0]);
    return account ? [account.currency, account.balance] : ["none"];
  }
  if (command === "operation") return [(await client.operation(words[0]))?.code ?? "none"];
  if (command === "next") {
    const { value } = await events.next();
    return value ? [value.transaction_id, value.type, value.position] : ["end"];
  }
  events = client.events({ after: words[0], follow: command === "follow" });
  return [];
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log((await answer(line.split(" ")).catch((error) => [word(error)])).join(" "));
}
