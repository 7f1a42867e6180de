// A sandbox for a test: an empty ledger, with a clock that the test can move.

import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { env } from "node:process";
import { Client } from "./client.js";

/** How long a test waits for other tests that use the same running sandbox. */
const turnMs = 600_000;
const installation =
  "Install it with tools/install.sh of syncpay or from its packages, " +
  "or run a sandbox in a container and set SYNCPAY_SANDBOX_URL.";

export interface SandboxOptions {
  /** The initial time. A text without a time zone is in UTC. */
  time?: Date | string;
  /** Whether accounts must be opened, and overdrafts are rejected. The default is true. */
  strict?: boolean;
  /** Settings of the node, such as `payment.amount_max`. */
  settings?: Record<string, string | number | boolean>;
  /** A running sandbox to reset and use. The default is SYNCPAY_SANDBOX_URL. */
  url?: string;
}

export interface Sandbox {
  readonly url: string;
  readonly client: Client;
  /** The API key for moving the time, if the sandbox requires authentication. */
  key?: string;
  /** Moves the time forward, and returns the new time once all holds that are due have expired. */
  advance(seconds: number): Promise<Date>;
  /** The same, with the new time. */
  advanceTo(time: Date | string): Promise<Date>;
  /** Removes the sandbox, or leaves a running one to the next test. */
  stop(): Promise<void>;
}

type Running = Pick<Sandbox, "url" | "stop">;

/** Runs `syncpay sandbox` from PATH, or resets a running sandbox. */
export async function startSandbox(options: SandboxOptions = {}): Promise<Sandbox> {
  const given = (options.url ?? env.SYNCPAY_SANDBOX_URL)?.replace(/\/+$/, "");
  const { url, stop } = await (given ? borrow(given, options) : run(options));
  const move = async (body: object) => new Date((await post(url, "clock", body, sandbox.key)).time);
  let stopped: Promise<void> | undefined;
  const sandbox: Sandbox = {
    url,
    client: new Client(url),
    advance: (seconds) => move({ advance_seconds: seconds }),
    advanceTo: (time) => move({ time }),
    stop: () => (stopped ??= stop()),
  };
  return sandbox;
}

async function run({ time, strict = true, settings = {} }: SandboxOptions): Promise<Running> {
  const words = ["sandbox", "--port=0", strict ? "--strict" : "--no-strict"];
  if (time) words.push(`--time=${typeof time === "string" ? time : time.toISOString()}`);
  for (const [name, value] of Object.entries(settings)) words.push(`--set=${name}=${value}`);
  const child = spawn("syncpay", words, { stdio: ["ignore", "pipe", "pipe"] });
  const ended = new Promise((resolve) => child.on("exit", resolve));
  let log = "";
  child.stderr.on("data", (text) => {
    log = `${log}${text}`.slice(-2000);
  });
  const url = await new Promise<string>((resolve, reject) => {
    child.stdout.on("data", (line) => resolve(`${line}`.trim()));
    child.on("error", (cause) =>
      reject(new Error(`Cannot run syncpay. ${installation}`, { cause })),
    );
    child.on("close", () => reject(new Error(`The sandbox did not start:\n${log}`)));
  });
  // A test that forgets to stop its sandbox can still end, and the sandbox then ends too.
  for (const handle of [child, child.stdout, child.stderr]) handle.unref();
  const stop = async () => {
    child.ref();
    child.kill();
    await ended;
  };
  return { url, stop };
}

async function borrow(url: string, options: SandboxOptions): Promise<Running> {
  if (Object.keys(options.settings ?? {}).length > 0) {
    throw new TypeError("A running sandbox keeps its settings: pass them to syncpay sandbox");
  }
  const stop = await awaitTurn(url);
  try {
    await post(url, "reset", { time: options.time, strict: options.strict ?? true });
  } catch (error) {
    await stop();
    throw error;
  }
  return { url, stop };
}

/**
 * Waits until no other test on this machine uses the sandbox. The lock is the UDP port with the
 * sandbox's port number, as in the other clients. The kernel releases it if the process is killed.
 */
async function awaitTurn(url: string): Promise<() => Promise<void>> {
  const port = Math.max(Number(new URL(url).port), 1024);
  for (const start = performance.now(); ; ) {
    const lock = createSocket("udp4");
    try {
      const listening = once(lock, "listening");
      lock.bind({ port, address: "127.0.0.1", exclusive: true });
      await listening;
      lock.unref();
      return async () => void lock.close();
    } catch (cause) {
      lock.close();
      if (performance.now() - start > turnMs) throw new Error(`Cannot lock ${url}`, { cause });
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

async function post(
  url: string,
  route: string,
  body: object,
  key?: string,
): Promise<{ time: string }> {
  const response = await fetch(`${url}/v1/sandbox/${route}`, {
    method: "POST",
    headers: {
      "Content-Type": "application/json",
      ...(key ? { Authorization: `Bearer ${key}` } : {}),
    },
    body: JSON.stringify(body),
  }).catch((cause) => {
    throw new Error(`The sandbox at ${url} does not respond`, { cause });
  });
  const text = await response.text();
  if (response.status === 404) throw new Error(`${url} is not a sandbox`);
  if (!response.ok) throw new Error(`The sandbox has refused the request: ${text}`);
  return JSON.parse(text);
}
