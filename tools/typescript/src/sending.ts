// Sends lists of operations until each has a definite outcome.

import * as answers from "./answers.js";
import {
  endsDoubt,
  isOfContents,
  isTransient,
  leavesDoubt,
  mayDependOnContents,
} from "./classifier.js";
import { InDoubt, Refused, Rejected, SyncpayError } from "./errors.js";
import type { CallOptions, Nodes } from "./nodes.js";
import { Operation, refuseDroppedIds } from "./operations.js";
import { known, namesOf, optionHint, refuseMisplaced } from "./options.js";
import { problemOf, type Reply } from "./transport.js";

/** Most operations and bytes in one request. nginx takes 1 MiB by default. */
const listMax = { count: 1000, bytes: 1_000_000 };

export type Outcome = answers.LedgerEvent | SyncpayError;

/** An operation as it is sent. */
export interface Line {
  id: string;
  type: unknown;
  json: string;
  outcome?: Outcome;
  /** Whether a try may have recorded it. */
  isInDoubt?: boolean;
}

export function asLine(operation: Operation): Line {
  if (!operation.fields) throw new TypeError("make an operation with payment() or the like");
  refuseDroppedIds(operation);
  // It may have been stored as JSON, or changed.
  refuseMisplaced(namesOf(operation));
  const { id, fields } = new Operation(operation.fields, operation.id);
  return { id, type: fields.type, json: JSON.stringify({ ...fields, transaction_id: id }) };
}

export function request(lines: Line[], query: string): { path: string; body: string } {
  return { path: `/v1/operations${query}`, body: `[${lines.map((line) => line.json).join(",")}]` };
}

/** The answers about these operations; none unless all can be read, and are about these. */
function itemsAbout<T>(reply: Reply, lines: Line[], read: answers.Reader<T>): (T | Refused)[] {
  if (reply.status !== 200) return [];
  try {
    const items = answers.list(answers.object)(reply.body);
    if (items.length !== lines.length) throw new RangeError();
    return items.map((item, place) => {
      const { id, type } = lines[place];
      const isProblem = "http_status" in item;
      // A node does not repeat an id that it cannot read.
      const isUnnamed =
        (item.http_status === 400 && item.transaction_id === undefined) ||
        (isProblem && !/^[!-~]{1,100}$/.test(id));
      if (item.transaction_id !== id && !isUnnamed) throw new RangeError();
      return isProblem ? problemOf(answers.count(item.http_status), item) : read({ type, ...item });
    });
  } catch {
    reply.cause = "the response does not match the request";
    reply.mayHaveRecorded = true;
    return [];
  }
}

export function end(line: Line, error: SyncpayError): void {
  line.outcome ??= line.isInDoubt ? new InDoubt(line.id, error) : error;
}

/**
 * Notes what an attempt says about each of its operations. Returns false if one of them may be the
 * reason why others have no outcome.
 */
export function record(reply: Reply, lines: Line[], isBrief = false): boolean {
  const items = itemsAbout(reply, lines, isBrief ? answers.briefEvent : answers.event);
  for (const [place, line] of lines.entries()) {
    const said = reply.problem ?? items[place];
    const excludesCopies = said instanceof Refused && isOfContents(said);
    line.isInDoubt ||= reply.mayHaveRecorded || (reply.mayBeRepeat && !excludesCopies);
  }
  for (const [place, item] of items.entries()) {
    const line = lines[place];
    if (!(item instanceof Refused)) {
      line.outcome ??= item.code === "applied" ? item : new Rejected(item);
    } else if (isTransient(item)) {
      reply.cause = item.message;
      line.isInDoubt ||= leavesDoubt(item);
    } else if (endsDoubt(item)) {
      line.outcome ??= item;
    } else {
      // This says nothing of an earlier try.
      end(line, item);
    }
  }
  if (reply.status === 200 ? !items.length : mayDependOnContents(reply.httpStatus)) return false;
  // A node refuses all operations of a request if one needs a feature level that the log lacks.
  return ![reply.problem, ...items].some((one) => one?.code === "cluster_not_upgraded");
}

/** Gives each line its outcome. Returns the failure that later operations would meet too. */
export async function send(
  nodes: Nodes,
  lines: Line[],
  options: CallOptions & { entries?: boolean; deadline?: number },
): Promise<SyncpayError | undefined> {
  const { signal, deadline } = options;
  const isBrief = options.entries === false;
  const open = (): Line[] => lines.filter((line) => !line.outcome);
  function isFinal(reply: Reply): boolean {
    record(reply, open(), isBrief);
    return !open().length;
  }
  try {
    const query = isBrief ? "?entries=false" : "";
    await nodes.ask({ request: () => request(open(), query), isFinal, signal, deadline });
    return undefined;
  } catch (error) {
    if (!(error instanceof SyncpayError)) throw error;
    // One operation may spoil a list's JSON, and a node or a proxy may take shorter ones.
    const isOfList = error instanceof Refused && [400, 413].includes(error.status);
    let failure = isOfList ? undefined : error;
    const rest = open();
    const half = rest.length >> 1;
    for (const part of half ? [rest.slice(0, half), rest.slice(half)] : []) {
      failure ??= await send(nodes, part, options);
    }
    for (const line of rest) end(line, failure ?? error);
    return failure;
  }
}

export async function sendAll(
  nodes: Nodes,
  operations: Iterable<Operation>,
  given: CallOptions & { entries?: boolean },
): Promise<Outcome[]> {
  const options = known(given, ["signal", "entries"], optionHint);
  const lines = [...operations].map(asLine);
  const encoder = new TextEncoder();
  let failure: SyncpayError | undefined;
  for (let start = 0; start < lines.length && !failure; ) {
    let size = 0;
    const part = lines.slice(start, start + listMax.count).filter((line, place) => {
      size += encoder.encode(line.json).length + 1;
      return place === 0 || size <= listMax.bytes;
    });
    failure = await send(nodes, part, options);
    start += part.length;
  }
  // Later ones would fail in the same way, each after its own time.
  return lines.map((line) => (line.outcome ?? failure) as Outcome);
}

export async function dryRunAll(
  nodes: Nodes,
  operations: Iterable<Operation>,
  options: CallOptions,
): Promise<(answers.Trial | Refused)[]> {
  const { signal } = known(options, ["signal"], optionHint);
  const lines = [...operations].map(asLine);
  let trials: (answers.Trial | Refused)[] = [];
  function isFinal(reply: Reply): boolean {
    trials = itemsAbout(reply, lines, answers.trial);
    for (const trial of trials) {
      if (trial instanceof Refused && trial.status >= 500) reply.cause = trial.message;
    }
    return trials.length > 0 && !reply.cause;
  }
  if (lines.length)
    await nodes.ask({ request: () => request(lines, "?dry_run=true"), isFinal, signal });
  return trials;
}
