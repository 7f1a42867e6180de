import Bytes
import CommandKit
import PlainText

/// Writes events to PostgreSQL through `psql`: each page with the position in one transaction.
/// Events travel as the data of `COPY`, and never as SQL.
struct PostgresTarget: RelayTarget {
  private let url: String
  private let schema: String

  init(url: String, schema: String) throws(CommandFailure) {
    guard (1...63).contains(schema.utf8.count), !schema.hasPrefix("pg_"),
      schema.utf8.allSatisfy({ $0 == 95 || $0 &- 97 < 26 || $0 &- 48 < 10 })
    else { throw CommandFailure(.usage, "--schema must be small letters, digits and underscores.") }
    (self.url, self.schema) = (url, #""\#(schema)""#)
  }

  /// Runs a script in one transaction, and returns what it prints.
  private func run(_ script: [UInt8]) async throws -> String {
    let start = """
      SET client_encoding = 'UTF8'; SET client_min_messages = 'error';
      SET standard_conforming_strings = on; SET idle_in_transaction_session_timeout = '60s';
      BEGIN;

      """
    let result: ChildProcess.Result
    do {
      result = try await ChildProcess.run(
        "psql", ["-XqAtw", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=terse", "-d", url],
        input: Array(start.utf8) + script + "\nCOMMIT;\n".utf8, within: .seconds(120))
    } catch {
      throw CommandFailure(.refused, "psql cannot be run; on Debian it is in postgresql-client.")
    }
    guard result.exitCode == 0 else {
      let line = result.output.split(separator: "\n").first ?? "no answer in time"
      throw RelayDelay(reason: "PostgreSQL: " + line.replacing(url, with: "--to"))
    }
    return result.output
  }

  private var tables: String {
    """
    CREATE SCHEMA IF NOT EXISTS \(schema);
    CREATE TABLE \(schema).position (
      is_one boolean PRIMARY KEY DEFAULT true CHECK (is_one), feed text NOT NULL,
      next bigint NOT NULL, updated timestamptz NOT NULL DEFAULT now());
    CREATE TABLE \(schema).operations (
      sequence bigint PRIMARY KEY, transaction_id text NOT NULL, type text NOT NULL,
      status text NOT NULL, code text NOT NULL, time timestamptz NOT NULL, sender text,
      receiver text, amount numeric, currency text, reference text, document jsonb NOT NULL);
    CREATE INDEX ON \(schema).operations (transaction_id);
    CREATE TABLE \(schema).entries (
      account text COLLATE "C", currency text, number bigint, sequence bigint NOT NULL,
      transaction_id text NOT NULL, type text NOT NULL, member integer, other_account text NOT NULL,
      amount numeric NOT NULL, balance numeric NOT NULL, available numeric NOT NULL,
      received numeric NOT NULL, sent numeric NOT NULL, held_in numeric NOT NULL,
      held_out numeric NOT NULL, reference text, time timestamptz NOT NULL,
      PRIMARY KEY (account, currency, number));
    CREATE VIEW \(schema).balances AS
      SELECT DISTINCT ON (account, currency) account, currency, balance, available, received, sent,
        held_in, held_out, number AS entry_count, sequence
      FROM \(schema).entries ORDER BY account DESC, currency DESC, number DESC;

    """
  }

  func position(of feed: String) async throws -> UInt64? {
    let script = """
      SELECT to_regclass('\(schema).position') IS NOT NULL AS is_made \\gset
      \\if :is_made
      SELECT 'position', next, feed FROM \(schema).position FOR UPDATE;
      \\endif
      """
    let lines = try await run(Array(script.utf8)).split(separator: "\n")
    let fields = lines.first { $0.hasPrefix("position|") }?.split(separator: "|", maxSplits: 2)
    guard let fields, fields.count == 3, let next = UInt64(fields[1]) else { return nil }
    guard fields[2] == feed else {
      throw CommandFailure.otherFeed(String(fields[2]), in: schema, cure: "--schema")
    }
    return next
  }

  func begin(_ feed: String, after: UInt64) async throws {
    let name = "convert_from('\\x\(Array(feed.utf8).hexadecimal)', 'UTF8')"
    _ = try await run(
      Array(
        (tables + "INSERT INTO \(schema).position (feed, next) VALUES (\(name), \(after));").utf8))
  }

  func deliver(_ page: EventPage, after: UInt64) async throws {
    var script = Array(
      """
      DO $$ BEGIN
        UPDATE \(schema).position SET next = \(page.next), updated = now() WHERE next = \(after);
        IF NOT FOUND THEN RAISE 'another relay has moved the position'; END IF;
      END $$;
      CREATE TEMPORARY TABLE page (d jsonb) ON COMMIT DROP;
      COPY page FROM STDIN;

      """.utf8)
    for event in page.events { Self.append(row: event, to: &script) }
    script +=
      """
      \\.
      INSERT INTO \(schema).operations
        SELECT (d#>>'{event,sequence}')::bigint, d->>'transaction_id', d->>'type', d->>'status',
          d->>'code', timestamptz 'epoch'
            + ((d#>>'{event,stamp,corrected}')::bigint / 1000 || ' microseconds')::interval,
          d->>'sender', d->>'receiver', (d->>'amount')::numeric, d->>'currency', d->>'reference',
          d - 'entries'
        FROM page;
      INSERT INTO \(schema).entries
        SELECT e.* FROM page, jsonb_populate_recordset(NULL::\(schema).entries, d->'entries') e;
      """.utf8
    _ = try await run(script)
  }

  /// Appends JSON as a row of `COPY`. It has no control characters, so only backslashes need
  /// escapes. PostgreSQL cannot store U+0000, which metadata may have: that becomes U+FFFD.
  private static func append(row json: ArraySlice<UInt8>, to script: inout [UInt8]) {
    let backslash = UInt8(ascii: "\\")
    var rest = json
    while let place = rest.firstIndex(of: backslash), place + 1 < rest.endIndex {
      script += rest[...place] + [backslash]
      rest = rest[(place + 1)...]
      if rest.starts(with: "u0000".utf8) {
        script += "ufffd".utf8
        rest.removeFirst(5)
      } else if rest.first == backslash {
        script += [rest.removeFirst(), backslash]
      }
    }
    script += rest + [0x0a]
  }
}
