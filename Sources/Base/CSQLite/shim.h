#include <sqlite3.h>

// Makes SQLite copy a bound value. Swift does not import this macro.
static inline sqlite3_destructor_type csqlite_transient(void) { return SQLITE_TRANSIENT; }
