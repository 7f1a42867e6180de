import { Unproven } from "./errors.js";
import * as evidence from "./evidence.js";

/** A request that is in the signed log, and what the ledger did with it. */
export interface Receipt {
  sequence: number;
  transaction_id: string;
  type: string;
  signers: string[];
  /** "applied", "duplicate" or the code of the rejection. Null before feature level 5. */
  outcome: string | null;
  /** What the request asked for, by names such as "Amount", "From" and "To". */
  facts: Record<string, string>;
  /** What the ledger did, as sentences. A plain payment that was applied as asked has none. */
  steps: string[];
  /** The receipt, to keep. */
  text: string;
}

export interface ReceiptOptions {
  /** Whether the receipt of a rejection is accepted too. */
  anyOutcome?: boolean;
  /** The signed changes of members since the policy, from `GET /v1/succession`. */
  succession?: string;
}

/** Verifies a receipt with nothing but the public keys of a trust policy. Throws Unproven. */
export async function verifyReceipt(
  text: string,
  policy: string,
  options: ReceiptOptions = {},
): Promise<Receipt> {
  const { record, event, signers, outcome } = await evidence
    .verifyReceipt(text, policy, options.succession)
    .catch((cause: Error) => {
      throw new Unproven(cause.message, { cause });
    });
  if (outcome && outcome.code !== "applied" && !options.anyOutcome) {
    throw new Unproven(`it proves that the request was not applied (${outcome.code})`);
  }
  return {
    sequence: Number(event),
    transaction_id: record.id,
    type: record.type,
    signers,
    outcome: outcome?.code ?? null,
    facts: Object.fromEntries(record.facts),
    steps: outcome?.steps ?? [],
    text,
  };
}
