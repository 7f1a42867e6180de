// The programs must run with glibc 2.34, as on RHEL 9, although a newer system builds them. Libraries
// inside them call the functions below, whose symbols in glibc are newer than that.
// tools/checks/check_portable.sh finds further ones.
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <sys/random.h>

// Without no_builtin, the compiler may turn a call of hypotl back into one of hypot.
#define REPLACEMENT __attribute__((visibility("hidden"), no_builtin))

// For Swift's runtime. glibc 2.35 gave both a new version.
REPLACEMENT double hypot(double x, double y) { return (double)hypotl(x, y); }
REPLACEMENT float hypotf(float x, float y) { return (float)hypotl(x, y); }

// For Expat, which seeds its hash tables with it. glibc has it since 2.36.
REPLACEMENT void arc4random_buf(void *buffer, size_t count) {
  for (size_t done = 0; done < count;) {
    const ssize_t added = getrandom((char *)buffer + done, count - done, 0);
    if (added < 0 && errno != EINTR) abort();
    if (added > 0) done += (size_t)added;
  }
}
