// After a 421, Node's fetch repeats a request and hides that response. A gateway may have passed the
// first request on, so the second response alone does not prove that nothing was made.
//
// It does not repeat a body that is a stream, so Node's own fetch gets one. A wrapper or a user's
// fetch expects a string. For these, the client counts the 421s on a diagnostics channel of Node.

interface Message {
  request: { method: string };
  response: { statusCode: number };
}

interface Channels {
  subscribe(name: string, take: (message: Message) => void): void;
}

/** The responses with the status 421 that any POST request of this process has got. */
let misdirectedCount = 0;
let subscription: Promise<void> | undefined;

async function subscribe(): Promise<void> {
  const { process } = globalThis as { process?: { versions?: { undici?: string } } };
  if (!process?.versions?.undici) return;
  // The name is a variable, so that bundlers for browsers do not look for the module.
  const name = "node:diagnostics_channel";
  const channels: Channels = await import(/* webpackIgnore: true */ /* @vite-ignore */ name);
  channels.subscribe("undici:request:headers", ({ request, response }) => {
    if (response.statusCode === 421 && request.method === "POST") misdirectedCount += 1;
  });
}

/** A version of Node whose fetch is not recognized here is treated like a wrapper, which is safe. */
export const isNodeFetch = (send: typeof fetch): boolean =>
  typeof send === "function" &&
  Function.prototype.toString.call(send).includes("require('internal/deps/undici/undici')");

function streamed(options: RequestInit = {}): RequestInit {
  const bytes = new TextEncoder().encode(String(options.body));
  const body = new ReadableStream({
    start(stream) {
      stream.enqueue(bytes);
      stream.close();
    },
  });
  const headers = { ...options.headers, "Content-Length": String(bytes.length) };
  return { ...options, headers, body, duplex: "half", credentials: "omit" } as RequestInit;
}

export interface GuardedFetch {
  send: typeof fetch;
  /** The hidden response may be that of another request, which only costs one more try. */
  hasHiddenResponse(): boolean;
}

/** Prepares one request with a body. */
export async function guarded(send: typeof fetch): Promise<GuardedFetch> {
  if (isNodeFetch(send)) {
    return { send: (url, options) => send(url, streamed(options)), hasHiddenResponse: () => false };
  }
  subscription ??= subscribe().catch(() => undefined);
  await subscription;
  let explainedCount = misdirectedCount;
  return {
    async send(url, options) {
      const answer = await send(url, options);
      if (answer.status === 421) explainedCount += 1;
      return answer;
    },
    hasHiddenResponse: () => misdirectedCount > explainedCount,
  };
}
