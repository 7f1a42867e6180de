// Whoever uses the ledger also uses its records.
@_exported public import LedgerRecords
