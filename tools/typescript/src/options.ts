// Reads the objects that callers pass. Spreading one would lose the getters of its class.

import type { Fields } from "./answers.js";

export const optionHint = "; withId() gives an operation its id, and dryRun() tries it out";

/** The names of an object's properties, with its getters and what it inherits. */
export function namesOf(given: object): string[] {
  const names = new Set<string>();
  for (let level: object | null = given; level; level = Object.getPrototypeOf(level)) {
    for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(level))) {
      if (property.enumerable || (property.get && name !== "__proto__")) names.add(name);
    }
  }
  return [...names];
}

/** Throws for a property that asks for an id or a dry run in a place where it would be ignored. */
export function refuseMisplaced(names: string[]): void {
  const name = names.find((one) => /^(idempotency|dry_?run$|transaction_?id$)/i.test(one));
  if (name) throw new TypeError(`${name} has no effect here${optionHint}`);
}

/** A plain copy, with the values of getters and of inherited properties. Each is read once. */
export function plain<T extends object>(given: T): { [Name in keyof T]: T[Name] } {
  if (Object.prototype.toString.call(given) !== "[object Object]") {
    throw new TypeError("options and metadata are objects with named properties");
  }
  return Object.fromEntries(namesOf(given).map((name) => [name, (given as Fields)[name]])) as T;
}

/** A plain copy of options. Throws for any other name, since ignoring it could move money. */
export function known<T extends object>(given: T, names: (keyof T & string)[], hint = ""): T {
  const unknown = Object.entries(plain(given)).find(
    ([name, value]) => value !== undefined && !(names as string[]).includes(name),
  );
  if (unknown) {
    throw new TypeError(`there is no option ${unknown[0]}, only ${names.join(", ")}${hint}`);
  }
  return Object.fromEntries(names.map((name) => [name, given[name]])) as T;
}
