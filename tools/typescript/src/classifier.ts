// What a failed try proves about an operation. It is "not made" only if no try can have reached a
// node, or if a node itself says so for every try. Everything else is in doubt.

import type { Refused } from "./errors.js";

const isClientError = (status: number): boolean => status >= 400 && status < 500;

/** Whether a node has written an error response, and not a gateway. */
export const isOfNode = ({ fields }: Refused): boolean => fields.source === "syncpay";

/** Whether a try may have made an operation in spite of a node's own error. */
export function leavesDoubt({ status, code }: Refused): boolean {
  return code === "outcome_unknown" || !(isClientError(status) || [503, 507].includes(status));
}

/** Whether the same request may succeed later or at another node. */
export function isTransient({ status, code }: Refused): boolean {
  return !isClientError(status) || [408, 425, 429].includes(status) || code === "other_ledger";
}

/** Whether a node's refusal holds for earlier tries too. Others speak only for their own. */
export const endsDoubt = ({ code }: Refused): boolean => code === "transaction_id_reused";

/** Whether every node refuses these contents at any time, so that no copy can have been applied. */
export const isOfContents = ({ status, code }: Refused): boolean =>
  status === 400 &&
  /^(account|amount|body|field|json|transaction_id)_|^same_account$/.test(code) &&
  // This limit is a setting of each node.
  code !== "amount_too_large";

/** Whether a node or a gateway may refuse a whole request because of one operation in it. */
export const mayDependOnContents = (status = 0): boolean =>
  status >= 400 && status < 500 && ![408, 421, 425, 429].includes(status);
