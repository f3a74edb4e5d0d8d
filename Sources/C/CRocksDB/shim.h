// Imports the C API of the system's RocksDB, which stores metadata.
#include <rocksdb/c.h>
