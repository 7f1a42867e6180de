// Preloaded into a node, this library slows its flushes down: each lasts as many milliseconds as
// the file $SLOW_FLUSH says. The file is read again meanwhile, so that a test can end a flush.
// If $SLOW_LOG is set, writes to standard error last as long.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { step_milliseconds = 10 };

static long delay_milliseconds(void) {
  const char *path = getenv("SLOW_FLUSH");
  FILE *file = path ? fopen(path, "re") : NULL;
  long delay = 0;
  if (file) {
    if (fscanf(file, "%ld", &delay) != 1) delay = 0;
    fclose(file);
  }
  return delay;
}

static void wait_for_disk(void) {
  for (long spent = 0; spent < delay_milliseconds(); spent += step_milliseconds) {
    usleep(1000 * step_milliseconds);
  }
}

static int slowly(const char *function, int descriptor) {
  wait_for_disk();
  int (*flush)(int) = (int (*)(int))dlsym(RTLD_NEXT, function);
  return flush(descriptor);
}

int fsync(int descriptor) { return slowly("fsync", descriptor); }
int fdatasync(int descriptor) { return slowly("fdatasync", descriptor); }

ssize_t write(int descriptor, const void *bytes, size_t count) {
  if (descriptor == STDERR_FILENO && getenv("SLOW_LOG")) wait_for_disk();
  return syscall(SYS_write, descriptor, bytes, count);
}
