// Amounts, times and sizes as text. An amount is never a Number.

/**
 * An amount with its thousands apart.
 * @param {string} amount
 */
export function grouped(amount) {
  const [whole, ...decimals] = amount.split(".");
  return [whole.replace(/\B(?=(\d{3})+$)/g, ","), ...decimals].join(".").replace("-", "−");
}

/**
 * An amount of the API in minor units.
 * @param {string} amount
 */
export const minorUnits = (amount) => BigInt(amount.replace(".", ""));

/**
 * The sum of amounts of one currency, less some others.
 * @param {string[]} amounts @param {string[]} less
 */
export function sum(amounts, less = []) {
  const total = (/** @type {string[]} */ all) => all.reduce((units, amount) => units + minorUnits(amount), 0n);
  const [units, decimals] = [total(amounts) - total(less), amounts[0]?.split(".")[1]?.length ?? 0];
  const digits = String(units < 0n ? -units : units).padStart(decimals + 1, "0");
  return (units < 0n ? "-" : "") + (decimals ? `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}` : digits);
}

/** @param {number} number */
export const count = (number) => number.toLocaleString("en");

/**
 * A time of the API to the second.
 * @param {string} text
 */
export const moment = (text) => text.slice(0, 19).replace("T", " ");

/**
 * Nanoseconds since 1970, to the microsecond.
 * @param {bigint} nanoseconds
 */
export function exactTime(nanoseconds) {
  const second = moment(new Date(Number(nanoseconds / 1000000n)).toISOString());
  return `${second}.${String(nanoseconds / 1000n % 1000000n).padStart(6, "0")}`;
}

/** @param {number} value @param {[number, string][]} units The greatest first. */
function scaled(value, units) {
  const [size, name] = units.find(([size]) => Math.abs(value) >= size) ?? units[units.length - 1];
  return `${Number((value / size).toPrecision(3))}\u00a0${name}`.replace("-", "−");
}

/** @param {number} seconds */
export const duration = (seconds) => seconds === 0 ? "0"
  : scaled(Math.round(seconds * 1e6) / 1e6,
    [[86400, "days"], [3600, "h"], [60, "min"], [1, "s"], [1e-3, "ms"], [1e-6, "µs"]]);

/** @param {number} bytes */
export const size = (bytes) => scaled(bytes, [[1e12, "TB"], [1e9, "GB"], [1e6, "MB"], [1e3, "kB"]]);

/**
 * A name of the API as words.
 * @param {string} name
 */
export const words = (name) => name.replace(/_/g, " ");

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/**
 * A command for a POSIX shell.
 * @param {string[]} parts
 */
export const shell = (parts) => parts
  .map((part) => /^[\w@%+=:,./-]+$/.test(part) ? part : `'${part.replace(/'/g, "'\\''")}'`).join(" ");

/**
 * The complaint about a typed amount whose point may separate thousands, or else null.
 * @param {string | undefined | null} typed
 */
export function ambiguity(typed) {
  const text = typed?.trim() ?? "";
  return /^-?[1-9]\d{0,2}\.\d{3}$/.test(text) ? `${text} is ambiguous. Write ${text.replace(".", "")}, or ${Number(text)}` : null;
}
