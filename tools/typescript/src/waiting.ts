// Waits that a signal ends.

import { Unavailable } from "./errors.js";

/** Node warns of more than ten listeners, so the calls that share a signal share one. */
const waiting = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `end` at an abort. Returns the function that forgets it. */
export function onAbort(signal: AbortSignal | undefined, end: () => void): () => void {
  const ends = (signal && waiting.get(signal)) ?? new Set();
  if (signal && !waiting.has(signal)) {
    waiting.set(signal, ends);
    signal.addEventListener("abort", () => {
      for (const one of ends) one();
    });
  }
  ends.add(end);
  return () => ends.delete(end);
}

export const abortOf = (signal: AbortSignal | undefined): Unavailable =>
  new Unavailable("the call was aborted", { cause: signal?.reason });

export function requireLive(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw abortOf(signal);
}

/** Waits for a time, or until the signal, or until `work` ends. Returns its value if it has. */
export function pause<T>(
  milliseconds: number,
  signal?: AbortSignal,
  work?: Promise<T>,
): Promise<T | undefined> {
  let [timer, forget]: [ReturnType<typeof setTimeout>?, (() => void)?] = [];
  return new Promise<T | undefined>((resolve, reject) => {
    const end = (): void => resolve(undefined);
    timer = setTimeout(end, signal?.aborted ? 0 : Math.max(milliseconds, 0));
    forget = onAbort(signal, end);
    work?.then(resolve, reject);
  }).finally(() => {
    clearTimeout(timer);
    forget?.();
  });
}
