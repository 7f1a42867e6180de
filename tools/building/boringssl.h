// The build includes this file before every C++ file, which all belong to two copies of BoringSSL.
// Clang then reads the library's headers once, as a module, instead of in each of 500 files.
#if __has_include(<CCryptoBoringSSL.h>)
#include <CCryptoBoringSSL.h>
#elif __has_include(<CNIOBoringSSL.h>)
#include <CNIOBoringSSL.h>
#endif
