#include <malloc.h>
#include <sched.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/timex.h>
#include <sys/syscall.h>
#include <unistd.h>

// Creates a file in memory, closed on exec (memfd_create(2), MFD_CLOEXEC).
// Called through syscall() because glibc declares memfd_create only with _GNU_SOURCE.
static inline int chost_memory_file(const char *name) { return (int)syscall(SYS_memfd_create, name, 1u); }

// Columns of a character on a terminal (POSIX wcwidth): glibc declares it for _XOPEN_SOURCE alone.
extern int wcwidth(wchar_t character);

// Changes the calling thread from the default policy to SCHED_BATCH with this time slice, and keeps
// its niceness (sched_setattr(2), which glibc has only since 2.41). Linux before 6.12 ignores the slice.
static inline void chost_schedule_as_batch(uint64_t slice_nanoseconds) {
  if (sched_getscheduler(0) != SCHED_OTHER) return;
  const struct {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime, deadline, period;
  } attributes = {
      .size = sizeof attributes, .policy = 3 /* SCHED_BATCH */,
      .nice = getpriority(PRIO_PROCESS, 0), .runtime = slice_nanoseconds};
  syscall(SYS_sched_setattr, 0, &attributes, 0u);
}

// Exchanges two paths at once (renameat2(2) with AT_FDCWD and RENAME_EXCHANGE, which glibc declares
// only with _GNU_SOURCE).
static inline int chost_exchange_paths(const char *one, const char *other) {
  return (int)syscall(SYS_renameat2, -100, one, -100, other, 2u);
}
