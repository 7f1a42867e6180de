// Concurrent callers in JavaScript. callers.py describes the arguments after LIBRARY, and the output.

import { Client, payment } from "./client/index.js";

const [kind, callers, seconds, ...urls] = process.argv.slice(2);
const client = new Client(urls);
const below = (limit) => Math.floor(Math.random() * limit);

function call() {
  const one = below(1000);
  const sender = `customers/${one}/wallet`;
  if (kind === "balance") return client.account(sender, { currency: "USD" });
  const receiver = `customers/${(one + 1 + below(999)) % 1000}/wallet`;
  const reference = "Order 2026-10000000";
  return client.send(payment({ sender, receiver, amount: "1.50", reference }));
}

async function period(milliseconds) {
  const microseconds = [];
  const began = performance.now();
  const before = process.cpuUsage();
  async function repeat() {
    for (let start = began; start < began + milliseconds; start = performance.now()) {
      if (!(await call())) throw new Error("an account is missing");
      microseconds.push(Math.round(1000 * (performance.now() - start)));
    }
  }
  await Promise.all(Array.from({ length: Number(callers) }, repeat));
  const { user, system } = process.cpuUsage(before);
  return { microseconds, seconds: (performance.now() - began) / 1000, used: (user + system) / 1e6 };
}

await period(250 * seconds);
console.log(JSON.stringify(await period(1000 * seconds)));
