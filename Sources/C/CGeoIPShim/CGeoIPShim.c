#define _GNU_SOURCE
#include "CGeoIPShim.h"

#include <math.h>
#include <maxminddb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct holdfast_geoip {
    int copy;
    bool is_open;
    MMDB_s mmdb;
};

holdfast_geoip *holdfast_geoip_create(void) {
    holdfast_geoip *database = calloc(1, sizeof *database);
    if (!database) return NULL;
    database->copy = memfd_create("geoip", MFD_CLOEXEC);
    if (database->copy >= 0) return database;
    free(database);
    return NULL;
}

void holdfast_geoip_destroy(holdfast_geoip *database) {
    if (database->is_open) MMDB_close(&database->mmdb);
    close(database->copy);
    free(database);
}

bool holdfast_geoip_append(holdfast_geoip *database, const uint8_t *bytes, size_t count) {
    return write(database->copy, bytes, count) == (ssize_t)count;
}

enum reading { FOUND, ABSENT, DAMAGED };

// MaxMind and DB-IP have the coordinates in a map `location`, and others at the top level.
static enum reading read_degrees(MMDB_entry_s *entry, const char *name, double *degrees) {
    const char *const path[] = {"location", name, NULL};
    for (int start = 0; start < 2; start++) {
        MMDB_entry_data_s value;
        int status = MMDB_aget_value(entry, &value, path + start);
        if (status == MMDB_LOOKUP_PATH_DOES_NOT_MATCH_DATA_ERROR) continue;
        if (status != MMDB_SUCCESS) return DAMAGED;
        bool is_double = value.type == MMDB_DATA_TYPE_DOUBLE;
        if (!value.has_data || (!is_double && value.type != MMDB_DATA_TYPE_FLOAT)) continue;
        *degrees = is_double ? value.double_value : value.float_value;
        return FOUND;
    }
    return ABSENT;
}

static enum reading read_coordinates(MMDB_entry_s *entry, holdfast_coordinates *found) {
    enum reading result = read_degrees(entry, "latitude", &found->latitude);
    if (result == FOUND) result = read_degrees(entry, "longitude", &found->longitude);
    // Some databases have 0,0 for an unknown position.
    return result == FOUND && found->latitude == 0 && found->longitude == 0 ? ABSENT : result;
}

// A run of 0xff reads as maps within maps. In libmaxminddb 1.7, MMDB_aget_value would overflow the
// stack in skipping them, while decoding a whole record has a limit on the depth.
static bool is_well_formed(MMDB_entry_s *entry) {
    MMDB_entry_data_list_s *values = NULL;
    int status = MMDB_get_entry_data_list(entry, &values);
    MMDB_free_entry_data_list(values);
    return status == MMDB_SUCCESS;
}

// MMDB_open reads only the metadata. Millions of networks share far fewer records, so `seen` has
// a bit for each offset in the data section.
static const char *verify(const MMDB_s *mmdb, uint8_t *seen) {
    const char *bad_tree = "its search tree is damaged";
    bool has_coordinates = false;
    for (uint32_t number = 0; number < mmdb->metadata.node_count; number++) {
        MMDB_search_node_s node;
        if (MMDB_read_node(mmdb, number, &node) != MMDB_SUCCESS) return bad_tree;
        for (int side = 0; side < 2; side++) {
            uint8_t type = side ? node.right_record_type : node.left_record_type;
            MMDB_entry_s entry = side ? node.right_record_entry : node.left_record_entry;
            if (type == MMDB_RECORD_TYPE_INVALID) return bad_tree;
            if (type != MMDB_RECORD_TYPE_DATA) continue;
            if (entry.offset >= mmdb->data_section_size) return bad_tree;
            if (seen[entry.offset / 8] & (1 << entry.offset % 8)) continue;
            seen[entry.offset / 8] |= 1 << entry.offset % 8;
            holdfast_coordinates found;
            enum reading result =
                is_well_formed(&entry) ? read_coordinates(&entry, &found) : DAMAGED;
            if (result == DAMAGED) return "its records are damaged";
            has_coordinates |= result == FOUND;
        }
    }
    return has_coordinates ? NULL : "it has no coordinates; use a city database";
}

const char *holdfast_geoip_open(holdfast_geoip *database) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", database->copy);
    int status = MMDB_open(path, MMDB_MODE_MMAP, &database->mmdb);
    if (status == MMDB_INVALID_METADATA_ERROR) return "it is truncated, or not an .mmdb file";
    if (status != MMDB_SUCCESS) return MMDB_strerror(status);
    database->is_open = true;
    uint8_t *seen = calloc(database->mmdb.data_section_size / 8 + 1, 1);
    if (!seen) return MMDB_strerror(MMDB_OUT_OF_MEMORY_ERROR);
    const char *problem = verify(&database->mmdb, seen);
    free(seen);
    return problem;
}

bool holdfast_geoip_find(const holdfast_geoip *database, const uint8_t *address, size_t count,
                         holdfast_coordinates *found) {
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    bool is_v4 = count == sizeof v4.sin_addr;
    if (is_v4) memcpy(&v4.sin_addr, address, sizeof v4.sin_addr);
    else memcpy(&v6.sin6_addr, address, sizeof v6.sin6_addr);
    int status;
    MMDB_lookup_result_s result = MMDB_lookup_sockaddr(
        &database->mmdb, is_v4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6, &status);
    return status == MMDB_SUCCESS && result.found_entry &&
           read_coordinates(&result.entry, found) == FOUND;
}

double holdfast_kilometers_between(holdfast_coordinates a, holdfast_coordinates b) {
    const double radians = M_PI / 180, earth_diameter = 12742;
    double north = sin((b.latitude - a.latitude) * radians / 2);
    double east = sin((b.longitude - a.longitude) * radians / 2);
    double h = north * north + cos(a.latitude * radians) * cos(b.latitude * radians) * east * east;
    return earth_diameter * asin(sqrt(fmin(1, h)));
}
