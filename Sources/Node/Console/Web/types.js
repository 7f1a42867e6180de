// The answers of the API, as far as the console reads them. Amounts and nanoseconds are strings.

/**
 * @typedef {{currency: string, balance: string, available: string, received: string, sent: string,
 *   held_in: string, held_out: string}} Sums
 * @typedef {Sums & {accounts: number}} Total
 * @typedef {{name: string, is_account: boolean, totals: Total[]}} Branch
 * @typedef {import("./tables.js").Account} Account
 * @typedef {import("./tables.js").Entry & {time: string}} Entry
 * @typedef {import("./tables.js").Hold} Hold
 * @typedef {{corrected: string, bound: string, node: string, status: string, reference: string}} Stamp
 * @typedef {{type: string, sender?: string, receiver?: string, account?: string, amount?: string,
 *   currency?: string, reference?: string, metadata?: Record<string, string>, hold?: string,
 *   payment?: string, member?: number, state?: string, floor?: ?string, ceiling?: ?string,
 *   final?: boolean, force?: boolean, timeout_seconds?: ?number, hidden?: boolean, operation?: string,
 *   expected_amount?: string, spending_limit?: ?import("./tables.js").SpendingLimit,
 *   spending_limits?: import("./tables.js").SpendingLimit[], total?: string, rest?: boolean, amount_max?: string}} Step
 * @typedef {Step & {transaction_id: string, status: string, code: string, error?: string,
 *   duplicate: boolean, principal?: string, event: {sequence: number, stamp: Stamp},
 *   entries?: Entry[], operations?: Step[], refunded?: string, value_date?: string, through?: string, zone?: string,
 *   annotations?: Record<string, string>, annotations_truncated?: boolean, annotations_unavailable?: boolean,
 *   refunded_members?: {member: number, refunded: string}[]}} Operation
 * @typedef {{operations: Operation[], next_cursor: ?string}} OperationPage
 * @typedef {{name: string, role: string, health: string, client: ?string, lag_batches: ?number}} Member
 * @typedef {{node_id: string, cluster: string, leader: ?string, term: number, members: Member[]}} Members
 * @typedef {{node_id: string, payments_refused: ?{reason: string}}} Health
 * @typedef {{node_id: string,
 *   clock: {status: string, reference: string, correction: number, bound: number},
 *   peer_health: Record<string, {healthy: boolean, clock_offset: ?number, clock_offset_bound: ?number}>
 * }} Status
 * @typedef {{level: string, node: ?string, finding: string, cure: string, section: string}} Finding
 * @typedef {(query: URLSearchParams, signal: AbortSignal) => Promise<import("./dom.js").Child[]>} View
 *   Makes the contents of the page. What it updates later stops at the signal.
 */

export {};
