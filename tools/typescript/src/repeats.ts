// A fetch may repeat a request by itself, and show only the last response. Those of Deno and Bun do
// that after a cut connection, and that of Node after a 421, unless the body is a stream.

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

/** A fetch that sends a body only once, or nothing if that is not known of this one. */
export const sendingOnce = (send: typeof fetch): typeof fetch | undefined =>
  isNodeFetch(send) ? (url, options) => send(url, streamed(options)) : undefined;
