// Drives the TypeScript client for test_clients.py, which describes the lines.

import { createInterface } from "node:readline";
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
const client = new s.Client(urls, { timeoutMs: 1000 * seconds });
let events;

async function answer([command, ...words]) {
  if (command === "send") {
    const payments = words.map((one) => {
      const [id, sender, amount, length] = one.split(",");
      return s
        .payment({ sender, receiver: "shop", amount, reference: "x".repeat(length) })
        .withId(id);
    });
    return (await client.sendAll(payments)).map(word);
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
