// Reads from any node: single answers, pages and the feed.

import * as answers from "./answers.js";
import { Refused } from "./errors.js";
import type { CallOptions, Nodes } from "./nodes.js";
import { plain } from "./options.js";
import type { Reply } from "./transport.js";
import { requireLive } from "./waiting.js";

/** Parameters, and the options of the call. `metadata` becomes one parameter for each pair. */
export type Query = CallOptions & { metadata?: answers.Metadata } & Record<string, unknown>;

/** How long a node waits for an event. A node that hangs is left a little later. */
const waitSeconds = 5;
export const pageCount = 1000;

/** Text as one part of a path. */
export function segment(text: string): string {
  // fetch resolves these, however they are escaped.
  if (typeof text !== "string" || /^\.{0,2}$/.test(text))
    throw new TypeError(`no URL can name "${text}"`);
  return encodeURIComponent(text);
}

function target(path: string, { signal: _, metadata = {}, ...query }: Query): string {
  const own = Object.entries(plain(metadata)).map(([key, value]) => [`metadata.${key}`, value]);
  // Without the pair, a search would find more than was asked for.
  if (own.some(([, value]) => typeof value !== "string")) {
    throw new TypeError("the values of metadata are strings");
  }
  for (const [name, value] of Object.entries(query)) {
    if (value === null) throw new TypeError(`${name} is null; leave it out instead`);
    if (["key", "timeoutMs", "fetch"].includes(name)) {
      throw new TypeError(`${name} is an option of new Client(), and not of a call`);
    }
  }
  const pairs = [...Object.entries(query), ...own]
    .filter(([, value]) => value !== undefined && !(Array.isArray(value) && !value.length))
    .map((pair) => pair.map((part) => (part instanceof Date ? part.toISOString() : String(part))))
    .map((pair) => pair.map(encodeURIComponent).join("="));
  return pairs.length ? path + (path.includes("?") ? "&" : "?") + pairs.join("&") : path;
}

/** An answer that `read` does not understand counts as none. */
export async function ask<T>(
  nodes: Nodes,
  path: string,
  query: Query,
  read: answers.Reader<T>,
): Promise<T> {
  const request = { path: target(path, query) };
  const values: T[] = [];
  function isFinal(reply: Reply): boolean {
    try {
      if (reply.status === 200) values.push(read(reply.body));
    } catch {
      reply.cause = "the response does not match the request";
    }
    return values.length > 0;
  }
  const [waitMs, refusesOthers] = [1000 * Number(query.wait ?? 0), path === "/v1/events"];
  await nodes.ask({ request: () => request, isFinal, waitMs, refusesOthers, signal: query.signal });
  return values[0];
}

/** Without a currency, an account that has only one is taken in that, and `query` gets it. */
export async function get<T>(
  nodes: Nodes,
  path: string,
  query: Query,
  read: answers.Reader<T>,
): Promise<T> {
  try {
    return await ask(nodes, path, query, read);
  } catch (error) {
    if (!(error instanceof Refused) || query.currency) throw error;
    const { currencies, error: message } = error.fields;
    if (!Array.isArray(currencies) || !currencies.length) throw error;
    if (currencies.length > 1)
      throw new Refused(404, "currency_ambiguous", String(message), error.fields);
    query.currency = currencies[0];
    return ask(nodes, path, query, read);
  }
}

/** Null instead of a refusal with this code. */
export function orNull<T>(absence: string, found: Promise<T>): Promise<T | null> {
  return found.catch((error: unknown) => {
    if (error instanceof Refused && error.code === absence) return null;
    throw error;
  });
}

export function cursorOf(page: unknown): string | undefined {
  const cursor = answers.object(page).next_cursor;
  return cursor === null ? undefined : answers.text(cursor);
}

function* whileLive<T>(items: T[], signal?: AbortSignal): Generator<T, void, undefined> {
  for (const item of items) {
    requireLive(signal);
    yield item;
  }
}

export async function* pages<T>(
  nodes: Nodes,
  path: string,
  given: Query,
  read: answers.Reader<T>,
): AsyncGenerator<T, void, undefined> {
  const query: Query = { ...given, limit: pageCount };
  const name = path.slice(path.lastIndexOf("/") + 1).split("?")[0];
  do {
    const page = await get(nodes, path, query, (body) => ({
      items: answers.list(read)(answers.object(body)[name]),
      cursor: cursorOf(body),
    }));
    yield* whileLive(page.items, query.signal);
    query.cursor = page.cursor;
  } while (query.cursor);
}

type Rights = Record<string, string[] | undefined>;

/** A page of the feed. */
function feedPage(value: unknown) {
  const body = answers.object(value);
  const next = answers.count(body.next);
  const positions = answers.list(answers.text)(body.positions);
  const events = answers
    .list(answers.event)(body.events)
    .map((event, place) => ({ ...event, position: answers.text(positions[place]) }));
  return {
    events,
    next,
    position: answers.text(body.position),
    rights: answers.object(body.rights) as Rights,
  };
}

function covers(now: Rights, before: Rights): boolean {
  return Object.entries(before).every(([kind, prefixes = []]) =>
    prefixes.every((prefix) => now[kind]?.some((own) => prefix.startsWith(own))),
  );
}

export async function* feed(
  nodes: Nodes,
  after: string,
  follows: boolean,
  query: Query,
): AsyncGenerator<answers.FeedEvent, void, undefined> {
  let [end, position, rights] = [Number.POSITIVE_INFINITY, after, {} as Rights];
  // A request for the end that is sent again would pass what happens meanwhile.
  if (!follows || position === "end") {
    const last = await ask(nodes, "/v1/events", { ...query, after: "end" }, feedPage);
    if (!follows) end = last.next;
    if (position === "end") position = last.position;
  }
  const wait = follows ? waitSeconds : 0;
  while (true) {
    const page = await ask(nodes, "/v1/events", { ...query, after: position, wait }, feedPage);
    if (!covers(page.rights, rights)) {
      const message = "The client's permissions were reduced, so it would miss events or entries";
      throw new Refused(403, "rights_changed", message);
    }
    const events = page.events.filter((event) => event.sequence <= end);
    yield* whileLive(events, query.signal);
    if (page.next >= end) return;
    [position, rights] = [page.position, page.rights];
  }
}
