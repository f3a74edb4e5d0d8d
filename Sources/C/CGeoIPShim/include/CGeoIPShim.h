// Looks up coordinates in a private copy of a MaxMind DB file, with libmaxminddb.
//
// The library can only map a file. If that were the operator's, truncating it would raise SIGBUS,
// and a lookup could wait for its disk. So it gets an anonymous file in memory.
#ifndef HOLDFAST_GEOIP_SHIM_H
#define HOLDFAST_GEOIP_SHIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct holdfast_geoip holdfast_geoip;

/// A position in degrees.
typedef struct {
    double latitude;
    double longitude;
} holdfast_coordinates;

/// Returns an empty copy, or NULL without memory or file descriptors.
holdfast_geoip *holdfast_geoip_create(void);
void holdfast_geoip_destroy(holdfast_geoip *database);

/// Adds the file's next bytes. Returns false without memory.
bool holdfast_geoip_append(holdfast_geoip *database, const uint8_t *bytes, size_t count);

/// Opens the complete copy, and checks all that a lookup can reach. Returns NULL, or a static
/// description of what is wrong.
const char *holdfast_geoip_open(holdfast_geoip *database);

/// Returns whether an open database has coordinates for an address of 4 or 16 bytes. Thread-safe.
bool holdfast_geoip_find(const holdfast_geoip *database, const uint8_t *address, size_t count,
                         holdfast_coordinates *found);

/// Returns the great-circle distance, by the haversine formula.
double holdfast_kilometers_between(holdfast_coordinates a, holdfast_coordinates b);

#endif
