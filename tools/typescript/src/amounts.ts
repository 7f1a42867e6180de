/** An exact amount as text, such as "40.00". */
export type Decimal = string;

/** An amount in whole units, not in cents. A number must be an integer: a float is not exact. */
export type Amount = Decimal | bigint | number;

export function isDecimal(value: unknown): value is Decimal {
  return typeof value === "string" && /^-?\d+(\.\d+)?$/.test(value);
}

export function exact(amount: Amount): Decimal {
  if (isDecimal(amount)) return amount;
  if (typeof amount === "bigint" || Number.isSafeInteger(amount)) return String(amount);
  throw new TypeError(`an amount is a string like "40.00" or an integer, and not ${amount}`);
}

function requireDecimals(decimals: number): void {
  if (!Number.isInteger(decimals) || decimals < 0 || decimals > 18) {
    throw new RangeError("a currency has 0 to 18 decimals");
  }
}

/** For arithmetic: "40.5" with 2 decimals is 4050n. Throws rather than round. */
export function toMinorUnits(amount: Amount, decimals: number): bigint {
  requireDecimals(decimals);
  const [whole, fraction = ""] = exact(amount).split(".");
  if (/[1-9]/.test(fraction.slice(decimals))) {
    throw new RangeError(`${amount} has more than ${decimals} decimals`);
  }
  return BigInt(whole + fraction.slice(0, decimals).padEnd(decimals, "0"));
}

/** 4050n with 2 decimals is "40.50". */
export function fromMinorUnits(units: bigint | number, decimals: number): Decimal {
  requireDecimals(decimals);
  const text = String(toMinorUnits(units, 0));
  const sign = text.startsWith("-") ? "-" : "";
  const digits = text.slice(sign.length).padStart(decimals + 1, "0");
  return sign + (decimals ? `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}` : digits);
}
