// Nothing imports this target. The linker takes its functions for those of the C library.
