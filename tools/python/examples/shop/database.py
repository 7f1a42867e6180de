"""The shop's tables."""

import psycopg
from psycopg.rows import TupleRow

Database = psycopg.Connection[TupleRow]

TABLES = """
-- Concurrent runs take turns, because IF NOT EXISTS does not wait.
SELECT pg_advisory_xact_lock(1);
CREATE TABLE IF NOT EXISTS orders (
    order_id text PRIMARY KEY,
    customer text NOT NULL,
    amount numeric NOT NULL,
    state text NOT NULL DEFAULT 'pending' CHECK (state IN ('pending', 'paid', 'declined')),
    reason text,
    changed timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE TABLE IF NOT EXISTS outbox (
    transaction_id text PRIMARY KEY,
    order_id text NOT NULL REFERENCES orders,
    operation text NOT NULL,
    due timestamptz NOT NULL DEFAULT now(),
    outcome text,
    last_error text
);
CREATE INDEX IF NOT EXISTS outbox_unsent ON outbox (due) WHERE outcome IS NULL;
CREATE TABLE IF NOT EXISTS receipts (
    entry_number bigint PRIMARY KEY,
    order_id text NOT NULL,
    customer text NOT NULL,
    amount numeric NOT NULL
);
CREATE TABLE IF NOT EXISTS feed (
    is_one boolean PRIMARY KEY DEFAULT true CHECK (is_one),
    position text NOT NULL DEFAULT '0'
);
INSERT INTO feed DEFAULT VALUES ON CONFLICT DO NOTHING;
"""


def connect(url: str) -> Database:
    """Opens a connection whose transactions begin only with `transaction()`."""
    # Behind PgBouncer, each transaction may get a session that lacks a prepared statement.
    return psycopg.connect(url, autocommit=True, prepare_threshold=None)
