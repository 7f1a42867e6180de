// One try of a request.

import { type Fields, object, text } from "./answers.js";
import { isOfNode, isTransient, leavesDoubt } from "./classifier.js";
import { Refused } from "./errors.js";
import { sendingOnce } from "./repeats.js";
import { onAbort } from "./waiting.js";

export interface Reply {
  /** 0 without an answer of a node. */
  status: number;
  body?: unknown;
  /** What the node has said instead of a success. */
  problem?: Refused;
  cause: string;
  mayHaveRecorded: boolean;
  retryAfterMs?: number;
  /** The status of any response, also of one that no node has written. */
  httpStatus?: number;
  /** Whether `fetch` may have sent the request before, and hidden what became of that. */
  mayBeRepeat?: boolean;
}

export interface Attempt {
  url: string;
  headers: Record<string, string>;
  /** Without one, the method is GET. */
  body?: string;
  /** It ends after so long without a byte, or at the deadline of `performance.now()`. */
  silenceMs: number;
  deadline: number;
  signal?: AbortSignal;
}

/** Errors of Node's fetch before a connection exists. */
const unconnected =
  /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|UNABLE_TO_VERIFY_LEAF_SIGNATURE)$|CERT/;

export function problemOf(status: number, body: Fields): Refused {
  return new Refused(status, text(body.code), text(body.error), body);
}

/** Whether a reply is a refusal that no further try can change. */
export function isLasting({ problem, mayHaveRecorded }: Reply): boolean {
  // A gateway may have passed an operation on, and then only another try gives its outcome.
  if (!problem || (mayHaveRecorded && problem.status !== 413)) return false;
  return !isTransient(problem);
}

function reply(answer: Response, content: string, isRead: boolean): Reply {
  const { status } = answer;
  const kind = answer.headers.get("Content-Type") ?? "";
  // A page comes from a proxy.
  if (status === 200 && isRead && /^(text\/(?!html)|application\/xml)/.test(kind)) {
    return { status, body: content, cause: "", mayHaveRecorded: false };
  }
  try {
    const body: unknown = JSON.parse(content);
    if (status === 200) return { status, body, cause: "", mayHaveRecorded: false };
    const problem = problemOf(status, object(body));
    const retryAfterMs = 1000 * (Number(answer.headers.get("Retry-After")) || 0);
    const mayHaveRecorded = !isRead && (!isOfNode(problem) || leavesDoubt(problem));
    return { status, problem, cause: problem.message, mayHaveRecorded, retryAfterMs };
  } catch {
    if (status !== 413) {
      return {
        status: 0,
        cause: `no syncpay node responds there (${status})`,
        mayHaveRecorded: true,
      };
    }
    const problem = new Refused(
      status,
      "body_too_large",
      "A proxy refused the request as too large",
    );
    return { status, problem, cause: problem.message, mayHaveRecorded: true };
  }
}

export async function attempt(send: typeof fetch, request: Attempt): Promise<Reply> {
  const isRead = request.body === undefined || request.url.endsWith("?dry_run=true");
  if (isRead || request.signal?.aborted) return once(send, request, isRead);
  const single = sendingOnce(send);
  return { ...(await once(single ?? send, request, isRead)), mayBeRepeat: !single };
}

async function once(send: typeof fetch, request: Attempt, isRead: boolean): Promise<Reply> {
  const { url, headers, body, signal } = request;
  if (signal?.aborted) return { status: 0, cause: "aborted", mayHaveRecorded: false };
  const ending = new AbortController();
  const end = (): void => ending.abort();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const wait = (): void => {
    clearTimeout(timer);
    timer = setTimeout(end, Math.min(request.silenceMs, request.deadline - performance.now()));
  };
  const forget = onAbort(signal, end);
  async function exchange(): Promise<Reply> {
    const method = body === undefined ? "GET" : "POST";
    const answer = await send(url, {
      method,
      headers,
      body,
      redirect: "manual",
      signal: ending.signal,
    });
    const reader = answer.body?.getReader();
    const decoder = new TextDecoder();
    let content = "";
    for (let piece = await reader?.read(); piece && !piece.done; piece = await reader?.read()) {
      content += decoder.decode(piece.value, { stream: true });
      if (ending.signal.aborted) break;
      if (performance.now() < request.deadline) wait();
    }
    return { ...reply(answer, content + decoder.decode(), isRead), httpStatus: answer.status };
  }
  try {
    wait();
    // An abort does not end every fetch, for example that of a body with a wrong encoding.
    return await new Promise<Reply>((resolve, reject) => {
      ending.signal.addEventListener("abort", reject);
      exchange().then(resolve, reject);
    });
  } catch (error) {
    const { cause, message } = Object(error) as {
      cause?: { code?: string; message?: string };
      message?: string;
    };
    const said = ending.signal.aborted
      ? "no response in time"
      : cause?.message || cause?.code || message || "fetch has failed";
    const isUnsent = unconnected.test(cause?.code ?? "");
    return { status: 0, cause: said, mayHaveRecorded: !isUnsent };
  } finally {
    clearTimeout(timer);
    forget();
  }
}
